package sealing

import (
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/execution/custody"
	"andon/internal/ops"
)

func (c *Service) leakRoutes() []core.Route {
	return []core.Route{
		core.HandleBody(ops.RecordLeak, c.recordLeak),
		core.Handle(ops.ListLeaks, c.listLeaks),
		core.HandleBody(ops.WithdrawLeak, c.withdrawLeak),
	}
}

// recordLeak records a copy that is out of control, without stopping the model. If the model is in a custody case, the
// copy is also listed there, so that the certificate names it.
func (c *Service) recordLeak(cl *core.Call, spec custody.LeakSpec) (custody.Leak, error) {
	if err := spec.Check(c.Cfg.Now()); err != nil {
		return custody.Leak{}, err
	}
	models, err := c.registry.WholeModels("model", []string{spec.Model})
	if err != nil {
		return custody.Leak{}, err
	}
	spec.Model = models[0]
	id := ""
	_, err = c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		id = s.Leaks.NextID()
		drafts := []core.Draft{{Kind: custody.TypeLeakRecorded, Body: custody.LeakRecorded{ID: id, LeakSpec: spec}}}
		for _, caseID := range s.Open[state.OpenCase].IDs() {
			if k := s.Cases[caseID]; !k.Exercise && slices.Contains(k.Models, spec.Model) {
				step := spec.AsCopy()
				listed, err := c.draftCustody(s, cl.Op, custody.TypeListed, custody.Body{Case: caseID, Step: core.Body(step)}, step, now)
				return append(drafts, listed...), err
			}
		}
		return drafts, nil
	})
	if err != nil {
		return custody.Leak{}, err
	}
	return c.showLeak(id), nil
}

// draftLeakedCopies lists the recorded leaks of a new case's models in that case.
func draftLeakedCopies(s *state.State, opened *custody.OpenedBody) (drafts []core.Draft) {
	if opened.Exercise {
		return nil
	}
	for _, l := range s.Leaks.Of(opened.Models) {
		drafts = append(drafts, core.Draft{Kind: custody.TypeListed, Body: custody.Body{Case: opened.ID, Step: core.Body(l.AsCopy())}})
	}
	return drafts
}

func (c *Service) withdrawLeak(cl *core.Call, x api.Lift) (custody.Leak, error) {
	body := custody.LeakWithdrawn{ID: cl.R.PathValue("id"), Reason: x.Reason}
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		draft := core.Draft{Kind: custody.TypeLeakWithdrawn, Body: body}
		_, err := s.Leaks.Withdraw(draft.Entry(), body)
		return []core.Draft{draft}, err
	})
	if err != nil {
		return custody.Leak{}, err
	}
	return c.showLeak(body.ID), nil
}

func (c *Service) showLeak(id string) custody.Leak {
	return core.Read(c.Core, func(s *state.State) custody.Leak {
		return *s.Leaks.Get(id)
	})
}

func (c *Service) listLeaks(cl *core.Call) (custody.LeakList, error) {
	list := core.Read(c.Core, func(s *state.State) custody.LeakList {
		return custody.LeakList{Leaks: append([]custody.Leak{}, s.Leaks.All...)}
	})
	return list, nil
}
