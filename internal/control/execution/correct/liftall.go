package correct

import (
	"context"
	"slices"
	"strings"

	"andon/api"
	"andon/authority"
	"andon/internal/control/core"
	"andon/internal/control/execution/callers"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// LiftAll lifts several corrections in one command. Those that need approvals get one request for
// all of them, and the error is a *core.PendingError; the others are lifted at once. Corrections
// that have ended are left out.
func (c *Service) LiftAll(ctx context.Context, op *state.Operator, what LiftWhat, glass bool) error {
	ids, reason := what.IDs(), what.Reason
	if len(ids) == 1 {
		return c.liftOne(ctx, op, what, glass)
	}
	if err := op.MayCall(ops.LiftCorrection.Spec); err != nil {
		return err
	}
	if err := api.ReasonGiven(reason); err != nil {
		return err
	}
	return c.Act(ctx, op, func(s *state.State) (core.Wanted, error) {
		free, asks, err := c.byApproval(s, op, ids)
		if err != nil {
			return core.Wanted{}, err
		}
		w := core.Wanted{Alone: len(asks) == 0}
		if len(asks) == 0 || glass {
			free, asks = nil, append(free, asks...)
		}
		for _, r := range free {
			more, err := c.draftEndWithReleases(s, r.ID, what)
			if err != nil {
				return w, err
			}
			w.Before = append(w.Before, NotYetLifted(w.Before, more)...)
		}
		var says []string
		for _, r := range asks {
			w.Subjects = append(w.Subjects, r.ID)
			w.Questions = append(w.Questions, core.Question(s, authority.Loosen, &r.Correction, r.TrafficShare()))
			text := r.ID + withWords(s, r, c.EarliestNow())
			if len(says) < 3 { // the changes of the request describe them all
				text += " (" + titled(s, &r.Correction) + ")"
			}
			says = append(says, text+UnmetWords(s, r.ID))
		}
		w.Do, w.Subject, w.Says, w.Reason, w.Glass = "lift", w.Subjects[0], "lift "+strings.Join(says, " and ")+what.describeReleases(), reason, glass
		w.What = LiftWhat{ID: w.Subject, Reason: reason, Also: w.Subjects[1:], Announce: what.Announce, Release: what.Release, OverrideCriteria: what.OverrideCriteria}
		if len(w.Subjects) == 1 {
			w.Subjects = nil
		}
		return announceOverride(s, w), nil
	})
}

// draftEndWithReleases drafts the lift of one correction, after the decisions that allow its held requests.
func (c *Service) draftEndWithReleases(s *state.State, id string, what LiftWhat) ([]core.Draft, error) {
	if err := core.RequireCriteria(s, id, c.EarliestNow()); err != nil {
		return nil, err
	}
	drafts, err := c.DraftEnd(s, id, what.Reason, what.Announce...)
	if err != nil {
		return nil, err
	}
	if err := c.requireMetOrOverridden(s, id, what.OverrideCriteria); err != nil {
		return nil, err
	}
	drafts = markOverrides(s, drafts)
	return append(c.holds.DraftReleases(s, id, what.Release, what.Reason), drafts...), nil
}

// describeReleases tells approvers that the lift allows held requests. It returns "" if it allows none.
func (b *LiftWhat) describeReleases() string {
	if len(b.Release) == 0 {
		return ""
	}
	return ", and allow " + words.Plural(int64(len(b.Release)), "held request")
}

// byApproval returns the corrections that are in force: those that an operator can lift without
// approvals, and the others. At least one is in force.
func (c *Service) byApproval(s *state.State, op *state.Operator, ids []string) (free, asks []*state.Record, err error) {
	var ended error
	for i, id := range ids {
		r, err := callers.ActiveCorrection(s, id, c.EarliestNow())
		switch {
		case err != nil && api.AsProblem(err).Code == "not_in_force":
			ended = err
			continue
		case err != nil:
			return nil, nil, err
		case slices.Contains(ids[:i], id), fleet.Leads(s, r) != r && slices.Contains(ids, r.With): // it is lifted with the other
			continue
		}
		if c.mayLiftAlone(s, op, r) {
			free = append(free, r)
		} else {
			asks = append(asks, r)
		}
	}
	if len(free)+len(asks) == 0 {
		return nil, nil, ended
	}
	return free, asks, nil
}
