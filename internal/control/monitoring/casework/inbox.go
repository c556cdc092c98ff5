package casework

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/triage"
	"andon/signaltype"
)

// Inbox receives signals from people and other systems. One request is placed at a time, so a
// command waits for at most one transaction of signals, and for none once a burst goes to the signal
// log.
type Inbox struct {
	*core.Core
	Counts   *triage.Counts // of what is in the signal log
	fleet    *fleet.Service
	registry *registry.Service
	store    *signallog.Store

	bulk     turn   // held while many signals are parsed, stored or read again: a burst takes one core
	placing  turn   // held while signals are placed and stored; taken after bulk and before Command
	keysFrom uint64 // guarded by placing: dedup keys from this record on are still to be read; 0: none
}

func newInbox(c *core.Core, fleet *fleet.Service, registry *registry.Service, store *signallog.Store) *Inbox {
	in := &Inbox{Core: c, fleet: fleet, registry: registry, store: store, bulk: make(turn, 1), placing: make(turn, 1)}
	in.readCounts()
	return in
}

// turn is a lock that is given in the order of arrival, and for which a caller can stop waiting.
type turn chan struct{}

// take waits for the turn. done gives it back, and may be called more than once.
func (t turn) take(ctx context.Context) (done func(), err error) {
	select {
	case t <- struct{}{}:
		return sync.OnceFunc(func() { <-t }), nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// ReadNext returns a follower's next records. It takes turns with the requests that bring many signals, so that a
// burst leaves a core free for stops.
func (c *Inbox) ReadNext(ctx context.Context, log *signallog.Follower) ([]signallog.Record, error) {
	done, err := c.bulk.take(ctx)
	if err != nil {
		return nil, err
	}
	defer done()
	c.Priority.Yield(ctx)
	return log.Next()
}

// Incoming is a signal as it arrives.
type Incoming struct {
	incident.SignalSpec
	// Ends says that this is no observation: it ends the sender's signal with this Dedup, and with
	// this Source if that is given, at EndedAt or else now. It does nothing if there is none.
	Ends bool
	// NoCase says that only triggers have to see it: it goes to the signal log, and no operator is told.
	NoCase bool
	Err    error // it could not be read, and is refused with this error
}

// Received is what became of a signal.
type Received struct {
	ID       string // s-1 in the ledger, g-1 in the signal log; "" if it was refused, or ended nothing
	Case     string
	Repeated bool
	Err      error // why it was refused
}

// Also drafts further entries for the transaction of Receive, as the function of Execute does. Signals
// for the signal log have no ID yet.
type Also func(s *state.State, now time.Time, got []Received) ([]core.Draft, error)

// Receive stores the signals of a sender, who is the actor of their entries: those for the ledger in
// one transaction, then those for the signal log in one write. A signal that is wrong is refused, and
// the others count. The results are in the order of all, whose elements may be changed. also may be
// nil. On error nothing was stored.
func (c *Inbox) Receive(ctx context.Context, sender string, all []Incoming, also Also) ([]Received, error) {
	r := &request{sender: sender, all: all, got: make([]Received, len(all)), logged: make([]int, len(all))}
	now := c.Cfg.Now()
	for i := range all {
		r.got[i].Err = c.prepare(&all[i], now)
	}
	done, err := c.placing.take(ctx)
	if err != nil {
		return nil, err
	}
	defer done()
	if slices.ContainsFunc(all, func(x Incoming) bool { return x.Dedup != "" }) {
		if err := c.readKeys(); err != nil {
			return nil, err
		}
	}
	written := false
	if also != nil || !c.onlyLogged(r) {
		entries, err := c.Execute(ctx, sender, func(s *state.State, now time.Time) ([]core.Draft, error) { return r.draft(s, c.Counts, now, also) })
		if err != nil {
			return nil, err
		}
		r.batch.Written()
		written = len(entries) > 0
	}
	ids, err := c.append(append(r.batch.Logged, r.copies()...))
	if err != nil && !written {
		return nil, err
	}
	for i := range r.got {
		switch got := &r.got[i]; {
		case got.Err != nil || r.logged[i] < 0:
		case err != nil:
			*got = Received{Err: err}
		case got.ID == "":
			got.ID = ids[r.logged[i]].ID()
		}
	}
	return r.got, nil
}

// request holds the signals of one call of Receive.
type request struct {
	sender string
	all    []Incoming
	got    []Received
	logged []int // the place of each in batch.Logged; -1: none
	batch  *triage.Batch
}

// place adds the signal with the index i to the batch, unless it is refused.
func (r *request) place(i int, now time.Time) {
	x, got := &r.all[i], &r.got[i]
	if got.Err == nil && x.ObservedAt.After(now) { // the clock may have been set back since its check
		got.Err = IncidentProblem(x.Check(now))
	}
	var p triage.Placement
	switch {
	case got.Err != nil:
		return
	case x.Ends:
		p = r.batch.End(x.Source, x.Dedup, x.EndedAt)
	case x.NoCase:
		p = r.batch.Count(&x.SignalSpec)
	default:
		p = r.batch.Add(&x.SignalSpec)
	}
	*got, r.logged[i] = Received{ID: p.Signal, Case: p.Case, Repeated: p.Repeated}, p.Logged
}

// copies returns records for the repetitions that went into the ledger. Triggers that wait for a signal to stop read
// all repetitions from the signal log. A copy has no case, so that nothing else counts the repetition twice.
func (r *request) copies() (out []triage.Logged) {
	for i, got := range r.got {
		if got.Repeated && r.logged[i] < 0 && !r.all[i].Ends {
			x := r.all[i].SignalSpec
			x.Text = ""
			out = append(out, triage.Logged{SignalSpec: &x, Sender: r.sender, Repeats: got.ID})
		}
	}
	return out
}

func (r *request) draft(s *state.State, counts *triage.Counts, now time.Time, also Also) (drafts []core.Draft, err error) {
	r.batch = triage.NewBatch(s.Triage(), s.Book(), counts, r.sender, now)
	for i := range r.all {
		r.place(i, now)
	}
	for _, e := range r.batch.Events {
		values := map[string][]byte{}
		if r.sender != core.System { // Andon's own texts have no personal data.
			incident.MoveText(e, func(text string) string { return sealed(values, text) })
		}
		drafts = append(drafts, core.Draft{Kind: e.Type(), Body: core.Private{Body: e, Values: values}})
	}
	if also == nil {
		return drafts, nil
	}
	more, err := also(s, now, r.got)
	return append(drafts, more...), err
}

// placedAtOnce is how many signals are placed before the state's lock is released, for a command.
const placedAtOnce = 128

// onlyLogged places the signals without running a command, and reports whether that has worked: none
// of them needs an entry.
func (c *Inbox) onlyLogged(r *request) bool {
	return core.Read(c.Core, func(s *state.State) bool {
		now := c.RecordTime(s)
		r.batch = triage.NewBatch(s.Triage(), s.Book(), c.Counts, r.sender, now)
		for i := range r.all {
			if r.place(i, now); len(r.batch.Events) > 0 {
				return false
			}
			if i%placedAtOnce == placedAtOnce-1 {
				c.YieldReadLock()
			}
		}
		return true
	})
}

// maxNames is more values than a list of a signal may have: such a signal is refused as it is.
const maxNames = 200

// prepare replaces the names of models and operators in a signal by what they mean, and checks it.
func (c *Inbox) prepare(x *Incoming, now time.Time) error {
	switch {
	case x.Err != nil:
		return x.Err
	case x.Ends && x.Dedup == "":
		return api.BadField("dedup_key", "To mark a signal as ended, pass the deduplication key that it was sent with.")
	case x.Ends:
		x.ObservedAt = time.Time{}
		return nil
	case !x.ObservedAt.IsZero() && x.ObservedAt.Unix() < 0:
		return api.BadField("observed_at", "The signal's observation time is before 1970. Check the sender's clock, or omit observed_at.")
	}
	if x.Type == signaltype.ReportCustomer { // One complaint must not page anybody.
		x.Severity = cmp.Or(x.Severity, incident.Sev4)
	}
	if err := c.registry.Pseudonymizer().Apply(&x.SignalSpec); err != nil {
		return err
	}
	if n := len(x.Subject.Models); n > 0 && n <= maxNames {
		c.registry.SubjectMeant(&x.Subject)
	}
	if m := x.Marking; m != nil && m.Need != nil && len(m.Need.Operators) <= maxNames {
		err := core.Read(c.Core, func(s *state.State) error {
			return checkNeed(s, m)
		})
		if err != nil {
			return err
		}
	}
	if err := cmp.Or(x.Check(now), incident.CheckDataDepth(x.Data)); err != nil {
		return IncidentProblem(err)
	}
	return nil
}
