package sums

import (
	"maps"
	"slices"
	"time"

	"andon/internal/domain/monitoring/outage"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/lib/timex"
)

// deployment has the sums of one entry.
type deployment struct {
	failures outage.History // has its successes and plain failures, which need no past to be an outage
	history  outage.History // also has its stalls that have ended, and the other harm of its troubles
	counts   recentCounts   // of the requests that have ended there
	profile  Profile

	results     latestResults
	stalls      []*result // of the requests that are stalled now
	troubles    map[outcomes.Lane]*trouble
	recoveredAt map[outcomes.Lane]time.Time // A later trouble cannot begin before this.

	// lastHang is when a waiting request last became a hang. It stays if that request ends without a report of its failure.
	lastHang time.Time

	askedAt  time.Time     // of the last request that named it
	lastMove outcomes.Move // of the last request that came from another model
	movedAt  time.Time
}

// findLocked returns a deployment for reading. It is empty if nothing is known about it.
func (s *Sums) findLocked(entry string) *deployment {
	if d := s.deployments[entry]; d != nil {
		return d
	}
	return new(deployment)
}

// openLocked returns a deployment, and adds it if necessary.
func (s *Sums) openLocked(entry string) *deployment {
	if s.deployments == nil {
		s.deployments = map[string]*deployment{}
	}
	if s.deployments[entry] == nil {
		s.deployments[entry] = &deployment{troubles: map[outcomes.Lane]*trouble{}, recoveredAt: map[outcomes.Lane]time.Time{}}
	}
	return s.deployments[entry]
}

func (d *deployment) advance(now, complete time.Time) {
	d.failures.Forget(now)
	d.history.Forget(now)
	d.lastHang = timex.Earlier(d.lastHang, now)
	d.counts.forget(now)
	d.profile.Routes = slices.DeleteFunc(d.profile.Routes, func(u RouteUse) bool { return now.Sub(u.UsedAt) > profileFor })
	d.results.forget(now, &d.profile)
	d.followTroubles(d.beginComparison(now, complete))
}

func (d *deployment) beginComparison(now, complete time.Time) *comparison {
	return &comparison{profile: &d.profile, results: d.listResults(), now: now, complete: complete}
}

// listResults returns the latest results together with the requests that are stalled now, the oldest first. Those are
// never stored, because they may still be served. The list is only for reading.
func (d *deployment) listResults() []*result {
	if len(d.stalls) == 0 {
		return d.results.list
	}
	all := slices.Concat(d.results.list, d.stalls)
	slices.SortStableFunc(all, compareTimes)
	return all
}

// addResult counts requests that have ended.
func (d *deployment) addResult(r *Row, next result, hasOutage bool) {
	next.isInOutage = hasOutage
	if r.Result == outcomes.Served {
		isLearned := d.profile.noteServed(r, hasOutage)
		next.hasUsualTimes = !isLearned && !hasOutage
	}
	if next.harm.isStall() && r.Lane == "" {
		d.history.AddFailure(next.describeFailure())
	}
	d.results.add(next)
}

func (d *deployment) addServed(r *Row) {
	for _, h := range []*outage.History{&d.failures, &d.history} {
		h.AddServed(r.At, r.Caller.String(), r.Count)
		h.NoteLastSuccess(r.At.Add(r.Span))
	}
}

func (d *deployment) isEmpty(now time.Time) bool {
	return len(d.profile.Routes) == 0 && len(d.counts.bySecond) == 0 && now.Sub(timex.Later(d.history.LastRequest(), d.askedAt)) > profileFor
}

// readHistoryLocked returns a deployment's history together with the requests that are stalled now.
func (s *Sums) readHistoryLocked(entry string) *outage.History {
	d := s.findLocked(entry)
	if len(d.stalls) == 0 {
		return &d.history
	}
	history := d.history.Clone()
	for _, stall := range d.stalls {
		if stall.kind.Lane == "" {
			history.AddFailure(stall.describeFailure())
		}
	}
	return history
}

// ListDeployments returns the entries about which something is known, sorted.
func (s *Sums) ListDeployments() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.deployments))
}

// OutageQuery asks whether a deployment has begun to fail.
type OutageQuery struct {
	Entry         string
	From, Until   time.Time // All gateways must have reported everything up to Until.
	HasFailedOver bool      // A gateway already skips the deployment, so that few failures will follow.
	Known         map[string]outage.Record
}

// FindOutage returns how a deployment is failing, or false if it is not.
func (s *Sums) FindOutage(q OutageQuery) (outage.Figures, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if start, isFailing := s.findPlainFailuresLocked(q); isFailing {
		figures := s.measureLocked(q.Entry, start, q.Until)
		figures.IsOneCallersRejection = false
		return figures, true
	}
	d := s.findLocked(q.Entry)
	found := d.troubles[""]
	if found != nil && found.since.Before(q.From) { // Its earlier requests belong to the previous outage.
		found = d.beginComparison(s.now, s.complete).findTrouble("", q.From)
	}
	if found == nil {
		return outage.Figures{}, false
	}
	figures := found.measure(d.listResults(), found.since)
	return figures, figures.Failed > 0
}

