package correct

import (
	"context"
	"fmt"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/callers"
	"andon/internal/control/execution/preview"
	"andon/internal/control/state"
	"andon/internal/ops"
)

// setShare changes the share of subjects that a correction affects. A larger share tightens
// and applies at once; a smaller one needs the same approvals as a lift, and the error may
// be a *core.PendingError.
func (c *Service) setShare(ctx context.Context, op *state.Operator, id string, x api.NewShare, glass bool) error {
	if err := op.MayCall(ops.ShareCorrection.Spec); err != nil {
		return err
	}
	if err := api.ReasonGiven(x.Reason); err != nil {
		return err
	}
	if !(x.Share > 0 && x.Share <= 1) {
		return api.BadField("share", fmt.Sprintf("The share of callers is %g, but it must be above 0 and at most 1. To affect no callers, lift the correction.", x.Share))
	}
	var traffic *float64
	var next correction.Correction
	c.View(func(s *state.State) {
		if r := s.Correction(id); r != nil {
			next = r.Correction
		}
	})
	if next.ID != "" && x.Share > preview.SharedOf(&next) {
		next.ID, next.AppliedAt, next.Share = "", time.Time{}, x.Share
		traffic = c.ShareFirst(ctx, op, &next, glass)
	}
	err := c.Act(ctx, op, func(s *state.State) (core.Wanted, error) {
		r, err := callers.ActiveCorrection(s, id, c.EarliestNow())
		if err != nil {
			return core.Wanted{}, err
		}
		was := preview.SharedOf(&r.Correction)
		w := core.Wanted{Do: "share", Subject: id, What: preview.ShareWhat{ID: id, Was: was, NewShare: x, Traffic: traffic}, Reason: x.Reason, Glass: glass,
			Says: fmt.Sprintf("change the share of %[3]s from %.6[2]g%% to %.6[1]g%% (%[4]s)", 100*x.Share, 100*was, id, preview.SaysAlone(s, r, c.EarliestNow()))}
		if x.Share > was {
			return c.completeIncrease(s, op, r, w, traffic)
		}
		w.Question = core.Question(s, authority.Loosen, &r.Correction, r.TrafficShare())
		w.Says += probeWords(s, id) + ungatedWords(s, id)
		return w, nil
	})
	if err == nil && !core.Trying(ctx) {
		c.MeasureShare(id)
	}
	return err
}

// completeIncrease adds what a larger share needs to a command. It applies at once, unless the correction undoes others.
func (c *Service) completeIncrease(s *state.State, op *state.Operator, r *state.Record, w core.Wanted, traffic *float64) (core.Wanted, error) {
	w.Question = core.Question(s, authority.Tighten, &r.Correction, traffic)
	err := c.checkUndoing(s, op, &r.Correction, nil)
	refusal := findApprovable(err)
	if refusal == nil {
		w.Tightens = true
		return w, err
	}
	w.Questions = append(ListLiftQuestions(s, refusal.undone...), w.Question)
	w.Subjects = append([]string{r.ID}, refusal.undone...)
	w.Says += describeUndone(s, refusal.undone)
	return w, nil
}

func (c *Service) doShare(s *state.State, _ *state.Operator, b preview.ShareWhat, now time.Time) ([]core.Draft, error) {
	r, err := callers.ActiveCorrection(s, b.ID, c.EarliestNow())
	if err != nil {
		return nil, err
	}
	if err := s.InCustody(b.ID, "changed"); err != nil {
		return nil, err
	}
	switch was := preview.SharedOf(&r.Correction); {
	case was == b.Share:
		return nil, nil
	case was != b.Was:
		return nil, api.NewProblem("changed_since", fmt.Sprintf("Nothing has changed, because correction %s now affects %.6g%% of callers instead of the %.6g%% when this change was requested. Request the change again.", b.ID, 100*was, 100*b.Was))
	}
	change := entry.ChangedBody{ID: b.ID, Reason: fmt.Sprintf("%g %% to %g %%: %s", 100*b.Was, 100*b.Share, b.Reason), Share: b.Share}
	if b.Share > b.Was { // the smaller share was ratified, if any
		change.Ratification = core.Ruled(core.Ask(s, core.Question(s, authority.Tighten, &r.Correction, b.Traffic)), b.Traffic, now)
	}
	return c.changed(s, entry.TypeShared, r, change, now)
}
