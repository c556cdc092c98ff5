package order

import (
	"fmt"
	"time"
)

// The subjects for requests that wait for a person's decision.
const (
	SubjectHold    = "andon.hold"    // gateway → control: Hold, repeated while it waits
	SubjectRelease = "andon.release" // control → gateways: signed Release
)

// The ways in which a hold ends.
const (
	HoldAllowed     = "allowed"      // by an operator
	HoldRejected    = "rejected"     // by an operator
	HoldTimedOut    = "timed_out"    // refused, because nobody decided in time
	HoldFilterEnded = "filter_ended" // refused, because its filter has ended or no longer applies to it
	HoldAbandoned   = "abandoned"    // the client left, the gateway shut down, or another correction ended the request

	// Only the control plane reports these two.
	HoldUnknown = "unknown" // the gateway never said how the hold ended
	HoldEscaped = "escaped" // a gateway of release 0.3 or earlier may have let it pass when its filter ended
)

// TypeRelease is the payload type of a Release.
const TypeRelease = "application/vnd.andon.release+json"

// Hold is a request that a filter holds until a person has decided about it. The gateway
// repeats the message every two seconds while the request waits; when the messages stop, the
// wait is over. The excerpt is only for the decision and is not stored. When the wait ends,
// the gateway sends a last message in which Until equals Since, and repeats that for each
// further Release.
type Hold struct {
	ID         string    `json:"id"`
	Gateway    string    `json:"gateway"`
	RequestID  string    `json:"request_id"`
	Correction string    `json:"correction"`
	Direction  string    `json:"direction"` // input | output
	Since      time.Time `json:"since"`
	Until      time.Time `json:"until"` // when it is refused if there is no decision
	Model      string    `json:"model"`
	Org        string    `json:"org,omitempty"`
	Key        string    `json:"key,omitempty"`
	User       string    `json:"user,omitempty"`      // pseudonym
	Excerpt    string    `json:"excerpt"`             // at most 1,000 bytes around what was found, or 4,096 of a tool call
	MatchFrom  int       `json:"match_from,omitzero"` // where the first match begins in the excerpt, in bytes
	MatchTo    int       `json:"match_to,omitzero"`   // where it ends; missing: not known, as for a classifier

	Session    string `json:"session,omitempty"`    // the agent session that the request belongs to
	Tool       string `json:"tool,omitempty"`       // the name of the tool, if a tool call is held
	Arguments  string `json:"arguments,omitempty"`  // the complete arguments of that call, at most 1 MiB
	ClientGone bool   `json:"client_gone,omitzero"` // the request has ended; if the call is allowed, the same API key can repeat it once within 15 minutes

	CanWait  bool `json:"can_wait,omitzero"`  // the client of the tool call is not refused after 50 seconds
	LocksOut bool `json:"locks_out,omitzero"` // unless the call is allowed, the gateway refuses this caller's matches for ten minutes without asking

	Rules   []string `json:"rules,omitempty"`   // the built-in rules that the call matches
	Command string   `json:"command,omitempty"` // the commands in it that match them, one on each line; untrusted text of at most 1,000 bytes

	Paused bool       `json:"paused,omitzero"`  // a session filter has paused the whole session, which can still be allowed for 24 hours after until
	Score  *float64   `json:"score,omitempty"`  // the detector's score of a paused session; missing: a restart has lost the match
	Reason string     `json:"reason,omitempty"` // the detector's reason, which is untrusted text
	Steps  []HoldStep `json:"steps,omitempty"`  // of a paused session; like score and reason, only for operators who may decide

	Outcome string `json:"outcome,omitempty"` // how the hold ended; only in the gateway's last message
	Hidden  bool   `json:"hidden,omitzero"`   // the reader may not see the content, and so cannot allow the request; only in the API
	Erased  bool   `json:"erased,omitzero"`   // the content was erased with the data of its end user; only in the API
}

// Marked is an excerpt in three parts.
type Marked struct{ Before, Match, After string }

// Marked returns the excerpt split at its match. Without one, all of it is Before.
func (h Hold) Marked() Marked {
	if h.MatchFrom < 0 || h.MatchFrom >= h.MatchTo || h.MatchTo > len(h.Excerpt) {
		return Marked{Before: h.Excerpt}
	}
	return Marked{h.Excerpt[:h.MatchFrom], h.Excerpt[h.MatchFrom:h.MatchTo], h.Excerpt[h.MatchTo:]}
}

// DescribeHidden says why the reader cannot see a held request that is Hidden.
func (h Hold) DescribeHidden() string {
	switch {
	case h.Erased:
		return "You cannot read or allow this request, because its text was erased with the data of its end user."
	case h.Excerpt == "": // A restricted incident leaves a placeholder.
		return "You cannot read this request, because you may neither decide on held requests nor read transcripts."
	}
	return "You cannot read or allow this request, because its filter belongs to a restricted incident."
}

// DescribeLockout warns of the lockout that follows unless an operator allows the call. It returns "" if none follows.
func (h Hold) DescribeLockout() string {
	if !h.LocksOut {
		return ""
	}
	return "This caller's last two held calls were not allowed. If this one is rejected or expires, gateway " + h.Gateway +
		" refuses the caller's matching calls for ten minutes without asking you, also in new sessions."
}

// Over reports whether the request no longer waits.
func (h *Hold) Over() bool { return !h.Until.After(h.Since) }

// Release is a person's decision about a held request. It is signed, since it can let a request
// pass. A gateway accepts it once, for a request that it holds.
type Release struct {
	Hold    string    `json:"hold"`
	Gateway string    `json:"gateway"`
	Let     bool      `json:"let"`
	By      string    `json:"by"`
	At      time.Time `json:"at"`

	// These are set only in a PauseSyncReply.
	SawMatch bool   `json:"saw_match,omitzero"` // the operator could see the calls that matched, so that they may pass
	Revision uint64 `json:"revision,omitzero"`  // without Let: from this policy on, a stop or the filter's end replaces the pause
}

// OpenRelease verifies and parses a signed release.
func OpenRelease(data []byte, trust Trust) (Release, error) {
	r, _, err := open[Release](data, trust.Control, trust.early())
	if err == nil && (r.Hold == "" || r.Gateway == "") {
		return Release{}, fmt.Errorf("the decision on a held request is %w: it must name the request and the gateway", ErrMalformed)
	}
	return r, err
}

// UnknownModel stands for the model in the record, the decision and the hold of a check that names none.
const UnknownModel = "(unknown)"

// DescribeModel names the model of a held request for use in a sentence.
func (h Hold) DescribeModel() string {
	if h.Model == UnknownModel {
		return "an unknown model"
	}
	return h.Model
}
