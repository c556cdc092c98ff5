package api

import (
	"slices"
	"strconv"
	"time"

	"andon/correction"
	"andon/internal/lib/words"
	"andon/order"
)

// RejectionStops reports whether rejecting a hold also stops its agent session. A paused session without an ID stays
// paused instead.
func RejectionStops(h *order.Hold) bool { return h.Paused && !correction.IsDerivedSession(h.Session) }

// PausedSession is an agent session that continues without a decision when the filter that paused it ends.
type PausedSession struct {
	ID   string  `json:"id"`
	Org  string  `json:"org,omitempty"`
	Key  string  `json:"key,omitempty"` // the ID of its API key
	Stop *Action `json:"stop"`          // stops the session and its subagents
}

// NewPausedSession returns a session with the action that stops it.
func NewPausedSession(id, org, key string) PausedSession {
	agent := Agent{ID: id, Org: org, Key: key}
	return PausedSession{ID: id, Org: org, Key: key, Stop: agent.StopAction()}
}

// DescribeResumption says what the end of a filter does to the sessions that it has paused.
func DescribeResumption(sessions int) string {
	return "Without the filter, " + words.Plural(int64(sessions), "paused agent session") + " will continue."
}

// DescribePastResumption is DescribeResumption for a filter that ended some time ago.
func DescribePastResumption(sessions int) string {
	return "This filter has ended, so " + words.Plural(int64(sessions), "agent session") + " that it had paused may be running again."
}

// DescribePauseDeadline says what happens to a paused session if nobody decides.
func DescribePauseDeadline(h *order.Hold, now time.Time) string {
	if now.Before(h.Until) {
		return "Its requests are waiting, and will be refused " + words.Until(h.Until, now) + "."
	}
	return "Its requests are refused, because nobody decided in time. You can still allow the session until the hold expires " +
		words.Until(h.Until.Add(order.PauseGrace), now) + ". After that, its requests are refused until the filter ends."
}

// DescribePauseMatch introduces the steps of a paused session to an operator who may read them.
func DescribePauseMatch(h *order.Hold) string {
	const again = " If you allow the session, its next tool calls are reviewed again."
	switch {
	case h.Erased:
		return "The steps were erased with the data of their end user." + again
	case h.Score != nil:
		return "The detector gave the new steps a score of " + strconv.FormatFloat(*h.Score, 'g', 3, 64) + "."
	case len(h.Steps) > 0:
		return "The calls that matched and the detector's reason are not available, for example because a gateway has restarted. These steps are from the agent's latest request." + again
	}
	return "The steps are not available, for example because a gateway has restarted. They will appear with the agent's next request." + again
}

// describePause is Describe for a paused session.
func (h HoldStatus) describePause() string {
	decided := LabelInSentences(h.DecidedBy) + " allowed the session to continue"
	if h.Decision == order.HoldRejected {
		decided = LabelInSentences(h.DecidedBy) + " rejected the session's tool calls"
	}
	var after string
	switch {
	case h.Stop != "":
		after = " Correction " + h.Stop + " stops the session."
	case h.Decision == order.HoldRejected:
		after = " The session has no ID, so it stays paused until the filter ends."
	}
	switch {
	case h.IsWaiting():
		return "The session is paused until an operator decides."
	case h.IsUnconfirmed():
		return "No gateway has confirmed yet that " + decided + "." + after
	case h.IsConfirmed():
		return "A gateway has confirmed that " + decided + "." + after
	case h.Decision != "":
		return "No gateway has confirmed that " + decided + ". Gateways get the decision when they reconnect." + after
	case h.Outcome == order.HoldTimedOut:
		return "No operator allowed the session in time, so its requests are refused until the filter ends."
	}
	return "The pause ended with its filter. The waiting requests were refused, but the session can continue."
}

// PausesAny reports whether a hold pauses one of these sessions, or the session that started it.
func PausesAny(h *order.Hold, sessions []Agent) bool {
	return h.Paused && slices.ContainsFunc(sessions, func(s Agent) bool {
		return s.Org == h.Org && (s.ID == h.Session || slices.Contains(s.Parents, h.Session))
	})
}
