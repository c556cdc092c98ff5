package api

import (
	"encoding/json/jsontext"
	"time"

	"andon/internal/domain/monitoring/incident"
)

// IncidentList is a page of incidents.
type IncidentList struct {
	Total     int            `json:"total"` // number of matching incidents that you may see
	ByStatus  map[string]int `json:"by_status"`
	Incidents []IncidentRow  `json:"incidents"`
	After     string         `json:"after,omitempty"` // send this value as after to get the next page

	// Only set for a search in texts; total and by_status then count this page.
	Searched *int            `json:"searched,omitempty"` // for a search in texts: number of entries that were searched; total and by_status then count this page
	Found    []IncidentFound `json:"found,omitempty"`    // for a search in texts: the newest matching entry of each incident whose header does not match
	Cut      []string        `json:"cut,omitempty"`      // incidents with more entries than a search covers: their oldest entries were not searched
}

// NearMissList holds the near misses by pattern.
type NearMissList struct {
	Patterns []incident.Pattern `json:"patterns"`
}

// NewNote is a note for an incident's timeline.
type NewNote struct {
	Text     string            `json:"text"`               // in words; at most 64 KiB
	Personal bool              `json:"personal,omitempty"` // the text holds personal data: the ledger keeps only a commitment to it, so it can be erased
	Refs     []string          `json:"refs,omitempty"`     // ids of what the note is based on; at most 50
	Marking  *incident.Marking `json:"marking,omitempty"`

	HappenedAt time.Time `json:"happened_at,omitzero"` // when that happened which it tells about; the timeline shows it there. Default: now
}

// IncidentMerge merges an incident into another.
type IncidentMerge struct {
	Into    string `json:"into"`
	Reason  string `json:"reason"`            // why; at most 4096 bytes
	Confirm bool   `json:"confirm,omitempty"` // merge even if operators who see this incident may not see the other one. Without it such a merge is refused, and the answer names them
}

// SignalTaken is the answer to a new signal.
type SignalTaken struct {
	Signal
	Repeated bool   `json:"repeated"`            // the same signal had been received before, and its count was raised
	NextStep string `json:"next_step,omitempty"` // what to do next about its case, in one line that ends with the command
	Step     *Step  `json:"step,omitempty"`      // next_step as data

	Warnings []Warning `json:"warnings,omitempty"` // what may be a mistake, such as a type that nothing in the plan expects
	Timing
}

// Timing says how far observed_at was from the control plane's clock; of several signals, the most.
type Timing struct {
	LateMS  int64 `json:"late_ms,omitzero"`
	EarlyMS int64 `json:"early_ms,omitzero"` // it counts as observed when it arrived
}

// SignalsTaken is the answer to several signals at once.
type SignalsTaken struct {
	Accepted int             `json:"accepted"`
	Repeated int             `json:"repeated"` // of the accepted ones: those that had been received before
	Refused  []SignalRefused `json:"refused"`

	Warnings []Warning `json:"warnings,omitempty"` // as for one signal; at most ten about types
	Timing
}

// SignalRefused says why one of several signals does not count.
type SignalRefused struct {
	Index  int    `json:"index"` // from 0
	Field  string `json:"field,omitempty"`
	Detail string `json:"detail"`
}

// PagerDutyAnswer is what clients of PagerDuty's Events API v2 expect.
type PagerDutyAnswer struct {
	Status  string   `json:"status"` // success, or invalid event
	Message string   `json:"message"`
	Dedup   string   `json:"dedup_key,omitempty"`
	Errors  []string `json:"errors,omitempty"`
}

type SignalList struct {
	Total   int      `json:"total"`
	Signals []Signal `json:"signals"`
	After   string   `json:"after,omitempty"` // send this value as after to get the next page

	AtLeast  bool      `json:"at_least,omitzero"`  // there may be more than total: at most 1,000 of the signal log are counted, from this page on
	LogSince time.Time `json:"log_since,omitzero"` // the signal log has nothing from before this time
}

type SignalOutcomes struct {
	Outcomes []incident.Outcome `json:"outcomes"`
	Tasks    []DetectorTask     `json:"tasks,omitempty"` // for the owners of sources that are mostly wrong
}

