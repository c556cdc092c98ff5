// Package entry is what the control plane writes into the ledger: a type for each kind of entry,
// and what its body says. Package state computes the control plane's state from these entries.
//
// Entries are stored for good, so a type or field here never changes its meaning and is never
// removed. A new rule needs a new field, or a new type.
package entry

import (
	"encoding/json/jsontext"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/monitoring/change"
	"andon/internal/domain/recovery"
	"andon/order"
)

// Types of ledger entries. Those marked "revision" make a new revision. A type or a field
// that this version does not know stops the replay, since it might have tightened
// something.
const (
	TypeCreated    = "correction.created"  // revision
	TypeLifted     = "correction.lifted"   // revision
	TypeExtended   = "correction.extended" // revision
	TypeRatified   = "correction.ratified" // revision
	TypeStarted    = "correction.started"  // a scheduled one; written only for the alert event correction
	TypeExpired    = "correction.expired"  // revision
	TypeAdopted    = "emergency.adopted"   // revision
	TypeKey        = "key.created"         // revision
	TypeRevoked    = "key.revoked"         // revision
	TypeApp        = "app.registered"      // revision, if it has keys
	TypeAppRemoved = "app.removed"         // revision, if it has keys
	TypeOperator   = "operator.created"
	TypeToken      = "operator.token_replaced"
	TypeMeasured   = "effect.measured"
	TypeJoined     = "point.joined"
	TypeDescribed  = "point.described"
	TypeRemoved    = "point.removed"
	TypeHold       = "hold.decided"
	TypeHoldAlert  = "hold.alerted"
	TypeHoldEnded  = "hold.ended"
)

// CreatedBody is a correction as it was accepted, with id, times and defaults.
type CreatedBody struct {
	Correction   correction.Correction `json:"correction"`
	Idempotency  *Idempotency          `json:"idempotency,omitempty"`
	Ratification *Ratification         `json:"ruling,omitempty"`               // ratification that it needs
	Held         []string              `json:"held,omitempty"`                 // earlier stops of dependent systems
	Overridden   []string              `json:"hold_down_overridden,omitempty"` // dependent systems that got no fallback first
	With         string                `json:"with,omitempty"`                 // id of the stop that the same command applied, whose entry follows
	Replaces     []string              `json:"replaces,omitempty"`             // pins that it ends

	Criteria        []api.RestorationCriterion `json:"criteria,omitempty"`        // the binding exit conditions of its playbook run
	PostponedExpiry time.Time                  `json:"postponed_expiry,omitzero"` // its expiry, which applies once its criteria are met
	ExpiryCanWait   bool                       `json:"expiry_can_wait,omitzero"`  // missing criteria postpone its expiry too, if a plan requires binding ones

	KeptBy   string `json:"kept_by,omitempty"`   // the restoration or the eval that keeps a version or a model stopped with it
	KeptFrom string `json:"kept_from,omitempty"` // with kept_by: the stop of which it continues a part
}

// Idempotency identifies the request that made an entry.
type Idempotency struct {
	Key     string `json:"key"`     // from the client; unique per actor
	Request string `json:"request"` // hex SHA-256 of the request's canonical body
}

// DidShorten is the api.Change.Did of an extension that sets an earlier end.
const DidShorten = "shortened"

// ChangedBody is a lift, an extension, a ratification, an expiry or another change. Times
// are the new ones; zero means unchanged.
type ChangedBody struct {
	ID           string        `json:"id"`
	Reason       string        `json:"reason,omitempty"`
	ExpiresAt    time.Time     `json:"expires_at,omitzero"`
	ReviewBy     time.Time     `json:"review_by,omitzero"`
	Reminder     Reminder      `json:"reminder,omitempty"`
	Level        string        `json:"level,omitempty"`  // new level of a stop
	Share        float64       `json:"share,omitzero"`   // new share of subjects
	Ratification *Ratification `json:"ruling,omitempty"` // ratification that a larger share or a higher level needs
	With         string        `json:"with,omitempty"`   // id of the stop that the same command changed

	Except *correction.Scope `json:"except,omitzero"` // all its exceptions from now on
	Spares *correction.Scope `json:"spares,omitzero"` // the exception that was added
	Needs  []string          `json:"needs,omitempty"` // with Except or UsersOut, only in entries of releases up to 0.7; it is part of the policy's hash

	UsersOut []string `json:"users_out,omitempty"` // instead of Except: values that leave the users of the scope

	// DropsExcept is set if a stop rises to L4, and had excepted only the dependent systems that have their own stops.
	DropsExcept bool   `json:"drops_except,omitzero"`
	WasLevel    string `json:"was_level,omitempty"` // the level before a TypeLevelChanged

	Shortened  bool `json:"shortened,omitzero"`  // the extension sets an earlier end
	Unratified bool `json:"unratified,omitzero"` // the control plane lifts it, because it was not ratified in time

	Postponed bool `json:"postponed,omitzero"`          // the extension removes the expiry until binding criteria are met
	Overrides bool `json:"overrides_criteria,omitzero"` // the lift or the exception overrides binding criteria that are not met

	Unmet    []recovery.Unmet `json:"unmet,omitempty"`    // lifted: the evals and criteria that were unmet
	Announce []string         `json:"announce,omitempty"` // lifted: what notices say has changed
}

