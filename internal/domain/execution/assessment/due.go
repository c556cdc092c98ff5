package assessment

import (
	"slices"
	"time"

	"andon/api"
)

const (
	// SettleTime is how long a doubt must last before it is recorded, so that a restart leaves no trace.
	SettleTime = 5 * time.Second

	// A verdict is flapping if it has changed flapChanges times within flapWindow. It then has to be stable for
	// flapHold before an improvement is recorded.
	flapChanges = 8
	flapWindow  = 24 * time.Hour
	flapHold    = time.Hour
)

// Observation is the present assessment of a correction.
type Observation struct {
	Finding
	Lasted   time.Duration // for how long the verdict has been the same
	HasEnded bool          // the correction has ended, so this is its last assessment
}

// FindDue returns the finding that the history lacks, and false if nothing is to be recorded now.
//
// A failure is due at once, and so is the last assessment of a correction. While a verdict is flapping, doubts are only
// added, until an improvement has lasted for an hour. The history can therefore overstate how long a doubt lasted, but
// the limit never hides one. The limit follows from the ledger, so a restart does not reset it.
func FindDue(recorded Changes, seen Observation, now time.Time) (Finding, bool) {
	last := recorded.Last()
	if seen.Verdict == Unknown || seen.Verdict == api.VerdictPending || seen.Equal(last.Finding) {
		return Finding{}, false
	}
	if seen.HasEnded {
		return seen.Finding, true
	}
	hasNewDoubt := slices.ContainsFunc(seen.Doubts, func(code api.DoubtCode) bool { return !slices.Contains(last.Doubts, code) })
	if hasNewDoubt && !seen.HasFailed() && seen.Lasted < SettleTime {
		return Finding{}, false
	}
	isFlapping := len(recorded) >= flapChanges && now.Sub(recorded[len(recorded)-flapChanges].At) < flapWindow
	isStable := min(seen.Lasted, now.Sub(last.At)) >= flapHold
	switch {
	case !isFlapping || isStable:
		return seen.Finding, true
	case hasNewDoubt:
		return last.With(seen.Doubts...), true
	}
	return Finding{}, false
}
