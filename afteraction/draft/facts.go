package draft

import (
	"time"

	"andon/afteraction"
	"andon/api"
	"andon/correction"
	"andon/incident"
	"andon/measure"
	"andon/notice"
	"andon/plan"
)

// Facts are what a reader may see of one incident. Operators are given by name. A zero time has not
// come yet.
type Facts struct {
	Row      api.AfterActionRow
	Review   afteraction.Review
	Severity incident.Severity
	TLP      incident.TLP
	Models   []string
	Threats  []string // that its subject, its signals, its decisions or its playbooks name

	Measured  measure.Incident
	Estimated map[string]bool // by the names of incident.TimeNames: an operator has entered it as an estimate
	Limits    measure.Thresholds
	Ended     time.Time // when it was resolved, or else closed

	Timeline  []Entry // in the order of their times
	Truncated bool

	Signals     []Signal     // the earliest first
	Triggers    []string     // that fired
	Playbooks   []string     // that were run
	Corrections []Correction // one for each of Measured.Restrictions
	Roles       []incident.RoleHeld
	Waits       []Wait
	Notices     []notice.Notice
	Refusals    []Refusal

	Earlier []Earlier  // incidents of the year before it
	Plan    *plan.Plan // in force; nil: there is none
	Now     time.Time
}

// Entry is an entry of the timeline.
type Entry struct {
	api.TimelineEntry
	By          string   // the operator who wrote it; "": Andon did
	Verdict     string   // of probes, if it is one
	Corrections []string // that the verdict is about
}

// Signal is a signal of the incident, without what its sender wrote.
type Signal struct {
	Type, Source string
	At           time.Time
	Entry        uint64
	Models       []string
}

// Correction is a restriction of the incident.
type Correction struct {
	correction.Correction
	By       string
	Entries  []uint64 // that created and changed it
	Playbook bool     // a playbook applied it
	Instead  []string // models that answer in place of those that it restricts
	Verdict  string   // the last one of probes; "": none

	Dependants []Dependant // the stops of dependent systems that were applied with it
}

// Dependant is the stop of a dependent system. It is not measured apart from the correction that it
// was applied with, but it reaches callers whom that one excepts, and has times of its own.
type Dependant struct {
	correction.Correction
	Times *measure.Restriction
	Entry uint64 // that created it
}

// Wait is a period in which something waited for people.
type Wait struct {
	From, Until time.Time
	For         string // who was waited for, and for what
	Approval    string // its id, if it is a request for approval
	Late        bool
}

// Refusal is a refused command. The ledger does not say which incident it was meant for.
type Refusal struct {
	afteraction.Refusal
	Others []string // other incidents that were open at its time
}

// Earlier is another incident.
type Earlier struct {
	api.Recurrence
	Threats, Models, Origins, LetThrough []string
}