// AdoptedBody is an emergency order as it was signed, and its corrections as they are now
// in force.
type AdoptedBody struct {
	ID           string                  `json:"id"`
	By           string                  `json:"by"`
	IssuedAt     time.Time               `json:"issued_at"`
	Corrections  []correction.Correction `json:"corrections"`
	Ratification *Ratification           `json:"ruling,omitempty"` // for each of them
	Signed       jsontext.Value          `json:"signed"`           // the DSSE envelope

	// ContentID tells gateways which order with this id was adopted; see order.Emergency.ContentID. It is missing
	// in entries of releases up to f3384aa4.
	ContentID string `json:"content_id,omitempty"`
}

type KeyBody struct {
	Key order.Key `json:"key"`
}

type RevokedBody struct {
	ID     string `json:"id"`
	Reason string `json:"reason,omitempty"`
}

type OperatorBody struct {
	ID    string `json:"id"`
	Name  string `json:"name,omitempty"`
	Role  string `json:"role,omitempty"`
	Token string `json:"token_sha256,omitempty"` // hex; "" if the operator logs in through an identity provider

	Roles   []string `json:"roles,omitempty"`   // in addition to Role
	Subject string   `json:"subject,omitempty"` // keyed hash of issuer and subject
	Enrol   bool     `json:"enrol,omitempty"`   // its approvals do not count until it has replaced the token
}

// RemovedOperatorBody removes an operator. Their entries stay in the ledger.
type RemovedOperatorBody struct {
	ID     string `json:"id"`
	Reason string `json:"reason"`
}

// MeasuredBody has the time that gateways took to enforce a revision.
type MeasuredBody struct {
	Revision     uint64            `json:"revision"`
	Corrections  []string          `json:"corrections"`
	TimeToEffect *float64          `json:"time_to_effect_ms,omitempty"` // missing: no gateway was live until it enforced the revision, or one was limited
	AtMost       bool              `json:"at_most,omitempty"`           // upper bound: seen only after the control plane restarted
	Points       []api.PointEffect `json:"points"`
	HasVerdicts  bool              `json:"has_verdicts,omitempty"` // its writer also records when corrections are verified
}

// PointBody is what a gateway reports about itself.
type PointBody struct {
	Name     string   `json:"name"`
	Version  string   `json:"version,omitempty"`
	Protocol int      `json:"protocol,omitzero"`
	Features []string `json:"features,omitempty"` // only in entries of releases up to 0.7
	Models   []string `json:"models,omitempty"`
	change.Setup
	Abilities

	RecordStore string `json:"record_store,omitempty"` // ID of its request records; empty in entries of early releases

	Issuers []order.Issuer `json:"issuers,omitempty"` // whose tokens it accepts
}

// RemovedBody names a gateway that an operator removed from the list.
type RemovedBody struct {
	Name   string `json:"name"`
	Reason string `json:"reason,omitempty"`
}

// HoldBody is a person's decision about a request that a filter held. The request's content
// is not in the ledger.
type HoldBody struct {
	ID         string `json:"id"`
	Gateway    string `json:"gateway"`
	RequestID  string `json:"request_id"`
	Correction string `json:"correction"`
	Direction  string `json:"direction"`
	Let        bool   `json:"let"`
	Reason     string `json:"reason"`
	HoldPeriod

	// These are only for paused sessions.
	SawMatch bool   `json:"saw_match,omitzero"` // the hold showed the calls that matched
	Stop     string `json:"stop,omitempty"`     // the correction that stops the rejected session
}

// HoldPeriod is when a hold began, and by when it has certainly timed out. An entry that has one is
// followed by a TypeHoldEnded. Entries of earlier releases have none.
type HoldPeriod struct {
	Since time.Time `json:"since,omitzero"`
	Until time.Time `json:"until,omitzero"`
}

// HoldEndedBody says how a hold ended. It is written only for holds that had an alert or a decision, or that
// escaped, so that callers cannot fill the ledger.
type HoldEndedBody struct {
	ID          string `json:"id"`
	Gateway     string `json:"gateway"`
	RequestID   string `json:"request_id"`
	Correction  string `json:"correction"`
	Outcome     string `json:"outcome"`               // such as order.HoldTimedOut
	ClosesAlert bool   `json:"closes_alert,omitzero"` // no decision has closed the hold's alert
	Resumes     bool   `json:"resumes,omitzero"`      // the hold was a pause, and has ended with its filter
}

// Reminder says who has decided about a correction's reminder. Releases before 0.8 have left it empty.
type Reminder string

// The values of Reminder.
const (
	ReminderChosen  Reminder = "chosen"  // An operator has set the date.
	ReminderDefault Reminder = "default" // Andon has.
	ReminderNever   Reminder = "never"   // An operator has made the correction standing policy.
)
