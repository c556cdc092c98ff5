package core

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/lib/syncx"
	"andon/ledger"
	"andon/order"
)

// Draft is an entry that a command wants to write.
type Draft struct {
	Kind string
	Body any
}

// Hooks are functions of other packages that each command calls. control.New sets them;
// commit and take show when each is called and which locks are held.
type Hooks struct {
	StillMay func(ctx context.Context, s *state.State, actor string) error     // error if the caller has lost the right to the command
	Keep     func(s *state.State, drafts []Draft) []Draft                      // adds the stops that remain of the corrections that these entries end
	Heard    func([]Draft) bool                                                // whether gateways have reported what a restored ledger lacks
	Hear     func(context.Context)                                             // waits for those reports; no lock is held
	Evidence func(ctx context.Context, s *state.State, drafts []Draft) []Draft // adds entries for evidence that these entries require
	CanSign  func(s *state.State, entries []ledger.Entry) error                // error if the resulting order cannot be signed
	Issue    func(s *state.State, o *order.Order, durable time.Time)           // sends the order to the gateways; mu is held
	Follow   func(s *state.State, e ledger.Entry)                              // applies changed keys and CAs; mu is held
	Written  func(s *state.State, entries []ledger.Entry) (finish func())      // starts collecting evidence; finish stores erasures outside of the ledger once no lock is held, and may be nil
	Settle   func(ctx context.Context, before uint64)                          // waits for gateways if the caller asked for it; no lock is held
	Signer   func() order.Signer                                               // signs orders
}

// Signer returns the signer of orders.
func (c *Core) Signer() order.Signer { return c.Hooks.Signer() }

// MaxConflicts bounds how often a command is decided again because another process appended
// to the ledger. Only one control plane writes to a ledger, so even once is rare.
const MaxConflicts = 8

// Execute runs one command: decide returns the entries to write for the current state; they
// are written durably and applied to the state, and the new order is published. decide may
// run again if the state turns out to be old, so it must have no side effects. No drafts
// mean that there is nothing to do. On error nothing has changed, unless it is ledger.ErrUnsure.
//
// If ctx asks for it, Execute returns only once gateways enforce the command (see WaitKey),
// or once it is decided, without writing anything (see Try).
func (c *Core) Execute(ctx context.Context, actor string, decide func(s *state.State, now time.Time) ([]Draft, error)) ([]ledger.Entry, error) {
	return c.ExecuteInQueue(ctx, nil, actor, decide)
}

// ExecuteInQueue is Execute for commands that come in bulk. Those that share a queue wait there for each other, so any
// other command, such as a stop, waits for at most one of them. The queue may be nil.
func (c *Core) ExecuteInQueue(ctx context.Context, queue *syncx.LongMutex, actor string, decide func(s *state.State, now time.Time) ([]Draft, error)) ([]ledger.Entry, error) {
	before := c.RevisionNow()
	entries, err := c.commit(ctx, queue, actor, decide)
	if err == nil {
		noteWritten(ctx, entries)
		c.Hooks.Settle(ctx, before)
	}
	return entries, err
}

