package record

import (
	"slices"
	"time"

	"andon/internal/lib/timex"
	"andon/order"
)

// history is a view of all records, in memory and in files. Its contents no longer change, but a file may be deleted.
type history struct {
	segments []segment  // oldest first
	archive  []archived // oldest first, and before the segments

	since      time.Time // from then on, no call is missing
	isDeleted  bool      // There were earlier calls.
	isUnlisted bool      // The first release has recorded them, without their IDs.
}

// viewHistory returns the current records.
func (r *Recorder) viewHistory() history {
	r.awaitChecks()
	r.mu.Lock()
	defer r.mu.Unlock()
	h := history{segments: r.viewLocked()}
	h.since = r.from
	h.isDeleted = r.deleted
	h.isUnlisted = r.deleted && len(h.segments) > 0 && h.segments[0].isUnlisted()
	if len(r.archive) > 0 && !h.isUnlisted {
		h.archive = r.archive
		h.since, h.isDeleted = r.findStartLocked()
	}
	return h
}

// isUnlisted reports whether the first release has recorded the segment.
func (s *segment) isUnlisted() bool { return len(s.rows) > 0 && s.rows[0].call == 0 }

// turn lets one search at a time do some work, so that many searches take no more processors and memory than few.
type turn chan struct{}

func (t turn) take()    { t <- struct{}{} }
func (t turn) release() { <-t }

// startSearch returns a search of the whole history, whose budget runs from now.
func (r *Recorder) startSearch(q *order.RequestsAsk) *search {
	w := r.newSearch(q)
	w.budget = time.Duration(min(max(q.BudgetMS, 0), order.MaxSearchBudget.Milliseconds())) * time.Millisecond
	w.deadline = r.cfg.Now().Add(w.budget)
	w.history = r.viewHistory()
	return w
}

// scan passes each matching call to visit. It reads the newest segment first, and stops when the budget is used up. A
// second scan goes back no further than the first. visit must keep a call only through remember, because a reference
// would hold its whole file in memory.
func (w *search) scan(visit func(*profile, found)) {
	if w.scanMemory(visit) {
		w.scanFiles(visit)
	}
}

// scanMemory reports whether it has read all segments in memory. It reads DefaultRequests calls whatever the budget.
func (w *search) scanMemory(visit func(*profile, found)) bool {
	w.recorder.memoryTurn.take()
	defer w.recorder.memoryTurn.release()
	segments := w.history.segments
	w.replaced.collect(segments...)
	read := 0
	for i := range slices.Backward(segments) {
		s := &segments[i]
		if w.budget > 0 && read >= DefaultRequests && w.mustStopAt(s.file) {
			_, last := s.findPeriod()
			w.stopAt(s.file, last)
			return false
		}
		w.segment(s, visit)
		if len(s.rows) > 0 && s.rows[0].end() < w.until {
			read += len(s.rows)
		}
	}
	return true
}

// scanFiles reads the files of the search's period. With a budget it reads at least one, so that a search that
// continues another always gets further.
func (w *search) scanFiles(visit func(*profile, found)) {
	isFirst := true
	for _, a := range slices.Backward(w.history.archive) {
		if !w.needsFile(a) {
			continue
		}
		if w.budget == 0 || !isFirst && w.mustStopAt(a.number) {
			w.stopAt(a.number, a.last)
			return
		}
		isFirst = false
		w.scanFile(a, visit)
	}
}

// needsFile reports whether a file has calls of the search's period.
func (w *search) needsFile(a archived) bool {
	earliest := w.q.FilesSince
	if w.change != nil { // Calls can have a change before it is known to have begun.
		earliest = w.change.Since
	}
	return a.last >= w.since && a.first < w.until && !time.Unix(0, a.last).Before(earliest)
}

// mustStopAt reports whether the budget is used up, or was used up at this segment in an earlier scan.
func (w *search) mustStopAt(number uint64) bool {
	return number <= w.unreadSegment || !w.recorder.cfg.Now().Before(w.deadline)
}

// stopAt notes the newest segment that the search does not read, and when its last call ended.
func (w *search) stopAt(number uint64, last int64) {
	if last >= w.since {
		w.unreadSegment = number
		w.unreadBefore = time.Unix(0, last+1)
	}
}

// scanFile looks for calls in one file, and keeps nothing of it but the calls that may be on the page.
func (w *search) scanFile(a archived, visit func(*profile, found)) {
	w.recorder.fileTurn.take()
	defer w.recorder.fileTurn.release()
	s, isWhole := w.readFile(a)
	if end := time.Unix(0, a.last+1); (!isWhole || s.isUnlisted()) && end.After(w.history.since) {
		w.history.since = end
		w.history.isDeleted = true
		w.history.isUnlisted = isWhole
	}
	w.replaced.collect(*s)
	w.segment(s, visit)
	for i, f := range w.found {
		if f.s == s {
			w.found[i] = f.detach()
		}
	}
	clear(w.tariffs)
}

// detach returns a copy of the call in a segment of its own.
func (f found) detach() found {
	s := &segment{rows: []row{*f.x}, profiles: []*profile{f.s.profiles[f.x.profile]}, boot: f.s.boot, gateway: f.s.gateway}
	x := &s.rows[0]
	x.profile = 0
	s.setTexts(x, f.s.providerID(f.x), f.s.activity(f.x), f.s.billing(f.x))
	return found{f.end, s, x}
}

// reportExtent says in an answer how far back the search got.
func (w *search) reportExtent(out *order.Requests) {
	out.Since = timex.Later(w.history.since, w.unreadBefore).UTC()
	out.Unread = w.unreadBefore.After(w.history.since)
	out.Deleted = w.history.isDeleted || out.Unread
	out.Unlisted = w.history.isUnlisted && !out.Unread
	out.Lost = w.recorder.lost.Load()
}
