package follow

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"andon/internal/lib/durable"
	"andon/internal/lib/timex"
	"andon/order"
)

// This file stores what is in force, and acknowledges it. Another goroutine writes, so that a slow or hanging disk
// delays no later order.

const (
	// usualWrite is how long the agent waits for a write. Orders that arrive meanwhile form the next batch.
	usualWrite = 50 * time.Millisecond

	// hangingWrite is how long a write takes before it is reported like one that has failed.
	hangingWrite = 2 * time.Second
)

// diskWrite is one write of the follower, with the orders that it acknowledges.
type diskWrite struct {
	*order.Write
	done     chan struct{}
	began    time.Time
	panicked error

	revision uint64
	cuts     map[uint64]int // as in Agent.unkept; nil: it has no order to acknowledge
	received time.Time
	took     time.Duration
}

// ended returns a channel that is closed when the write has ended. For a nil write, it never is.
func (w *diskWrite) ended() <-chan struct{} {
	if w == nil {
		return nil
	}
	return w.done
}

func (w *diskWrite) hangs() bool { return time.Since(w.began) >= hangingWrite }

// store writes all that the follower has accepted. If an earlier write still runs, its end begins this one.
func (a *Agent) store() {
	a.needsWrite = true
	if a.writing != nil {
		return
	}
	w := &diskWrite{Write: a.follower.BeginWrite(), done: make(chan struct{}), began: time.Now(),
		revision: a.State().Revision, cuts: a.unkept, received: a.unkeptSince, took: a.unkeptTook}
	a.writing = w
	a.needsWrite = false
	a.unkept = nil
	go func() {
		defer close(w.done)
		w.panicked = a.guard.Do("storing the policy", w.Run)
	}()
	a.awaitWrite(usualWrite)
}

// awaitWrite finishes the running write if it ends in time.
func (a *Agent) awaitWrite(within time.Duration) {
	timer := time.NewTimer(within)
	defer timer.Stop()
	select {
	case <-a.writing.done:
		a.finishWrite()
	case <-timer.C:
	}
}

// finishWrite acknowledges what an ended write has stored. After an error, the orders stay in force and are reported
// as refused, and the next heartbeat tries again.
func (a *Agent) finishWrite() (isStored bool) {
	w := a.writing
	a.writing = nil
	if err := errors.Join(a.follower.FinishWrite(w.Write), w.panicked); err != nil {
		if a.unkept == nil {
			a.unkept = w.cuts
		}
		a.needsWrite = true
		a.reportUnstored(err)
		return false
	}
	if a.trouble == a.diskTrouble || w.cuts != nil && !a.undone && w.revision == a.State().Revision {
		a.trouble = ""
	}
	if w.cuts == nil {
		return true
	}
	a.acknowledge(order.Ack{Revision: w.revision, Phase: order.PhaseAccepted, TookMicros: time.Since(w.received).Microseconds()})
	phase := order.PhaseEnforcing
	if _, endpoints := a.gateway.Endpoints(); order.Limited(endpoints) {
		phase = order.PhaseLimited
	}
	for _, revision := range slices.Sorted(maps.Keys(w.cuts)) {
		a.acknowledge(order.Ack{Revision: revision, Phase: phase, Cut: w.cuts[revision], TookMicros: w.took.Microseconds()})
	}
	return true
}

func (a *Agent) reportUnstored(err error) {
	a.diskTrouble = err.Error()
	a.trouble = a.diskTrouble
	a.log.Error("the new policy is active but could not be stored on disk", "revision", a.State().Revision, "error", err)
	a.refuse(err)
}

// resumeStoring finishes a write that has taken long, and stores what has been accepted meanwhile.
func (a *Agent) resumeStoring() {
	if a.finishWrite() && a.needsWrite && a.batch.isEmpty() { // A batch is stored once it is in force.
		a.store()
	}
}

// retryStoring repeats a write that has failed, and reports one that hangs.
func (a *Agent) retryStoring() {
	switch {
	case a.writing == nil && a.needsWrite:
		a.store()
	case a.writing != nil && a.writing.hangs():
		a.reportUnstored(fmt.Errorf("cannot store policy revision %d: %w", a.State().Revision, durable.ErrHanging))
	}
}

// finishStoring gives a slow disk some time before the gateway exits.
func (a *Agent) finishStoring() {
	for range 2 { // The second write has what was accepted during the first.
		if a.writing == nil {
			return
		}
		a.awaitWrite(hangingWrite)
		if a.needsWrite {
			a.store()
		}
	}
}

// checkStored returns an error that wraps order.ErrNotKept unless an emergency order is on disk.
func (a *Agent) checkStored(id string) error {
	switch {
	case a.follower.HasStored(id):
		return nil
	case a.writing != nil:
		return fmt.Errorf("emergency order %s is %w: %w", id, order.ErrNotKept, durable.ErrHanging)
	}
	return fmt.Errorf("emergency order %s is %w: %s", id, order.ErrNotKept, a.diskTrouble)
}

// awaitStored reports whether a slow disk stores an emergency order soon. It runs outside the agent's goroutine.
func (a *Agent) awaitStored(ctx context.Context, id string) bool {
	for range hangingWrite / usualWrite {
		var isStored, isWriting bool
		if a.Do(ctx, func() { isStored, isWriting = a.follower.HasStored(id), a.writing != nil && !a.writing.hangs() }) != nil {
			return false
		}
		if isStored || !isWriting || timex.Sleep(ctx, usualWrite) != nil {
			return isStored
		}
	}
	return false
}
