package api

import (
	"cmp"
	"encoding/json/jsontext"
	"errors"
	"slices"
	"time"

	"andon/correction"
	"andon/order"
)

// Correction is a correction with its current state.
type Correction struct {
	correction.Correction
	State          string                `json:"state" enum:"scheduled,active,expired,lifted"` // scheduled: it has not begun; expired: it ended by itself
	CurrentStatus  CorrectionStatus      `json:"status,omitzero"`                              // more exact than state, which is active also in shadow mode and during a restoration
	Revision       uint64                `json:"revision"`                                     // revision of the order with its last change
	Effect         Effect                `json:"effect"`
	TimeToEffect   *float64              `json:"time_to_effect_ms,omitempty"` // milliseconds from when the command was saved until the last live gateway enforced it; missing: not every gateway does, or one that was stale got it later
	First          *FirstEffect          `json:"first_effect,omitempty"`      // only of a single one: how it took effect when it was applied. effect and time_to_effect_ms are about its last change; missing: not measured
	Verified       *Verified             `json:"verified,omitempty"`          // what probes have found; for one that has ended, the last verdict; missing: it was never in force, or ended without one
	Assessment     *Assessment           `json:"assessment,omitempty"`        // whether it is known to work, and why it may not; for one that has ended, the last assessment; missing: it has ended and that is no longer known
	CreatedBy      string                `json:"created_by"`
	LiftedAt       time.Time             `json:"lifted_at,omitzero"` // when it was lifted
	History        []Change              `json:"history"`
	Ratification   *Ratification         `json:"ratification,omitempty"`      // what others have to ratify; missing: nothing
	Held           []string              `json:"held,omitempty"`              // stops that were made with this one, to give dependent systems their fallback first; they are extended, ratified and lifted with it
	With           string                `json:"with,omitempty"`              // the stop that this one was made with (see held), while that is in force
	Linked         *Links                `json:"linked,omitempty"`            // how linked accounts were found
	Displaced      int                   `json:"displaced,omitempty"`         // in the week after a block: new callers that share a rare trait with the blocked ones
	Warnings       []Warning             `json:"warnings,omitempty"`          // the most important first; complete in the answer that created it, and with the parameter notes
	Named          []NamedModel          `json:"named,omitempty"`             // only in the answer that created it: how names of models were read
	Instead        []Instead             `json:"instead,omitempty"`           // not in lists, and not after it has ended: what callers of the refused models get instead
	Counted        *int64                `json:"counted,omitempty"`           // in mode shadow: how many requests it would have refused or changed since the gateways started
	Hits           *Hits                 `json:"hits,omitempty"`              // what it has done; missing: no gateway counts it, or it ended before the control plane started
	SessionReviews *order.SessionReviews `json:"session_reviews,omitempty"`   // of a session filter: its reviews; unlike hits, they survive the restart of a gateway that keeps its disk
	LiftedBy       []string              `json:"lifted_by,omitempty"`         // only of a single one that you may not lift: the roles that may
	LiftTakes      int                   `json:"lift_approvals,omitempty"`    // only of a single one: how many others have to approve its lift
	UndoAlone      time.Time             `json:"undo_alone_until,omitzero"`   // only of a single one: until then you can lift it without others, by undo_alone in the plan
	DecideBy       time.Time             `json:"decide_by,omitzero"`          // of a temporary containment that stays until it is decided: when the decision is due. Without one, its expires_at is reached only if the control plane is down
	DecideIn       string                `json:"decide_in,omitempty"`         // with decide_by: the run in which the decision is made
	Restoration    string                `json:"restoration,omitempty"`       // id of its latest restoration
	Staged         bool                  `json:"way_back_required,omitempty"` // by way_back in the plan, a lift needs at_once
	Exercise       bool                  `json:"exercise,omitempty"`          // it belongs to an exercise
	Recovered      bool                  `json:"recovered,omitempty"`         // it was recovered from a gateway after a restore from a backup, and no operator has adopted or dropped it yet

	KeptBy string `json:"kept_by,omitempty"` // the restoration or the eval for which Andon created this stop, to keep a faulty or untested version stopped

	Unenforced   bool `json:"unenforced,omitzero"`    // no gateway can enforce any of it, for example because they are in observe mode
	StatusVaries bool `json:"status_varies,omitzero"` // only of a single one: some refused callers get another HTTP status than usual, because of their API or a LiteLLM guardrail

	Usage *LimitUsage `json:"usage,omitempty"` // of an active limit; in lists, only if its window is at least 10 seconds

	Criteria      []RestorationCriterion `json:"criteria,omitempty"`      // conditions for lifting it, apart from those of the decision that applied it
	NeedsCriteria bool                   `json:"needs_criteria,omitzero"` // the plan requires criteria before it is lifted or weakened, and none are recorded

	HeldByCriteria  bool      `json:"held_by_criteria,omitzero"` // a binding criterion is not met, so a lift or an exception needs override_criteria
	PostponedExpiry time.Time `json:"postponed_expiry,omitzero"` // the expiry that binding criteria have postponed; expires_at is missing until they are met

	RevocableKeys []string `json:"revocable_keys,omitempty"` // of a stop or block that names API keys but no agent session: the IDs of the first 20 that are still valid

	ResultWithHeld string `json:"result_with_held,omitempty"` // only in the answer that created a stop with held: what these stops do together, such as "Stopped sim-large"

	OtherTraffic string `json:"other_traffic,omitempty"` // only of a single one for certain agent sessions: a sentence about the traffic that it leaves alone

	PausedSessions []PausedSession `json:"paused_sessions,omitempty"` // only of a single session filter: the paused sessions that continue when it ends, and for a day afterward those that it left undecided

	Unreached *Unreached `json:"unreached,omitempty"` // only of a single stop that has not ended: what its level does not reach

	ListSize correction.ListSize `json:"list_size,omitzero"` // what the list in its scope holds, or held when the correction ended; missing unless the scope has exactly one list
	Context  correction.Context  `json:"context,omitzero"`   // what its title says beyond its own fields

	Outcomes    *Outcomes `json:"outcomes,omitzero"`      // of an active failover: the requests that it has moved in the last five minutes, without refusals that the original model would also have got
	OutcomesSay string    `json:"outcomes_say,omitempty"` // the same in words, such as "28 of 28 requests succeeded on chat-small"
}