type TriageCaseList struct {
	Total    int            `json:"total"`
	ByStatus map[string]int `json:"by_status"`
	Cases    []TriageCase   `json:"cases"`
	After    string         `json:"after,omitempty"`
}

// Requests that change a triage case.
type (
	TriageSignals struct {
		Signals []string `json:"signals"`
	}
	TriageAssessment struct {
		Severity incident.Severity `json:"severity,omitempty" enum:"SEV-1,SEV-2,SEV-3,SEV-4"`
		Owner    string            `json:"owner,omitempty"` // operator, by name or id
		Text     string            `json:"text"`            // in words; at most 64 KiB
	}
	TriageClosing struct {
		Reason string `json:"reason" enum:"true_positive,false_positive,duplicate,benign,near_miss,test,no_action,exercise_ended"` // result of the triage; it counts for the source of its signals
		Text   string `json:"text,omitempty"`                                                                                      // in words; at most 64 KiB
		Of     string `json:"of,omitempty"`                                                                                        // the case that it is a duplicate of
	}
	TriageJoining struct {
		Incident string `json:"incident"`
		Reason   string `json:"reason,omitempty"` // why; at most 4096 bytes
	}
)

// IncidentFound is the newest entry of an incident that has all the words.
type IncidentFound struct {
	Incident string    `json:"incident"`
	Seq      uint64    `json:"seq"` // number of the ledger entry
	At       time.Time `json:"at"`  // when it was written
	Type     string    `json:"type"`
	Text     string    `json:"text"`
}

// TimelineEntry is a ledger entry in a timeline.
type TimelineEntry struct {
	Seq        uint64       `json:"seq"` // number of the entry in the ledger
	At         time.Time    `json:"at"`
	Type       string       `json:"type"`
	Actor      string       `json:"actor"`
	Text       string       `json:"text"`
	Refs       []string     `json:"refs,omitempty"`
	Incident   string       `json:"incident,omitempty"`                                      // the incident that it belongs to, if incidents were merged
	TLP        incident.TLP `json:"tlp,omitempty" enum:"RED,AMBER+STRICT,AMBER,GREEN,CLEAR"` // marking of this entry
	Restricted bool         `json:"restricted,omitempty"`
	Personal   bool         `json:"personal,omitempty"`
	Commitment string       `json:"commitment,omitempty"` // commitment of a text with personal data, by which it can be erased
	Erased     bool         `json:"erased,omitempty"`
	Under      string       `json:"erased_under,omitempty"` // why it was erased: rule, basis and time
	HappenedAt time.Time    `json:"happened_at,omitzero"`   // if it tells about an earlier time than at
}

// When returns the time at which an entry belongs on the timeline.
func (e *TimelineEntry) When() time.Time {
	if e.HappenedAt.IsZero() {
		return e.At
	}
	return e.HappenedAt
}

type TimelinePage struct {
	Incident string          `json:"incident"`
	Entries  []TimelineEntry `json:"entries"`          // by the time when it happened
	After    *uint64         `json:"after,omitempty"`  // send this value as after to get later entries
	Before   *uint64         `json:"before,omitempty"` // send this value as before to get earlier entries
}

