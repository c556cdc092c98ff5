package sums

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"andon/internal/domain/monitoring/outage"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/lib/timex"
)

const (
	minMoved     = 10 // requests, before a failover is judged
	maxMovedRows = 500
	movesFor     = 24 * time.Hour // how long the results of a failover outlast its last request

	// unknownPatience is how long a request can still wait at a fallback that has never served such a request. That
	// fallback may be a slow reasoning model.
	unknownPatience = 2 * time.Minute
)

// Mover is what moves requests to a fallback.
type Mover struct {
	by   string
	from string
}

// ByFailover names an operator's failover.
func ByFailover(id string) Mover { return Mover{by: id} }

// Automatically names the failovers that gateways make by themselves for an entry.
func Automatically(entry string) Mover { return Mover{by: outcomes.ByGateway, from: entry} }

func listMovers(m outcomes.Move) (movers []Mover) {
	for by := range strings.FieldsSeq(m.By) {
		switch by {
		case outcomes.ByCorrection:
		case outcomes.ByGateway:
			movers = append(movers, Automatically(m.From))
		default:
			movers = append(movers, ByFailover(by))
		}
	}
	return movers
}

// movedRequests has the results of the requests that one Mover has moved.
type movedRequests struct {
	counts recentCounts
	latest []Row // the oldest first
}

func findRowTime(r *Row) time.Time { return r.At }

func (s *Sums) findMovedLocked(by Mover) *movedRequests {
	if moved := s.moves[by]; moved != nil {
		return moved
	}
	return new(movedRequests)
}

func (s *Sums) addMovedLocked(r *Row) {
	if r.Result == outcomes.Abandoned {
		return
	}
	if s.moves == nil {
		s.moves = map[Mover]*movedRequests{}
	}
	for _, by := range listMovers(r.Move) {
		moved := s.findMovedLocked(by)
		moved.counts.add(r)
		moved.latest = insertByTime(moved.latest, *r, maxMovedRows, findRowTime)
		s.moves[by] = moved
	}
}

func (s *Sums) forgetMovesLocked() {
	for by, moved := range s.moves {
		moved.counts.forget(s.now)
		moved.latest = slices.DeleteFunc(moved.latest, func(r Row) bool { return s.now.Sub(r.At) > movesFor || r.At.After(s.now) })
		if len(moved.latest) == 0 {
			delete(s.moves, by)
		}
	}
}

// Moved says what the requests of a failover got.
type Moved struct {
	Recent    Counts // of the last Recent
	Latest    Counts // of the requests that decide IsFailing, including those that still wait
	IsFailing bool

	// IsUndecided replaces IsFailing while a slow fallback has failed one caller and may still serve the others.
	IsUndecided bool

	Fallback string // to which the latest request was sent
	LastAt   time.Time

	// These describe the most common way in which the latest requests were not served.
	Result  outcomes.Result
	Error   outcomes.Error
	Trouble outcomes.Trouble
}

// JudgeMoved returns what the requests got that were moved since a time, which may be zero. The fallback is failing if
// at least half of the latest ones were not served, apart from one caller's while others were.
func (s *Sums) JudgeMoved(by Mover, since time.Time) Moved {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.judgeMovedLocked(by, since)
}

func (s *Sums) judgeMovedLocked(by Mover, since time.Time) Moved {
	rows := slices.DeleteFunc(s.listMovedLocked(by), func(r Row) bool { return r.At.Before(since) })
	result := Moved{Recent: s.findMovedLocked(by).counts.sumSince(since)}
	if len(rows) == 0 {
		return result
	}
	result.Fallback = rows[len(rows)-1].Move.To
	result.LastAt = rows[len(rows)-1].At
	if caller, isAlone := findOnlyFailingCaller(rows); isAlone {
		rows = slices.DeleteFunc(rows, func(r Row) bool { return r.Caller == caller && r.Result != outcomes.Served })
	}
	byError := map[outcomes.Error]int64{}
	var most int64
	for _, r := range takeLatest(rows) {
		result.Latest.add(r.Result, r.Count)
		if r.Result == outcomes.Served {
			continue
		}
		byError[r.Error] += r.Count
		if byError[r.Error] > most {
			most = byError[r.Error]
			result.Result = r.Result
			result.Error = r.Error
			result.Trouble = r.Trouble
		}
	}
	hasMostlyFailed := result.Latest.Total() >= minMoved && 2*result.Latest.Served <= result.Latest.Total()
	if by.by == outcomes.ByGateway && hasMostlyFailed && s.mayBeOneCallersPromptsLocked(rows) {
		return result
	}
	result.IsUndecided = hasMostlyFailed && s.awaitsOtherCallersLocked(rows, since)
	result.IsFailing = hasMostlyFailed && !result.IsUndecided
	return result
}

// mayBeOneCallersPromptsLocked reports whether gateways have moved only one caller's requests, from a model that serves
// its other callers or may still turn out to do so. Such requests fail at any model. There must be at least one row.
func (s *Sums) mayBeOneCallersPromptsLocked(rows []Row) bool {
	latest := takeLatest(rows)
	first := &latest[len(latest)-1]
	if slices.ContainsFunc(latest, func(r Row) bool { return r.Caller != first.Caller }) {
		return false
	}
	model := s.findLocked(first.Move.From)
	hasOtherCallers := slices.ContainsFunc(model.profile.Routes, func(u RouteUse) bool { return len(u.Callers) > 1 })
	awaitsReports := hasOtherCallers && s.now.Sub(rows[0].At) <= 2*outage.ReportPeriod
	return awaitsReports || model.history.HasServedAnyoneBut(first.Caller.String(), first.At, s.now)
}