// Title states the effect of the correction: "3 users of initech blocked".
func (c Correction) Title() string { return c.Wording().Title }

// SuitsStages reports whether a restoration in stages is worth suggesting. An agent gets its access back all at once, so
// it needs stages only if the plan requires them.
func (c Correction) SuitsStages() bool { return !c.IsOfAgents() || c.Staged }

// Wording states the effect of the correction as a title, a command and a result.
func (c Correction) Wording() correction.Wording { return c.DescribeInContext(c.ListSize, c.Context) }

// Revised reports whether Effect and TimeToEffect are about a later change than the one that applied the correction.
func (c *Correction) Revised() bool {
	if c.First == nil { // it was not measured
		return len(c.History) > 1
	}
	return c.First.Revision != c.Revision
}

// TimeToFirstEffect returns the milliseconds until the correction was enforced when it was applied; nil if unknown.
func (c *Correction) TimeToFirstEffect() *float64 {
	switch {
	case c.First != nil:
		return c.First.TimeToEffect
	case c.Revised():
		return nil
	}
	return c.TimeToEffect
}

// FirstEffect says how a correction took effect when it was applied. Later changes leave it as it is.
type FirstEffect struct {
	Revision     uint64        `json:"revision"`                    // revision of the order that applied it
	TimeToEffect *float64      `json:"time_to_effect_ms,omitempty"` // milliseconds from when the command was saved until the last live gateway enforced it
	Points       []PointEffect `json:"points"`                      // their cut includes what the stops in held have cut
}

type CorrectionList struct {
	Revision    uint64       `json:"revision"` // revision in force
	Corrections []Correction `json:"corrections"`
	Next        string       `json:"next,omitempty"` // there are more: send this value as after to get them
}

// Lift is the body of a request that needs only a reason.
type Lift struct {
	Reason string `json:"reason"` // why
}

// LiftCorrections lifts a correction, and others with it.
type LiftCorrections struct {
	Reason string   `json:"reason"`            // why
	Also   []string `json:"also,omitempty"`    // ids of others to lift with it: what needs approval is one request. Those that have ended are left out
	AtOnce bool     `json:"at_once,omitempty"` // lift in one step although the plan has way_back: required
	Announcement

	OverrideCriteria bool `json:"override_criteria,omitzero"` // lift although binding criteria are not met

	Accept []string `json:"accept,omitempty"` // alias_not_moved lifts a pin although no test request has shown that the provider has moved its alias

	ReleaseHeld bool     `json:"release_held,omitzero"` // allow the requests that these filters are holding now; by default they are refused
	Held        []string `json:"held,omitzero"`         // with release_held: allow only the held requests with these IDs, at most 10,000
}