// commit is Execute without waiting for gateways.
func (c *Core) commit(ctx context.Context, queue *syncx.LongMutex, actor string, decide func(s *state.State, now time.Time) ([]Draft, error)) ([]ledger.Entry, error) {
	var finish func()
	defer func() { // This runs after the locks are released.
		if finish != nil {
			finish()
		}
	}()
	if queue != nil {
		queue.Lock()
		defer queue.Unlock()
	}
	c.command.Lock()
	defer c.command.Unlock()
	if c.Lifetime.Err() != nil {
		return nil, c.explainUnwritten(ctx, api.NewProblem("unavailable", "The control plane is shutting down, so nothing was changed. Try again after it restarts."))
	}
	heard := false // whether gateways were asked what a restored ledger lacks
	for try := 0; ; try++ {
		if c.Broken != nil {
			return nil, api.NewProblem("unavailable", "The control plane accepts no commands, because it failed to apply an audit log entry. Check its server log for the cause, and restart it.")
		}
		// The state has no other writer now, so it can be read without mu.
		now := c.Cfg.Now().UTC().Round(0)
		if now.Before(c.state.Last) {
			now = c.state.Last // the clock went back; times in the ledger never do
		}
		if err := c.Hooks.StillMay(ctx, c.state, actor); err != nil {
			return nil, err
		}
		drafts, err := decide(c.state, now)
		if err != nil || len(drafts) == 0 {
			return nil, err
		}
		if c.Hooks.Keep != nil {
			drafts = c.Hooks.Keep(c.state, drafts)
		}
		if t, ok := ctx.Value(trialKey{}).(*Trial); ok {
			t.Drafts = drafts
			return nil, nil
		}
		if !heard && !c.Hooks.Heard(drafts) {
			heard = true
			c.command.Unlock()
			c.Hooks.Hear(ctx)
			c.command.Lock()
			continue // decide again: the state may have changed
		}
		drafts = c.Hooks.Evidence(ctx, c.state, drafts)
		entries := make([]ledger.Entry, len(drafts))
		for i, d := range drafts {
			entries[i] = d.Entry()
			entries[i].Seq, entries[i].At, entries[i].Actor = c.state.Size+uint64(i), now, actor
		}
		if err := c.Hooks.CanSign(c.state, entries); err != nil {
			return nil, err
		}
		_, err = c.Cfg.Log.Append(ctx, c.state.Size, entries...)
		if err == nil || isStorageFailure(ctx, err) {
			c.Unwritten.Store(err != nil)
		}
		switch {
		case err == nil:
			defer func() { finish = c.Hooks.Written(c.state, entries) }()
			return entries, c.take(entries)
		case errors.Is(err, ledger.ErrConflict) && try < MaxConflicts:
			if err := c.CatchUp(ctx); err != nil {
				return nil, err
			}
		case errors.Is(err, ledger.ErrUnsure):
			c.Log.Error("cannot find out whether a command was saved in the audit log", "type", drafts[0].Kind, "actor", actor, "error", err)
			return nil, fmt.Errorf("%w: %w", api.ErrLedger, err)
		default:
			level := slog.LevelError
			if errors.Is(err, context.Canceled) { // A shutdown, or a client that has left, is no fault of the storage.
				level = slog.LevelWarn
			}
			c.Log.Log(ctx, level, "cannot write a command to the audit log, so nothing was changed", "type", drafts[0].Kind, "actor", actor, "error", err)
			return nil, c.explainUnwritten(ctx, fmt.Errorf("%w: %w", api.ErrLedger, err))
		}
	}
}

// explainUnwritten returns the error for a command that was certainly not saved. If the term has ended and the
// request has written no other entry, the error is no_leader, so that the client repeats it at the next leader.
func (c *Core) explainUnwritten(ctx context.Context, err error) error {
	h, clustered := ctx.Value(heldResponseKey{}).(*heldResponse)
	if !clustered || h.wrote.Load() || c.Lifetime.Err() == nil && c.Cfg.Leading() {
		return err
	}
	return api.NewProblem("no_leader", "Nothing has changed, because this control plane has lost its database connection or is no longer the leader. "+
		"Try again. If that fails too, you can stop a model with an emergency order (andon emergency --help).")
}