// findPlainFailuresLocked returns since when a deployment has failed most attempts. Gateways report those at once, so
// such an outage is known before the comparison has its results.
func (s *Sums) findPlainFailuresLocked(q OutageQuery) (start time.Time, isFailing bool) {
	findWorking := func(entry string) *outage.History {
		if q.Known[entry].IsOpen() {
			return nil
		}
		return &s.findLocked(entry).failures
	}
	failures := &s.findLocked(q.Entry).failures
	if failures.LastFailure().Before(q.From) {
		return time.Time{}, false
	}
	return failures.OmitOneCallersFailovers(q.From, q.Until, findWorking).FindStart(q.From, q.Until, q.HasFailedOver)
}

// Measure returns how a deployment has failed since a time. The figures are zero if it has not.
func (s *Sums) Measure(entry string, from time.Time) outage.Figures {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.measureLocked(entry, from, s.complete)
}

func (s *Sums) measureLocked(entry string, from, until time.Time) outage.Figures {
	d := s.findLocked(entry)
	figures := s.readHistoryLocked(entry).Measure(from, until)
	found := d.troubles[""]
	if found == nil {
		return figures
	}
	compared := found.measure(d.listResults(), from)
	hasFailedEverywhere := found.scope.api == "" && !compared.IsSilent
	if hasFailedEverywhere || 2*compared.Failed < figures.Failed { // Only the history has attempts that a fallback has repeated.
		figures.Code = compared.Code
		figures.Option = compared.Option
		return figures
	}
	if !compared.IsSilent {
		compared.Cause = figures.Cause
		compared.Error = figures.Error
	}
	return compared
}

// Activity says what a deployment has done last.
type Activity struct {
	LastRequest  time.Time
	LastFailure  time.Time
	HasRecovered bool // from the outage that the caller has asked about

	FallbackFor string // If it has had only other models' requests during the outage, this is the last of those models.
}

// ReadActivity returns the activity of a deployment whose outage began at start.
func (s *Sums) ReadActivity(entry string, start time.Time) Activity {
	s.mu.Lock()
	defer s.mu.Unlock()
	d := s.findLocked(entry)
	history := s.readHistoryLocked(entry)
	activity := Activity{
		LastRequest:  history.LastRequest(),
		LastFailure:  history.LastFailure(),
		HasRecovered: d.troubles[""] == nil && history.HasRecovered(start, d.lastHang, s.now),
	}
	if d.askedAt.Before(start) && d.movedAt.After(start) {
		activity.FallbackFor = d.lastMove.From
	}
	return activity
}

// noteOriginLocked notes which deployment the callers have asked for, and which one has taken its place.
func (s *Sums) noteOriginLocked(r *Row) {
	asked := s.openLocked(r.FindAskedEntry())
	asked.askedAt = timex.Later(asked.askedAt, r.At)
	if r.Move.To != "" {
		fallback := s.openLocked(r.Move.To)
		fallback.lastMove = r.Move
		fallback.movedAt = r.At
	}
}

// Health is how a deployment has treated its latest requests. Unlike an outage, it needs no minimum of them.
type Health int

// The values of Health.
const (
	Idle    Health = iota // It has neither served nor failed a request in the period.
	Serving               // It has served most of them.
	Failing               // It has failed at least half of them, or left them waiting.
)

// JudgeHealth judges a deployment by its latest requests since a time, which may be zero.
func (s *Sums) JudgeHealth(entry string, since time.Time) Health {
	s.mu.Lock()
	defer s.mu.Unlock()
	served, failed := s.readHistoryLocked(entry).CountLatest(since, s.now)
	switch {
	case s.findLocked(entry).hasTroubleSince(since), failed > 0 && failed >= served:
		return Failing
	case served > 0:
		return Serving
	}
	return Idle
}

// hasTroubleSince reports whether ordinary requests have a trouble that has harmed one of them since a time.
func (d *deployment) hasTroubleSince(since time.Time) bool {
	found := d.troubles[""]
	return found != nil && !findLastHarm(found.selectResults(d.listResults()), found.since).Before(since)
}

// FailsMostRequests reports whether most of the installation's requests have failed since a time.
func (s *Sums) FailsMostRequests(since time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	var failed, served int64
	for entry, d := range s.deployments {
		figures := s.measureLocked(entry, since, s.complete)
		if 2*figures.Failed <= figures.Requests || figures.Route != "" { // Its successes may be dated a little before the time.
			served += d.counts.sumSince(since.Add(-outage.ReportPeriod)).Served
		} else {
			served += figures.Requests - figures.Failed
		}
		failed += max(0, figures.Failed-s.findMovedLocked(Automatically(entry)).counts.sumSince(since).Served)
	}
	return failed > served
}
