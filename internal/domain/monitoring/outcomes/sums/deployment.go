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
	history   outage.History // of its attempts that have ended
	counts    recentCounts   // of the requests that have ended there
	profile   Profile
	responses map[string][]response // by route, the oldest first
	rejection *commonError          // nil unless a route has one now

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
		s.deployments[entry] = &deployment{responses: map[string][]response{}}
	}
	return s.deployments[entry]
}

func (d *deployment) advance(now, complete time.Time) {
	d.history.Forget(now)
	d.lastHang = timex.Earlier(d.lastHang, now)
	d.counts.forget(now)
	d.profile.Routes = slices.DeleteFunc(d.profile.Routes, func(u RouteUse) bool { return now.Sub(u.UsedAt) > profileFor })
	for api, responses := range d.responses {
		d.responses[api] = slices.DeleteFunc(responses, func(r response) bool { return now.Sub(r.at) > outage.Window || r.at.After(now) })
	}
	d.countCommonErrors(complete)
}

func (d *deployment) isEmpty(now time.Time) bool {
	return len(d.profile.Routes) == 0 && len(d.counts.bySecond) == 0 && now.Sub(timex.Later(d.history.LastRequest(), d.askedAt)) > profileFor
}

// readHistoryLocked returns a deployment's history together with the requests that it is leaving waiting now. Those
// are never stored, because they may still be served.
func (s *Sums) readHistoryLocked(entry string) *outage.History {
	d := s.findLocked(entry)
	history := &d.history
	for i := range s.waiting {
		if s.waiting[i].Entry != entry {
			continue
		}
		if history == &d.history {
			history = history.Clone()
		}
		d.profile.addHangTo(history, &s.waiting[i])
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
	if found := s.findLocked(q.Entry).rejection; found != nil {
		figures := s.measureLocked(q.Entry, timex.Later(found.since, q.From), q.Until)
		if 2*figures.Failed >= outcomes.MinRejections { // Otherwise, most of them belong to the previous outage.
			return figures, true
		}
	}
	findWorking := func(entry string) *outage.History {
		if q.Known[entry].IsOpen() {
			return nil
		}
		return &s.findLocked(entry).history
	}
	history := s.readHistoryLocked(q.Entry)
	if history.LastFailure().Before(q.From) {
		return outage.Figures{}, false
	}
	start, isFailing := history.OmitOneCallersFailovers(q.From, q.Until, findWorking).FindStart(q.From, q.Until, q.HasFailedOver)
	if !isFailing {
		return outage.Figures{}, false
	}
	return s.measureLocked(q.Entry, start, q.Until), true
}

// Measure returns how a deployment has failed since a time. The figures are zero if it has not.
func (s *Sums) Measure(entry string, from time.Time) outage.Figures {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.measureLocked(entry, from, s.complete)
}

func (s *Sums) measureLocked(entry string, from, until time.Time) outage.Figures {
	figures := s.readHistoryLocked(entry).Measure(from, until)
	if found := s.findLocked(entry).rejection; found != nil && figures.Failed > 0 {
		figures.Code = found.err.Code
		figures.Option = found.err.Option
	}
	return figures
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
		HasRecovered: d.rejection == nil && history.HasRecovered(start, d.lastHang, s.now),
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
	case s.findLocked(entry).rejection != nil, failed > 0 && failed >= served:
		return Failing
	case served > 0:
		return Serving
	}
	return Idle
}

// FailsMostRequests reports whether most of the installation's requests have failed since a time.
func (s *Sums) FailsMostRequests(since time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	var failed, served int64
	for entry, d := range s.deployments {
		figures := s.measureLocked(entry, since, s.complete)
		if 2*figures.Failed <= figures.Requests { // Its successes may be dated a little before the time.
			served += d.counts.sumSince(since.Add(-outage.ReportPeriod)).Served
		} else {
			served += figures.Requests - figures.Failed
		}
		failed += max(0, figures.Failed-s.findMovedLocked(Automatically(entry)).counts.sumSince(since).Served)
	}
	return failed > served
}