// IncidentRow is an incident in a list.
type IncidentRow struct {
	ID          string             `json:"id"`
	Title       string             `json:"title"`
	Kind        incident.Kind      `json:"kind" enum:"incident,exercise"`
	Entry       string             `json:"entry"`
	Status      incident.Status    `json:"status" enum:"open,investigating,contained,recovering,resolved,closed,reopened"`
	Severity    incident.Severity  `json:"severity" enum:"SEV-1,SEV-2,SEV-3,SEV-4"`
	Assumed     bool               `json:"severity_assumed,omitempty"`
	Lead        string             `json:"commander,omitempty"`
	OpenedAt    time.Time          `json:"opened_at"`
	OpenedBy    string             `json:"opened_by"`
	ChangedAt   time.Time          `json:"changed_at"`
	ClosedAt    time.Time          `json:"closed_at,omitzero"`
	Closing     string             `json:"closing,omitempty"` // reason why it was closed
	FirstSignal time.Time          `json:"first_signal_at,omitzero"`
	Fired       bool               `json:"fired,omitzero"` // first_signal_at is when a trigger was reached, which has counted earlier signals
	Subject     incident.Subject   `json:"subject"`
	TLP         incident.TLP       `json:"tlp" enum:"RED,AMBER+STRICT,AMBER,GREEN,CLEAR"`
	Restricted  bool               `json:"restricted"` // only operators who need to know can see it
	InForce     int                `json:"corrections_in_force"`
	NearMiss    *incident.NearMiss `json:"near_miss,omitempty"`
	MergedInto  string             `json:"merged_into,omitempty"`
	Again       string             `json:"again,omitempty"`        // what has begun again since the status was last set, in words: a trigger has fired anew, or signals came after a pause
	Restorable  []string           `json:"restorable,omitempty"`   // the corrections of a contained incident that can be lifted in stages
	NextStep    string             `json:"next_step,omitempty"`    // what to do next and who can do it, in one line that ends with the command
	Step        *Step              `json:"step,omitempty"`         // next_step as data
	NextCommand string             `json:"next_command,omitempty"` // the command alone, if you can run it

	InternalUse bool `json:"internal_use,omitzero"` // it is marked as involving your own use of a model

	Scopes []incident.Subject `json:"scopes,omitempty"` // scopes that together cover the subject of each signal, the narrowest first; missing: subject is that scope, or the incident is closed

	Agent *CaseAgent `json:"agent,omitempty"` // the agent session that step stops

	MatchingRequests *MatchingRequests `json:"matching_requests,omitempty"` // missing: it has no subject or is closed. A list may lack it for a moment after a change
	NoSubject        bool              `json:"no_subject,omitzero"`         // Andon cannot tell whether the harm goes on, because it does not know the incident's requests

	Advice string `json:"advice,omitempty"` // what to try if the next steps keep failing, such as filters for a campaign that changes its wording
}

// About returns the scopes to propose for an incident. Its subject merges those of its signals, so as one
// scope it may match none of them.
func (v *IncidentRow) About() []incident.Subject {
	if len(v.Scopes) > 0 {
		return v.Scopes
	}
	return incident.Scopes([]incident.Subject{v.Subject})
}

// Incident is an incident, with the parts that the reader may see.
type Incident struct {
	IncidentRow
	Harm        []incident.Fact       `json:"harm"`
	Need        *incident.Need        `json:"need_to_know,omitempty"`
	Excluded    *Exclusion            `json:"excluded_approvers,omitempty"` // set if its marking leaves too few operators who could approve your requests
	Roles       []incident.RoleHeld   `json:"roles"`
	Times       []incident.TimeHeld   `json:"times"`
	Warnings    []string              `json:"time_warnings"` // times that contradict each other
	Hypotheses  []incident.Hypothesis `json:"hypotheses"`
	Tasks       []incident.Task       `json:"tasks"`
	Attachments []Attachment          `json:"attachments"`
	Corrections []IncidentCorrection  `json:"corrections"`
	Decisions   int                   `json:"decisions"`
	Cases       []string              `json:"cases"`
	Signals     int                   `json:"signals"`
	Merged      []string              `json:"merged"`
	SplitFrom   string                `json:"split_from,omitempty"`
	Splits      []string              `json:"splits"`
	DuplicateOf string                `json:"duplicate_of,omitempty"`
	Entries     int                   `json:"entries"` // number of timeline entries that you may read
	Version     uint64                `json:"version"` // send this value as read with a change, so that it replaces nobody else's
	Viewers     []string              `json:"viewers"` // operators who have the incident open in the console
	Next        []incident.Status     `json:"next"`    // statuses that it can change to
	Missing     []string              `json:"missing"` // what is missing before it can be closed

	Redactions []incident.Redaction `json:"redactions,omitempty"` // what is removed from its filings, exports, peer bundles and notices to outsiders

	Findings []incident.Finding `json:"findings,omitempty"` // what a search for related callers found, and whom changes affected

	NextFiling *Filing `json:"next_filing,omitempty"` // the unsent filing with the earliest deadline, without its fields

	PossibleFilings []PossibleFiling `json:"possible_filings,omitempty"` // reports that its harms may require, if the plan lists no regimes
	Untold          []UntoldCustomer `json:"untold,omitempty"`           // the first 3 customers that have had no notice: those that its corrections name, and those without a contact that have used a model that it stops
	OtherSteps      []Step           `json:"other_steps,omitempty"`      // what you can do besides the next step: tell a customer, report to an authority, or look back at who used a stopped model

	Exposed []ExposedVersion `json:"exposed,omitempty"` // versions that have failed its evals, and that callers can get

	Reach []ReachRow `json:"reach,omitempty"` // where the models of its active stops from L2 up can still be reached
	Told  []ToldRow  `json:"told,omitempty"`  // who has been told; of customers, at most 200, the untold ones first

	ReviewCompletedBy string `json:"review_completed_by,omitempty"` // the operator who last completed its after-action review

	Affected *Served `json:"affected,omitempty"` // only with the parameter affected; missing: the requests could not be counted
}