// NewExcept is an exception that is added to a correction in force.
type NewExcept struct {
	Except correction.Scope `json:"except"` // callers to spare from now on
	Reason string           `json:"reason"` // why

	FromScope bool `json:"from_scope,omitzero"` // take the users of except out of the scope instead. This also serves users whom only the request names

	OverrideCriteria bool `json:"override_criteria,omitzero"` // exempt them although binding criteria are not met
}

// Approve is the body of an approval.
type Approve struct {
	Reason string `json:"reason,omitempty"` // what was looked at; required if the act cannot be undone
}

// ChangeAsk describes a change of a correction whose effect is asked for in advance.
type ChangeAsk struct {
	Do        string              `json:"do" enum:"lift,extend,share,except,ratify,level"` // the change
	Level     string              `json:"level,omitempty"`                                 // the new level of a stop, for level
	Share     float64             `json:"share,omitempty"`                                 // the new share, for share
	ExpiresAt time.Time           `json:"expires_at,omitzero"`                             // the new end, for extend
	For       correction.Duration `json:"for,omitempty"`                                   // how long from now, for extend; instead of expires_at
	ReviewBy  time.Time           `json:"review_by,omitzero"`                              // when an operator looks at it again, for extend
	Except    *correction.Scope   `json:"except,omitzero"`                                 // callers to spare, for except
	FromScope bool                `json:"from_scope,omitzero"`                             // for except: take its users out of the scope
	Also      []string            `json:"also,omitempty"`                                  // for lift: ids of corrections that the same command lifts

	OverrideCriteria bool `json:"override_criteria,omitzero"` // for lift and except: proceed although binding criteria are not met
}

// ChangePreview says what a change would do. Nothing was changed.
type ChangePreview struct {
	ID      string           `json:"id"`
	Do      string           `json:"do" enum:"lift,extend,share,except,ratify,level"`
	State   string           `json:"state" enum:"scheduled,active"` // state of the correction; a scheduled one reaches no caller yet
	Status  CorrectionStatus `json:"status,omitzero"`               // more exact than state
	With    []string         `json:"with,omitempty"`                // corrections that were made with it, and change with it
	Now     Standing         `json:"now"`
	Next    *Standing        `json:"next,omitempty"` // the correction after the change; missing: it would no longer be in force
	Command *Trial           `json:"command"`
	Mode    correction.Mode  `json:"mode,omitempty" enum:"enforce,shadow"`
	Scope   correction.Scope `json:"scope"`
	Changes []ActChange      `json:"changes,omitempty"` // before and after: who is served again, and who is not yet. For ratify: what happens if nobody does
}

// Standing says how far a correction reaches, and until when.
type Standing struct {
	Share     float64   `json:"share"`               // part of the subjects in scope; 1 is all of them
	ExpiresAt time.Time `json:"expires_at,omitzero"` // missing: it stays until it is lifted
	ReviewBy  time.Time `json:"review_by,omitzero"`
	Reach     *Preview  `json:"reach,omitempty"` // requests that it reaches; already counts those that other corrections refuse or send to a fallback, too
}

// PointEffect says when one gateway enforced a revision. A time is zero if it was not observed:
// an acknowledgement was lost, or the gateway connected later.
type PointEffect struct {
	Name        string    `json:"name"`
	State       string    `json:"state,omitempty" enum:"synced,limited,sent,stale,refused"` // state of the gateway with respect to this correction; limited: it has the correction, but cannot enforce all of it
	Revision    uint64    `json:"revision,omitempty"`                                       // the revision that it enforces
	AcceptedAt  time.Time `json:"accepted_at,omitzero"`                                     // verified and kept on disk; missing: not seen
	EnforcingAt time.Time `json:"enforcing_at,omitzero"`                                    // in force there; missing: not seen
	Cut         int       `json:"cut,omitempty"`                                            // running requests that it ended
	Error       string    `json:"error,omitempty"`

	Missing []order.Capability `json:"missing,omitempty"` // capabilities that the correction needs and the gateway lacks; without rewrite or reroute it refuses requests instead, and without refuse, inspect or end_streams it lets some through
	Gap     string             `json:"gap,omitempty"`     // a sentence that explains Missing

	AfterMS float64       `json:"after_ms,omitzero"` // milliseconds between saving the command and enforcing it; missing: not seen
	After   time.Duration `json:"-"`
}

