// Package delivery sends released notices to their recipients, and keeps the state of each delivery.
//
// It guarantees:
//
//   - A notice is sent at least once, also after kill -9 or a power cut, or it fails with a cause.
//     What a crash repeats has the same id, so a receiver can recognise it.
//   - Each address gets the messages of a thread in the order of their release, one at a time.
//   - A receiver that is slow or down does not hold up the others, and large audiences do not hold
//     up small ones.
//   - In an exercise only channels that are marked for it get a message.
//
// The ledger says what was released. An Outbox adds two files for a notice: its recipients, written
// before the notice, and a journal of results. A delivery without a result is still to be made, so
// queuing writes nothing. No file contains an address.
package delivery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"andon/internal/domain/execution/delivery/channel"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/execution/notice/thread"
	"andon/internal/lib/store"
)

// Config configures an Outbox.
type Config struct {
	Files store.Store
	Now   func() time.Time

	// Addresses returns the addresses in a version of the plan, by contact; nil if they were erased.
	Addresses func(version int) (map[string][]string, error)
	// Personal returns an address outside the plan by its commitment; "" if it was erased.
	Personal func(commitment string) (string, error)
	// Send makes one attempt, and returns when ctx ends. See channel.Failure for its errors.
	Send func(ctx context.Context, a *Attempt) error
	// Unsaved is told when a result cannot be written. It must not call the Outbox.
	Unsaved func(error)
}

// Place is a delivery within its notice: indexes into the recipients, and into the channels of one.
type Place struct {
	Recipient int `json:"r"`
	Channel   int `json:"c,omitzero"`
}

// Attempt is a delivery that is being made. Send must not change what it points to.
type Attempt struct {
	Place
	Notice *notice.Notice
	To     *thread.Recipient
	Urgent bool
	OnSlow func() // see channel.Message
}

// Result is the state of a delivery.
type Result struct {
	Place
	State string    `json:"state"` // notice.Queued, Sent, …; "": its channel is on standby
	At    time.Time `json:"at"`    // since when
	Cause string    `json:"cause,omitempty"`
	Tries int       `json:"tries,omitzero"` // failed attempts
	Next  time.Time `json:"-"`              // the next attempt
}

// Status is the state of the deliveries to a recipient.
type Status struct {
	*thread.Recipient
	Results []Result // by channel
}

// progress lists the states from the least advanced to the most.
var progress = []string{"", notice.Failed, notice.Held, notice.Queued, notice.Sent, notice.Answered}

// Best returns the recipient's most advanced delivery. Of those that failed, it is the first.
func (s *Status) Best() (best Result) {
	for _, r := range s.Results {
		if slices.Index(progress, r.State) > slices.Index(progress, best.State) {
			best = r
		}
	}
	return best
}

// Reached reports whether a receiver has accepted the message.
func (s *Status) Reached() bool {
	state := s.Best().State
	return state == notice.Sent || state == notice.Answered
}

// Count returns the totals of recipients.
func Count(all []Status) (t notice.Totals) {
	for i := range all {
		t.Add(all[i].Best().State)
	}
	return t
}

// batch is a notice with its deliveries.
type batch struct {
	notice  notice.Notice
	to      []thread.Recipient // never changed
	status  []Status
	live    bool // it was added, and is not finished
	queued  int
	standby *time.Timer
}

// maxIdle is how many batches that are not live stay in memory.
const maxIdle = 64

// Outbox delivers notices. It is safe for concurrent use; only one process may use its folder.
type Outbox struct {
	Keys
	cfg    Config
	ctx    context.Context
	cancel context.CancelFunc
	under  sync.WaitGroup // attempts

	syncing      sync.Mutex // held while journals are written; taken before mu
	loading      sync.Mutex // held while a batch is looked up, read and used; taken before mu
	mu           sync.Mutex // guards the fields below, and all batches and lanes
	batches      map[string]*batch
	idle         []*batch // that may be dropped from memory, the oldest first
	lanes        map[laneKey]*lane
	threads      map[[2]string][]*row // by contact and thread: recipients in live batches, in order
	pools        [poolCount]pool
	unsaved      []journalLines // in the order in which they must be stored
	noted, saved uint64         // how many results were set, and how many of them are stored
	failing      bool           // the last write to a journal has failed
	health       health
	paused       bool
}

// Open opens the folder, or creates it. The Outbox is paused.
func Open(cfg Config) (*Outbox, error) {
	o := &Outbox{cfg: cfg, batches: map[string]*batch{}, lanes: map[laneKey]*lane{}, threads: map[[2]string][]*row{}, pools: newPools(), paused: true}
	var err error
	if o.Keys, err = openKeys(cfg.Files); err != nil {
		return nil, fmt.Errorf("cannot load the key for signing notices: %w", err)
	}
	if err := o.health.read(cfg.Files); store.IsUnavailable(err) {
		return nil, err
	} else if err != nil {
		cfg.Unsaved(err) // it is learned again
	}
	o.ctx, o.cancel = context.WithCancel(context.Background())
	return o, nil
}

// Close ends the attempts under way, which are repeated after the next Open.
func (o *Outbox) Close() error {
	o.Pause(true)
	o.cancel()
	o.under.Wait()
	o.mu.Lock()
	for _, l := range o.lanes {
		l.stopTimer()
	}
	for _, b := range o.batches {
		b.stopTimer()
	}
	o.mu.Unlock()
	return o.Sync()
}