type Attachment struct {
	incident.Attachment
	TLP      incident.TLP `json:"tlp" enum:"RED,AMBER+STRICT,AMBER,GREEN,CLEAR"`
	Incident string       `json:"incident"` // incident that the file was attached to
}

// IncidentCorrection is a correction that belongs to an incident.
type IncidentCorrection struct {
	ID       string           `json:"id"`
	Kind     string           `json:"kind"`
	Says     string           `json:"says"`
	State    string           `json:"state"`
	Status   CorrectionStatus `json:"status,omitzero"`    // more exact than state
	Warning  string           `json:"warning,omitempty"`  // why it may reach no real caller, whatever the verdict: none of its keys exists
	Owner    string           `json:"owner,omitempty"`    // who answers for it after the incident is closed
	Incident string           `json:"incident,omitempty"` // the incident that it belongs to, if incidents were merged

	KeptBy     string      `json:"kept_by,omitempty"`    // as in Correction
	Assessment *Assessment `json:"assessment,omitempty"` // as in Correction

	NoMatchYet bool `json:"no_match_yet,omitzero"` // it is enforced without doubts, but has not acted on any real request

	ServesFix bool `json:"serves_fix,omitzero"` // it is a pin to a tested fix, without which callers could get a faulty version

	PartOf string `json:"part_of,omitempty"` // of the stop of a dependent system: its main stop, as long as both act alike
}

// TriageCase is a triage case with its signals.
type TriageCase struct {
	ID        string            `json:"id"`
	Title     string            `json:"title"`
	Status    string            `json:"status" enum:"new,triaged,promoted,closed"`
	Severity  incident.Severity `json:"severity,omitempty" enum:"SEV-1,SEV-2,SEV-3,SEV-4"`
	Owner     string            `json:"owner,omitempty"`
	TLP       incident.TLP      `json:"tlp" enum:"RED,AMBER+STRICT,AMBER,GREEN,CLEAR"`
	Need      *incident.Need    `json:"need_to_know,omitempty"`
	Exercise  bool              `json:"exercise,omitempty"`
	Signals   []Signal          `json:"signals,omitempty"` // the latest first, at most 100; not in lists
	Count     int               `json:"signal_count"`      // exact, in the ledger and in the signal log; a signal counts as its count
	Repeats   int               `json:"repeats"`
	Incident  string            `json:"incident,omitempty"` // incident that it became part of
	Closing   string            `json:"closing,omitempty"`
	Of        string            `json:"of,omitempty"`
	Worse     bool              `json:"worse,omitempty"` // a signal since its last assessment is worse than all before and than its severity
	OpenedAt  time.Time         `json:"opened_at"`
	OpenedBy  string            `json:"opened_by"`
	ChangedAt time.Time         `json:"changed_at"`
	ClosedAt  time.Time         `json:"closed_at,omitzero"`
	Entries   []TimelineEntry   `json:"timeline,omitempty"`  // the last 100; not in lists
	NextStep  string            `json:"next_step,omitempty"` // what to do next, in one line that ends with the command
	Step      *Step             `json:"step,omitempty"`      // next_step as data
	Threat    string            `json:"threat,omitempty"`    // threat, as in GET /api/v1/proposals/threats, that the plan says its signals indicate; missing: none, or several. Not in lists

	Key           *CaseKey         `json:"key,omitempty"`            // missing: an operator opened it
	Follows       string           `json:"follows,omitempty"`        // the earlier case with the same key
	Logged        int64            `json:"logged,omitzero"`          // the part of signal_count that is in the signal log, not in the ledger
	LastSignal    string           `json:"last_signal,omitempty"`    // id of its newest signal in the ledger
	FirstAt       time.Time        `json:"first_signal_at,omitzero"` // when its first signal was observed
	LastAt        time.Time        `json:"last_signal_at,omitzero"`  // when its last signal was received
	Quiet         bool             `json:"quiet,omitzero"`           // all its signals have ended, or none has come for an hour (reports: a day)
	LookedAt      time.Time        `json:"looked_at,omitzero"`       // when an operator first assessed or closed it, or acted in its incident
	Detection     *Detection       `json:"detection,omitempty"`      // missing: it indicates no threat with detect_within
	Precision     *SourcePrecision `json:"precision,omitempty"`      // of the source of its first signal
	Mute          string           `json:"mute,omitempty"`           // id of the mute that hides its messages
	Bundle        string           `json:"bundle,omitempty"`         // ID of the peer's bundle that opened it
	BundleRevoked bool             `json:"bundle_revoked,omitzero"`  // the peer has revoked that bundle
	Outage        *Outage          `json:"outage,omitempty"`         // the outage that opened it, unless the model has had a later one

	Problem *CaseProblem `json:"problem,omitempty"` // whether it needs attention now; missing for an exercise

	MatchingRequests *MatchingRequests `json:"matching_requests,omitempty"` // missing: it has no subject or is closed. In lists, only for the five most severe cases

	Quality []CaseQuality `json:"quality,omitempty"` // the rises of marks other than declined that it is about, at most 10

	Evidence *CaseEvidence `json:"evidence,omitempty"` // not in lists

	Agents []CaseAgent `json:"agents,omitempty"` // the agent session that it is about, or the sessions of the last 10 signals if several share it. In lists, only for open cases
}

