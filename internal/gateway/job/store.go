package job

import (
	"container/list"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"andon/internal/gateway/follow"
	"andon/order"
)

// Store holds the jobs of one gateway. It is safe for concurrent use.
type Store struct {
	Pace time.Duration // the delay before the first retry of a cancellation, and before the first question about usage

	// Charge is called once for each bill, when it is closed. use is nil if the usage cannot be learned.
	Charge func(bill *Bill, use *Use)
	// Reserve makes the reservations of a bill that another gateway has handed over.
	Reserve func(bill *Bill)

	mu      sync.Mutex
	byID    map[key]*list.Element // of *Job
	kinds   map[string]*ofKind
	changed map[*Job]bool // not reported yet
	ending  map[*Job]bool // those to cancel, or to ask the provider about
	billed  map[*Job]bool // those with a bill, even if they were deleted
	polls   int           // questions about bills that are running

	unsaved       map[*Job]uint64 // those whose state the control plane lacks, with a count of their changes
	isSharing     bool            // the control plane has answered a report
	savedRevision uint64          // of the last answered report
	reportDue     chan struct{}

	takeovers        atomic.Uint64 // counts the jobs that the control plane has handed to this gateway
	decidedTakeovers uint64        // that count at the start of the last finished decision

	fresh   atomic.Bool   // whether a job has begun since the last decision on all jobs
	decided atomic.Uint64 // revision of that decision
	disk    file
	slots   chan struct{} // limits the cancellations at the same time
}

type key struct{ upstream, id string }

// ofKind holds all jobs of a kind, in the order in which they began.
type ofKind struct{ open, over list.List }

// maxJobs is how many jobs of one kind are stored.
const maxJobs = 100_000

func newStore() *Store {
	return &Store{byID: map[key]*list.Element{}, kinds: map[string]*ofKind{}, changed: map[*Job]bool{}, ending: map[*Job]bool{},
		billed: map[*Job]bool{}, Pace: time.Second, slots: make(chan struct{}, 4),
		unsaved: map[*Job]uint64{}, reportDue: make(chan struct{}, 1)}
}

func (k *ofKind) list(over bool) *list.List {
	if over {
		return &k.over
	}
	return &k.open
}

// Add stores a job, also on disk. It replaces the one with the same id.
func (s *Store) Add(j *Job) {
	s.put(j)
	s.disk.save(s, j)
}

func (s *Store) put(j *Job) {
	s.mu.Lock()
	s.putLocked(j)
	s.changed[j] = true
	s.markUnsavedLocked(j)
	if j.Bill != nil {
		s.billed[j] = true
	}
	over := j.over()
	s.mu.Unlock()
	if !over {
		s.fresh.Store(true)
	}
}

func (s *Store) putLocked(j *Job) {
	id := key{j.Upstream, j.ID}
	s.dropLocked(id)
	k := s.kinds[j.Kind]
	if k == nil {
		k = &ofKind{}
		s.kinds[j.Kind] = k
	}
	if k.open.Len()+k.over.Len() >= maxJobs {
		oldest := k.over.Front()
		if oldest == nil {
			oldest = k.open.Front()
		}
		old := oldest.Value.(*Job)
		s.dropLocked(key{old.Upstream, old.ID})
	}
	s.byID[id] = k.list(j.over()).PushBack(j)
	s.endLocked(j)
}

// endLocked notes whether the job still has to be cancelled, or the provider asked about it.
func (s *Store) endLocked(j *Job) {
	if !j.IsCopy() && !j.over() && (j.mustCancel() || j.Stop == order.StopCancelled || j.Stop != "" && j.canPoll()) {
		s.ending[j] = true
	} else {
		delete(s.ending, j)
	}
}

func (s *Store) dropLocked(id key) *Job {
	e := s.byID[id]
	if e == nil {
		return nil
	}
	j := e.Value.(*Job)
	s.kinds[j.Kind].list(j.over()).Remove(e)
	delete(s.byID, id)
	delete(s.unsaved, j)
	delete(s.changed, j)
	delete(s.ending, j)
	return j
}