// awaitsOtherCallersLocked reports whether all results so far are one caller's, while a slow fallback may still be
// working on the requests of others. Errors arrive at once, so one caller's mistakes would otherwise be all that a new
// failover to a reasoning model has to show. There must be at least one row.
func (s *Sums) awaitsOtherCallersLocked(rows []Row, since time.Time) bool {
	last := &rows[len(rows)-1]
	if slices.ContainsFunc(rows, func(r Row) bool { return r.Caller != last.Caller }) {
		return false
	}
	patience, _ := s.findLocked(last.Move.To).profile.findPatience(RequestKind{}, false)
	isSlow := patience > outcomes.MinWait
	if !isSlow || s.now.Sub(since) >= patience {
		return false
	}
	return s.findLocked(last.Move.From).history.HasServedAnyoneBut(last.Caller.String(), since.Add(-Recent), s.now)
}

// listMovedLocked returns a copy of the latest rows, with the requests that the fallback is leaving waiting now.
func (s *Sums) listMovedLocked(by Mover) []Row {
	rows := slices.Clone(s.findMovedLocked(by).latest)
	for _, r := range s.waiting {
		if r.Lane != "" || !slices.Contains(listMovers(r.Move), by) {
			continue
		}
		patience := s.choosePatienceLocked(&r)
		if r.measureSilence() >= patience {
			r.At = r.At.Add(patience - r.measureSilence()) // Requests that were served since then are later ones.
			rows = insertByTime(rows, r, maxMovedRows, findRowTime)
		}
	}
	return rows
}

// choosePatienceLocked returns the wait from which a row's deployment is to blame, although the caller has not left.
func (s *Sums) choosePatienceLocked(r *Row) time.Duration {
	if patience, isKnown := s.findLocked(r.Entry).profile.findPatience(r.findKind(), r.hasContent()); isKnown {
		return patience
	}
	return unknownPatience
}

// takeLatest returns the rows of the latest requests by which a failover is judged, the newest first.
func takeLatest(rows []Row) (latest []Row) {
	room := int64(outcomes.LatestMoved)
	for _, r := range slices.Backward(rows) {
		if room == 0 {
			break
		}
		r.Count = min(r.Count, room)
		room -= r.Count
		latest = append(latest, r)
	}
	return latest
}

// findOnlyFailingCaller returns the one caller whose latest requests mostly fail, if other callers are being served.
func findOnlyFailingCaller(rows []Row) (only Caller, isAlone bool) {
	byCaller := map[Caller]Counts{}
	for _, r := range takeLatest(rows) {
		counts := byCaller[r.Caller]
		counts.add(r.Result, r.Count)
		byCaller[r.Caller] = counts
	}
	var failing []Caller
	for caller, counts := range byCaller {
		unserved := counts.Total() - counts.Served
		if unserved > 1 && unserved >= counts.Served {
			failing = append(failing, caller)
		}
	}
	if len(failing) != 1 {
		return Caller{}, false
	}
	// That caller may have sent all of the latest requests, so the last request of anyone else decides.
	for _, r := range slices.Backward(rows) {
		if r.Caller != failing[0] {
			return failing[0], r.Result == outcomes.Served && rows[len(rows)-1].At.Sub(r.At) < Recent
		}
	}
	return Caller{}, false
}

// HasFailedAsFallback reports whether a fallback has recently failed the requests that were moved to it from an entry.
func (s *Sums) HasFailedAsFallback(entry, fallback string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	var newest Moved
	for by, moved := range s.moves {
		move := moved.latest[len(moved.latest)-1].Move
		if move.From != entry || move.To != fallback {
			continue
		}
		judged := s.judgeMovedLocked(by, time.Time{})
		if judged.LastAt.After(newest.LastAt) {
			newest = judged
		}
	}
	// A fallback recovers from an outage, but it keeps rejecting an option.
	return newest.IsFailing && (newest.Result == outcomes.Rejected || s.now.Sub(newest.LastAt) < Recent)
}

// IsRescued reports whether a fallback has served most of the requests that an entry has failed in the last minute
// in which gateways moved any.
func (s *Sums) IsRescued(entry string, since time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	moved := s.judgeMovedLocked(Automatically(entry), since)
	from := timex.Later(since, moved.LastAt.Add(-time.Minute))
	rescued := s.findMovedLocked(Automatically(entry)).counts.sumSince(from).Served
	return !moved.IsFailing && rescued > s.findLocked(entry).counts.sumSince(from).Failed
}

// DescribeFailure says how the latest requests were not served, as a clause such as "small has not served 18 of the
// latest 20 requests, because its provider returned status 400 (option temperature)".
func (m Moved) DescribeFailure() string {
	why := fmt.Sprintf("its provider returned status %d", m.Error.Status)
	switch {
	case m.Result == outcomes.Waiting:
		why = "its provider left them waiting"
	case m.Trouble == outcomes.Empty:
		why = "its responses were empty"
	case m.Result == outcomes.Refused:
		why = fmt.Sprintf("Andon refused them with status %d", m.Error.Status)
	case m.Error.Status < http.StatusBadRequest:
		why = "its provider failed"
	}
	if detail := m.Error.DescribeDetail(); detail != "" {
		why += " (" + detail + ")"
	}
	total := m.Latest.Total()
	return fmt.Sprintf("%s has not served %d of the latest %d requests, because %s", m.Fallback, total-m.Latest.Served, total, why)
}
