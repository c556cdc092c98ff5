package api

import (
	"time"

	"andon/correction"
	"andon/internal/lib/field"
	"andon/order"
	"andon/plan"
)

// OnBehalf is an acknowledgement that an operator records for a caller.
type OnBehalf struct {
	Org    string `json:"org,omitempty"` // org that has acknowledged
	Key    string `json:"key,omitempty"` // id of a key without an org
	Reason string `json:"reason"`        // why
}

// Acknowledgements says which callers have acknowledged a use, and which have not.
type Acknowledgements struct {
	Correction   string          `json:"correction"`
	UseCase      string          `json:"use_case"`
	By           time.Time       `json:"acknowledge_by"` // from then on, callers who have not acknowledged are refused
	Acknowledged []order.Receipt `json:"acknowledged"`
	Missing      []Missing       `json:"missing"`
	Notes        []string        `json:"notes"` // what is not known about them
}

// Missing is an org or a key that has not acknowledged.
type Missing struct {
	Org      string   `json:"org,omitempty"`
	Keys     []string `json:"keys,omitempty"`     // ids of keys that declare the use
	Requests int64    `json:"requests,omitempty"` // number of recorded requests for the use
}

// App is an application of callers.
type App struct {
	Name         string    `json:"name"`
	UseCases     []string  `json:"use_cases"`
	Keys         int       `json:"keys"` // number of valid keys that belong to it
	RegisteredAt time.Time `json:"registered_at"`
	RegisteredBy string    `json:"registered_by"`
}

type AppList struct {
	Apps []App `json:"apps"`
}

// NewApp registers an application and its use cases.
type NewApp struct {
	UseCases []string `json:"use_cases"` // nodes of the taxonomy, or your own
	Reason   string   `json:"reason"`    // why; it is written into the ledger
}

// NewKey describes a key to be created.
type NewKey struct {
	Org        string    `json:"org"`            // whose key it is
	User       string    `json:"user,omitempty"` // end user that the key belongs to
	Tier       string    `json:"tier,omitempty"`
	Surface    string    `json:"surface,omitempty"`
	Attributes []string  `json:"attributes,omitempty"` // verified, name=value
	UseCases   []string  `json:"use_cases,omitempty"`  // use cases that the key declares
	ExpiresAt  time.Time `json:"expires_at,omitzero"`  // default: never

	For correction.Duration `json:"for,omitempty"` // instead of expires_at: how long from now, such as 30d
}

// CheckLine checks a text of one line: at most limit bytes, valid UTF-8, no control characters.
func CheckLine(name, s string, limit int) error {
	if detail := field.Name(s, limit); detail != "" {
		return BadField(name, detail)
	}
	return nil
}

type PointList struct {
	Revision uint64  `json:"revision"` // the revision that every gateway should enforce
	Points   []Point `json:"points"`
	Trouble  string  `json:"trouble,omitempty"` // why the control plane accepts no commands, or will soon accept none

	Cluster Cluster `json:"cluster,omitzero"` // the control planes, if the store is PostgreSQL
}

// Key is a caller's key, without its hash.
type Key struct {
	ID         string    `json:"id"`
	Secret     string    `json:"secret,omitempty"` // the secret; only in the answer that creates or rotates the key
	Org        string    `json:"org"`              // whose key it is
	User       string    `json:"user,omitempty"`   // end user that the key belongs to
	Tier       string    `json:"tier,omitempty"`
	Surface    string    `json:"surface,omitempty"`
	Attributes []string  `json:"attributes"`          // verified, name=value
	UseCases   []string  `json:"use_cases"`           // use cases that the key declares
	ExpiresAt  time.Time `json:"expires_at,omitzero"` // when it ends; default: never
	CreatedAt  time.Time `json:"created_at"`          // when it was created
	CreatedBy  string    `json:"created_by"`
	RevokedAt  time.Time `json:"revoked_at,omitzero"` // when it was revoked
	Revision   uint64    `json:"revision"`            // of the order with its last change

	LastUsed       time.Time `json:"last_used,omitzero"`        // when its last request ended, at most about 20 seconds late; missing: Andon knows of none
	RotatedAt      time.Time `json:"rotated_at,omitzero"`       // when its secrets last changed
	OldSecretUntil time.Time `json:"old_secret_until,omitzero"` // after a rotation with an overlap: when the previous secret stops working

	Effect   *Effect   `json:"effect,omitempty"`   // on which gateways the last change is enforced; not in lists
	Warnings []Warning `json:"warnings,omitempty"` // only in the response that creates the key
}

// KeyRotation gives an API key a new secret.
type KeyRotation struct {
	Overlap correction.Duration `json:"overlap,omitzero"` // how long the old secret keeps working, at most 90d; default: it ends at once
	Reason  string              `json:"reason,omitempty"`
}

type KeyList struct {
	Keys []Key `json:"keys"`
}

type ModelList struct {
	Models []Model `json:"models"`

	Recent *RecentRequests `json:"recent,omitzero"` // what the callers of all models got
}

// TermsWord says what an org's terms say about a correction that reaches it.
type TermsWord struct {
	Org     string              `json:"org"`
	Word    string              `json:"word" enum:"notice,forbidden"` // notice or forbidden
	Notice  correction.Duration `json:"notice,omitzero"`
	Section string              `json:"section,omitempty"`
	Terms   string              `json:"terms"`
	Source  string              `json:"source"`
}