// Effect compares the gateways that should enforce a revision with those that do.
type Effect struct {
	Desired   int           `json:"desired"`   // number of gateways that should enforce it
	Enforcing int           `json:"enforcing"` // gateways that enforce it fully
	Limited   int           `json:"limited"`   // gateways that have it, but lack a capability that it needs
	Stale     int           `json:"stale"`     // gateways whose lease has run out: their models follow their on_stale setting
	Refused   int           `json:"refused"`   // gateways that could not apply it
	Points    []PointEffect `json:"points"`
}

// Gaps returns a sentence about each listed gateway that cannot fully enforce the correction.
func (e Effect) Gaps() (gaps []string) {
	for _, p := range e.Points {
		if p.Gap != "" {
			gaps = append(gaps, p.Gap)
		}
	}
	return gaps
}

// ListServing returns the names of the listed gateways that may serve requests which the correction refuses.
func (e Effect) ListServing() (names []string) {
	for _, p := range e.Points {
		if slices.Contains(p.Missing, order.CanRefuse) {
			names = append(names, p.Name)
		}
	}
	return names
}

// Change is one step in the history of a correction.
type Change struct {
	At     time.Time `json:"at"`                                                                                                                                // when it happened
	By     string    `json:"by"`                                                                                                                                // operator, or control for the control plane
	Action string    `json:"action" enum:"created,adopted,extended,ratified,raised,lowered,shared,excepted,staged,linked,unlinked,acknowledged,lifted,expired"` // what was done
	Reason string    `json:"reason,omitempty"`
	Entry  uint64    `json:"entry"` // number of the ledger entry

	// Did says more exactly what was done, in the answers about a correction. For extended: shortened. For
	// staged: stage opened, stage passed, or tightened (stages were closed).
	Did string `json:"did,omitempty"`

	// RequestedBy is the operator who asked for a change that needed approval. By is then the last approver.
	RequestedBy string `json:"requested_by,omitempty"`
}

// Verb returns what was done, for people.
func (h Change) Verb() string { return cmp.Or(h.Did, h.Action) }

var ErrInconsistent = errors.New("the entry contradicts earlier entries in the audit log")

// Instead says what a model's callers get while a correction refuses it.
type Instead struct {
	Model      string   `json:"model"`
	Versions   []string `json:"versions,omitempty"`    // of the model: only their callers; missing: all
	By         string   `json:"by,omitempty"`          // the model that answers in its place; missing: they are refused
	APIs       []string `json:"apis,omitempty"`        // openai, anthropic, gemini: on which by answers, if others of the model's callers are refused; missing: all
	FallbackOf string   `json:"fallback_of,omitempty"` // the model that it is derived from, if that is still served and by is its fallback
	But        string   `json:"but,omitempty"`         // the other corrections in force that keep all or some of these callers from by, such as "c-4 refuses these calls"

	RefusedBy []Refuser `json:"refused_by,omitempty"` // the other active corrections that leave these callers without a fallback

	// RefusedOn lists the channels whose requests cannot get to by, and are refused: ext_proc, guardrail, bedrock_invoke,
	// vertex_native, not_chat (every API but Chat Completions) or not_messages (such as Converse). but says so too.
	RefusedOn []string `json:"refused_on,omitempty"`
}

// Refuser is a correction that refuses requests which would otherwise go to a fallback.
type Refuser struct {
	ID         string `json:"id"`
	All        bool   `json:"all,omitzero"`         // all of these requests are refused; missing: some of them may be
	AtFallback bool   `json:"at_fallback,omitzero"` // it refuses the fallback; missing: it refuses the model that was asked for
}

// LinkWhy is a link between accounts, and how it was found.
type LinkWhy struct {
	Link    string `json:"link"`              // org=… or name=value
	Key     string `json:"key,omitempty"`     // id of the key that has this value
	Via     string `json:"via,omitempty"`     // the link that reached this key; missing: it is a subject of the block
	Gateway string `json:"gateway,omitempty"` // gateway that refused this caller
}

