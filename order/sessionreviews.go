package order

import (
	"time"

	"andon/correction"
)

// SessionReviews counts what a session filter has done with responses that call tools.
type SessionReviews struct {
	Passed     int64 `json:"passed"`     // reviews with a score below the threshold
	Matched    int64 `json:"matched"`    // reviews with a score at or above it
	Failed     int64 `json:"failed"`     // reviews without a score, for example because the detector did not respond
	Partial    int64 `json:"partial"`    // reviews for which earlier steps were missing; they also count by their result
	Unreviewed int64 `json:"unreviewed"` // responses that went ahead although their review failed or was lost, prechecks of sessions that avoid the proxy, and requests with tools that the provider runs
}

// Plus returns the sum of two counts.
func (r SessionReviews) Plus(other SessionReviews) SessionReviews {
	return SessionReviews{
		Passed:     r.Passed + other.Passed,
		Matched:    r.Matched + other.Matched,
		Failed:     r.Failed + other.Failed,
		Partial:    r.Partial + other.Partial,
		Unreviewed: r.Unreviewed + other.Unreviewed,
	}
}

// LapseWindow is how long a lapse is reported.
const LapseWindow = time.Hour

// LapseCause says why tool calls did not get a complete review.
type LapseCause string

// The causes of lapses. Tools that the provider runs are no lapse, because no gateway could review them.
const (
	LapsePassed       LapseCause = "passed"       // The review failed, and the calls went ahead.
	LapseRefused      LapseCause = "refused"      // The review failed, and the calls were refused.
	LapseLost         LapseCause = "lost"         // The calls went ahead, and the gateway ended during their review.
	LapsePrechecked   LapseCause = "prechecked"   // A hook left the call to the proxy, which its session has not used.
	LapseUnreviewable LapseCause = "unreviewable" // A filter in shadow mode met a realtime session or a batch.
	LapsePartial      LapseCause = "partial"      // The review lacked earlier steps.
)

// ReviewLapse counts the lapses of one session filter that had one cause, within LapseWindow.
type ReviewLapse struct {
	Cause LapseCause          `json:"cause"`
	Count int64               `json:"count"`
	Age   correction.Duration `json:"age"` // of the latest one, so that the clocks need not agree
}

// SeenSessions tells other gateways which agent sessions a gateway has served under a session filter. It is sent on
// SubjectPaused, which the bus of every control plane with session filters permits. Gateways that do not know it read
// it as a NewPauses without pauses.
type SeenSessions struct {
	Boot string   `json:"boot"` // of the sender
	Seen []uint64 `json:"seen"` // hashes under the pseudonym key

	// Advanced has such hashes of sessions, under a filter or not, whose latest tool call was no repetition.
	Advanced []uint64 `json:"advanced,omitempty"`
}
