package app

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"andon/internal/lib/testx/bubble"
)

// limited is a context that reports each time limit derived from it, since context.WithTimeout asks
// its parent for the deadline.
type limited struct {
	context.Context
	report func()
}

func (c limited) Deadline() (time.Time, bool) {
	c.report()
	return c.Context.Deadline()
}

// TestReadingTheLedgerHasNoTimeLimit: a large ledger takes longer to read than startBound, so the
// limits of the later steps must begin after it.
func TestReadingTheLedgerHasNoTimeLimit(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		a, err := newApp(t, local(t), Control, nil)
		if err != nil {
			t.Fatal(err)
		}
		var before, after atomic.Int32
		err = a.Start(limited{t.Context(), func() {
			if a.admits.Load() == nil { // set once the ledger is read
				before.Add(1)
			} else {
				after.Add(1)
			}
		}})
		if err != nil {
			t.Fatal(err)
		}
		if before.Load() != 0 || after.Load() == 0 {
			t.Errorf("%d time limits began before the ledger was read, and %d after it; want all after it", before.Load(), after.Load())
		}
		if err := a.Stop(bounded(t)); err != nil {
			t.Error(err)
		}
	})
}

// TestTheBusRefusesNoGatewayDuringTheStart: a gateway that connects before the ledger is read waits.
// This test needs the real clock, because it holds a mutex of the start while time passes.
func TestTheBusRefusesNoGatewayDuringTheStart(t *testing.T) {
	t.Parallel()
	cfg := local(t)
	cfg.Control.BusListen = "127.0.0.1:0"
	a, err := newApp(t, cfg, Control, nil)
	if err != nil {
		t.Fatal(err)
	}
	o, err := a.busOptions()
	if err != nil {
		t.Fatal(err)
	}
	a.opening.Lock()
	answered := make(chan error, 1)
	go func() {
		_, _, err := o.Own(nil)
		answered <- err
	}()
	select {
	case err := <-answered:
		t.Fatalf("answered during the start: %v", err)
	case <-time.After(100 * time.Millisecond):
	}
	a.opening.Unlock()
	if <-answered == nil {
		t.Error("admitted after a failed start")
	}
}
