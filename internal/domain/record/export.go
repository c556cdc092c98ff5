package record

import (
	"slices"
	"time"

	"andon/internal/lib/timex"
	"andon/order"
)

// MaxExportPage limits the calls on one page of an export.
const MaxExportPage = 8192

// Export returns the page at a place, from the archive or from memory. A page may be empty without
// being the last. Its Since is later than q.Since if calls are missing.
func (r *Recorder) Export(q *order.RequestsAsk, at order.ExportPlace) *order.Requests {
	out := &order.Requests{HasIDs: q.IDs != nil}
	if r == nil {
		out.Why = unrecorded
		return out
	}
	r.awaitChecks()
	r.mu.Lock()
	segments := r.viewLocked()
	archive := r.archive
	out.Since, out.Deleted = r.findStartLocked()
	out.Lost = r.lost.Load()
	r.mu.Unlock()
	lacks := func(end int64) {
		out.Since = timex.Later(out.Since, time.Unix(0, end+1))
		out.Deleted = true
	}
	forward := *q
	forward.Oldest = true
	w := r.newSearch(&forward)
	w.isListing = true
	out.Change = w.changeCounts
	out.Unchecked = w.unchecked
	out.ToolsIncomplete = w.toolsIncomplete
	var s *segment
	if i := slices.IndexFunc(archive, func(a archived) bool { return a.number >= at.Segment && w.needsFile(a) }); i >= 0 {
		var whole bool
		s, whole = w.readFile(archive[i])
		out.Reached = time.Unix(0, archive[i].last).UTC()
		if !whole {
			lacks(archive[i].last)
		}
	} else if i := slices.IndexFunc(segments, func(s segment) bool { return s.file >= at.Segment }); i >= 0 {
		s = &segments[i]
		out.Reached = latest(time.Time{}, s).UTC()
	} else {
		return out
	}
	if s.file != at.Segment {
		at.Row = 0
	}
	w.replaced.collect(*s)
	w.replaced.collect(segments...)
	s.rows, out.Next = s.rows[min(max(at.Row, 0), len(s.rows)):], &order.ExportPlace{Segment: s.file + 1}
	if n := len(s.rows); n > 0 && s.rows[n-1].call == 0 { // The first release recorded no IDs.
		lacks(s.rows[n-1].end())
	}
	const lag = int64(time.Second) // Calls are recorded in about the order in which they end.
	if len(s.rows) > 0 && len(segments) > 0 && s.file == segments[len(segments)-1].file && s.rows[0].end()-lag > w.until {
		out.Next = nil // Otherwise the export could follow new traffic forever.
	}
	limit := min(max(q.Limit, 1), MaxExportPage)
	var left *row // the first match that does not fit
	w.segment(s, func(_ *profile, f found) {
		if len(out.Requests) < limit {
			out.Requests = append(out.Requests, r.describePriced(f))
		} else if left == nil {
			left = f.x
		}
	})
	for i := range s.rows {
		if &s.rows[i] == left {
			out.Next = &order.ExportPlace{Segment: s.file, Row: at.Row + i}
			out.Reached = time.Unix(0, left.end()).UTC()
		}
	}
	return out
}

// findStartLocked returns the time from which no segment is missing, and whether there were earlier ones.
func (r *Recorder) findStartLocked() (start time.Time, isDeleted bool) {
	since, oldest := r.from.UnixNano(), r.numbered+1
	if len(r.segments) > 0 {
		oldest = r.segments[0].file
	}
	for i := len(r.archive) - 1; i >= 0 && r.archive[i].number == oldest-1; i-- {
		since, oldest = r.archive[i].first, oldest-1
	}
	if oldest == 1 { // The quiet time before the very first call is covered too.
		since = min(since, r.traffic.coarse.from)
	}
	return time.Unix(0, since), oldest > 1
}
