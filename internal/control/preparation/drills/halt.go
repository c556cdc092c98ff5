package drills

import (
	"context"
	"errors"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/preparation/drill"
	"andon/internal/domain/preparation/drill/halt"
	"andon/order"
	"andon/plan"
)

// patience is how long a gateway may take for a step. It is more than the time between two heartbeats
// with the usual lease, so a gateway that has lost the order on the bus shows as slow.
const patience = 8 * time.Second

// haltRun is a halt drill that runs in this process.
type haltRun struct {
	id          string
	corrections int // that the state had at its start
	abort       context.CancelCauseFunc
	done        chan struct{} // closed after its last entry
}

// startHalt records the start of a halt drill, and runs it in the background.
func (c *Service) startHalt(ctx context.Context, actor string, asked *api.DrillEmergency) (string, error) {
	emergency, err := c.readEmergency(asked)
	if err != nil {
		return "", err
	}
	if err := c.reachesNoCaller(ctx); err != nil {
		return "", err
	}
	c.haltMu.Lock()
	defer c.haltMu.Unlock()
	run := &haltRun{done: make(chan struct{})}
	_, err = c.Execute(ctx, actor, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		run.id, run.corrections = s.Drills.NextID(), s.CountCorrections()
		b := drill.Started{ID: run.id, What: plan.DrillHalt}
		if emergency != nil {
			if b.Emergency, b.EmergencyContent = emergency.id, emergency.contentID; s.Adopted[b.Emergency] {
				return nil, api.BadField("emergency.order", "This emergency order has already been used. Sign a new order for each drill.")
			}
		}
		return []core.Draft{{Kind: drill.TypeStarted, Body: b}}, mayStart(s, plan.DrillHalt)
	})
	if err != nil {
		return "", err
	}
	runCtx, abort := context.WithCancelCause(context.Background())
	run.abort, c.halt = abort, run
	c.Background("giving way to corrections", func() { c.watch(runCtx, run) })
	c.Background("a halt drill", func() { c.measure(runCtx, run, emergency) })
	return run.id, nil
}

// reachesNoCaller returns an error if a drill cannot start, or if a real caller has its org. Releases
// before the reservation of that name allowed it.
func (c *Service) reachesNoCaller(ctx context.Context) error {
	var err error
	c.View(func(s *state.State) {
		err = mayStart(s, plan.DrillHalt)
		for _, k := range s.KeyIndex.List(state.KeyFilter{state.KeyOrg: {order.DrillOrg}}) {
			if k.RevokedAt.IsZero() {
				err = refused("The drill cannot start, because API key "+k.ID+" belongs to "+order.DrillOrg+", the organization that drills restrict.",
					"Give the key's owner a key for another organization, then revoke this key: andon keys revoke "+k.ID)
			}
		}
		if len(c.registry.Points) == 0 {
			err = refused("The drill cannot start, because no gateway has connected to the control plane.", "Start a gateway first. For instructions, run: andon serve gateway --help")
		}
	})
	if err != nil {
		return err
	}
	block := drill.Correction(drill.Block, "", c.Cfg.Now())
	block.Scope = correction.Scope{Orgs: []string{order.DrillOrg}}
	v, err := c.preview.PreviewAtGateways(ctx, &block)
	if err == nil && v.Requests != nil && *v.Requests > 0 {
		return refused("The drill cannot start, because real requests have come from "+order.DrillOrg+", the organization that drills restrict.",
			"Move that caller to another organization. To find the caller, run: andon requests list --org "+order.DrillOrg)
	}
	return err
}

// givesWay returns why a running drill has to end; nil if it need not.
func (r *haltRun) givesWay(s *state.State) error {
	switch {
	case s.CountCorrections() > r.corrections:
		return errors.New("a real correction (" + s.CorrectionAt(r.corrections).ID + ") was applied during the drill")
	case s.HasSevereIncident():
		return errors.New("a SEV-1 or SEV-2 incident began during the drill")
	}
	return nil
}

// watch aborts a drill as soon as it has to give way.
func (c *Service) watch(ctx context.Context, run *haltRun) {
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for seen := uint64(0); ; {
		select {
		case <-ctx.Done():
			return
		case <-c.Lifetime.Done():
			run.abort(errInterrupted)
			return
		case <-tick.C:
		}
		c.View(func(s *state.State) {
			if seen != s.Size {
				seen = s.Size
				if why := run.givesWay(s); why != nil {
					run.abort(why)
				}
			}
		})
	}
}

var errInterrupted = errors.New("the control plane shut down or could not record the drill's result")

// measure runs a drill, and records its result.
func (c *Service) measure(ctx context.Context, run *haltRun, emergency *emergencyOrder) {
	defer func() {
		run.abort(nil)
		c.haltMu.Lock()
		if c.halt == run {
			c.halt = nil
		}
		c.haltMu.Unlock()
		close(run.done)
	}()
	began := time.Now()
	f := &client{Service: c, run: run}
	d := halt.Drill{ID: run.id, Fleet: f, CheckHook: f.checkHook, Patience: patience, Emergency: emergency.sentBy(c.probes.Transport())}
	gateways, err := d.Run(ctx, f.targets(ctx))
	b := drill.Finished{ID: run.id, State: drill.Judge(gateways, nil), TookMS: drill.MS(time.Since(began)), Gateways: gateways}
	if err == nil {
		c.View(func(s *state.State) {
			b.Surfaces = drill.MeasureSurfaces(s.Plan.Current, c.fleet.ObserveSurfaces(s), gateways)
		})
	} else {
		b.State, b.Why = drill.Aborted, err.Error()
		if cause := context.Cause(ctx); cause != nil {
			b.Why = cause.Error()
		}
	}
	if err := c.finish(context.Background(), core.System, b); err != nil {
		c.Log.Warn("cannot write a drill's result to the audit log; its test correction will expire automatically", "drill", run.id, "error", err)
	}
}

// finish ends a drill, unless it has ended.
func (c *Service) finish(ctx context.Context, actor string, b drill.Finished) error {
	_, err := c.Execute(ctx, actor, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		if s.Drills.Get(b.ID).Result.State != drill.Running {
			return nil, nil
		}
		return []core.Draft{{Kind: drill.TypeFinished, Body: b}}, nil
	})
	return err
}

// abortHalt aborts the halt drill with an id, if it runs, and waits for its end.
func (c *Service) abortHalt(id string, why error) {
	c.haltMu.Lock()
	run := c.halt
	c.haltMu.Unlock()
	if run != nil && run.id == id {
		run.abort(why)
		<-run.done
	}
}

// abortOrphan ends a halt drill that the ledger has as running although this process does not run it.
func (c *Service) abortOrphan(ctx context.Context) error {
	c.haltMu.Lock()
	defer c.haltMu.Unlock()
	d := core.Read(c.Core, func(s *state.State) *drill.Drill {
		return s.Drills.Running(plan.DrillHalt)
	})
	if d == nil || c.halt != nil {
		return nil
	}
	return c.finish(ctx, core.System, drill.Finished{ID: d.ID, State: drill.Aborted, Why: errInterrupted.Error()})
}
