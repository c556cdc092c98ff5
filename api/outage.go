package api

import (
	"time"

	"andon/order"
)

// The states of an Outage. Later releases may add more.
const (
	OutageFailing    = "failing"     // callers get the provider's errors
	OutageFailedOver = "failed_over" // gateways send the failed requests to the fallback
	OutageStopped    = "stopped"     // a stop keeps requests from the model, so its health is unknown
	OutageBack       = "back"        // test requests succeed during a failover, which can be lifted
	OutageRestoring  = "restoring"   // requests test the model, during a restoration or after that stop
	OutageRecovered  = "recovered"   // the provider serves the model again
	OutageIdle       = "idle"        // the model has had no requests for an hour
)

// Outage says that a provider fails most requests for a model or has withdrawn it, and what to do about that.
type Outage struct {
	Model    string    `json:"model"`
	Provider string    `json:"provider"`
	Cause    string    `json:"cause" enum:"withdrawn,failing"`
	State    string    `json:"state" enum:"failing,failed_over,stopped,back,restoring,recovered,idle"`
	Since    time.Time `json:"since"`
	EndedAt  time.Time `json:"ended_at,omitzero"`
	Case     string    `json:"case,omitempty"`     // ID of its default case
	Incident string    `json:"incident,omitempty"` // ID of the open incident that the case became part of
	Stop     string    `json:"stop,omitempty"`     // ID of the active stop of the model
	Says     string    `json:"says"`               // the state in one line

	BackAt time.Time `json:"back_at,omitzero"` // in the state back: when test requests showed that the provider works again

	Fallbacks []string `json:"fallbacks,omitempty"` // working models that could serve its callers, the best first
	Step      *Step    `json:"step,omitempty"`      // what to do next
	Hints     []Step   `json:"hints,omitempty"`     // other options; not all of them have an action
}

// IsFailing reports whether requests still reach the model and fail there.
func (o *Outage) IsFailing() bool {
	return o != nil && (o.State == OutageFailing || o.State == OutageFailedOver)
}

// IsBack reports whether the provider serves test requests again, so that the failover can be lifted.
func (o *Outage) IsBack() bool { return o != nil && o.State == OutageBack }

// SuggestReason returns the reason for a stop that fails the model over.
func (o *Outage) SuggestReason() string {
	if o.Cause == order.CauseWithdrawn {
		return "model withdrawn"
	}
	return FailoverReason
}

// FailoverReason is the default reason of a failover.
const FailoverReason = "provider outage"
