package api

import (
	"time"

	"andon/correction"
	"andon/internal/domain/execution/propose"
	"andon/internal/domain/monitoring/incident"
)

// DecisionChoice is the chosen option, with reasons.
type DecisionChoice struct {
	Option      int       `json:"option"` // from 1
	Rationale   string    `json:"rationale"`
	NotNarrower string    `json:"why_not_narrower,omitempty"`
	NotBroader  string    `json:"why_not_broader,omitempty"`
	Known       string    `json:"known,omitempty"`    // what is known; default: as it was opened
	Missing     string    `json:"missing,omitempty"`  // what is not known; default: as it was opened
	Criteria    []string  `json:"criteria,omitempty"` // conditions that must be met before its corrections are lifted
	ReviewBy    time.Time `json:"review_by,omitzero"`

	ReviewIn correction.Duration `json:"review_in,omitempty"` // instead of review_by: how long from now, such as 24h
}

// NewDissent is an operator's dissent.
type NewDissent struct {
	Text   string `json:"text"`
	Prefer int    `json:"prefer,omitzero"` // number of the option that they prefer
}

// CriterionTick says that a condition for lifting is met.
type CriterionTick struct {
	Criterion int    `json:"criterion"` // number of the condition, from 1
	Evidence  string `json:"evidence"`
	Unmet     bool   `json:"unmet,omitzero"` // true: the criterion is no longer met
}

// NewDecision opens a decision. At least one of case and options is required: options proposed
// for a threat, or options of your own.
type NewDecision struct {
	Question string              `json:"question,omitempty"` // default with a case: what is done about the threat
	Incident string              `json:"incident,omitempty"`
	Case     *propose.Case       `json:"case,omitempty"`    // a threat: corrections against it become the options, the narrowest first, including those of the plan's playbooks against it
	Vars     map[string]string   `json:"vars,omitempty"`    // values for the variables of these playbooks; the answer lists missing values under missing
	Options  []incident.Option   `json:"options,omitempty"` // options in addition to those of the case
	Default  string              `json:"default,omitempty"` // title of the option that applies if there is no decision in time; default: to do nothing
	Deadline time.Time           `json:"deadline,omitzero"` // 1 minute to 30 days from now; this or within
	Within   correction.Duration `json:"within,omitzero"`   // instead of deadline: how long from now, such as 30m
	Known    string              `json:"known,omitempty"`
	Missing  string              `json:"missing,omitempty"`
	Waiting  string              `json:"cost_of_waiting,omitempty"`
}

// DecisionRecord is a decision with its options and result.
type DecisionRecord struct {
	ID         string                   `json:"id"`
	Run        string                   `json:"run,omitempty"`  // id of the playbook run that asks for it; the decision's id is then the run's with the number of the step (r-3.2), or the run's alone for its temporary containment
	Step       string                   `json:"step,omitempty"` // step of the run; missing: the temporary containment
	Incident   string                   `json:"incident,omitempty"`
	TLP        incident.TLP             `json:"tlp,omitempty"` // marking of its incident
	Restricted bool                     `json:"restricted,omitzero"`
	Exercise   bool                     `json:"exercise,omitempty"` // it belongs to an exercise
	Question   string                   `json:"question"`
	Threat     string                   `json:"threat,omitempty"`
	State      string                   `json:"state" enum:"open,decided,defaulted"` // open, decided, defaulted
	OpenedAt   time.Time                `json:"opened_at"`
	OpenedBy   string                   `json:"opened_by"`
	Entry      uint64                   `json:"entry,omitzero"` // number of the ledger entry; missing for decisions of runs
	Deadline   time.Time                `json:"deadline"`
	Default    int                      `json:"default"`                  // number of the option that applies if there is no decision in time
	Manual     string                   `json:"default_manual,omitempty"` // why the default is not carried out automatically
	Overdue    string                   `json:"overdue,omitempty"`        // there was no decision in time; this says why the default was not carried out
	Approval   string                   `json:"approval,omitempty"`       // id of the approval that a choice waits for
	Known      string                   `json:"known,omitempty"`
	Missing    string                   `json:"missing,omitempty"`
	Waiting    string                   `json:"cost_of_waiting,omitempty"`
	Options    []DecisionOptionSeen     `json:"options"`
	Decided    *DecisionMade            `json:"decided,omitempty"`
	Criteria   []incident.LiftCriterion `json:"criteria"`
	Dissents   []incident.Dissent       `json:"dissents"`
	Notes      []string                 `json:"notes,omitempty"` // what is not known about this decision

	Now      []DecidedCorrection `json:"now,omitempty"`      // corrections in force now for its incident or its models; at most 20
	Outcomes []DecisionOutcome   `json:"outcomes,omitempty"` // what each option changes about them
	Others   []DecisionOther     `json:"others,omitempty"`   // other open decisions about its incident or its models; at most 20
}

