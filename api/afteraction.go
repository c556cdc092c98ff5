package api

import (
	"time"

	"andon/internal/domain/monitoring/incident"
)

// AfterActionRow is an after-action review in a list.
type AfterActionRow struct {
	ID       string `json:"id"` // of its incident; without one, of its correction or its use of break-glass
	Title    string `json:"title"`
	State    string `json:"state" enum:"pending,draft,complete,waived"` // pending: its incident is not contained yet
	Exercise bool   `json:"exercise,omitzero"`

	Reasons []AfterActionReason `json:"reasons"`         // why it is required, the first 20; empty: it is voluntary
	Owner   string              `json:"owner,omitempty"` // the operator who is reminded of it
	Due     time.Time           `json:"due,omitzero"`    // missing: it is not required, pending or done
	Late    bool                `json:"late,omitzero"`

	OpenActions   int       `json:"open_actions"`
	DisclosureDue time.Time `json:"disclosure_due,omitzero"` // a decision on disclosure was deferred until then
	CompletedAt   time.Time `json:"completed_at,omitzero"`
	CompletedBy   string    `json:"completed_by,omitempty"`
	Waived        string    `json:"waived,omitempty"` // the reason
	HasChanged    bool      `json:"changed,omitzero"` // entries about it were written after it was completed
}

// AfterActionReason is an event that requires an after-action review.
type AfterActionReason struct {
	Kind    string    `json:"kind" enum:"severity,stop,break_glass,ineffective,too_wide,breach,appeal"`
	Subject string    `json:"subject"` // id of an incident, a correction or a use of break-glass
	At      time.Time `json:"at"`
	Entry   uint64    `json:"entry"`
}

// AfterActionList lists after-action reviews.
type AfterActionList struct {
	Reviews []AfterActionRow `json:"reviews"`
	Total   int              `json:"total"`
}

// AfterAction is an after-action review: what the ledger says about an incident, as far as the reader
// may see it, and what operators have added. Operators are given by name.
type AfterAction struct {
	AfterActionRow
	Severity incident.Severity `json:"severity,omitempty"`
	TLP      incident.TLP      `json:"tlp" enum:"RED,AMBER+STRICT,AMBER,GREEN,CLEAR"` // the strictest marking of what it shows
	Models   []string          `json:"models"`
	Threats  []string          `json:"threats"` // of the plan, that the incident matched

	Changed   []Sentence `json:"changed_since,omitempty"` // entries since it was completed; the other parts include them
	ChangedBy []string   `json:"changed_by,omitempty"`    // who wrote these: operators, and Andon

	Impact   []Sentence `json:"impact,omitempty"`   // what happened, harms, who was affected, and regulatory filings, without IDs
	Causes   []string   `json:"causes,omitempty"`   // the cause in the findings, or else the incident's confirmed hypotheses
	Served   *Served    `json:"served,omitempty"`   // missing: the requests could not be counted
	Response []Sentence `json:"response,omitempty"` // what was done, without IDs

	Found []incident.Finding `json:"found,omitempty"` // what a search for related callers found, and whom changes affected

	Summary      []Sentence `json:"summary"`
	Durations    []Lasted   `json:"durations"`
	Exposure     Exposed    `json:"exposure"`
	People       []Sentence `json:"people"`
	Restrictions []Sentence `json:"restrictions"`
	Decisions    []Sentence `json:"decisions"` // and approvals
	Told         []Sentence `json:"told"`
	Restoration  []Sentence `json:"restoration"` // evaluations and stages
	Delays       []Delay    `json:"delays"`      // the three longest gaps of the timeline
	Unanswered   []Sentence `json:"unanswered"`
	Refused      []Sentence `json:"refused"` // commands of the operators who took part, without input mistakes and commands for other corrections
	Timeline     []Sentence `json:"timeline"`
	Truncated    bool       `json:"truncated,omitzero"` // the incident has more entries than were read

	Findings   AfterActionFindings `json:"findings"`
	Drafted    []DraftedCause      `json:"drafted_causes"` // what the ledger shows to have let it through
	Actions    []CorrectiveAction  `json:"actions"`
	Ideas      []CorrectiveAction  `json:"ideas"` // without an owner or a date
	Plan       PlanPatch           `json:"plan"`
	Recurs     []Recurrence        `json:"recurs"`
	Disclosure *Disclosure         `json:"disclosure,omitempty"`

	Items      []AfterActionItem `json:"items"`
	FromLedger int               `json:"from_ledger"` // number of items that were filled from the ledger
	Missing    []string          `json:"missing"`     // names of the items that keep it from being completed
}

// Sentence is a line of a review, with the ledger entries that it rests on.
type Sentence struct {
	At      time.Time `json:"at,omitzero"`
	Text    string    `json:"text"`
	Entries []uint64  `json:"entries,omitempty"`

	Unknown string `json:"unknown,omitempty" enum:"description,affected,cause,started_at,ended_at"` // the finding or the incident's time that the sentence says is not recorded
}

// Lasted is how long one part of an incident took.
type Lasted struct {
	Name    string   `json:"name" enum:"signal,detect,decide,effect,verify,probe,tell,restore,whole"`
	Says    string   `json:"says"`
	Status  string   `json:"status" enum:"known,estimated,unknown"`
	Seconds *float64 `json:"seconds,omitempty"` // missing: unknown
	Note    string   `json:"note,omitempty"`    // why it is estimated or unknown, or what it includes
}

// Exposed counts the requests in the scope of the first restriction that were served between the first
// signal and its effect.
type Exposed struct {
	Status   string `json:"status" enum:"known,estimated,unknown"`
	Requests *int64 `json:"requests,omitempty"` // missing: unknown
	Cut      int    `json:"cut,omitempty"`      // running requests that the restriction ended; they are not among the requests
	Note     string `json:"note,omitempty"`
}

