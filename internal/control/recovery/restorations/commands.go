package restorations

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/recovery"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/recovery/stage"
)

func (c *Service) commandRoutes() []core.Route {
	return []core.Route{
		core.HandleBody(ops.PauseRestoration, c.pauseRestoration),
		core.HandleBody(ops.ResumeRestoration, c.resumeRestoration),
		core.HandleBody(ops.AdvanceRestoration, c.advanceRestoration),
		core.HandleBody(ops.OverrideRestoration, c.overrideRestoration),
		core.HandleBody(ops.TightenRestoration, c.tightenRestoration),
		core.HandleBody(ops.AbortRestoration, c.abortRestoration),
	}
}

func find(s *state.State, id string) (*recovery.Record, error) {
	if r := s.Restorations.Get(id); r != nil {
		return r, nil
	}
	p := api.NewProblem("not_found", "There is no restoration with the ID "+strconv.Quote(api.Short(id))+".")
	if p.Hint = "andon restorations list"; s.Restorations.Of(id) != nil {
		p.Hint = "The ID " + id + " belongs to a correction. To see its restoration: andon restorations show " + s.Restorations.Of(id).ID
	}
	return nil, p
}

// live is find for a restoration that has not ended.
func (c *Service) live(s *state.State, id string) (*recovery.Record, error) {
	r, err := find(s, id)
	switch {
	case err != nil || r.Live():
		return r, err
	case r.State == recovery.Done:
		return nil, refused("Restoration "+id+" cannot be changed, because it is done and its corrections have ended.", "To restrict access again, preview a revert: "+undo(s, r))
	}
	hint := "The restoration's corrections have ended, so there is nothing left to lift."
	if command := again(s, r, c.EarliestNow()); command != "" {
		hint = "To start a new restoration: " + command
	}
	return nil, refused("Restoration "+id+" cannot be changed, because it was aborted.", hint)
}

// change runs a command that needs no approval, and returns the restoration. decide returns nil if there is nothing to do.
func (c *Service) change(cl *core.Call, reason string, decide func(*state.State, *recovery.Record) (*recovery.Event, error)) (api.Restoration, error) {
	if err := api.ReasonGiven(reason); err != nil {
		return api.Restoration{}, err
	}
	id := cl.R.PathValue("id")
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		r, err := c.live(s, id)
		if err != nil {
			return nil, err
		}
		e, err := decide(s, r)
		if e == nil {
			return nil, err
		}
		return c.drafts(s, r, []*recovery.Event{e}, now)
	})
	return c.showAfter(cl, id, err)
}

// showAfter returns a restoration after a command that ended with err. If the command waits for approval, the response
// is still the restoration, with the status 202.
func (c *Service) showAfter(cl *core.Call, id string, err error) (api.Restoration, error) {
	if errors.As(err, new(*core.PendingError)) {
		cl.Status = http.StatusAccepted
	} else if err != nil {
		return api.Restoration{}, err
	}
	v, err := c.show(cl, id)
	if err != nil {
		return api.Restoration{}, err
	}
	return *v, nil
}

// notAgreed is the error of a command that needs a restoration whose stages are agreed to.
func notAgreed(r *recovery.Record) error {
	if r.State == recovery.Tightened {
		return refused("Restoration "+r.ID+" has restricted access again. Resume it before you make this change.", "andon restorations show "+r.ID)
	}
	return refused("Restoration "+r.ID+" must be approved before you can make this change.", "andon restorations show "+r.ID)
}

func (c *Service) pauseRestoration(cl *core.Call, x api.Lift) (api.Restoration, error) {
	return c.change(cl, x.Reason, func(_ *state.State, r *recovery.Record) (*recovery.Event, error) {
		switch {
		case !r.Agreed:
			return nil, notAgreed(r)
		case r.State == recovery.Paused && r.Cause == recovery.ByOperator:
			return nil, nil
		}
		return r.Event(recovery.TypePaused, recovery.ByOperator, x.Reason), nil
	})
}

func (c *Service) tightenRestoration(cl *core.Call, x api.TightenRestoration) (api.Restoration, error) {
	return c.change(cl, x.Reason, func(s *state.State, r *recovery.Record) (*recovery.Event, error) {
		to := max(0, r.Step()-1)
		if x.Step != nil && *x.Step < 0 {
			return nil, api.BadField("step", "The stage number cannot be negative. Use 0 to close every stage.")
		} else if x.Step != nil {
			to = min(*x.Step, r.Proven) // a breach may have closed more in the meantime
		}
		if r.State == recovery.Tightened && to == r.Proven && asked(s, r.ID) == "" {
			return nil, nil
		}
		return r.Tightening(to, recovery.ByOperator, x.Reason), nil
	})
}

func (c *Service) abortRestoration(cl *core.Call, x api.Lift) (api.Restoration, error) {
	r := core.Read(c.Core, func(s *state.State) *recovery.Record {
		return s.Restorations.Get(cl.R.PathValue("id"))
	})
	if r != nil && r.State == recovery.Aborted {
		return c.showAfter(cl, r.ID, nil)
	}
	return c.change(cl, x.Reason, func(_ *state.State, r *recovery.Record) (*recovery.Event, error) {
		return r.Event(recovery.TypeAborted, recovery.ByOperator, x.Reason), nil
	})
}