// take applies durable entries to the state, publishes the orders, and notifies watchers.
func (c *Core) take(entries []ledger.Entry) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	durable := c.Cfg.Now()
	for _, e := range entries {
		o, err := c.state.Fold(e)
		if err != nil {
			// The entry is durable but cannot be applied: a bug. Accept no more commands.
			c.Broken = fmt.Errorf("cannot apply audit log entry %d (%s): %w", e.Seq, e.Type, err)
			c.Sound("the control plane failed to apply an audit log entry; until you restart it, it accepts no commands and gateways treat it as unreachable", "error", c.Broken)
			return c.Broken
		}
		// The entry is applied. A failure in what follows must not keep the next one from
		// being applied.
		c.Guard.Do("publishing the policy", func() {
			if o != nil {
				c.Hooks.Issue(c.state, o, durable)
			}
		})
		c.Guard.Do("processing a new audit log entry", func() {
			c.Hooks.Follow(c.state, e)
			if c.Hub.Count() > 0 {
				c.Hub.Send(EntryMessage(c.state, e))
			}
			for _, a := range c.state.Alerts(e) {
				c.alert(e, a)
			}
		})
	}
	return nil
}

// LoadState applies the entries that Config.State lacks, without calling any hook. Call it before the first command.
func (c *Core) LoadState(ctx context.Context) error {
	c.command.Lock()
	defer c.command.Unlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.state.CatchUp(ctx, c.Cfg.Log)
}

// CatchUp applies entries that another process appended. No other command may run meanwhile.
func (c *Core) CatchUp(ctx context.Context) error {
	var entries []ledger.Entry
	err := c.Cfg.Log.Read(ctx, c.state.Size, c.Cfg.Log.Size(), func(e ledger.Entry) error {
		entries = append(entries, e)
		return nil
	})
	if err != nil {
		return fmt.Errorf("%w: cannot read the entries that another process added: %w", api.ErrLedger, err)
	}
	c.Log.Warn("another process added entries to the audit log", "entries", len(entries))
	return c.take(entries)
}

// System is the actor of entries that the control plane writes on its own.
const System = state.System

// Body encodes an entry's body. It panics if that fails, which only a programming error can
// cause: bodies are plain data. Invalid UTF-8 is replaced by U+FFFD.
func Body(v any) jsontext.Value {
	b, err := json.Marshal(v, json.Deterministic(true), jsontext.AllowInvalidUTF8(true))
	if err != nil {
		panic("control: encode entry: " + err.Error())
	}
	return b
}

// Background runs f in a goroutine. Stop waits for it.
func (c *Core) Background(doing string, f func()) {
	c.Running.Go(func() { c.Guard.Do(doing, f) })
}

// RecordTime returns the current time, but never one before the last ledger entry. Waivers
// end by it.
func (c *Core) RecordTime(s *state.State) time.Time {
	now := c.Cfg.Now().UTC().Round(0)
	if now.Before(s.Last) {
		return s.Last
	}
	return now
}

// ErasedUnder names the retention rules under which personal values were erased; "" if they
// were not erased, or by hand. The caller must not hold mu.
func (c *Core) ErasedUnder(commitments ...string) string {
	c.mu.RLock()
	defer c.mu.RUnlock()
	var said []string
	for _, n := range commitments {
		if words := c.state.Retention.Under[n].Words(); words != "" && !slices.Contains(said, words) {
			said = append(said, words)
		}
	}
	return strings.Join(said, "; ")
}

// Private is the body of a draft with personal values. They are written durably with its
// entry but outside of the Merkle tree; the body only has their commitments, and the state
// never sees the values. See ledger.Commit.
type Private struct {
	Body   any
	Values map[string][]byte // sealed, by commitment
}

// Entry returns the draft as a ledger entry.
func (d Draft) Entry() ledger.Entry {
	if p, ok := d.Body.(Private); ok {
		return ledger.Entry{Type: d.Kind, Body: Body(p.Body), Personal: p.Values}
	}
	return ledger.Entry{Type: d.Kind, Body: Body(d.Body)}
}

// Personal returns the text of a commitment, or "" and whether it was erased.
func (c *Core) Personal(ctx context.Context, commitment string) (text string, erased bool, err error) {
	data, err := c.Cfg.Log.Personal(ctx, commitment)
	if errors.Is(err, ledger.ErrErased) {
		return "", true, nil
	}
	return string(data), false, err
}
