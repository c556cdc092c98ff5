package correct

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/preview"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/execution/assessment"
	"andon/internal/domain/execution/probe/verdict"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// mayRatify refuses the caller's ratification if it is needed and would not count.
func mayRatify(s *state.State, op *state.Operator, r *state.Record) error {
	if !r.Ratification.Pending() {
		return nil
	}
	c := r.Signoff()
	_, whyNot := s.Eligible(c)
	switch why := whyNot(op); why {
	case "":
		return nil
	case authority.Twice:
		return api.NewProblem("approval_twice", fmt.Sprintf("You have already confirmed correction %s. Each operator counts only once.", r.ID))
	case authority.Asked:
		return api.NewProblem("not_independent", fmt.Sprintf("You applied correction %s yourself, so another operator must confirm it.", r.ID))
	case authority.NoRole:
		p := api.NewProblem("forbidden", fmt.Sprintf("Confirming correction %s requires the role %s, but you have %s.", r.ID, words.Either(c.Roles.Names()), op.Roles))
		p.Allowed = c.Roles.Names()
		return p
	default:
		return api.NewProblem("not_independent", fmt.Sprintf("An operator who %s cannot confirm correction %s. Ask an operator who already had the role %s at that time.", c.Words(why), r.ID, words.Either(c.Roles.Names())))
	}
}

// whoRatifies names the roles that a pending ratification needs, which may be fewer than those of the route.
func (c *Service) whoRatifies(cl *core.Call, refusal error) error {
	return core.Read(c.Core, func(s *state.State) error {
		r := s.Correction(cl.R.PathValue("id"))
		if r == nil || cl.Op == nil || cl.Op.MayCall(ops.GetCorrection.Spec) != nil {
			return refusal
		}
		if err := mayRatify(s, cl.Op, r); err != nil && api.AsProblem(err).Code == "forbidden" {
			return err
		}
		return refusal
	})
}

// MeasureShare measures how much traffic a correction affects if that decides who has to
// ratify it. It runs after the correction is in force.
func (c *Service) MeasureShare(id string) {
	var ask bool
	var cor correction.Correction
	c.View(func(s *state.State) {
		r := s.Correction(id)
		ask = r != nil && r.Ratification.Pending() && r.Ratification.Share == nil && shareCounts(s)
		if ask {
			cor = asAsked(s, r)
		}
	})
	if !ask {
		return
	}
	c.Background("measuring a share of traffic", func() { // in the background: the command must not wait for data from every gateway
		ctx, cancel := context.WithTimeout(context.Background(), 2*preview.Time)
		defer cancel()
		v, err := c.preview.Preview(ctx, &cor)
		share := preview.PreviewShareAtMost(&v)
		if err != nil || share == nil {
			return // the stricter requirement for an unknown share stays
		}
		_, err = c.Execute(ctx, core.System, func(s *state.State, _ time.Time) ([]core.Draft, error) {
			r := s.Correction(id)
			if r == nil || !r.Ratification.Pending() || r.EndRecorded() {
				return nil, nil
			}
			a := core.Ask(s, core.Question(s, authority.Tighten, &cor, share))
			next := entry.Ratification{Rules: a.Rules, Approvals: a.Approvals, Approvers: a.Approvers, Until: r.Since().Add(time.Duration(a.Within)), Then: a.Then, Share: share}
			return []core.Draft{{Kind: entry.TypeRuled, Body: entry.RuledBody{ID: id, Ratification: next}}}, nil
		})
		if err != nil {
			c.Log.Warn("cannot write a correction's measured share of traffic to the audit log", "correction", id, "error", err)
		}
	})
}

// ShareFirst measures the share of traffic that a correction affects before it is applied,
// if that alone decides whether the operator may apply it. Operators who may apply it in
// any case never wait for this.
func (c *Service) ShareFirst(ctx context.Context, op *state.Operator, cor *correction.Correction, glass bool) *float64 {
	nothing := 0.0
	var broad authority.Answer
	var narrow authority.Answer
	c.View(func(s *state.State) {
		broad = core.Ask(s, core.Question(s, authority.Tighten, cor, nil))
		narrow = core.Ask(s, core.Question(s, authority.Tighten, cor, &nothing))
	})
	if glass || broad.May(op.Roles) || !narrow.May(op.Roles) {
		return nil
	}
	p, err := c.Prepare(ctx, nil, *cor, PrepareOptions{Validated: true, Impact: true})
	if err != nil {
		return nil // the command will return the error
	}
	return preview.PreviewShareAtMost(p.Impact)
}

// shareCounts reports whether any rule depends on the share of traffic.
func shareCounts(s *state.State) bool {
	p := core.Planned(s)
	return p != nil && slices.ContainsFunc(p.Authority, func(r authority.Rule) bool { return r.ShareOver > 0 })
}