func (c *Service) resumeRestoration(cl *core.Call, x api.ResumeRestoration) (api.Restoration, error) {
	if err := c.checkStages(&x.Stages); err != nil {
		return api.Restoration{}, err
	}
	others := x.Steps != nil || x.Watch != nil || x.Unwatched != 0 || x.Every != nil
	r := core.Read(c.Core, func(s *state.State) *recovery.Record {
		return s.Restorations.Get(cl.R.PathValue("id"))
	})
	if r != nil && r.State != recovery.Tightened && !others {
		return c.change(cl, x.Reason, func(s *state.State, r *recovery.Record) (*recovery.Event, error) {
			return c.unpause(s, cl.Op, r, x.Reason)
		})
	}
	var listed listedUsers
	if r != nil && x.Steps != nil {
		listed = c.findListedUsers(cl.R.Context(), r.Corrections)
	}
	return c.agree(cl, x.Reason, "resume restoring", func(s *state.State, r *recovery.Record) (*agreement, error) {
		if !others {
			return &agreement{Stages: &r.Stages}, nil
		}
		stages := replaced(r, &x.Stages)
		if err := core.Read(c.Core, func(*state.State) error { return c.checkChosenStages(s, stages) }); err != nil {
			return nil, err
		}
		filled := stages.Filled()
		if x.Steps != nil {
			active := inForce(s, r, c.EarliestNow())
			c.View(func(*state.State) { c.nameUsers(active, listed, &filled, r.Proven) })
			deferSafetyCritical(s, active, &filled, r.Proven)
		}
		return &agreement{Stages: &filled, Source: "the operator's request"}, nil
	})
}

// resumeCommand returns the command that resumes a restoration.
func resumeCommand(r *recovery.Record) string { return words.Command("restorations", "resume", r.ID) }

// mayResume reports whether an operator can resume a restoration, or ask for the approvals to do so.
func mayResume(s *state.State, op *state.Operator, r *recovery.Record) bool {
	answer := core.Ask(s, loosening(s, r)...)
	return op.MayCall(ops.ResumeRestoration.Spec) == nil && core.MayBy(s, &answer, op)
}

// unpause returns the entry that ends a pause. It needs the role for a lift, but no approval: the stages have that.
func (c *Service) unpause(s *state.State, op *state.Operator, r *recovery.Record, reason string) (*recovery.Event, error) {
	if !r.Agreed {
		return nil, notAgreed(r)
	}
	if _, err := core.Require(s, op, loosening(s, r)...); err != nil || r.State != recovery.Paused {
		return nil, err
	}
	return core.ReadPair(c.Core, func(*state.State) (*recovery.Event, error) {
		if err := c.refuseWhileHeld(s, r); err != nil && r.Cause == recovery.ByUnmet {
			return nil, err
		}
		_, found := c.look(s, r)
		e := r.Event(recovery.TypeResumed, "", reason)
		e.Soaked = correction.Duration(found.Soaked.Truncate(time.Second))
		return e, nil
	})
}

// replaced returns the stages of a restoration, with those of a request in place of the ones that have not passed.
func replaced(r *recovery.Record, given *stage.Stages) *stage.Stages {
	stages := overlaid(r.Stages, given)
	if given.Steps == nil {
		return stages
	}
	stages.Steps = slices.Concat(r.Stages.Steps[:r.Proven], given.Steps)
	for i := range r.Proven {
		if *stages.Steps[i].Samples <= 1 { // a default, which depends on the gate
			stages.Steps[i].Samples = nil
		}
	}
	return stages
}

func (c *Service) advanceRestoration(cl *core.Call, x api.Lift) (api.Restoration, error) {
	return c.agree(cl, x.Reason, "", func(_ *state.State, r *recovery.Record) (*agreement, error) {
		if !r.Agreed {
			return nil, notAgreed(r)
		}
		return &agreement{}, nil
	})
}

// agree runs a command that needs approval as the start does, and returns the restoration.
func (c *Service) agree(cl *core.Call, reason, verb string, to func(*state.State, *recovery.Record) (*agreement, error)) (api.Restoration, error) {
	if err := api.ReasonGiven(reason); err != nil {
		return api.Restoration{}, err
	}
	glass, err := cl.BreakGlass()
	if err != nil {
		return api.Restoration{}, err
	}
	id := cl.R.PathValue("id")
	err = c.Act(cl.R.Context(), cl.Op, func(s *state.State) (core.Wanted, error) {
		r, err := c.live(s, id)
		if err != nil {
			return core.Wanted{}, err
		}
		a, err := to(s, r)
		if err != nil {
			return core.Wanted{}, err
		}
		a.Reason = reason
		return c.wanted(s, r, a, verb, glass), nil
	})
	return c.showAfter(cl, id, err)
}

// asked returns the id of the open request for approval about a restoration; "" if there is none.
func asked(s *state.State, id string) string {
	return slicesx.Find(s.Open[state.OpenApproval].IDs(), func(act string) bool {
		return s.Approval(act).Subject == id
	})
}

// undo returns the command that shows what a restoration has lifted, and offers to bring it back.
func undo(s *state.State, r *recovery.Record) string {
	first := s.Revision
	for _, id := range r.Corrections {
		first = min(first, s.Correction(id).Revision)
	}
	return fmt.Sprintf("andon corrections revert --revision %d --preview", first-1)
}

// overrideRestoration lets a restoration continue despite the evals and criteria that hold it now. It needs the approvals
// of a lift, because those who approved the stages did so on the condition that these are met.
func (c *Service) overrideRestoration(cl *core.Call, x api.Lift) (api.Restoration, error) {
	return c.agree(cl, x.Reason, "", func(s *state.State, r *recovery.Record) (*agreement, error) {
		if !r.Agreed {
			return nil, notAgreed(r)
		}
		return core.ReadPair(c.Core, func(*state.State) (*agreement, error) {
			holds := c.findHolds(s, r)
			if len(holds) == 0 {
				return nil, refused("No eval or criterion is blocking restoration "+r.ID+", so there is nothing to override.",
					words.ShowRestoration.On(r.ID).Command())
			}
			return &agreement{Override: holds}, nil
		})
	})
}
