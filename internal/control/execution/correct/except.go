package correct

import (
	"bytes"
	"context"
	"encoding/json/jsontext"
	"slices"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/callers"
	"andon/internal/control/execution/preview"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/ops"
)

// An exception is added to a correction that is in force: one order replaces it, so it stays in
// force for all others at any time.

// exceptWhat is the payload of an exception that needs approval.
type exceptWhat struct {
	ID     string            `json:"id"`
	Except *correction.Scope `json:"except"` // that is added
	Reason string            `json:"reason"`

	FromScope bool `json:"from_scope,omitzero"` // the users of Except leave the scope instead

	OverrideCriteria bool `json:"override_criteria,omitzero"`
}

// Except spares callers in a correction. It needs the same approvals as a lift, by the share of
// traffic that it spares. The error may be a *core.PendingError.
func (c *Service) Except(ctx context.Context, op *state.Operator, id string, x api.NewExcept, glass bool) error {
	if err := op.MayCall(ops.LiftCorrection.Spec); err != nil {
		return err
	}
	if err := api.ReasonGiven(x.Reason); err != nil {
		return err
	}
	if x.FromScope {
		return c.takeFromScope(ctx, op, id, x, glass)
	}
	more, err := c.exception(id, x.Except)
	if err != nil {
		return err
	}
	share := c.shareSpared(ctx, id, more)
	return c.Act(ctx, op, func(s *state.State) (core.Wanted, error) {
		r, err := callers.ActiveCorrection(s, id, c.EarliestNow())
		if err != nil {
			return core.Wanted{}, err
		}
		what := exceptWhat{ID: id, Except: more, Reason: x.Reason, OverrideCriteria: x.OverrideCriteria}
		w := core.Wanted{Question: core.Question(s, authority.Loosen, &r.Correction, share), Do: "except", Subject: id,
			Says: "exempt " + more.Spared() + " from " + id + " (" + titled(s, &r.Correction) + ")" + UnmetWords(s, id) + ungatedWords(s, id),
			What: what, Reason: x.Reason, Glass: glass, Independent: what.differsFrom}
		return announceOverride(s, w), nil
	})
}

// differsFrom reports whether a request that waits is for another exception.
func (w *exceptWhat) differsFrom(other jsontext.Value) bool {
	b, err := api.Read[exceptWhat](other)
	return err == nil && (b.FromScope != w.FromScope || !bytes.Equal(core.Body(b.Except), core.Body(w.Except)))
}

// exception returns a valid exception for a correction that is in force.
func (c *Service) exception(id string, except correction.Scope) (*correction.Scope, error) {
	var r *state.Record
	var err error
	var cor correction.Correction
	c.View(func(s *state.State) {
		r, err = callers.ActiveCorrection(s, id, c.EarliestNow())
		if err == nil {
			cor = asAsked(s, r)
		}
	})
	if err != nil {
		return nil, err
	}
	return c.preview.CheckExcept(&cor, except)
}

// shareSpared measures the share of traffic that an exception spares, if that decides who has to
// agree. nil, which counts as everything, means that it is unknown.
func (c *Service) shareSpared(ctx context.Context, id string, more *correction.Scope) *float64 {
	var whole correction.Correction
	var share *float64
	var counts bool
	c.View(func(s *state.State) {
		r := s.Correction(id)
		whole = asAsked(s, r)
		share = r.TrafficShare()
		counts = shareCounts(s)
	})
	if !counts {
		return share
	}
	was, err := c.preview.Preview(ctx, &whole)
	if err != nil {
		return share
	}
	whole.Except, _ = effect.AddExcept(whole.Except, more)
	then, err := c.preview.Preview(ctx, &whole)
	all, rest := preview.PreviewShareAtMost(&was), then.ShareOfTraffic
	if err != nil || all == nil || rest == nil || preview.PreviewShareAtMost(&then) == nil {
		return share
	}
	return new(max(0, *all-*rest))
}