// LinkMany is a value that is not used as a link, because too many keys or users share it or
// there are too many links already.
type LinkMany struct {
	Link   string `json:"link"`   // value that does not identify a subject
	Shared int    `json:"shared"` // number of keys or users that share it
}

// Link is a link with the time at which it was found.
type Link struct {
	LinkWhy
	At    time.Time `json:"at"`
	Entry uint64    `json:"entry"` // number of the ledger entry
}

// Links holds everything that is known about a correction's links.
type Links struct {
	Links    []Link     `json:"links"`
	Refused  []LinkMany `json:"refused"`  // values that too many keys or users share to be a link
	Unlinked []string   `json:"unlinked"` // links that were removed, and are not added again
}

// Unlink removes a link from a correction.
type Unlink struct {
	Link   string `json:"link"`   // org=… or name=value
	Reason string `json:"reason"` // why
}

// Measured says how long a class of corrections took until it was enforced everywhere.
type Measured struct {
	Last  float64   `json:"last_ms"` // the last measurement
	P50   float64   `json:"p50_ms"`  // of the last 100
	P99   float64   `json:"p99_ms"`  // of the last 100
	Count int       `json:"count"`   // number of all measurements
	At    time.Time `json:"at"`      // time of the last measurement

	InDrills bool `json:"in_drills,omitzero"` // these are times to halt a caller, measured in drills
}

// Kind is a kind of the catalogue with its measured times.
type Kind struct {
	correction.KindInfo
	Measured *Measured       `json:"measured,omitempty"` // from drills if no real correction was measured; missing: never measured
	Drilled  *MeasuredClass  `json:"drilled,omitempty"`  // what drills have measured; missing: nothing
	Classes  []MeasuredClass `json:"classes"`            // classes of corrections that were measured at least once
}

// MeasuredClass holds the measured times of one class, such as stop.L3 or capability.filter.
type MeasuredClass struct {
	Class string `json:"class"` // stop.L3, capability.filter
	Measured
}

type KindList struct {
	Kinds []Kind `json:"kinds"`
}

type UseCaseList struct {
	UseCases []correction.Node `json:"use_cases"`
}

// NamedModel says how a name was read that is not a model's own name.
type NamedModel struct {
	Name    string `json:"name"`              // name as it was given
	Model   string `json:"model"`             // model that it means
	Version string `json:"version,omitempty"` // version that it means; missing: all versions of the model

	Linked bool `json:"linked,omitzero"` // the name was not given: a stop includes it, because it asks the same server for Model
}

// Restore names the state to restore. Exactly one of the first three fields is given.
type Restore struct {
	Revision *uint64   `json:"revision,omitempty"` // the state that this order made
	At       time.Time `json:"at,omitzero"`        // the state at that time
	Before   string    `json:"before,omitempty"`   // id of a correction or an incident: the state before the first change that belongs to it
	Reason   string    `json:"reason,omitzero"`    // why; written into the ledger; not needed with preview
	Preview  bool      `json:"preview,omitempty"`  // change nothing
}

// RestoreLine is one correction that a restoration changes.
type RestoreLine struct {
	ID   string `json:"id"`
	Says string `json:"says"`

	Correction *correction.Correction `json:"correction,omitempty"` // its values after the revert; missing: it is lifted
}

// Restored says what a restoration does or did.
type Restored struct {
	ToRevision uint64        `json:"to_revision"`
	ToEntry    uint64        `json:"to_entry"` // number of ledger entries that made that state
	Lift       []RestoreLine `json:"lift"`
	Reinstate  []RestoreLine `json:"reinstate"`
	Change     []RestoreLine `json:"change"`
	EndedSince []string      `json:"ended_since"` // ids of corrections that have expired since, and stay ended
	Left       []string      `json:"left"`        // what has changed since and is not touched; at most 100
	Digest     string        `json:"digest"`      // SHA-256 of the corrections in force afterwards
	Revision   uint64        `json:"revision,omitempty"`
	Done       bool          `json:"done"`                // it was carried out, and exactly the corrections of that state are in force now
	Incidents  []string      `json:"incidents,omitempty"` // incidents whose corrections it changes
	Warnings   []Warning     `json:"warnings,omitempty"`  // what may be a mistake in the corrections that it reinstates or sets back
}

// NewShare changes the share of a correction.
type NewShare struct {
	Share  float64 `json:"share"`  // part of the subjects in scope; 1 is all of them
	Reason string  `json:"reason"` // why
}