// RetryMail attempts the waiting emails at once, for example because the mail server has changed.
func (o *Outbox) RetryMail() {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, l := range o.lanes {
		if l.key.kind == channel.Email && l.stopTimer() {
			o.ready(l)
		}
	}
	o.pump()
}

// Pause stops further attempts, or lets them go on.
func (o *Outbox) Pause(paused bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.paused = paused
	o.pump()
}

// Failing returns how many addresses have a message waiting after a failed attempt.
func (o *Outbox) Failing() (n int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, l := range o.lanes {
		if len(l.rows) > 0 && l.rows[0].result().State == notice.Queued && l.rows[0].result().Tries > 0 {
			n++
		}
	}
	return n
}

// with calls use for the batch of a notice, with mu held.
func (o *Outbox) with(n *notice.Notice, use func(*batch) error) error {
	o.loading.Lock()
	defer o.loading.Unlock()
	b := o.batches[n.ID] // changed only with both locks
	fresh := b == nil
	if fresh {
		var err error
		if b, err = o.read(n); err != nil {
			return fmt.Errorf("cannot read the delivery results of notice %s: %w", n.ID, err)
		}
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if fresh {
		o.batches[n.ID] = b
		o.retire(b)
	}
	return use(b)
}

// retire lets a batch be dropped from memory, and drops the oldest. The caller holds both locks.
func (o *Outbox) retire(b *batch) {
	for o.idle = append(o.idle, b); len(o.idle) > maxIdle; o.idle = o.idle[1:] {
		if old := o.idle[0]; !old.live && o.batches[old.notice.ID] == old {
			delete(o.batches, old.notice.ID)
		}
	}
}

// Add queues what is left to deliver of a released notice. Notices must be added in the order of
// their release. Adding one again does nothing.
func (o *Outbox) Add(n *notice.Notice) error {
	return o.with(n, func(b *batch) error {
		o.start(b, n)
		return nil
	})
}

// Status returns the deliveries of a notice, by recipient.
func (o *Outbox) Status(n *notice.Notice) (out []Status, err error) {
	err = o.with(n, func(b *batch) error {
		out = slices.Clone(b.status)
		for i := range out {
			out[i].Results = slices.Clone(out[i].Results)
			for j := range out[i].Results {
				switch r := &out[i].Results[j]; {
				case r.State == notice.Queued && !n.Released():
					r.State, r.At = notice.Held, n.WrittenAt
				case r.State != "" && r.At.IsZero():
					r.At = n.ReleasedAt
				}
			}
		}
		return nil
	})
	return out, err
}

// ErrNoDelivery is the error for a place at which nothing was sent.
var ErrNoDelivery = errors.New("the notice has no delivery to that recipient and channel")

func (b *batch) at(p Place) (*Result, error) {
	if p.Recipient < 0 || p.Recipient >= len(b.status) || p.Channel < 0 || p.Channel >= len(b.status[p.Recipient].Results) {
		return nil, ErrNoDelivery
	}
	return &b.status[p.Recipient].Results[p.Channel], nil
}

// Acknowledge records durably that a recipient has read a released notice.
func (o *Outbox) Acknowledge(n *notice.Notice, p Place) error {
	err := o.with(n, func(b *batch) error {
		r, err := b.at(p)
		if err == nil && r.State != notice.Answered {
			o.set(b, r, notice.Answered, "")
		}
		return err
	})
	if err != nil {
		return err
	}
	return o.Sync()
}

// Bounce records that a delivery has failed after it was accepted, and tries the recipient's next
// channel. A delivery that was answered stays so.
func (o *Outbox) Bounce(n *notice.Notice, p Place, cause string) error {
	err := o.with(n, func(b *batch) error {
		r, err := b.at(p)
		if err == nil && r.State != notice.Answered && r.State != notice.Failed {
			o.start(b, n)
			o.fail(&row{b, p}, cause, false)
			o.pump()
		}
		return err
	})
	if err != nil {
		return err
	}
	return o.Sync()
}

// Abandon fails what is queued of a released notice, without an attempt.
func (o *Outbox) Abandon(n *notice.Notice, cause string) error {
	return o.with(n, func(b *batch) error {
		b.stopTimer()
		for i := range b.status {
			for j := range b.status[i].Results {
				if r := &b.status[i].Results[j]; r.State == notice.Queued {
					o.set(b, r, notice.Failed, cause)
				}
			}
		}
		b.live = true // so that Finished reports it
		return nil
	})
}

// Finished returns the totals of the added notices that have no queued delivery, by id. Their
// results are durable. It returns them again until Forget is called.
func (o *Outbox) Finished() (map[string]notice.Totals, error) {
	out := map[string]notice.Totals{}
	o.mu.Lock()
	for id, b := range o.batches {
		if b.live && b.queued == 0 {
			out[id] = Count(b.status)
		}
	}
	due := len(out) > 0 || o.health.changed || o.saved < o.noted
	o.mu.Unlock()
	if !due {
		return nil, nil
	}
	return out, o.Sync()
}

// Forget frees the memory of a finished notice.
func (o *Outbox) Forget(id string) {
	o.loading.Lock()
	defer o.loading.Unlock()
	o.mu.Lock()
	defer o.mu.Unlock()
	b := o.batches[id]
	if b == nil || !b.live || b.queued > 0 {
		return
	}
	b.live = false
	b.stopTimer()
	for i := range b.status {
		key := threadOf(&b.status[i])
		if o.threads[key] = slices.DeleteFunc(o.threads[key], func(r *row) bool { return r.batch == b }); len(o.threads[key]) == 0 {
			delete(o.threads, key)
		}
	}
	o.retire(b)
}
