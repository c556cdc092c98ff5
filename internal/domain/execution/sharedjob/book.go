package sharedjob

import (
	"cmp"
	"container/list"
	"crypto/rand"
	"reflect"
	"slices"
	"sync"
	"time"

	"andon/internal/lib/timex"
	"andon/order"
)

// maxBytes limits the sum of Job.Size in a book.
const maxBytes = 64 << 20

// Book has the shared jobs of an installation. It is safe for concurrent use. It never changes a Job that it has
// returned, and callers must not either.
type Book struct {
	epoch  string
	opened time.Time

	mu        sync.Mutex
	byKey     map[key]*list.Element
	entries   list.List // of entry, by position
	position  uint64    // of the last change
	bytes     int
	lostUntil time.Time // Jobs that the book has lost may run until then.
	members   map[string]member
	handovers map[key]handover
	summary   *Summary // nil: it has to be computed again
}

// key identifies a job.
type key struct{ upstream, id string }

// entry is a job with the position of its last change.
type entry struct {
	job      *Job
	position uint64
}

// Apply records a gateway's report. The book then owns its jobs.
func (b *Book) Apply(report *Report, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.members[report.Gateway] = member{
		seen: now, revision: report.Revision, accounts: report.Accounts, observes: report.Observes, hasLeft: report.IsLeaving,
	}
	for _, j := range report.Jobs {
		b.mergeLocked(j, report.Gateway, now)
	}
	b.confirmHandoversLocked(report)
}

// mergeLocked records what a gateway reports about one job.
func (b *Book) mergeLocked(reported *Job, gateway string, now time.Time) {
	if reported == nil || reported.ID == "" || reported.Size() > MaxDetails*3/2 || !IsShared(&reported.Work, now) {
		return
	}
	var known *Job
	if e := b.byKey[key{reported.Upstream, reported.ID}]; e != nil {
		known = e.Value.(entry).job
	}
	switch {
	case known == nil || Replaces(&reported.Work, &known.Work):
		b.putLocked(reported)
	case known.RequestID == reported.RequestID:
		merged := mergeJobs(*known, reported, gateway)
		if !reflect.DeepEqual(merged, known) {
			b.putLocked(merged)
		}
	}
	if b.bytes > maxBytes {
		b.shrinkLocked(now)
	}
}

// mergeJobs returns j with what a gateway has reported about it.
func mergeJobs(j Job, reported *Job, gateway string) *Job {
	if j.Details == nil && reported.Keeper == gateway && (reported.Details != nil || j.Gateway == gateway) {
		j.Keeper = gateway // The only gateway that can cancel the job is back, or was upgraded.
	}
	isKeeper := j.Keeper == gateway
	Merge(&j.Work, &reported.Work, isKeeper)
	if isKeeper {
		j.Forbidding = reported.Forbidding
	}
	if isKeeper && reported.Details != nil {
		j.Details = reported.Details
		j.Models = reported.Models
		j.AnyModel = reported.AnyModel
	}
	isNewBill := reported.Bill != nil && reported.BillID != j.BillID
	isBillTaken := reported.Bill == nil && reported.BillID == j.BillID
	if isNewBill || isBillTaken {
		j.Bill = reported.Bill
		j.BillID = reported.BillID
	}
	if j.Use == nil {
		j.Use = reported.Use
	}
	j.IsDeleted = j.IsDeleted || reported.IsDeleted
	return &j
}

// putLocked stores a job at the next position.
func (b *Book) putLocked(j *Job) {
	b.removeLocked(j)
	b.position++
	b.byKey[key{j.Upstream, j.ID}] = b.entries.PushBack(entry{j, b.position})
	b.bytes += j.Size()
}

// removeLocked deletes the job with the key of j, if there is one.
func (b *Book) removeLocked(j *Job) {
	b.summary = nil
	id := key{j.Upstream, j.ID}
	if e := b.byKey[id]; e != nil {
		b.bytes -= b.entries.Remove(e).(entry).job.Size()
		delete(b.byKey, id)
	}
}

// mayRun reports whether the job may still produce output.
func (j *Job) mayRun(now time.Time) bool {
	return j.State == order.WorkRunning && !j.IsDeleted && now.Before(EstimateEnd(&j.Work))
}

// shrinkLocked frees a tenth of the book. It deletes finished jobs first, then files, and running jobs last.
func (b *Book) shrinkLocked(now time.Time) {
	rank := func(j *Job) int {
		switch {
		case j.mayRun(now) || j.Bill != nil:
			return 2
		case j.Kind == File && !j.IsDeleted:
			return 1
		}
		return 0
	}
	jobs := b.listLocked(0)
	slices.SortStableFunc(jobs, func(x, y *Job) int { return cmp.Compare(rank(x), rank(y)) })
	for _, j := range jobs {
		if b.bytes <= maxBytes/10*9 {
			return
		}
		if j.mayRun(now) {
			b.lostUntil = timex.Later(b.lostUntil, EstimateEnd(&j.Work))
		}
		b.removeLocked(j)
	}
}

// findAfterLocked returns the first entry after a position, or nil.
func (b *Book) findAfterLocked(position uint64) (first *list.Element) {
	for e := b.entries.Back(); e != nil && e.Value.(entry).position > position; e = e.Prev() {
		first = e
	}
	return first
}

// listLocked returns the jobs that have changed after a position.
func (b *Book) listLocked(after uint64) (jobs []*Job) {
	for e := b.findAfterLocked(after); e != nil; e = e.Next() {
		jobs = append(jobs, e.Value.(entry).job)
	}
	return jobs
}

// List returns the jobs that match a question.
func (b *Book) List(q *order.WorksAsk) []*Job {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.DeleteFunc(b.listLocked(0), func(j *Job) bool { return j.IsDeleted || !Matches(q, &j.Work) })
}

// Position returns the book's epoch, and the position of its last change.
func (b *Book) Position() (epoch string, position uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.epoch, b.position
}

// ReadUpdates returns one page of the changes after a position. For another epoch, it starts at the beginning.
func (b *Book) ReadUpdates(epoch string, after uint64) *Updates {
	b.mu.Lock()
	defer b.mu.Unlock()
	if epoch != b.epoch {
		after = 0
	}
	updates := &Updates{Epoch: b.epoch, After: after, Until: b.position}
	size := 0
	for e := b.findAfterLocked(after); e != nil; e = e.Next() {
		next := e.Value.(entry)
		if size >= PageBytes {
			updates.HasMore = true
			updates.Until = next.position - 1
			break
		}
		size += next.job.Size()
		updates.Jobs = append(updates.Jobs, next.job)
	}
	return updates
}

// newBook returns an empty book with a new epoch.
func newBook(now time.Time) *Book {
	return &Book{epoch: rand.Text(), opened: now, byKey: map[key]*list.Element{}, members: map[string]member{}, handovers: map[key]handover{}}
}
