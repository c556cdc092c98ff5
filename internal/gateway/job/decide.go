package job

import (
	"slices"
	"time"

	"andon/internal/domain/execution/sharedjob"
	"andon/order"
)

// Ruling is what the corrections mean for a running job. The zero value lets it run.
type Ruling struct {
	Forbidding []string // the corrections that refuse it, or may do so
	Obstacle   string   // the order.Work.Stop that says why it is not certain that they do
	Exempting  []string // as in Details
}

// Undecided reports whether a job has begun or arrived since the last call of Decide.
func (s *Store) Undecided() bool { return s.fresh.Load() }

// Decide marks the running jobs for cancellation that a revision forbids, and unmarks the others. judge gets a snapshot
// of each job, also of copies, and returns false to leave the job as it is.
func (s *Store) Decide(revision uint64, judge func(*Job) (Ruling, bool)) {
	s.fresh.Store(false)
	takeovers := s.takeovers.Load()
	running := s.Running()
	var before Job
	for _, j := range running {
		j = s.learnFile(j)
		s.mu.Lock()
		before = *j
		s.mu.Unlock()
		ruling, isJudged := judge(&before)
		if isJudged && !before.follows(ruling) {
			s.change(j, func() { j.applyRuling(ruling) })
		}
	}
	s.decided.Store(revision)
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(running) > 0 && s.savedRevision != revision || s.decidedTakeovers != takeovers { // A correction is not verified before this report.
		s.RequestReport()
	}
	s.decidedTakeovers = takeovers
}

// CountStops counts the jobs that this gateway keeps and that may still run, by the order.Work.Stop to which judge's
// rulings would lead. It changes nothing.
func (s *Store) CountStops(judge func(*Job) Ruling) map[string]int64 {
	counts := map[string]int64{}
	now := time.Now()
	var snapshot Job
	for _, j := range s.Running() {
		s.mu.Lock()
		snapshot = *j
		s.mu.Unlock()
		if !snapshot.IsCopy() && snapshot.State == order.WorkRunning && now.Before(sharedjob.EstimateEnd(&snapshot.Work)) {
			counts[snapshot.findStop(judge(&snapshot))]++
		}
	}
	return counts
}

// findStop returns the value of Stop that a ruling leads to.
func (j *Job) findStop(r Ruling) string {
	switch {
	case len(r.Forbidding) == 0:
		return ""
	case r.Obstacle != "":
		return r.Obstacle
	case j.lacksDetails():
		return order.StopLostDetails
	case j.Cancel == "":
		return order.StopNoCall
	case !j.Own:
		return order.StopCaller
	case j.Stop == order.StopFailing:
		return order.StopFailing
	}
	return order.StopPending
}

// follows reports whether a ruling would change nothing.
func (j *Job) follows(r Ruling) bool {
	return j.Stop == order.StopCancelled || j.over() ||
		!j.IsCopy() && j.Stop == j.findStop(r) && slices.Equal(j.Forbidding, r.Forbidding) && slices.Equal(j.Exempting, r.Exempting)
}

// applyRuling changes the job. A gateway that rules on a copy keeps the job until the control plane says otherwise.
func (j *Job) applyRuling(r Ruling) {
	if j.follows(r) {
		return
	}
	if stop := j.findStop(r); stop != j.Stop {
		j.Stop = stop
		j.Error = ""
		j.Attempts = 0
		j.next = time.Time{}
	}
	j.OtherKeeper = ""
	j.Forbidding = r.Forbidding
	j.Exempting = r.Exempting
	j.Correction = ""
	if len(r.Forbidding) > 0 {
		j.Correction = r.Forbidding[0]
	}
}