// Find returns the job with an id; nil if there is none.
func (s *Store) Find(upstream, id string) *Job {
	if id == "" {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.findLocked(upstream, id)
}

func (s *Store) findLocked(upstream, id string) *Job {
	if e := s.byID[key{upstream, id}]; e != nil {
		return e.Value.(*Job)
	}
	return nil
}

// change changes a job by f, and stores it.
func (s *Store) change(j *Job, f func()) {
	s.mu.Lock()
	if s.findLocked(j.Upstream, j.ID) != j { // deleted meanwhile
		s.mu.Unlock()
		return
	}
	s.changeLocked(j, f)
	j.Changed = time.Now().UTC()
	s.changed[j] = true
	s.markUnsavedLocked(j)
	s.mu.Unlock()
	s.disk.save(s, j)
}

// changeLocked changes a stored job by f, and moves it to the lists where it then belongs.
func (s *Store) changeLocked(j *Job, f func()) {
	wasOver := j.over()
	f()
	if j.over() != wasOver {
		id := key{j.Upstream, j.ID}
		k := s.kinds[j.Kind]
		k.list(wasOver).Remove(s.byID[id])
		s.byID[id] = k.list(j.over()).PushBack(j)
	}
	s.endLocked(j)
}

// Count returns how many running jobs this gateway keeps.
func (s *Store) Count() int {
	running := s.Running()
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(slices.DeleteFunc(running, (*Job).IsCopy))
}

// ListGenerating returns the running jobs whose output providers count as ordinary usage, and not as a batch.
// It leaves out copies.
func (s *Store) ListGenerating() (all []*Job) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, name := range []string{Background, Run} {
		kind := s.kinds[name]
		if kind == nil {
			continue
		}
		for e := kind.open.Front(); e != nil; e = e.Next() {
			all = append(all, e.Value.(*Job))
		}
	}
	return slices.DeleteFunc(all, (*Job).IsCopy)
}

// Running returns the running jobs, including copies.
func (s *Store) Running() (all []*Job) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, k := range s.kinds {
		for e := k.open.Front(); e != nil; e = e.Next() {
			all = append(all, e.Value.(*Job))
		}
	}
	return all
}

// Answer returns the jobs that match a question: running ones before the rest, newest first.
func (s *Store) Answer(q *order.WorksAsk) (a order.WorksAnswer) {
	a.Works, a.States, a.Stops = []order.Work{}, map[string]int{}, map[string]int{}
	limit := order.MaxWorks
	if q.Limit > 0 {
		limit = min(limit, q.Limit)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	a.OmitsShared = s.isSharing
	a.Revision = s.decided.Load()
	if s.isSharing && len(s.unsaved) > 0 {
		a.Revision = s.savedRevision
	}
	now := time.Now()
	for _, over := range [...]bool{false, true} {
		for _, k := range s.kinds {
			for e := k.list(over).Back(); e != nil; e = e.Prev() {
				j := e.Value.(*Job)
				if !s.isListedLocked(j, q, now) {
					continue
				}
				a.Total++
				a.States[j.State]++
				if j.Stop != "" {
					a.Stops[j.Stop]++
				}
				if len(a.Works) < 4*limit {
					a.Works = append(a.Works, j.Work)
				}
			}
		}
	}
	slices.SortStableFunc(a.Works, func(x, y order.Work) int { return y.Created.Compare(x.Created) })
	a.Works = slices.Clip(a.Works[:min(len(a.Works), limit)])
	return a
}

// Changes returns jobs that have changed since they were last reported, and marks them as
// reported.
func (s *Store) Changes(most int) (out []order.Work) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for j := range s.changed {
		if len(out) == most {
			break
		}
		delete(s.changed, j)
		if j.Kind != Response && j.Kind != File || j.Stop != "" { // stored files and responses are not reported
			out = append(out, j.Work)
		}
	}
	return out
}

// Forget deletes a job that a caller has deleted at its provider, also at the other gateways.
func (s *Store) Forget(j *Job) {
	s.remove(j)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isSharing && len(s.unsaved) < maxJobs {
		s.markUnsavedLocked(j)
	}
}

// remove deletes a job at this gateway.
func (s *Store) remove(j *Job) {
	s.mu.Lock()
	j.isDeleted = true
	s.dropLocked(key{j.Upstream, j.ID})
	s.mu.Unlock()
	if line, err := follow.Encode(deleted{j.Upstream, j.ID, true}); err == nil {
		s.disk.append(line, false)
	}
}
