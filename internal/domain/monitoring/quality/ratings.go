package quality

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"andon/internal/domain/monitoring/mark"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// Limits on ratings.
const (
	MaxNames   = 8 // for each API key, from callers and from operators
	maxRatings = 500_000

	// maxDelay limits how long a correction waits for late ratings.
	maxDelay = 6 * time.Hour
)

// Sender is a kind of rating. Callers and operators cannot replace each other's.
type Sender struct {
	Name       string
	IsOperator bool
}

// RatingID is what a later rating has in common with the one that it replaces.
type RatingID struct {
	Sender  Sender
	Request string // Andon's ID
}

// Rating is a rating with the facts of its request.
type Rating struct {
	IsBad   bool
	At      int64 // when the response ended, in Unix seconds
	RatedAt int64 // in Unix milliseconds
	Source  int32 // an index in History.Sources
	User    uint64
	Prompt  string
}

// FindSource returns the source of a recorded request.
func FindSource(r *order.RecordedRequest) Source {
	return Source{Model: r.Model, ServedBy: r.ServedBy, Version: cmp.Or(r.ServedVersion, r.Version)}
}

// Rate stores a rating of a request. It reports false if the request's key has too many names.
func (t *Table) Rate(r *order.RecordedRequest, from Sender, isBad bool, ratedAt, now time.Time) bool {
	h := t.openHistory(Caller{Org: r.Org, Key: r.Key})
	if !h.addSender(from, r.At) {
		return false
	}
	id := RatingID{from, r.ID}
	if earlier, exists := h.Ratings[id]; exists && earlier.RatedAt > ratedAt.UnixMilli() {
		return true
	}
	h.Ratings[id] = Rating{IsBad: isBad, At: r.At.Unix(), RatedAt: ratedAt.UnixMilli(), Source: h.internSource(FindSource(r)),
		User: order.ParsePseudonym(r.User), Prompt: r.SystemPrompt}
	h.JudgeTill = now.Add(settleTime)
	return true
}

func (h *History) addSender(from Sender, responseAt time.Time) bool {
	if h.Senders == nil {
		h.Senders = map[Sender]time.Time{}
	}
	if h.Ratings == nil {
		h.Ratings = map[RatingID]Rating{}
	}
	if _, isKnown := h.Senders[from]; isKnown {
		return true
	}
	isRival := func(other Sender) bool { return other.IsOperator == from.IsOperator && other.Name != mark.ReportName }
	if from.Name != mark.ReportName && slicesx.Count(slices.Collect(maps.Keys(h.Senders)), isRival) >= MaxNames {
		return false
	}
	h.Senders[from] = responseAt
	return true
}

// NoteUnmatched leaves out the responses of a key that a rating with a lost record may have been about.
func (t *Table) NoteUnmatched(caller Caller, from Sender, ratedAt time.Time) {
	h := t.Keys[caller]
	if h == nil {
		return
	}
	last := len(h.Unmatched) - 1
	if last >= 0 && ratedAt.Sub(h.Unmatched[last].To).Abs() < time.Minute {
		h.Unmatched[last].To = ratedAt
		return
	}
	h.Unmatched = append(h.Unmatched, Period{From: ratedAt.Add(-h.measureDelay(from)), To: ratedAt})
}

// measureDelay returns the age that nine in ten of the rated responses had when they were rated.
func (h *History) measureDelay(from Sender) time.Duration {
	var delays []time.Duration
	for id, r := range h.Ratings {
		if id.Sender == from {
			delays = append(delays, time.UnixMilli(r.RatedAt).Sub(time.Unix(r.At, 0)))
		}
	}
	if delays == nil {
		return 0
	}
	slices.Sort(delays)
	return min(max(delays[len(delays)*9/10], 0), maxDelay)
}

// forgetRatings drops the ratings of responses before a time, which then count in no comparison either.
func (h *History) forgetRatings(before time.Time) {
	remaining := map[Sender]bool{}
	for id, r := range h.Ratings {
		if r.At < before.Unix() {
			delete(h.Ratings, id)
		} else {
			remaining[id.Sender] = true
		}
	}
	for from, since := range h.Senders {
		if !remaining[from] {
			delete(h.Senders, from)
		} else if since.Before(before) {
			h.Senders[from] = before
		}
	}
}

// trimRatings drops the older half of the largest key's ratings while there are too many, and returns how many remain.
func (t *Table) trimRatings() int {
	for {
		total := 0
		largest := &History{}
		for _, h := range t.Keys {
			total += len(h.Ratings)
			if len(h.Ratings) > len(largest.Ratings) {
				largest = h
			}
		}
		if total <= maxRatings {
			return total
		}
		times := slices.Sorted(slices.Values(slicesx.Map(slices.Collect(maps.Values(largest.Ratings)), func(r Rating) int64 { return r.At })))
		largest.forgetRatings(time.Unix(times[len(times)/2]+1, 0))
	}
}

// Erase drops the ratings of erased users' responses, and reports whether there were any.
func (t *Table) Erase(erased order.ErasedUsers) (found bool) {
	for caller, h := range t.Keys {
		for id, r := range h.Ratings {
			if r.User != 0 && !time.Unix(r.At, 0).After(erased.FindLast(caller.Org, r.User)) {
				delete(h.Ratings, id)
				found = true
			}
		}
	}
	return found
}

// ListRatedBad returns the IDs of the newest requests with a mark of ratings, among those that pass a filter.
func (t *Table) ListRatedBad(m mark.Mark, limit int, passes func(Caller, Source, time.Time) bool) (ids []string, isWhole bool) {
	times := map[string]int64{}
	for caller, h := range t.Keys {
		for id, r := range h.Ratings {
			hasName := m == mark.RatedBad || id.Sender.Name == m.RatingName()
			if r.IsBad && hasName && passes(caller, h.Sources[r.Source], time.Unix(r.At, 0)) {
				times[id.Request] = r.At
			}
		}
	}
	ids = slices.SortedFunc(maps.Keys(times), func(a, b string) int { return cmp.Or(cmp.Compare(times[b], times[a]), cmp.Compare(a, b)) })
	return append([]string{}, ids[:min(len(ids), limit)]...), len(ids) <= limit
}
