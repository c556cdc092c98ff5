package evaluations

import (
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// A replacement discards an eval's failure, so it needs the same authority as overriding that eval in a restoration.
// The approval only makes the eval replaceable. It blocks restorations until the operator repeats the command, and
// then the new eval does.

// replacement is the payload of evaluation.ReplaceAct.
type replacement struct {
	ID       string   `json:"id"`
	Reason   string   `json:"reason"`
	Failures int      `json:"failures"`        // of the eval when this was asked for
	Gated    []string `json:"gated,omitempty"` // the corrections that it gated then
}

// allowReplacement makes a failed eval replaceable. If that needs approvals, the error is a *core.PendingError.
func (c *Service) allowReplacement(cl *core.Call, id, reason string) error {
	if strings.TrimSpace(reason) == "" {
		p := api.BadField("reason", "A reason is required, because this replaces eval "+id+", which has the same name and has failed.")
		p.Hint = "Give a reason, or give the new eval a different name to keep both. To test another version, you need no new eval: " +
			words.RunEval.On(id, "--fix-version", incident.AnyVersion).Command()
		return p
	}
	if err := api.ReasonFits(reason); err != nil {
		return err
	}
	return c.Act(cl.R.Context(), cl.Op, func(s *state.State) (core.Wanted, error) {
		k := s.Evaluations.Get(id)
		gated := c.listGated(s, k)
		asked := replacement{ID: id, Reason: reason, Failures: k.Failures(), Gated: gated}
		w := core.Wanted{Do: evaluation.ReplaceAct, Subject: id, What: asked, Reason: reason, Alone: len(gated) == 0}
		if w.Alone {
			return w, nil
		}
		w.Subjects = append([]string{id}, gated...)
		w.Says = "replace the failed eval " + id + " (" + k.Name + "), which blocks the restoration of " + words.Few(gated, 5)
		for _, correction := range gated {
			r := s.Correction(correction)
			w.Questions = append(w.Questions, core.Question(s, authority.Loosen, &r.Correction, r.TrafficShare()))
		}
		return w, cl.Op.MayCall(ops.LiftCorrection.Spec)
	})
}

// listGated returns the corrections whose restoration waits for an eval, or would: those of its incident, the stops
// of its model, and those that are being restored with them or for the incident.
func (c *Service) listGated(s *state.State, k *evaluation.Case) (ids []string) {
	root := s.Book().Root(k.Incident)
	for _, part := range s.Book().Family(root.ID) {
		for _, linked := range part.Corrections {
			ids = append(ids, linked.ID)
		}
	}
	for _, r := range s.Unended {
		if r.StopsModel(k.Model) {
			ids = append(ids, r.ID)
		}
	}
	for _, r := range s.Restorations.Live() {
		if s.Book().Root(r.Incident) == root || slices.Contains(s.IncidentsWith(r.Corrections...), root.ID) {
			ids = append(ids, r.Corrections...)
		}
	}
	return slices.DeleteFunc(slicesx.SortUnique(ids), func(id string) bool {
		r := s.Correction(id)
		return r == nil || r.EndRecorded()
	})
}

// doAllowReplacement is the action evaluation.ReplaceAct.
func (c *Service) doAllowReplacement(s *state.State, _ *state.Operator, x replacement, _ time.Time) ([]core.Draft, error) {
	k := s.Evaluations.Get(x.ID)
	gatesMore := slices.ContainsFunc(c.listGated(s, k), func(id string) bool { return !slices.Contains(x.Gated, id) })
	if gatesMore || k.ReplacedBy != "" || k.Open() != nil || !k.FailedLast() || k.Failures() != x.Failures {
		return nil, api.NewProblem("changed_since", "Eval "+k.ID+" or its incident has changed since the replacement was requested. Check the eval, and request the replacement again.")
	}
	stopped := evaluation.Stopped{Ref: k.Ref(), Reason: x.Reason, Replaceable: true}
	return []core.Draft{{Kind: evaluation.TypeStopped, Body: stopped}}, nil
}
