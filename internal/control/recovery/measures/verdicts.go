package measures

import (
	"context"
	"slices"
	"sort"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/execution/assessment"
	"andon/internal/domain/recovery/measure"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
)

// A correction is assessed again after a twentieth of its age, so the time to verify is too long by at most 5% and one
// tick. An older one is assessed every second, unless there are so many that this would take more than assessPerSecond.
const (
	assessTick      = 100 * time.Millisecond
	assessFraction  = 20
	assessPerSecond = 100
	assessSlowest   = time.Minute

	maxAssessedPerTick = 100
	maxPerEntry        = 1000 // corrections

	// writeEvery is the least time between two writes of verdicts for corrections that have had one before. It lets
	// corrections with the same new doubt share an entry.
	writeEvery = time.Second
)

// watched is a correction whose verdict can still change, or whose last verdict may not be recorded yet.
type watched struct {
	due     time.Time // when to assess it again
	verdict api.Verdict
	since   time.Time // when it was first seen with that verdict
}

// unwritten is a finding that the ledger lacks.
type unwritten struct {
	assessment.Finding
	id       string
	recorded int           // the length of the history from which it follows
	lasted   time.Duration // for how long a new verdict with doubts has been seen
}

// verdictRecorder is the state of the job that records verdicts. Its times are monotonic, so that a clock jump neither
// delays nor hastens an entry.
type verdictRecorder struct {
	*Service
	began     time.Time
	revision  uint64
	next      int // the position of the first correction that has not been seen
	watched   map[string]*watched
	unwritten map[string]unwritten
	isUrgent  bool // a correction is verified for the first time, or has ended
	written   time.Time
}

// recordVerdicts writes each change of a correction's verdict to the ledger, within the limits of assessment.FindDue.
func (c *Service) recordVerdicts(ctx context.Context) {
	v := &verdictRecorder{Service: c, began: time.Now(), watched: map[string]*watched{}, unwritten: map[string]unwritten{}}
	c.View(func(s *state.State) {
		v.next = sort.Search(s.CountCorrections(), func(i int) bool { return !s.CorrectionAt(i).Created().Before(c.Started) })
	})
	core.Every(ctx, assessTick, func(ctx context.Context) {
		v.followCorrections()
		v.assessDue()
		if len(v.unwritten) == 0 || !v.isUrgent && time.Since(v.written) < writeEvery {
			return
		}
		err := v.write(ctx)
		if err != nil && ctx.Err() == nil {
			c.Log.Warn("cannot record the verdict of a correction in the audit log; retrying", "error", err)
		}
	})
}

// followCorrections starts to watch the corrections that are new, and makes those that have ended due.
func (v *verdictRecorder) followCorrections() {
	var ids []string
	hasChanged := false
	v.View(func(s *state.State) {
		hasChanged = s.Revision != v.revision
		if hasChanged {
			v.revision = s.Revision
			ids = slicesx.Map(s.Unended, func(r *state.Record) string { return r.ID })
		}
		for ; v.next < s.CountCorrections(); v.next++ { // One of them may have ended already.
			v.watched[s.CorrectionAt(v.next).ID] = &watched{}
		}
	})
	if !hasChanged {
		return
	}
	isUnended := make(map[string]bool, len(ids))
	for _, id := range ids {
		isUnended[id] = true
		if v.watched[id] == nil {
			v.watched[id] = &watched{}
		}
	}
	for id, w := range v.watched {
		if !isUnended[id] {
			w.due = time.Time{}
		}
	}
}

// assessDue assesses the corrections that are due, beginning with those that are new or have just ended.
func (v *verdictRecorder) assessDue() {
	now := time.Now()
	var first, others []string
	for id, w := range v.watched {
		if w.due.IsZero() {
			first = append(first, id)
		} else if !w.due.After(now) {
			others = append(others, id)
		}
	}
	due := append(first, others...)
	for _, id := range due[:min(len(due), maxAssessedPerTick)] {
		v.View(func(s *state.State) { v.assess(s, s.Correction(id), now) })
	}
}