// Delay is a period in which nothing was recorded.
type Delay struct {
	From      time.Time `json:"from"`
	Seconds   float64   `json:"seconds"`
	WaitedFor string    `json:"waited_for"`
	While     string    `json:"while,omitempty"` // the corrections that were active, as a clause, if the audit log shows no cause of a delay
	Entries   []uint64  `json:"entries"`         // before and after it
}

// AfterActionFindings are the answers of operators. In a request, what is left out stays as it is.
type AfterActionFindings struct {
	Origins    []string `json:"origins,omitempty" enum:"provider_change,own_change,misuse,planted_text,always_there,capacity,slip"`                                                         // where it came from
	LetThrough []string `json:"let_through,omitempty" enum:"no_signal,unread,no_trigger,no_playbook,ineffective,too_wide,nobody_reached,slow_approval,fallback_failed,restored_early,none"` // replaces the drafted causes
	Surprised  string   `json:"surprised,omitempty"`
	WentWell   string   `json:"went_well,omitempty"`
	Plan       string   `json:"plan,omitempty"`       // what changes in the plan, or why the proposed change is not made
	NoActions  string   `json:"no_actions,omitempty"` // why no action is needed

	Description string `json:"description,omitempty"` // what happened; it replaces the incident's description, and drafts of filings quote it
	Affected    string `json:"affected,omitempty"`    // who was harmed, and how many people; drafts of filings quote it
	Cause       string `json:"cause,omitempty"`       // why the incident happened; drafts of filings quote it
}

// DraftedCause is an answer to "what let it through" that follows from the ledger.
type DraftedCause struct {
	Cause string `json:"cause"`
	Why   string `json:"why"`
}

// ActionChange adds a corrective action or changes one. What is left out stays as it is.
type ActionChange struct {
	ID       string    `json:"id,omitempty"` // missing: a new one
	Text     string    `json:"text,omitempty"`
	Owner    string    `json:"owner,omitempty"` // name or id of an operator who can see the review
	Due      time.Time `json:"due,omitzero"`
	Evidence string    `json:"evidence,omitempty"`                        // plan:3, the id of a drill, a case or evidence, or an http(s) URL
	Status   string    `json:"status,omitempty" enum:"open,done,dropped"` // done needs evidence
	Reason   string    `json:"reason,omitempty"`                          // required to drop it or to move its date back
}

// CorrectiveAction is something that is done because of a review.
type CorrectiveAction struct {
	ID       string    `json:"id"` // ac-1, counted within its review
	Review   string    `json:"review"`
	Text     string    `json:"text"`
	Owner    string    `json:"owner,omitempty"`
	Due      time.Time `json:"due,omitzero"`
	Status   string    `json:"status" enum:"open,done,dropped"`
	Late     bool      `json:"late,omitzero"`
	Evidence string    `json:"evidence,omitempty"`
	Reason   string    `json:"reason,omitempty"` // of its last change
}

// CorrectiveActionList lists open actions, the earliest date first.
type CorrectiveActionList struct {
	Actions []CorrectiveAction `json:"actions"`
	Total   int                `json:"total"`
}

// PlanPatch is a proposed change of the plan: one more file for its folder. Only applying the plan puts
// it in force.
type PlanPatch struct {
	Says     string   `json:"says"`
	Changes  []string `json:"changes,omitempty"` // what the file adds
	File     string   `json:"file,omitempty"`    // its name
	YAML     string   `json:"yaml,omitempty"`
	Applied  bool     `json:"applied,omitzero"`   // the plan in force has all of it
	ByHand   []string `json:"by_hand,omitempty"`  // changes of existing entries, which only a person can make
	Problems []string `json:"problems,omitempty"` // what a check of the plan with the file would refuse
}

// Recurrence is an earlier incident with the same threat, or the same two causes on the same model.
type Recurrence struct {
	ID      string             `json:"id"`
	Title   string             `json:"title"`
	At      time.Time          `json:"at"`
	Same    string             `json:"same"`
	Actions []CorrectiveAction `json:"actions"`
}

// CauseList counts the causes in the reviews of the last year, the most frequent first.
type CauseList struct {
	Causes []CauseCount `json:"causes"`
}

// CauseCount is one answer with the reviews that gave it.
type CauseCount struct {
	Question    string   `json:"question" enum:"origin,let_through,threat"`
	Cause       string   `json:"cause"`
	Reviews     []string `json:"reviews"`
	OpenActions int      `json:"open_actions"` // of these reviews
}

// DisclosureDecision says who outside of the organisation learns what happened. It sends nothing.
type DisclosureDecision struct {
	Decision string          `json:"decision" enum:"public,limited,deferred,withheld"` // limited: only customers, partners, peers or authorities
	Reason   string          `json:"reason"`
	Text     string          `json:"text,omitempty"`    // what is disclosed; required for public and limited
	Hazards  map[string]bool `json:"hazards,omitempty"` // answers about the text: teaches_attack, still_open, identifies. All are required with a text, and false for public
	Until    time.Time       `json:"until,omitzero"`    // required for deferred: when it is decided again
}

// Disclosure is the last decision on disclosure.
type Disclosure struct {
	DisclosureDecision
	By string    `json:"by"`
	At time.Time `json:"at"`
}

// AfterActionItem says who filled one item of a review.
type AfterActionItem struct {
	Name   string `json:"name"`
	Filled string `json:"filled" enum:"ledger,person,no"`
}

// AfterActionCompletion completes a review.
type AfterActionCompletion struct {
	Waive string `json:"waive,omitempty"` // why none is needed; not possible for SEV-1 and SEV-2
}
