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

	Models   []string `json:"models,omitempty"`   // all models of the provider that share this problem; missing: only this one
	Headline string   `json:"headline,omitempty"` // names the shared problem; missing: the case's title does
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

// FailoverPlanRequest asks where the models of an upstream can fail over to.
type FailoverPlanRequest struct {
	Upstream string   `json:"upstream"`
	Models   []string `json:"models,omitempty"` // default: all of its models, except those that it still serves during an outage
	To       string   `json:"to,omitempty"`     // the fallback for all of them; default: the configured or else the recommended one

	ConfiguredOnly bool `json:"configured_only,omitzero"` // skip each model that cannot move to its configured fallback
}

// FailoverPlan says where the models of an upstream would fail over to. Each move takes one correction.
type FailoverPlan struct {
	Moves   []FailoverMove `json:"moves"`
	Skipped []SkippedModel `json:"skipped"`
}

// FailoverMove is a model with the fallback that would serve its requests.
type FailoverMove struct {
	Model    string `json:"model"`
	Fallback string `json:"fallback"`
	Says     string `json:"says"` // both names, with what you should know about the fallback
}

// SkippedModel is a model that a failover of several models leaves as it is.
type SkippedModel struct {
	Model    string `json:"model"`
	Why      string `json:"why"`                // in complete sentences
	Failover string `json:"failover,omitempty"` // ID of the failover that has already moved it

	Action *Action `json:"action,omitempty"` // with configured_only: the failover to the recommended model, if its callers get errors
}
