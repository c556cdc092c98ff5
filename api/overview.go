package api

import (
	"time"

	"andon/plan"
)

// Overview is the first thing that an operator needs to know: what is in force, what waits for
// people, and who is on call. It has only what the reader may see.
type Overview struct {
	Budgets *BudgetSummary `json:"budgets,omitempty"` // missing: there are none

	At          time.Time      `json:"at"`
	Revision    uint64         `json:"revision"`               // revision that every gateway should enforce
	Points      []Point        `json:"points"`                 // the gateways
	Corrections []Correction   `json:"corrections"`            // corrections in force or scheduled; the first 500, or with limit the newest
	Next        string         `json:"next,omitempty"`         // there are more: send this value as after to GET /api/v1/corrections?state=active&state=scheduled
	Trouble     string         `json:"trouble,omitempty"`      // why the control plane accepts no commands, or will soon accept none
	Waiting     []WaitingItem  `json:"waiting"`                // the most urgent first; of equal ones, those that you can do
	Incidents   []OpenIncident `json:"incidents"`              // the newest 50 open incidents, and earlier ones of SEV-1
	OnCall      []string       `json:"on_call"`                // who is on call now, by roster: "safety ann, bea"
	Rosters     []OnCallRoster `json:"rosters"`                // the same rosters with their role, until when it lasts, and who is next
	Unread      []string       `json:"unread,omitempty"`       // what could not be read, and why
	UnreadParts []string       `json:"unread_parts,omitempty"` // the names of the parts in unread, as in hidden
	Hidden      []string       `json:"hidden,omitempty"`       // what your role may not read, such as incidents: the answer says nothing about it

	Restorations []Restoration `json:"restorations,omitempty"` // those that have not ended

	Actuators []Actuator `json:"actuators,omitempty"` // those that are not known to be enabled and at rest

	Outages []Outage `json:"outages,omitempty"` // models that are failing at their provider, and are not stopped

	Failovers []Failover `json:"failovers,omitempty"` // models whose requests go to their fallback because of the provider's errors

	Drills []plan.DrillDue `json:"drills,omitempty"` // the last and the next drill of each kind

	InForce       int `json:"in_force"`                 // number of corrections in force, including those that are not listed; without shadow mode
	MoreIncidents int `json:"more_incidents,omitempty"` // number of open incidents that are not listed
	MoreYours     int `json:"more_yours,omitempty"`     // number of waiting items that limit has left out, and that you can do
	MoreOthers    int `json:"more_others,omitempty"`    // number of the other ones that it has left out

	Cluster Cluster `json:"cluster,omitzero"` // the control planes, if the store is PostgreSQL

	Recent *RecentRequests `json:"recent,omitzero"` // what callers got; missing: it could not be read

	CorrectionSummary *CorrectionSummary `json:"correction_summary,omitzero"` // only with the parameter summary
}

// CorrectionSummary sums up the active and scheduled corrections when an overview lists only the most important ones.
// A stop counts as one correction together with its copies for dependent systems.
type CorrectionSummary struct {
	MoreFailed     int `json:"more_failed"`     // number of failed corrections that are not listed
	MoreUnverified int `json:"more_unverified"` // number of pending or doubtful corrections that are not listed
	MoreOther      int `json:"more_other"`      // number of the other corrections that are not listed

	Doubts     []SharedDoubt `json:"doubts"`      // about listed and unlisted corrections; those about failed ones come first
	MoreDoubts int           `json:"more_doubts"` // number of doubts that are not listed
}

// SharedDoubt is a doubt with the corrections that have it.
type SharedDoubt struct {
	Doubt           Doubt    `json:"doubt"`
	Corrections     []string `json:"corrections"`      // the IDs of the first eight
	MoreCorrections int      `json:"more_corrections"` // number of the others
}

// WaitingItem is something that an operator has to do.
type WaitingItem struct {
	Kind    string    `json:"kind" enum:"control,actuator,drill,ledger,hold,agent,backup,restored,approval,answer,lapsed,task,ratification,review,after-action,custody,decision,run,incident,triage,mute,notice,detector,concern,appeal,legal-order,filing,on-call,plan,alerts,authority,probe,restoration,gateway,outage,failover,cluster,source,change,unlisted,deprecation,version,no-gateway,crashing,overload,emergency,hooks,exception,leak,withheld,older-rules,unchecked-calls,spread-sessions,limit,limits"`
	ID      string    `json:"id,omitempty"`
	Says    string    `json:"says"`               // what has to be done, in one line
	Effect  string    `json:"effect"`             // details, and the consequences
	Do      string    `json:"do,omitempty"`       // command that does it, or shows how
	Or      string    `json:"or,omitempty"`       // command for the opposite decision
	Route   string    `json:"route,omitempty"`    // method and path that do it, or show how: POST /api/v1/approvals/a-1/approve
	OrRoute string    `json:"or_route,omitempty"` // method and path for the opposite decision
	Due     time.Time `json:"due,omitzero"`
	Late    bool      `json:"late,omitempty"` // it is late, or something is wrong
	Yours   bool      `json:"yours"`          // you can do it
	For     string    `json:"for,omitempty"`  // whom it waits for, if you cannot do it: people, or a role
	Call    []Channel `json:"call,omitempty"` // how to reach them, if the plan says it; at most one for each person

	Title    string    `json:"title,omitempty"`    // the headline of a case, or for an incident, says without the ID and the severity
	Severity string    `json:"severity,omitempty"` // of a case or an incident
	Since    time.Time `json:"since,omitzero"`     // when the case or the incident was opened, or the backup was restored

	Agent *CaseAgent `json:"agent,omitempty"` // the one agent session that a case is about

	Action   *Action `json:"action,omitempty"`    // do as data
	OrAction *Action `json:"or_action,omitempty"` // or as data
	Step     *Step   `json:"step,omitempty"`      // the next step of a case, an incident or an outage
	Summary  string  `json:"summary,omitempty"`   // a short form of says, to show beside the kind; missing: the same as says
	Details  string  `json:"details,omitempty"`   // the part of effect that does not repeat says
	SaysWho  bool    `json:"says_who,omitzero"`   // says already names those in for
	Exercise bool    `json:"exercise,omitzero"`   // it belongs to an exercise
	Chore    bool    `json:"chore,omitzero"`      // nothing is being harmed while it waits. Chores come last
	Topic    string  `json:"topic,omitempty"`     // what a chore is about, such as "drills"
	Harm     bool    `json:"harm,omitzero"`       // traffic, users or data are being harmed now

	Case string `json:"case,omitempty"` // ID of the case that it stands for. Then title, severity and step are the case's
}

// OpenIncident is an open incident with its next step.
type OpenIncident struct{ IncidentRow }