// Actions on corrections that run once they are approved; see core.Module.Actions.

// LiftWhat is the payload of a lift that needs approval.
type LiftWhat struct {
	ID     string   `json:"id"`
	Reason string   `json:"reason"`
	Also   []string `json:"also,omitempty"` // others that are lifted with it

	Announce []string `json:"announce,omitempty"` // what notices say has changed
	Release  []string `json:"release,omitempty"`  // the held requests that the lift allows, if they are still waiting

	OverrideCriteria bool `json:"override_criteria,omitzero"`
}

// IDs returns all corrections that are lifted.
func (b *LiftWhat) IDs() []string { return append([]string{b.ID}, b.Also...) }

func (c *Service) doLift(s *state.State, op *state.Operator, b LiftWhat, _ time.Time) ([]core.Draft, error) {
	var out []core.Draft
	for _, id := range b.IDs() {
		more, err := c.draftEndWithReleases(s, id, b)
		if err != nil {
			return nil, err
		}
		out = append(out, NotYetLifted(out, more)...)
	}
	return out, nil
}

// SeesDecision reports whether an operator may see a decision: its incident, and the one
// that was merged into.
func SeesDecision(s *state.State, op *state.Operator, d *incident.Decision) bool {
	if d == nil || d.Incident == "" {
		return d != nil
	}
	b, r := s.Book(), s.ReaderOf(op)
	return b.Sees(r, b.Incident(d.Incident)) && b.Sees(r, b.Root(d.Incident))
}

// probeWords notes the worst verdict about corrections that are loosened, if it has failed; else "". It names
// the correction if there are several.
func probeWords(s *state.State, ids ...string) string {
	var worst, of string
	for _, id := range ids {
		if found := fleet.FindProbeFailure(s, id).State; verdict.Worse(found, worst) {
			worst, of = found, id+" "
		}
	}
	if !verdict.Failed(worst) {
		return ""
	}
	if len(ids) == 1 {
		of = ""
	}
	return " [probes: " + of + verdict.Words(worst) + "]"
}

// liftReason returns the reason of a lift with a note about unmet criteria, for the ledger.
func liftReason(s *state.State, id, reason string) string {
	return Curtailed(reason, UnmetWords(s, id))
}

// Curtailed joins text and end. It shortens text if the result would be too long for a
// reason.
func Curtailed(text, end string) string {
	if most := api.MaxReason - len(end); len(text) > most {
		for text = text[:most-len("…")]; len(text) > 0 && text[len(text)-1] >= 0x80; {
			text = text[:len(text)-1] // remove incomplete characters
		}
		text += "…"
	}
	return text + end
}

// unmetWarnings warns if corrections were loosened although an eval or a criterion is unmet, or although the
// first of them had failed. The caller must not hold mu.
func (c *Service) unmetWarnings(op *state.Operator, id string, also ...string) []api.Warning {
	return core.Read(c.Core, func(s *state.State) []api.Warning {
		lifted := slices.DeleteFunc(slices.Clone(also), func(other string) bool { return s.Correction(other) == nil })
		out := warnOfUnmet(s, op, append(lifted, id))
		if last := assessment.Reduce(c.fleet.Assess(s, s.Correction(id))); last.HasFailed() {
			out = append(out, api.Warning{Code: "probes", Detail: "Correction " + id + " had failed before it was lifted, because " + last.Explain() + "."})
		}
		return out
	})
}

// EvidenceOptions reads these parameters into the command's context.
func EvidenceOptions(cl *core.Call, c *Service) (context.Context, error) {
	q, ctx := cl.R.URL.Query(), cl.R.Context()
	w := api.EvidenceWish{Take: q.Get("evidence"), Reason: q.Get("evidence_reason")}
	switch {
	case w.Take != "" && w.Take != "take" && w.Take != "skip":
		return nil, core.BadQuery("evidence", strconv.Quote(api.Short(w.Take))+" is not a valid value for the evidence option.", "take", "skip").WithNear(w.Take)
	case w.Take == "skip":
		if err := api.ReasonGiven(w.Reason); err != nil {
			return nil, core.BadQuery("evidence_reason", "To skip collecting evidence, give a reason of at most "+strconv.Itoa(api.MaxReason)+" bytes.")
		}
	case w.Reason != "":
		return nil, core.BadQuery("evidence_reason", "A reason for skipping evidence is allowed only with evidence=skip.")
	case w.Take == "take" && !c.Cfg.Evidence:
		p := api.NewProblem("unavailable", "Andon cannot collect evidence, because no evidence folder is configured. Nothing has changed.")
		p.Hint = "Run the command again without --evidence take (evidence=take in the API)."
		return nil, p
	}
	if w.Take == "" {
		return ctx, nil
	}
	return context.WithValue(ctx, core.EvidenceKey{}, w), nil
}
