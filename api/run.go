package api

import (
	"encoding/json/jsontext"
	"time"

	"andon/authority"
	"andon/playbook"
)

// NewRun starts a playbook of the plan in force, or one that is given here.
type NewRun struct {
	Playbook string             `json:"playbook,omitempty"`
	Inline   *playbook.Playbook `json:"inline,omitempty"`
	Vars     map[string]string  `json:"vars,omitempty"` // values of the playbook's variables
	Incident string             `json:"incident,omitempty"`
	Reason   string             `json:"reason"`
	Again    bool               `json:"again,omitempty"` // start it although the same run is under way

	AcceptOlder bool `json:"accept_older,omitzero"` // for a temporary containment: apply its corrections even if an endpoint enforces a much stricter substitute
}

// RunStep reports something about a step, a criterion or the whole run.
type RunStep struct {
	Step      string `json:"step,omitempty"`
	Criterion int    `json:"criterion,omitempty"` // number of the criterion, from 1
	Note      string `json:"note,omitempty"`      // what was done, or what proves it
	Reason    string `json:"reason,omitempty"`

	AcceptOlder bool `json:"accept_older,omitzero"` // to confirm a step: apply its correction even if an endpoint enforces a much stricter substitute
}

// RunDecision decides a decision step, or what happens after the temporary containment.
type RunDecision struct {
	Step   string `json:"step,omitempty"` // name of the step; missing: the temporary containment
	Choice string `json:"choice"`         // an option; for a temporary containment: extend, replace or lapse
	Reason string `json:"reason"`
	For    string `json:"for,omitempty"` // for extend: how long from now

	Vars map[string]string `json:"vars,omitempty"` // for replace: variables that only the playbook's steps need
}

// NewImport is a document to import, with keys whose signatures count.
type NewImport struct {
	Document jsontext.Value `json:"document"`
	Trust    []string       `json:"trust,omitempty"` // public keys whose signatures count, beside those of this control plane
}

// Import is a document converted into a playbook. Nothing was changed: to use the playbook, add
// it to a plan and apply that.
type Import struct {
	Playbook   *playbook.Playbook `json:"playbook"`
	ID         string             `json:"id"`       // id of the document
	Modified   string             `json:"modified"` // version of the document
	Own        bool               `json:"own"`      // it was exported by Andon, and nothing was lost
	Notes      []string           `json:"notes"`    // what was left out or changed in the conversion
	Signatures []ImportSignature  `json:"signatures"`
	Faults     []playbook.Fault   `json:"faults"` // what the gateways here lack, and other warnings
}

// ImportSignature is a valid signature.
type ImportSignature struct {
	By      string `json:"by"`  // name in the signature, which proves nothing
	Key     string `json:"key"` // public key that made the signature
	Trusted bool   `json:"trusted"`
	At      string `json:"at,omitempty"`
}

// NewSimulation asks how a run would go.
type NewSimulation struct {
	Vars     map[string]string `json:"vars,omitempty"` // values of the playbook's variables
	Incident string            `json:"incident,omitempty"`
	At       time.Time         `json:"at,omitzero"`       // when it would begin; default: now
	Choices  map[string]string `json:"choices,omitempty"` // choices for decisions, by step; default: their default
}

// Simulation says how a run would go. Nothing was applied.
type Simulation struct {
	Playbook string            `json:"playbook"`
	Digest   string            `json:"digest"`
	Start    time.Time         `json:"start"`
	Earliest time.Time         `json:"earliest"` // end of the run if people act at once
	Latest   time.Time         `json:"latest"`   // end of the run if people use all the time that they have
	Critical []string          `json:"critical"` // steps that determine earliest
	Steps    []SimulatedStep   `json:"steps"`
	StopGap  *SimulatedStopGap `json:"stop_gap,omitempty"`
	Refused  []string          `json:"refused"` // steps that would be refused at present
	Exit     []string          `json:"exit"`
}

// SimulatedStep is one step of a simulation.
type SimulatedStep struct {
	Step     string               `json:"step"`
	Kind     string               `json:"kind"`
	What     string               `json:"what"`
	Who      string               `json:"who"`
	State    string               `json:"state" enum:"done,passed over"` // done, or passed over
	Earliest time.Time            `json:"earliest"`
	Latest   time.Time            `json:"latest"`
	Critical bool                 `json:"critical"`
	Effect   *SimulatedCorrection `json:"effect,omitempty"`
}

// SimulatedCorrection says what a correction of a step would do, and what it would take.
type SimulatedCorrection struct {
	Refused   string           `json:"refused,omitempty"` // why it would be refused now, for the operator who asks
	Code      string           `json:"code,omitempty"`
	Preview   *Preview         `json:"preview,omitempty"` // requests that it would affect
	Roles     []authority.Role `json:"roles"`             // who may apply it
	Approvals int              `json:"approvals"`         // number of operators who have to ratify it afterwards, or to approve a revocation first
	Rules     []string         `json:"rules"`
}

type SimulatedStopGap struct {
	For         string                `json:"for"`
	Then        string                `json:"then"`
	DecideBy    time.Time             `json:"decide_by"`
	ExpiresAt   time.Time             `json:"expires_at"`
	Corrections []SimulatedCorrection `json:"corrections"`
	What        []string              `json:"what"`
}

