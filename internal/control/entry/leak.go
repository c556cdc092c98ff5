package entry

import (
	"time"

	"andon/api"
)

// These types have a LeakBody.
const (
	TypeStopLeaked  = "stop.leaked"
	TypeStopSettled = "stop.settled"
)

// The values of LeakBody.Cause.
const (
	LeakStopEnded = "ended"   // The stop no longer restricts anyone.
	LeakCovered   = "covered" // Another correction keeps the stop's callers from the model.
	LeakQuiet     = "quiet"   // No such response has come for an hour.
)

// LeakKey names a stop, and the listed model through which its callers have got the stopped one.
type LeakKey struct {
	Correction string `json:"correction"`
	Model      string `json:"model"`
	Version    string `json:"version,omitempty"` // the version that gateways asked for; empty if the model has none
}

// LeakBody records that a stop has the doubt api.DoubtStoppedModelServed, or that this is over. With the entry, the
// doubt outlasts the control plane's process and the gateways' records.
type LeakBody struct {
	LeakKey

	// Only with TypeStopLeaked. Responder and the times are those of the latest response that is known.
	Responder string      `json:"responder,omitempty"` // the name in the response
	Gateways  []string    `json:"gateways,omitempty"`
	BeganAt   time.Time   `json:"began_at,omitzero"`
	EndedAt   time.Time   `json:"ended_at,omitzero"`
	Action    *api.Action `json:"action,omitempty"`
	Continues bool        `json:"continues,omitzero"` // An earlier entry has sent the alert.

	// Only with TypeStopSettled.
	Cause string `json:"cause,omitempty"`
	By    string `json:"by,omitempty"` // with LeakCovered, the correction that covers the model
}
