package draft

import (
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/afteraction"
	"andon/internal/domain/recovery/measure"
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

	Measured measure.Incident
	Limits   measure.Thresholds
	Ended    time.Time // when it was resolved, or else closed
	Closed   time.Time

	Timeline  []Entry // in the order of their times
	Truncated bool
	Beside    []Entry // about the review itself and its exposure, which the timeline leaves out
	Last      uint64  // the last entry of the incident, also if it was not read

	Signals     []Signal     // the earliest first
	Triggers    []string     // that fired
	Playbooks   []string     // that were run
	Corrections []Correction // one for each of Measured.Restrictions
	Roles       []incident.RoleHeld
	Waits       []Wait
	Notices     []notice.Notice
	Silent      map[string][]string // by notice: the contacts that got it and have not answered, as far as they are known
	NoContact   []string            // affected orgs that have no contact
	Exceptions  []api.Sentence      // requests to let an evaluation pass corrections
	Unmet       []api.Sentence      // about evals and criteria that were unmet at a lift, or when the incident ended
	Refusals    []Refusal
	Unreviewed  []api.Review // hard stops and uses of break-glass without a verdict
	Unjustified []string     // hard stops that were found not justified

	Earlier []Earlier  // incidents of the year before it
	Plan    *plan.Plan // in force; nil: there is none
	Then    *plan.Plan // has the threats that were in force when it was opened; nil: there was no plan
	Now     time.Time
	System  string // the actor that stands for Andon itself
}

// Entry is an entry of the timeline.
type Entry struct {
	api.TimelineEntry
	By          string                 // the operator who wrote it; "": Andon did
	Verdict     string                 // of probes, if it is one
	Corrections []string               // that the verdict or the effect is about
	Cut         int                    // running requests that the effect ended
	Gaps        []string               // what gateways could not enforce, if it is an effect
	Applied     *correction.Correction // that it created
	Graded      *incident.Graded       // if it opened an incident, or set its severity or harm
	Restoration string                 // the id, if it is about one
	Stage       int                    // of the restoration, from 1; 0: none
	Ungated     bool                   // an operator advanced that stage without its gates
	Chosen      bool                   // it answers the question of a playbook's step
	Approval    string                 // the id of the approval request that it approves or carries out

	StartsWithVerb bool // its text was replaced by one that continues the name of its author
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
	Doubts   []string // the kinds of doubts in its last assessment

	ListSize correction.ListSize // of the list in its scope

	Unratified int // ratifications that it lacked when it ended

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
	Dropped     bool // it ended because the incident was closed, and held up nothing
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