func (c *Service) doExcept(s *state.State, _ *state.Operator, what jsontext.Value, now time.Time) ([]core.Draft, error) {
	b, err := api.Read[exceptWhat](what)
	if err != nil {
		return nil, err
	}
	drafts, err := c.draftExcept(s, b, now)
	if err != nil || len(drafts) == 0 {
		return nil, err
	}
	if err := c.requireMetOrOverridden(s, b.ID, b.OverrideCriteria); err != nil {
		return nil, err
	}
	return markOverrides(s, drafts), nil
}

// draftExcept drafts an exception, whatever the correction's criteria say.
func (c *Service) draftExcept(s *state.State, b exceptWhat, now time.Time) ([]core.Draft, error) {
	r, err := callers.ActiveCorrection(s, b.ID, c.EarliestNow())
	if err != nil {
		return nil, err
	}
	if err := s.InCustody(b.ID, "changed"); err != nil {
		return nil, err
	}
	if b.FromScope {
		return c.draftFromScope(s, r, &b, now)
	}
	reason, names := liftReason(s, b.ID, b.Reason), c.registry.ModelNames()
	var out []core.Draft
	for _, one := range append(MadeWith(s, r, c.EarliestNow()), r) {
		if one != r && effect.ExceptsAll(&one.Correction, b.Except) { // a dependent system with a stop of its own
			out = append(out, core.Draft{Kind: entry.TypeLifted, Body: entry.ChangedBody{ID: one.ID, Reason: reason}})
			continue
		}
		next := one.Correction
		except, added := effect.AddExcept(next.Except, b.Except)
		isExcepted := func(m *effect.Model) bool { return slices.Contains(b.Except.Models, m.Name) }
		exemptsSomebody := names.Catalog.AffectedBy(&next).Overlaps(names.Catalog.Exempted(&next, b.Except)) ||
			slices.ContainsFunc(names.Catalog.ListCoveredByOrigin(&next), isExcepted)
		if !added || !exemptsSomebody {
			continue
		}
		next.Except = except
		change := entry.ChangedBody{ID: one.ID, Reason: reason, Except: next.Except, Spares: b.Except}
		if one != r {
			change.With = r.ID
		}
		if err := validChange(next, c.StartSpanAt(now)); err != nil {
			return nil, err
		}
		out = append(out, core.Draft{Kind: entry.TypeExcepted, Body: change})
	}
	return out, nil
}

// validChange checks a correction that is in force with a change. Its review may be overdue.
func validChange(next correction.Correction, now time.Time) error {
	if !next.ReviewBy.After(now) {
		next.ReviewBy = time.Time{}
	}
	if err := next.Validate(now); err != nil {
		return err
	}
	_, err := correction.Compile([]correction.Correction{next})
	return err
}

// exceptedWarnings adds the warnings about a new exception to those that its correction has.
func (c *Service) exceptedWarnings(id string, x *api.NewExcept, has []api.Warning) []api.Warning {
	var cor correction.Correction
	var listed string
	var unspared []api.Warning
	c.View(func(s *state.State) {
		cor = s.Correction(id).Correction
		cor.Except = &x.Except
		listed = fromList(s, &cor, x.Except.Users)
		unspared = c.fleet.UnsparedUsers(s, &cor)
	})
	warnings := c.preview.ExceptedWarnings(&cor, &x.Except)
	masked := c.lists.PseudonymListWarnings(x.Except.Users, func(_, by string) bool { return by == id && !x.FromScope })
	if x.FromScope {
		return slices.Concat(has, fromScopeWarnings(&cor, warnings), masked)
	}
	return fromScopeHint(&cor, &x.Except, listed, unspared, slices.Concat(has, warnings, masked))
}

// ungatedWords notes that a change gives access back beside a restoration, whose gates do not watch it; else "".
func ungatedWords(s *state.State, id string) string {
	if left := stagesLeft(s, id); left != "" {
		return " [skips the checks of a staged restoration: " + left + "]"
	}
	return ""
}
