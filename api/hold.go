package api

import (
	"time"

	"andon/order"
)

// HoldStatus says what has become of a request that a filter held. It has none of the request's content.
type HoldStatus struct {
	ID         string    `json:"id"`
	Gateway    string    `json:"gateway"`
	RequestID  string    `json:"request_id"`
	Correction string    `json:"correction"`
	Since      time.Time `json:"since,omitzero"`  // when the hold began
	Paused     bool      `json:"paused,omitzero"` // the hold is that of a paused agent session
	Stop       string    `json:"stop,omitempty"`  // the correction with which a rejection has stopped that session

	Decision  string    `json:"decision,omitempty" enum:"allowed,rejected"` // missing: no operator has decided
	DecidedBy string    `json:"decided_by,omitempty"`                       // the operator's name
	DecidedAt time.Time `json:"decided_at,omitzero"`

	Outcome string `json:"outcome,omitempty" enum:"allowed,rejected,timed_out,filter_ended,abandoned,unknown,escaped"` // what happened at the gateway; missing: it has not reported the end of the hold yet
}

// IsWaiting reports whether the request still needs a decision.
func (h HoldStatus) IsWaiting() bool { return h.Decision == "" && h.Outcome == "" }

// IsUnconfirmed reports whether the control plane is still repeating a decision to the gateway.
func (h HoldStatus) IsUnconfirmed() bool { return h.Decision != "" && h.Outcome == "" }

// IsConfirmed reports whether the gateway has carried out an operator's decision.
func (h HoldStatus) IsConfirmed() bool { return h.Decision != "" && h.Outcome == h.Decision }

// Describe returns the status in complete sentences.
func (h HoldStatus) Describe() string {
	if h.Paused {
		return h.describePause()
	}
	decided := LabelInSentences(h.DecidedBy) + " " + h.Decision + " the request"
	switch {
	case h.IsWaiting():
		return "The request is waiting for an operator's decision."
	case h.Decision == "":
		return "The request " + DescribeHoldOutcome(h.Outcome) + "."
	case h.IsUnconfirmed():
		return "Gateway " + h.Gateway + " has not confirmed yet that " + decided + ". Andon repeats the decision until it does."
	case h.IsConfirmed():
		return "Gateway " + h.Gateway + " has confirmed that " + decided + "."
	case h.Outcome == order.HoldUnknown:
		return "Gateway " + h.Gateway + " never confirmed that " + decided + "."
	}
	return "Although " + decided + ", the decision did not reach gateway " + h.Gateway + " in time. The request " + DescribeHoldOutcome(h.Outcome) + "."
}

// DescribeHoldOutcome returns how a hold ended, as words that can follow "The request".
func DescribeHoldOutcome(outcome string) string {
	switch outcome {
	case order.HoldAllowed:
		return "was allowed"
	case order.HoldRejected:
		return "was rejected"
	case order.HoldTimedOut:
		return "was refused, because no operator allowed it in time"
	case order.HoldFilterEnded:
		return "was refused, because its filter ended or no longer applied to it"
	case order.HoldAbandoned:
		return "ended while it waited, because its client left, its gateway shut down or another correction ended it"
	case order.HoldEscaped:
		return "may have passed without approval, because its gateway ran an early release that released held requests when their filter ended"
	}
	return "is no longer waiting, and its gateway did not report why"
}
