package follow

import (
	"context"
	"time"

	"andon/internal/gateway/stage"
	"andon/order"
)

// The files of package stage, in the data folder.
const (
	stagesFile      = "stages.json"
	stageCountsFile = "stage-counts.json"
)

// finalReportTimeout is how long a gateway that stops waits for the control plane to take its final counts.
const finalReportTimeout = 500 * time.Millisecond

// Finish saves the final counts of restorations and reports them with the hits of corrections, in case the gateway does
// not start again with this data folder. It must be called once, after the gateway has stopped serving and the services
// of Start have returned.
func (a *Agent) Finish() {
	a.markStopped()
	a.storePeerFaults()
	a.Stages.Finish()
	if a.gateway.InForce() == nil || a.cfg.Bus == nil || a.undone {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), finalReportTimeout)
	defer cancel()
	beat, _, _ := a.report()
	beat.IsFinal = true
	data, err := Encode(beat.Withhold())
	if err == nil {
		_, err = a.cfg.Bus.Request(ctx, order.SubjectBeat, data)
	}
	if err != nil {
		a.log.Info("cannot send the final request counts to the control plane; those of staged restorations will be sent at the next start", "error", err)
	}
}

// stageTime returns the time as package stage takes it.
func (c *Clock) stageTime() stage.Time {
	t := c.now()
	return stage.Time{Mono: int64(t.Sub(c.base)), Wall: t.UnixNano()}
}

// put makes the gateway enforce an order, without the clauses of closed stages.
func (a *Agent) put(o Ordered) (cut int, err error) {
	now := a.Clock.stageTime()
	err = a.Stages.Enforce(o.State, now, !a.Lease.Over(now.Mono), func(obeyed *order.State) (err error) {
		cut, err = a.gateway.Enforce(&Ordered{State: obeyed, Keys: o.Keys, Emergencies: o.Emergencies, Lists: o.Lists, Afresh: a.undone, Cuts: o.Cuts})
		return err
	})
	if err == nil {
		a.last, a.restage = o, false
		a.last.Cuts = nil
	}
	return cut, err
}

// closeStages closes the stages that the control plane cannot watch.
func (a *Agent) closeStages(unwatched []string) {
	if a.Stages.Close(unwatched) {
		a.restage = true
	}
}

// watchStages closes the stages that have been without the control plane for too long, and sets the
// timer for the next look. It enforces the last order that was put in force, and not the follower's:
// that may be one which cannot be compiled.
func (a *Agent) watchStages() {
	now := a.Clock.stageTime()
	if a.Stages.Expire(now, !a.Lease.Over(now.Mono)) {
		a.restage = true
	}
	if a.restage {
		a.stageDue.Reset(retrySoon) // in case it fails
		cut, err := a.put(a.last)
		if err != nil {
			a.log.Error("cannot open or close a stage of a restoration; retrying", "error", err)
			return
		}
		a.log.Info("a restoration stage opened or closed, which changes who has access", "revision", a.last.State.Revision, "cut", cut)
		a.ask(a.beat)
	}
	a.Stages.Store()
	a.Stages.SaveCounts(now)
	if left, ok := a.Stages.Left(now.Mono); ok {
		a.stageDue.Reset(min(left, order.StageEvery)) // counts have to be saved, and the wall clock may jump meanwhile
	}
}