// Run is a playbook run with its current state.
type Run struct {
	ID        string            `json:"id"`
	Playbook  string            `json:"playbook"`
	Digest    string            `json:"digest"`         // digest of the playbook as it was written
	Plan      int               `json:"plan,omitempty"` // version of the plan that has the playbook
	Incident  string            `json:"incident,omitempty"`
	Exercise  bool              `json:"exercise,omitempty"` // it belongs to an exercise
	Reason    string            `json:"reason,omitempty"`
	Vars      map[string]string `json:"vars,omitempty"`                            // values of the playbook's variables
	From      string            `json:"from,omitempty"`                            // run whose temporary containment it replaces
	State     string            `json:"state" enum:"running,paused,ended,aborted"` // running, paused, ended, aborted
	StartedAt time.Time         `json:"started_at"`
	StartedBy string            `json:"started_by"`
	By        string            `json:"by"` // operator on whose behalf it acts
	PausedAt  time.Time         `json:"paused_at,omitzero"`
	EndedAt   time.Time         `json:"ended_at,omitzero"`
	EndedBy   string            `json:"ended_by,omitempty"`
	Note      string            `json:"note,omitempty"` // why it is paused, ended or aborted
	Steps     []RunStepState    `json:"steps"`
	Exit      []RunCriterion    `json:"exit"`
	StopGap   *RunStopGap       `json:"stop_gap,omitempty"`

	Corrections []RunCorrection `json:"corrections"` // corrections that it put in force
	Pending     []RunPending    `json:"pending"`     // what people have to do now, the most urgent first
	Open        []string        `json:"open"`        // what is missing before it can end without a reason
	Changed     bool            `json:"changed"`     // the plan in force has no playbook with this name, or another one

	Warnings []Warning `json:"warnings,omitempty"` // what may be a mistake in the corrections of steps that are still to come
}

// RunStepState is a step with its current state.
type RunStepState struct {
	playbook.StepState
	What    string   `json:"what"`
	Who     string   `json:"who"`               // who has to do it
	Before  []string `json:"before,omitempty"`  // steps that it waits for
	Options []string `json:"options,omitempty"` // options of a decision
	Default string   `json:"default,omitempty"`
	Overdue bool     `json:"overdue,omitempty"`

	ChosenBy string `json:"chosen_by,omitempty"` // the decision step whose choice determines whether this step runs
}

type RunCriterion struct {
	playbook.Criterion
	N int `json:"n"` // number of the criterion, from 1
}

type RunStopGap struct {
	playbook.Gap
	Overdue bool     `json:"overdue"`
	Options []string `json:"options"`
}

type RunCorrection struct {
	ID        string           `json:"id"`
	State     string           `json:"state"`
	Status    CorrectionStatus `json:"status,omitzero"` // more exact than state
	ExpiresAt time.Time        `json:"expires_at,omitzero"`

	Ratification *Ratification `json:"ratification,omitempty"` // as in the correction
	With         string        `json:"with,omitempty"`         // as in the correction

	Says     string    `json:"says,omitempty"`     // what it does, and to whom
	Warnings []Warning `json:"warnings,omitempty"` // what may be a mistake, while it is in force
}

// RunPending is something that an operator has to do for a run.
type RunPending struct {
	Run  string    `json:"run"`
	Step string    `json:"step,omitempty"`                                                  // name of the step; missing: the temporary containment, or the whole run
	Do   string    `json:"do" enum:"confirm,done,skip,decide,retry,resume,met,end,approve"` // confirm, done, decide, retry, resume, met, end
	What string    `json:"what"`
	Who  string    `json:"who"`
	Due  time.Time `json:"due,omitzero"`
	Late bool      `json:"late,omitempty"`

	Approval string `json:"approval,omitempty"` // with do: approve, the ID of the approval request
	Assignee string `json:"assignee,omitempty"` // the team, role or person that the playbook names for it; missing: it names nobody
	Exercise bool   `json:"exercise,omitempty"` // it belongs to an exercise
}

type RunList struct {
	Runs    []Run        `json:"runs"`
	Next    string       `json:"next,omitempty"` // send this value as after to get the next page
	Pending []RunPending `json:"pending"`        // what operators have to do for all runs under way
}

// PlaybookView is a playbook of the plan in force.
type PlaybookView struct {
	playbook.Playbook
	Digest string           `json:"digest"` // SHA-256 of its canonical JSON
	Runs   []string         `json:"runs"`   // ids of its runs under way
	Faults []playbook.Fault `json:"faults"` // what is wrong with it, and what the gateways lack for it
}

type PlaybookList struct {
	Playbooks []PlaybookLine `json:"playbooks"`
}

// PlaybookLine is a playbook in a list.
type PlaybookLine struct {
	Name        string   `json:"name"`
	Description string   `json:"description,omitempty"`
	Threats     []string `json:"threats"`
	Steps       int      `json:"steps"`
	Corrections int      `json:"corrections"`         // number of corrections in its steps
	StopGap     string   `json:"stop_gap,omitempty"`  // how long its temporary containment lasts
	TestedAt    string   `json:"tested_at,omitempty"` // as declared in the plan
	Digest      string   `json:"digest"`
	Runs        []string `json:"runs"` // ids of its runs under way
}