// HeldDependant is a dependent system that gets its fallback first when a stop reaches it.
type HeldDependant struct {
	Name        string              `json:"name"`
	Orgs        []string            `json:"orgs"`
	Criticality string              `json:"criticality" enum:"low,medium,high,safety"`
	Model       string              `json:"model,omitempty"` // the fallback model that it gets first
	Why         string              `json:"why,omitempty"`   // why it gets no fallback
	Contacts    []string            `json:"contacts"`
	Notice      correction.Duration `json:"notice,omitzero"`
}

// PlannedDependant is a dependent system of the plan, with its current state.
type PlannedDependant struct {
	Name               string              `json:"name"`
	Orgs               []string            `json:"orgs"`
	Models             []string            `json:"models"`
	Criticality        string              `json:"criticality" enum:"low,medium,high,safety"`
	HoldDown           bool                `json:"hold_down"`          // it gets its fallback before requests are cut
	Fallback           string              `json:"fallback,omitempty"` // model that answers instead
	Notice             correction.Duration `json:"notice,omitzero"`
	Contacts           []string            `json:"contacts"`
	Reach              []Channel           `json:"reach,omitempty"`               // how to reach the contacts
	ReceiverTested     plan.Date           `json:"receiver_tested_at,omitzero"`   // as declared in the plan
	ReceiverVerifiedAt time.Time           `json:"receiver_verified_at,omitzero"` // when one of its contacts last followed the link in a test message
	Keys               int                 `json:"keys"`                          // number of valid keys that its orgs have
	Corrections        []string            `json:"corrections"`                   // ids of corrections in force that reach it; at most 50
	OnFallback         bool                `json:"on_fallback"`                   // a stop is in force, and the fallback answers all or some of its calls
	Returned           []string            `json:"returned,omitempty"`            // ids of corrections in force that a restoration has given back to all of its callers; they are in corrections only while the stage has a rate limit
	PartlyReturned     []string            `json:"partly_returned,omitempty"`     // ids of those in corrections that a restoration may have given back to some of its callers
}

type DependantList struct {
	Dependants []PlannedDependant `json:"dependants"`
}

// CorrectionPolicy says what customers can rely on when corrections are applied, in a form that
// programs can read. If the request has a caller's key, it includes that customer's terms.
type CorrectionPolicy struct {
	Org       string        `json:"org,omitempty"`         // whose policy it is
	Version   int           `json:"plan_version,omitzero"` // version of the plan that it is derived from; 0: no plan is in force
	ReviewBy  plan.Date     `json:"review_by,omitzero"`
	Kinds     []PolicyKind  `json:"kinds"`
	Refusal   PolicyRefusal `json:"refusal"`
	Headers   []string      `json:"headers"` // names of the headers in answers that a correction affected
	GoodFaith string        `json:"good_faith"`
	Yours     *PolicyYours  `json:"yours,omitempty"` // what applies to the caller whose key was sent

	TermsVersion string `json:"terms_version,omitempty"` // the version to accept; it changes only when these terms do. Missing: no plan is active
	Draft        string `json:"draft,omitempty"`         // the terms as contract wording in Markdown; missing: no plan is active
}

// PolicyKind is one kind of correction, as callers experience it.
type PolicyKind struct {
	Kind       string              `json:"kind"`
	Level      string              `json:"level,omitempty"`
	Summary    string              `json:"summary"`
	Status     int                 `json:"status"`                                           // HTTP status of a refusal
	Reversible string              `json:"reversible"`                                       // what lifting restores
	Word       string              `json:"word,omitempty" enum:"permitted,notice,forbidden"` // what your terms say about it
	Notice     correction.Duration `json:"notice,omitzero"`
	Section    string              `json:"section,omitempty"`
}

// PolicyRefusal says how callers recognise a refusal.
type PolicyRefusal struct {
	Code   string   `json:"code"`
	Fields []string `json:"fields"`
	Stream string   `json:"stream"`
}

// PolicyYours holds what applies to one customer.
type PolicyYours struct {
	Org        string            `json:"org"`
	Terms      string            `json:"terms,omitempty"`
	Source     string            `json:"source,omitempty"`
	Kinds      []PolicyKind      `json:"kinds"`
	Dependants []PolicyDependant `json:"dependants"`
	Accepted   *TermsAcceptance  `json:"accepted,omitempty"` // its latest acceptance, which may be of an earlier version
}

type PolicyDependant struct {
	Name     string              `json:"name"`
	Models   []string            `json:"models"`
	HoldDown bool                `json:"hold_down"`
	Fallback string              `json:"fallback,omitempty"`
	Differs  string              `json:"differs,omitempty"` // how its behaviour differs
	Notice   correction.Duration `json:"notice,omitzero"`
}

// WorkList lists background jobs and stored objects at providers. The control plane stores jobs and batch files,
// and asks the gateways for the rest.
type WorkList struct {
	Points   int            `json:"points"`   // number of live gateways
	Answered int            `json:"answered"` // how many of them answered; the latest background jobs of the others may be missing
	Revision uint64         `json:"revision"` // revision of the corrections by which all gateways that answered have checked their background jobs
	Total    int            `json:"total"`
	States   map[string]int `json:"states"` // how many there are, by state
	Stops    map[string]int `json:"stops"`  // how many are cancelled because of a correction, by the result so far
	Works    []order.Work   `json:"works"`

	Disconnected []string `json:"disconnected,omitempty"` // gateways that could not be asked, so their latest background jobs may be missing
}

type HoldList struct {
	Holds       []order.Hold `json:"holds"`
	Unconfirmed []HoldStatus `json:"unconfirmed,omitempty"` // decisions that their gateways have not confirmed yet
}
