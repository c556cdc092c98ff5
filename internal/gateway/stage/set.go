// Package stage is a gateway's part in a staged restoration (see correction.Clause). It decides
// which clauses are obeyed, counts the calls that each stage gave back, and checks their texts.
//
// Guarantees:
//   - An unproven clause is obeyed only while the control plane has confirmed the gateway's order
//     within the clause's Unwatched. After a start it is not obeyed before the first confirmation.
//     No change of the machine's clock extends that time. Until it is obeyed, its stage is reported as waiting.
//   - Once that time has passed, or the control plane says that it cannot act on a breach, the stage
//     is closed until the control plane confirms a newer revision, also after a restart.
//   - Errors and finds are saved before they are reported, and the next process reports them again. Counts
//     are marked as final only if the process has stopped with no call or check left.
//   - Counting takes no lock that calls share. A check never changes or refuses a call, and no call
//     waits for a classifier.
package stage

import (
	"cmp"
	"encoding/json/v2"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"andon/correction"
	"andon/internal/lib/durable"
	"andon/order"
)

// Time is a reading of both clocks, in nanoseconds. The wall clock only ever closes a stage sooner:
// the monotonic one stands still while a machine is suspended, and begins anew with each process.
type Time struct{ Mono, Wall int64 }

// Set holds the stages of the order in force. Counter and Any are safe for concurrent use; one
// goroutine calls the other methods.
type Set struct {
	path     string
	log      *slog.Logger
	counters atomic.Pointer[map[string]*Counter] // never changed; nil: there are no stages

	index    index // of the order in force
	revision uint64
	stages   map[string]*state

	stored stored // as it was last read or written
	lost   bool   // the file could not be read
	failed bool   // the last write has failed

	saved    savedCounts
	answered *time.Time // see Answered
}

// state is the state of one stage.
type state struct {
	patience time.Duration // 0: it is proven
	open     bool
	obeyed   bool   // open, as of the order in force; it lags until that order has been enforced again
	since    Time   // the last confirmation, or when its order arrived
	closed   uint64 // the revision under which it was closed; 0: it is not closed
}

// stored is the content of the file.
type stored struct {
	Heard  time.Time         `json:"heard,omitzero"`   // there was a confirmation at this time, or later
	Closed map[string]uint64 `json:"closed,omitempty"` // by stage: state.closed
}

// Open reads what an earlier process has stored at path. If the file cannot be read, the unproven
// stages of the stored order count as closed.
func Open(path string, log *slog.Logger) *Set {
	s := &Set{path: path, log: log}
	err := durable.ReadJSON(path, &s.stored)
	if s.lost = err != nil && !errors.Is(err, fs.ErrNotExist); s.lost {
		s.stored = stored{}
		log.Error("cannot read the saved state of restoration stages; callers in stages that have not passed stay restricted until the next policy update", "file", path, "error", err)
	}
	return s
}

// Any reports whether the order has a clause.
func (s *Set) Any() bool { return s.counters.Load() != nil }

// Counter returns the counter of a stage; nil if the order has no such stage.
func (s *Set) Counter(name string) *Counter {
	if all := s.counters.Load(); all != nil {
		return (*all)[name]
	}
	return nil
}

// Resume puts the stored order in force by put, without its unproven clauses.
func (s *Set) Resume(o *order.State, now Time, put func(*order.State) error) error {
	if err := s.Enforce(o, now, false, put); err != nil {
		return err
	}
	for name, st := range s.stages {
		if st.patience == 0 {
			continue
		}
		st.since.Wall = min(now.Wall, max(unix(o.IssuedAt), unix(s.stored.Heard)))
		if st.closed = s.stored.Closed[name]; s.lost {
			st.closed = o.Revision
		}
	}
	s.Expire(now, false)
	return nil
}

func unix(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixNano()
}

// Enforce puts an order in force by put, without the clauses that must not be obeyed. A new stage
// opens at once if the gateway has a valid lease. If put fails, the stages stay as they were.
func (s *Set) Enforce(o *order.State, now Time, leased bool, put func(*order.State) error) error {
	next := s.index.next(o.Corrections)
	if len(next.with) == 0 && len(s.stages) == 0 {
		err := put(o)
		if err == nil {
			s.index, s.revision = next, o.Revision
		}
		return err
	}
	stages := map[string]*state{}
	for _, i := range next.with {
		for _, cl := range o.Corrections[i].Returned {
			st := stages[cl.Stage]
			if st == nil {
				st = &state{open: leased, since: now}
				if was := s.stages[cl.Stage]; was != nil && was.patience > 0 {
					*st, st.patience = *was, 0
				}
				stages[cl.Stage] = st
			}
			if !cl.Proven {
				st.patience = min(cmp.Or(st.patience, cl.Patience()), cl.Patience())
			}
		}
	}
	obeyed := *o
	obeyed.Corrections = slices.Clone(o.Corrections)
	for _, i := range next.with {
		obeyed.Corrections[i] = o.Corrections[i].Keeping(func(cl *correction.Clause) bool { return cl.Proven || stages[cl.Stage].open })
	}
	s.count(s.stages, stages) // calls are decided under the new order before put returns
	defer func() { s.count(s.stages) }()
	if err := put(&obeyed); err != nil {
		return err
	}
	for _, st := range stages {
		st.obeyed = st.open
	}
	s.index, s.revision, s.stages = next, o.Revision, stages
	return nil
}

// count makes sure that exactly these stages have counters.
func (s *Set) count(of ...map[string]*state) {
	all := map[string]*Counter{}
	for _, stages := range of {
		for name := range stages {
			if all[name] == nil {
				all[name] = s.Counter(name)
			}
			if all[name] == nil {
				all[name] = new(Counter)
			}
		}
	}
	if len(all) == 0 {
		s.counters.Store(nil)
	} else {
		s.counters.Store(&all)
	}
}