// DecisionOutcome says what would be in force after an option was chosen. After the decision there
// is only the chosen one, if a stop still makes it ineffective.
type DecisionOutcome struct {
	N       int      `json:"n"`                 // number of the option
	Adds    []string `json:"adds,omitempty"`    // corrections that it applies, in words
	Ends    []string `json:"ends,omitempty"`    // ids of corrections that it lifts
	Already []string `json:"already,omitempty"` // ids of corrections in force that do the same as one that it applies
	Under   []string `json:"under,omitempty"`   // ids of stops that stay in force, and under which what it applies has no effect
}

// DecisionOther is another open decision.
type DecisionOther struct {
	ID       string `json:"id"`
	Question string `json:"question"`
}

// DecisionOptionSeen is an option with its latest comparison, or the comparison at the time of
// the decision.
type DecisionOptionSeen struct {
	N int `json:"n"` // number of the option, from 1
	incident.Option
	Seen incident.Comparison `json:"seen"`
	Then []string            `json:"then,omitempty"` // steps that the run continues with
}

// DecisionMade says who chose which option, and the result.
type DecisionMade struct {
	Option      int                 `json:"option"`
	By          string              `json:"by"` // operator; or control, if the default was carried out
	At          time.Time           `json:"at"`
	Entry       uint64              `json:"entry,omitzero"`
	Auto        bool                `json:"auto,omitzero"`
	Glass       bool                `json:"break_glass,omitzero"`
	Rationale   string              `json:"rationale"`
	NotNarrower string              `json:"why_not_narrower,omitempty"`
	NotBroader  string              `json:"why_not_broader,omitempty"`
	Known       string              `json:"known,omitempty"`
	Missing     string              `json:"missing,omitempty"`
	ReviewBy    time.Time           `json:"review_by,omitzero"`
	Takes       incident.Takes      `json:"takes"` // the rules under which it was decided
	Applied     []DecidedCorrection `json:"applied,omitempty"`
	Lifted      []string            `json:"lifted,omitempty"`
	SeenIn      uint64              `json:"compared_in,omitzero"` // number of the ledger entry with the comparison that the operator saw
}

// DecidedCorrection is a correction that a decision applied, with its current state.
type DecidedCorrection struct {
	ID     string           `json:"id"`
	Says   string           `json:"says"`
	State  string           `json:"state"`
	Status CorrectionStatus `json:"status,omitzero"` // more exact than state
}

// DecisionLine is a decision in a list.
type DecisionLine struct {
	ID       string    `json:"id"`
	Incident string    `json:"incident,omitempty"`
	Question string    `json:"question"`
	State    string    `json:"state" enum:"open,decided,defaulted"`
	OpenedAt time.Time `json:"opened_at"`
	OpenedBy string    `json:"opened_by"`
	Deadline time.Time `json:"deadline"`
	Overdue  bool      `json:"overdue,omitzero"`
	Approval string    `json:"approval,omitempty"`
	Options  int       `json:"options"`
	Default  string    `json:"default"`          // title of the default option
	Chosen   string    `json:"chosen,omitempty"` // title of the chosen option
	By       string    `json:"by,omitempty"`
	At       time.Time `json:"at,omitzero"`
	ReviewBy time.Time `json:"review_by,omitzero"`
	Unmet    int       `json:"unmet,omitzero"` // number of conditions for lifting that are not met
	Dissents int       `json:"dissents,omitzero"`
	Exercise bool      `json:"exercise,omitempty"` // it belongs to an exercise
}

// DecisionInRun is a decision that a playbook run asks for, or the one about its temporary
// containment.
type DecisionInRun struct {
	ID       string    `json:"id"` // id to show and decide it, as with other decisions: r-3.2, or r-3 for the temporary containment
	Run      string    `json:"run"`
	Step     string    `json:"step,omitempty"` // name of the step; missing: the temporary containment
	Incident string    `json:"incident,omitempty"`
	Question string    `json:"question"`
	Options  []string  `json:"options"`
	Default  string    `json:"default,omitempty"`
	Due      time.Time `json:"due,omitzero"`
	Late     bool      `json:"late,omitzero"`
	Exercise bool      `json:"exercise,omitempty"` // it belongs to an exercise
}

// DecisionList is a page of decisions, the newest first, and the decisions that playbook runs
// wait for.
type DecisionList struct {
	Decisions []DecisionLine  `json:"decisions"`
	Choices   []DecisionInRun `json:"choices"`         // only on the first page
	After     string          `json:"after,omitempty"` // send this value as after to get the next page
}
