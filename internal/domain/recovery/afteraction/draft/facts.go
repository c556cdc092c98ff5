package draft

import (
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/execution/assessment"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery"
	"andon/internal/domain/recovery/account"
	"andon/internal/domain/recovery/afteraction"
	"andon/internal/domain/recovery/measure"
	"andon/plan"
)

// Facts holds what a reader may see of one incident. Operators appear by name. A zero time means that the event has
// not happened yet.
type Facts struct {
	Row      api.AfterActionRow
	Review   afteraction.Review
	Severity incident.Severity
	TLP      incident.TLP
	Models   []string
	Threats  []string // Threats lists those that its subject, signals, decisions or playbooks name.

	Account account.Account // Account is what all documents tell of the incident.

	Harms   []incident.Fact
	Orgs    []string     // Orgs lists the organizations that the incident names.
	Users   []string     // Users lists the end users whom the incident or its corrections name.
	Filings []api.Filing // Filings has no fields, and the earliest deadline first.

	Description string                      // Description is the text with which the incident was opened.
	Hypotheses  []string                    // Hypotheses lists the confirmed hypotheses about the cause.
	Times       map[string]incident.TimeSet // Times has the incident's times that have a value.
	Served      *api.Served                 // Served is nil if the requests were not counted.
	Found       []incident.Finding          // Found says what a search found, and whom changes affected.

	Measured measure.Incident
	Limits   measure.Thresholds
	Ended    time.Time // Ended is when the incident was resolved, or closed if it never was.
	Closed   time.Time

	Timeline  []Entry // Timeline is sorted by time.
	Truncated bool
	Beside    []Entry // Beside has the entries about the postmortem and the exposure, which Timeline omits.
	Last      uint64  // Last is the number of the incident's last entry, even if that was not read.

	Signals     []Signal     // Signals has the earliest signal first.
	Triggers    []string     // Triggers lists the triggers that fired.
	Playbooks   []string     // Playbooks lists the playbooks that were run.
	Corrections []Correction // Corrections has one element for each of Measured.Restrictions.
	Roles       []incident.RoleHeld
	Waits       []Wait
	Notices     []notice.Notice
	Silent      map[string][]string // Silent lists the contacts known not to have acknowledged each notice.
	NoContact   []string            // NoContact lists the affected organizations without a contact.
	Exceptions  []api.Sentence      // Exceptions describes the requests to exempt an eval from corrections.
	Unmet       []api.Sentence      // Unmet describes evals and criteria that were unmet at a lift or at the end.
	Refusals    []Refusal
	Unreviewed  []api.Review // Unreviewed lists the hard stops and uses of break-glass without a verdict.
	Unjustified []string     // Unjustified lists the hard stops that a review found unjustified.

	Earlier []Earlier  // Earlier lists the incidents of the preceding year.
	Plan    *plan.Plan // Plan is the active plan, or nil.
	Then    *plan.Plan // Then has the threats from when the incident opened. It is nil if there was no plan.
	Now     time.Time
	System  string // System is the name of the actor that represents Andon itself.
}

// Entry is an entry of the timeline.
type Entry struct {
	api.TimelineEntry
	By          string                 // By is the operator who wrote the entry, or "" for Andon.
	Corrections []string               // Corrections lists what an effect is about.
	Probed      []string               // Probed lists the corrections whose probes have succeeded. That is not their verdict.
	Cut         int                    // Cut counts the running requests that an effect ended.
	Gaps        []string               // Gaps says which parts of an effect gateways could not enforce.
	Applied     *correction.Correction // Applied is the correction that the entry created.
	Graded      *incident.Graded       // Graded is set if the entry opened an incident or set its severity or harm.
	Restoration string                 // Restoration is the ID of the restoration that the entry is about.
	Stage       int                    // Stage is the restoration's stage, counted from 1, or 0.
	Ungated     bool                   // Ungated means that an operator advanced the stage without its gates.
	Chosen      bool                   // Chosen means that the entry answers the question of a playbook's step.
	Approval    string                 // Approval is the approval request that the entry approves or carries out.
	Actuator    string                 // Actuator is the name of the actuator that the entry commands.
	Desired     api.ActuatorState      // Desired is the state that the command asks for.
	Description string                 // Description is the text with which the entry opened an incident.
	RevokesKey  bool                   // RevokesKey means that the entry revoked an API key.

	StartsWithVerb bool // StartsWithVerb means that the text continues its author's name, as in "opened i-1".
}

// Signal is a signal of the incident, without the text that its sender wrote.
type Signal struct {
	Type, Source string
	At           time.Time
	Entry        uint64
	Models       []string
}

// Correction is a correction that was applied for the incident.
type Correction struct {
	account.Measure
	By       string
	Entries  []uint64 // Entries lists the entries that created and changed the correction.
	Playbook bool     // Playbook means that a playbook applied it.
	Instead  []string // Instead lists the fallbacks of the models that it restricts.

	UnmetAtLift []recovery.Unmet // UnmetAtLift lists the criteria and evals that were unmet when its lift restored access.

	ListSize correction.ListSize // ListSize is the size of the list in its scope.
	Context  correction.Context  // Context is what its title says beyond its own fields.

	Unratified int // Unratified counts the confirmations that it still needed when it ended.

	Dependants []Dependant // Dependants lists the stops of dependent systems that were applied with it.
}

// Dependant is the stop of a dependent system. It is measured together with the correction that it was applied with.
// However, it has its own times, and it affects callers that the other correction exempts.
type Dependant struct {
	correction.Correction
	Times *measure.Restriction
	Entry uint64 // Entry is the entry that created the stop.

	Assessed assessment.History
}

// Wait is a period in which the response waited for a person.
type Wait struct {
	From, Until time.Time
	For         string // For says who had to do what.
	Approval    string // Approval is the ID of the approval request, if the wait is for one.
	Late        bool
	Dropped     bool // Dropped means that closing the incident ended the wait, so it delayed nothing.
}

// FailedDisclosureCheck is the code of a refused command whose text must not become public.
const FailedDisclosureCheck = "disclosure_check"

// Refusal is a refused command. The ledger does not say which incident it was meant for.
type Refusal struct {
	afteraction.Refusal
	Others []string // Others lists the other incidents that were open at the time.
}

// Earlier is an earlier incident, with the facts by which a recurrence is recognized.
type Earlier struct {
	api.Recurrence
	Threats, Models, Origins, LetThrough []string
}