// Signal is a received signal.
type Signal struct {
	ID         string            `json:"id"`
	Type       string            `json:"type"`
	Source     string            `json:"source"`
	Title      string            `json:"title"`
	Severity   incident.Severity `json:"severity,omitempty" enum:"SEV-1,SEV-2,SEV-3,SEV-4"`
	Subject    incident.Subject  `json:"subject"`
	ObservedAt time.Time         `json:"observed_at"`
	Dedup      string            `json:"dedup_key,omitempty"`
	TLP        incident.TLP      `json:"tlp" enum:"RED,AMBER+STRICT,AMBER,GREEN,CLEAR"`
	Need       *incident.Need    `json:"need_to_know,omitempty"`
	Exercise   bool              `json:"exercise,omitempty"`
	At         time.Time         `json:"received_at"`
	LastAt     time.Time         `json:"last_at"`
	Count      int               `json:"count"` // how many observations it stands for, plus how often it was received again
	By         string            `json:"by"`
	Case       string            `json:"case,omitempty"` // the triage case that looks into it
	Entry      uint64            `json:"entry"`          // number of the ledger entry; 0 for a signal of the signal log
	Text       string            `json:"text,omitempty"` // not in lists
	Data       jsontext.Value    `json:"data,omitempty"` // in lists only if a gateway sent it

	Personal []string `json:"personal,omitempty"` // the hashes by which its texts can be erased, the newest last; not in lists
	Erased   bool     `json:"erased,omitzero"`    // its newest text was erased

	Gateway string             `json:"gateway,omitempty"` // that sent it
	Amounts map[string]float64 `json:"amounts,omitempty"` // in lists only if a gateway sent it
	Score   *float64           `json:"score,omitempty"`
	Request string             `json:"request,omitempty"` // the andon-request-id of the call that it is about
	Group   string             `json:"group,omitempty"`
	EndedAt time.Time          `json:"ended_at,omitzero"`

	Topic string `json:"topic,omitempty"` // what a report is about; only misuse makes the request's caller a suspect
}

// Task is an open task of an incident.
type Task struct {
	Incident string `json:"incident"`
	incident.Task
	Late bool `json:"late"`
}

type TaskList struct {
	Tasks []Task `json:"tasks"` // at most 500
}