// Expire closes the unproven stages whose time has passed. The wall clock counts only without a valid
// lease, so that setting it closes nothing while the control plane answers. If Expire returns true,
// the order has to be enforced again.
func (s *Set) Expire(now Time, leased bool) (changed bool) {
	for name, st := range s.stages {
		if st.patience == 0 || st.closed != 0 {
			continue
		}
		if left := int64(st.patience); now.Mono-st.since.Mono >= left || !leased && now.Wall-st.since.Wall >= left {
			s.log.Warn("restricted the callers of a restoration stage again, because the stage has not passed and the control plane is not responding", "stage", name, "unwatched", st.patience, "revision", s.revision)
			changed = changed || st.open
			st.open, st.closed = false, s.revision
		}
	}
	return changed
}

// Confirmed notes that the control plane has answered a heartbeat, which was sent at the given time,
// with the revision that the heartbeat named. If it returns true, the order has to be enforced again.
func (s *Set) Confirmed(revision uint64, sent Time) (changed bool) {
	changed = s.Expire(sent, true)
	for name, st := range s.stages {
		if st.patience == 0 || st.closed >= revision || !st.open && revision < s.revision {
			continue
		}
		if st.closed != 0 {
			s.log.Info("reopened a restoration stage, so its callers have access again", "stage", name, "revision", revision)
		}
		if sent.Mono >= st.since.Mono {
			st.since = sent
		}
		changed = changed || !st.open
		st.open, st.closed = true, 0
	}
	return changed
}

// Close closes those of the named stages that are unproven; see order.Lease.Unwatched. If it returns true,
// the order has to be enforced again.
func (s *Set) Close(names []string) (changed bool) {
	for _, name := range names {
		if st := s.stages[name]; st != nil && st.patience > 0 && st.closed == 0 {
			s.log.Warn("restricted the callers of a restoration stage again, because the control plane is missing request counts or cannot write to the audit log", "stage", name, "revision", s.revision)
			changed = changed || st.open
			st.open, st.closed = false, s.revision
		}
	}
	return changed
}

// Left returns the time until Expire closes a stage; false if none can be closed.
func (s *Set) Left(mono int64) (left time.Duration, ok bool) {
	for _, st := range s.stages {
		if own := st.patience - time.Duration(mono-st.since.Mono); st.patience > 0 && st.closed == 0 && (!ok || own < left) {
			left, ok = own, true
		}
	}
	return left, ok
}

// Store writes the file, if a stage was closed or opened or the stored confirmation has become old.
// After a failure, the next call tries again.
func (s *Set) Store() {
	if len(s.stages) == 0 && len(s.stored.Closed) == 0 && !s.lost {
		return
	}
	next, old := stored{Heard: s.stored.Heard, Closed: map[string]uint64{}}, false
	for name, st := range s.stages {
		switch {
		case st.patience == 0:
		case st.closed != 0:
			next.Closed[name] = st.closed
		case st.open && time.Duration(st.since.Wall-unix(s.stored.Heard)).Abs() >= max(st.patience/4, time.Second):
			next.Heard, old = time.Unix(0, st.since.Wall).UTC(), true
		}
	}
	if !old && !s.lost && maps.Equal(next.Closed, s.stored.Closed) {
		return
	}
	err := durable.Bound(s.path, func() error { return durable.WriteJSON(s.path, next, json.Deterministic(true)) })
	if err == nil {
		s.stored, s.lost = next, false
	} else if !s.failed {
		s.log.Error("cannot save the state of restoration stages to disk", "file", s.path, "error", err)
	}
	s.failed = err != nil
}

// Report saves the counts, and returns the stages for a heartbeat; nil if there are none.
func (s *Set) Report() map[string]order.Stage {
	counts := s.counts()
	if s.save(counts, false); len(s.stages) == 0 {
		return nil
	}
	names := slices.SortedFunc(maps.Keys(s.stages), func(a, b string) int {
		return cmp.Or(cmp.Compare(s.stages[b].patience, s.stages[a].patience), cmp.Compare(a, b))
	})
	all := map[string]order.Stage{}
	for _, name := range names[:min(len(names), order.MaxStages)] {
		st := s.stages[name]
		isWaiting := st.patience > 0 && st.closed == 0 && !st.obeyed
		all[name] = order.Stage{StageCounts: counts[name], Closed: st.patience > 0 && st.closed != 0, Waiting: &isWaiting,
			Final: s.saved.stopped[name], Earlier: s.saved.earlierFor(name), After: s.answered}
	}
	return all
}

// index knows which corrections of a state have clauses.
type index struct {
	of   []*correction.Correction
	with []int // positions in of, ascending
}

// next returns the index of another state. It reads only the corrections between the first and the
// last that differ, since an order changes few of very many.
func (x index) next(all []*correction.Correction) index {
	both, head, tail := min(len(all), len(x.of)), 0, 0
	for head < both && all[head] == x.of[head] {
		head++
	}
	for head+tail < both && all[len(all)-1-tail] == x.of[len(x.of)-1-tail] {
		tail++
	}
	next := index{of: all}
	for _, i := range x.with {
		if i < head {
			next.with = append(next.with, i)
		}
	}
	for i := head; i < len(all)-tail; i++ {
		if len(all[i].Returned) > 0 {
			next.with = append(next.with, i)
		}
	}
	for _, i := range x.with {
		if i >= len(x.of)-tail {
			next.with = append(next.with, i+len(all)-len(x.of))
		}
	}
	return next
}