// NewCorrection is a correction as an operator writes it. Unknown fields are refused.
type NewCorrection struct {
	Kind          correction.Kind     `json:"kind" enum:"stop,access,use,capability,rate"` // kind of correction
	Params        correction.Params   `json:"params"`
	Scope         correction.Scope    `json:"scope"`
	Except        *correction.Scope   `json:"except,omitzero"`
	Mode          correction.Mode     `json:"mode,omitzero" enum:"enforce,shadow"` // shadow only counts what it would do; default enforce
	Share         float64             `json:"share,omitzero"`                      // part of the callers that it reaches, above 0 and up to 1; always the same ones. Default: all
	StartsAt      time.Time           `json:"starts_at,omitzero"`                  // default: at once
	ReviewBy      time.Time           `json:"review_by,omitzero"`                  // when an operator looks at it again; default, without expires_at: a day from now
	ExpiresAt     time.Time           `json:"expires_at,omitzero"`                 // when it ends by itself; default: never
	For           correction.Duration `json:"for,omitzero"`                        // instead of expires_at: how long from its start, such as 90s, 2h or 7d. The control plane counts this and the next three, so that the client's clock does not matter
	StartIn       correction.Duration `json:"start_in,omitzero"`                   // instead of starts_at: how long from now
	ReviewIn      correction.Duration `json:"review_in,omitzero"`                  // instead of review_by: how long from now
	NoReminder    bool                `json:"no_reminder,omitzero"`                // it is standing policy, so Andon never asks whether it is still needed
	AcknowledgeIn correction.Duration `json:"acknowledge_in,omitzero"`             // instead of params.acknowledge_by: how long from now
	Reason        string              `json:"reason"`                              // why, for operators and the ledger
	PublicReason  string              `json:"public_reason,omitempty"`             // why, for callers
	LegalOrder    string              `json:"legal_order,omitempty"`               // the court's or authority's order that it carries out, told to callers; refusals then have status 451
	Incident      string              `json:"incident,omitempty"`                  // id of the incident that it belongs to
	Ticket        string              `json:"ticket,omitempty"`                    // link to the case in another system, such as https://jira.example/SEC-7; gateways and callers do not get it
	Fallback      string              `json:"fallback,omitempty"`                  // model that answers instead, or none. Default: for a stop the model's own fallback, otherwise none

	InsteadOf string `json:"instead_of,omitempty"` // ID of a limit that this one replaces, keeping what it has counted

	Accept []string `json:"accept,omitempty"` // the codes of the mistakes to apply it despite; without them, the response is 409 needs_consent

	Prompt PromptOptions `json:"prompt,omitzero"` // of a filter for similar prompts

	Quiet       bool `json:"quiet,omitzero"`        // refuse with status 403 and no details
	AcceptOlder bool `json:"accept_older,omitzero"` // apply the correction even if Envoy, LiteLLM or a hook refuses the requests that it should change; without this, the response is 409 older_gateways
}

// LedgerEvent is the data of an event that a ledger entry caused. The event's name is the
// entry's type.
type LedgerEvent struct {
	Seq   uint64         `json:"seq"`
	At    time.Time      `json:"at"` // when it happened
	Type  string         `json:"type"`
	Actor string         `json:"actor"`
	Text  string         `json:"text,omitempty"`          // what happened, as text; missing if the reader may not see the body
	Body  jsontext.Value `json:"body,omitempty"`          // body of the ledger entry
	Large bool           `json:"body_left_out,omitempty"` // the body was left out: it has more than 64 KiB, or names an incident that the reader may not see
}

// Entry is a ledger entry, byte for byte as it is hashed.
type Entry struct {
	Seq   uint64         `json:"seq"`
	At    time.Time      `json:"at"` // when it happened
	Type  string         `json:"type"`
	Actor string         `json:"actor"`
	Body  jsontext.Value `json:"body"` // details
}

// SignedCertificate proves the sealing or destruction of a model.
type SignedCertificate struct {
	Certificate jsontext.Value `json:"certificate"` // what became of the model
	Hash        string         `json:"hash"`        // SHA-256 of its canonical form (RFC 8785)
	KeyID       string         `json:"keyid"`       // id of the key that signs orders
	Signature   string         `json:"signature"`   // Ed25519 over its DSSE pre-authentication encoding, base64
}