// assess notes what the ledger lacks about a correction, and forgets one that has ended and lacks nothing.
func (v *verdictRecorder) assess(s *state.State, r *state.Record, now time.Time) {
	w := v.watched[r.ID]
	found := assessment.Reduce(v.fleet.Assess(s, r))
	if found.Verdict != w.verdict {
		w.verdict = found.Verdict
		w.since = now
	}
	age := v.Cfg.Now().Sub(timex.Later(r.Created(), r.StartsAt))
	slowest := min(max(time.Second, time.Duration(len(v.watched))*time.Second/assessPerSecond), assessSlowest)
	w.due = now.Add(min(age.Abs()/assessFraction, slowest))

	recorded := s.Assessments.Of(r.ID)
	seen := assessment.Observation{Finding: found, Lasted: now.Sub(w.since), HasEnded: r.EndRecorded()}
	if r.Created().Before(v.Started) && now.Sub(v.began) < v.Cfg.Lease {
		seen.Lasted = 0 // After a restart, a healthy gateway has a lease's time to report.
	}
	due, isDue := assessment.FindDue(recorded, seen, v.Cfg.Now())
	if !isDue {
		if seen.HasEnded {
			delete(v.watched, r.ID)
		}
		return
	}
	next := unwritten{Finding: due, id: r.ID, recorded: len(recorded)}
	if len(due.Doubts) > 0 && due.Verdict != recorded.Last().Verdict {
		next.lasted = seen.Lasted
	}
	v.unwritten[r.ID] = next
	v.isUrgent = v.isUrgent || seen.HasEnded || v.isFirstVerification(s, r, due)
}

// isFirstVerification reports whether a finding ends a correction's time to verify. That time is not measured for
// corrections from before the control plane started, because nobody watched them in the meantime.
func (v *verdictRecorder) isFirstVerification(s *state.State, r *state.Record, found assessment.Finding) bool {
	return found.IsVerified() && !r.EndRecorded() && !r.Created().Before(v.Started) && s.Measures.Verification(r.ID) == nil
}

// write appends the unwritten findings. If that fails, they become due again with the next assessment.
func (v *verdictRecorder) write(ctx context.Context) error {
	defer clear(v.unwritten)
	v.isUrgent = false
	v.written = time.Now()
	_, err := v.Execute(ctx, core.System, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		return v.draftEntries(s), nil
	})
	return err
}

func (v *verdictRecorder) draftEntries(s *state.State) (drafts []core.Draft) {
	var all []unwritten
	for _, u := range v.unwritten {
		if len(s.Assessments.Of(u.id)) == u.recorded { // Otherwise a failure was recorded since, which must not be undone.
			all = append(all, u)
		}
	}
	slices.SortFunc(all, func(a, b unwritten) int { return state.Number(a.id, "c-") - state.Number(b.id, "c-") })
	var bodies []*assessment.Changed
	for _, u := range all {
		if v.isFirstVerification(s, s.Correction(u.id), u.Finding) {
			drafts = append(drafts, core.Draft{Kind: measure.TypeVerified, Body: measure.Verification{Correction: u.id, HasHistory: true}})
			continue
		}
		// The record of an incident has every entry about its corrections, so an entry must not mix incidents.
		incident := s.Book().IncidentOf(u.id)
		body := slicesx.Find(bodies, func(b *assessment.Changed) bool {
			hasRoom := len(b.Corrections) < maxPerEntry && s.Book().IncidentOf(b.Corrections[0]) == incident
			return hasRoom && u.Equal(assessment.Finding{Verdict: b.Verdict, Doubts: b.Doubts})
		})
		if body == nil {
			body = &assessment.Changed{Verdict: u.Verdict, Doubts: u.Doubts}
			bodies = append(bodies, body)
		}
		body.Corrections = append(body.Corrections, u.id)
		body.LastedSeconds = max(body.LastedSeconds, int64(u.lasted.Seconds()))
	}
	for _, body := range bodies {
		drafts = append(drafts, core.Draft{Kind: assessment.TypeChanged, Body: *body})
	}
	return drafts
}
