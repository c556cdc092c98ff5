package evaluations

import (
	"context"
	"errors"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/evaluation"
)

const (
	pace      = 500 * time.Millisecond // of the job
	settles   = 2 * time.Second        // for which a changed setup has to stay before the case runs again
	rest      = 10 * time.Second       // after the ledger has refused an entry
	policyLag = 10 * time.Second       // for which a run waits until a gateway knows that its stop was lowered
	maxActive = 4                      // runs at once
)

// Why a run ends early.
var (
	errStopped     = errors.New("an operator stopped the eval")
	errInterrupted = errors.New("the control plane stopped while the eval was running")
	errLate        = errors.New("the eval reached its time limit; run it again, with a longer --for if it needs more time")
)

// active is a run of this process.
type active struct {
	number int // of its result
	cancel context.CancelCauseFunc
	done   chan struct{} // closed after its last entry

	counts api.EvaluationCounts // guarded by Service.mu
}

// change is a setup that a case has not been run with, and since when it lasts.
type change struct {
	setup api.EvaluationSetup
	since time.Time
}

func (c *Service) wakeUp() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// work queues the cases whose setup has changed, and starts those that are queued.
func (c *Service) work(ctx context.Context) {
	changes := map[string]change{}
	for wait := pace; ; {
		select {
		case <-ctx.Done():
			return
		case <-c.wake:
		case <-time.After(wait):
		}
		wait = pace
		if err := errors.Join(c.rerun(ctx, changes), c.dispatch(ctx)); err != nil && ctx.Err() == nil {
			c.Log.Warn("cannot write an eval's progress to the audit log; retrying", "error", err)
			wait = rest
		}
	}
}

// due returns the entry that runs a case again, or nil, and its setup. The caller holds the core's lock.
func (c *Service) due(s *state.State, k *evaluation.Case, now time.Time) (*evaluation.Requested, api.EvaluationSetup) {
	if k.Allowance() != nil && retired(s, k) == "" && s.FindStopBlockingEval(k) == nil {
		if w, err := c.survey(s, k, ""); err == nil {
			return k.Rerun(w.setup, s.PlannedFailureRate(k.Incident), now), w.setup
		}
	}
	return nil, api.EvaluationSetup{}
}

func (c *Service) rerun(ctx context.Context, changes map[string]change) error {
	all := core.Read(c.Core, func(s *state.State) []*evaluation.Case {
		return s.Evaluations.All()
	})
	for _, k := range all {
		var b *evaluation.Requested
		var setup api.EvaluationSetup
		c.View(func(s *state.State) { // for each case, so that no command waits for all
			b, setup = c.due(s, k, c.Cfg.Now())
		})
		switch was, known := changes[k.ID]; {
		case b == nil:
			delete(changes, k.ID)
		case !known || was.setup != setup:
			changes[k.ID] = change{setup, time.Now()}
		case time.Since(was.since) >= settles:
			_, err := c.Execute(ctx, core.System, func(_ *state.State, now time.Time) ([]core.Draft, error) {
				c.View(func(s *state.State) { b, _ = c.due(s, k, now) })
				if b != nil {
					return []core.Draft{{Kind: evaluation.TypeRequested, Body: b}}, nil
				}
				return nil, nil
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// dispatch starts queued runs, cancels those that may not go on, and ends those that the ledger has as
// running although this process does not run them.
func (c *Service) dispatch(ctx context.Context) error {
	var queued []*evaluation.Case
	var orphans []evaluation.Finished
	busy := map[*incident.Incident]bool{}
	c.View(func(s *state.State) {
		c.mu.Lock()
		for _, k := range s.Evaluations.All() {
			switch r, a := k.Open(), c.active[k.ID]; {
			case r == nil:
				continue
			case a != nil:
				if err := c.over(s, k); err != nil {
					a.cancel(err)
				}
			case r.State == evaluation.Running:
				orphans = append(orphans, k.Interrupted(errInterrupted.Error()))
			default:
				queued = append(queued, k)
				continue
			}
			busy[s.Book().Root(k.Incident)] = true
		}
		for _, k := range queued {
			if in := s.Book().Root(k.Incident); !busy[in] && len(c.active) < maxActive && ctx.Err() == nil {
				busy[in] = true
				c.start(ctx, k)
			}
		}
		c.mu.Unlock()
	})
	for _, b := range orphans {
		if err := c.finish(ctx, b); err != nil {
			return err
		}
	}
	return nil
}

// over returns why a case may make no more calls; nil if it may.
func (c *Service) over(s *state.State, k *evaluation.Case) error {
	if stop := s.FindStopBlockingEval(k); stop != nil {
		return errors.New("stop " + stop.ID + " is at L4, which allows no exceptions")
	}
	switch u, why := k.Allowance(), retired(s, k); {
	case why != "":
		return errors.New(why)
	case u == nil:
		return errStopped
	case !c.RecordTime(s).Before(u.Until):
		return errLate
	}
	return nil
}

// start runs a queued case in the background. The caller holds the core's lock and mu.
func (c *Service) start(job context.Context, k *evaluation.Case) {
	ctx, cancel := context.WithCancelCause(context.Background())
	forget := context.AfterFunc(job, func() { cancel(errInterrupted) })
	a := &active{number: k.Open().Number, cancel: cancel, done: make(chan struct{})}
	c.active[k.ID] = a
	c.Background("running an eval", func() {
		defer func() {
			forget()
			cancel(nil)
			c.mu.Lock()
			delete(c.active, k.ID)
			c.mu.Unlock()
			close(a.done)
		}()
		b := c.run(ctx, k, a)
		b.Ref = k.Ref()
		if err := c.finish(context.Background(), b); err != nil {
			c.Log.Warn("cannot write an eval's result to the audit log", "case", k.ID, "error", err)
			return
		}
		c.wakeUp()
	})
}
