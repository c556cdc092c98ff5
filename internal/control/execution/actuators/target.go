package actuators

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/execution/actuator"
	"andon/internal/domain/execution/actuator/driver"
)

// observation is the result of one check.
type observation struct {
	state        api.ActuatorState
	err          error
	command      uint64 // the last command when the check began
	began, ended time.Time
}

// target is the job of one actuator.
type target struct {
	driver.Settings
	core      *core.Core
	driver    driver.Driver
	commanded chan struct{}

	// Only the job uses these.
	snapshot []byte // the last one that a check returned
	acted    string // the last attempt that needs no repeating once the desired state is observed

	mu          sync.Mutex
	seen        observation
	failure     error // of the last round
	cancelCheck context.CancelFunc
}

var errSuperseded = errors.New("the command or the leader has changed")

// wake starts the next round at once. It interrupts a check, but lets an action finish.
func (t *target) wake() {
	t.mu.Lock()
	defer t.mu.Unlock()
	select {
	case t.commanded <- struct{}{}:
	default:
	}
	if t.cancelCheck != nil {
		t.cancelCheck()
	}
}

func (t *target) run(ctx context.Context) {
	for ctx.Err() == nil {
		checks, cancel := context.WithCancel(ctx)
		t.mu.Lock()
		t.cancelCheck = cancel
		t.mu.Unlock()
		err := t.reconcile(ctx, checks)
		cancel()
		if errors.Is(err, errSuperseded) {
			err = nil
		}
		t.mu.Lock()
		t.failure = err
		t.mu.Unlock()
		select {
		case <-ctx.Done():
		case <-t.commanded:
		case <-time.After(t.Interval):
		}
	}
}

func (t *target) readRecord() actuator.Record {
	return core.Read(t.core, func(s *state.State) actuator.Record {
		return s.Actuators.Records[t.Name]
	})
}

// reconcile is one round: it checks the target, acts if that is necessary, and checks again.
func (t *target) reconcile(ctx, checks context.Context) error {
	if t.readRecord().Unconfigured {
		_ = t.recordResumption(ctx) // A full disk must not leave the target running, and the next round tries again.
	}
	r := t.readRecord()
	// A check cannot see everything that an action changes, so each command acts at least once.
	owed := r.Enforced() && !r.Pending.IsZero() && t.acted != r.Attempt && (r.Saved || r.Desired == api.ActuatorDisabled)
	t.mu.Lock()
	seen := observation{state: cmp.Or(t.seen.state, api.ActuatorUnknown)}
	t.mu.Unlock()
	if !owed || t.Kind() != "http" { // A webhook has no snapshot, so a check that hangs need not delay it.
		seen = t.observe(checks, &r)
	}
	switch {
	case checks.Err() != nil || !r.Enforced():
		return nil
	case seen.state == r.Desired && !owed:
		return t.confirm(ctx, &r)
	case r.Desired == api.ActuatorDisabled && !r.Saved:
		if errors.Is(seen.err, driver.ErrNoSnapshot) {
			return nil // The check's error says why.
		}
		saved := r.Report(seen.state)
		saved.Snapshot = t.snapshot
		if err := t.record(ctx, actuator.TypeSaved, saved); err != nil {
			return err
		}
	case r.Pending.IsZero(), r.Drift == api.ActuatorUnknown && seen.state == api.ActuatorEnabled:
		_ = t.record(ctx, actuator.TypeDrifted, r.Report(seen.state)) // A full disk must not leave the target running.
	}
	err := t.runAction(ctx, r.Entry)
	if errors.Is(err, errSuperseded) || t.observe(checks, &r).state != r.Desired || errors.Is(err, driver.ErrIncomplete) {
		return err
	}
	return t.confirm(ctx, &r)
}

func (t *target) observe(ctx context.Context, r *actuator.Record) observation {
	seen := observation{command: r.Entry, began: t.core.Cfg.Now()}
	var snapshot []byte
	seen.state, snapshot, seen.err = t.driver.Observe(ctx, r.Snapshot)
	seen.ended = t.core.Cfg.Now()
	if seen.err == nil || len(snapshot) > 0 {
		t.snapshot = snapshot
	}
	if ctx.Err() == nil {
		t.mu.Lock()
		t.seen = seen
		t.mu.Unlock()
	}
	return seen
}

// runAction carries out a command, if it is still the last one and this control plane still leads.
func (t *target) runAction(ctx context.Context, command uint64) (err error) {
	r, leading := t.readRecord(), t.core.Cfg.Leading
	switch {
	case r.Entry != command || !r.Enforced() || leading != nil && !leading():
		return errSuperseded
	case r.Desired == api.ActuatorDisabled && r.Pending.IsZero(): // The drift could not be recorded, but it needs a new key.
		err = t.driver.Disable(ctx, r.Attempt+"-"+rand.Text())
	case r.Desired == api.ActuatorDisabled:
		err = t.driver.Disable(ctx, r.Attempt)
	default:
		t.mu.Lock()
		t.seen.state = api.ActuatorUnknown // From now on, the target may answer.
		t.mu.Unlock()
		err = t.driver.Enable(ctx, r.Attempt, r.Snapshot)
	}
	if !errors.Is(err, driver.ErrIncomplete) {
		t.acted = r.Attempt
	}
	return err
}

func (t *target) confirm(ctx context.Context, r *actuator.Record) error {
	if t.readRecord().Pending.IsZero() {
		return nil
	}
	return t.record(ctx, actuator.TypeConfirmed, r.Report(r.Desired))
}

func (t *target) record(ctx context.Context, kind string, p actuator.Progress) error {
	_, err := t.core.Execute(ctx, core.System, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		r := s.Actuators.Records[t.Name]
		if r.Entry != p.Command || r.Suspended {
			return nil, errSuperseded
		}
		p.Resolves = kind == actuator.TypeConfirmed && r.Alerted
		return []core.Draft{{Kind: kind, Body: p}}, nil
	})
	if err != nil {
		return fmt.Errorf("cannot write to the audit log: %w", err)
	}
	return nil
}
