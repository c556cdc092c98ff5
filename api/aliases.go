package api

import (
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/execution/propose"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/redact"
)

// The API's requests and responses contain types that are defined in internal packages. The aliases in this
// file let programs in other modules name those types.

// The parts of a redaction.
type (
	Redaction        = incident.Redaction // a recorded redaction, with its author
	RedactionDetails = incident.Redacted  // a rule and its reason
	RedactionRule    = redact.Rule        // what is removed, and for whom
	RedactionDigest  = redact.Digest      // stands for a personal text
)

// The parts of an incident.
type (
	IncidentAttachment = incident.Attachment     // a file that belongs to an incident
	IncidentFact       = incident.Fact           // a kind of harm, and how certain it is
	IncidentKind       = incident.Kind           // whether an incident is real or an exercise
	IncidentRole       = incident.Role           // an operator's role in an incident
	IncidentRoleHeld   = incident.RoleHeld       // a period in which an operator had a role
	IncidentStatus     = incident.Status         // how far the response has come
	IncidentSubject    = incident.Subject        // what a signal, a case or an incident is about
	IncidentTask       = incident.Task           // work that has to be done before an incident is closed
	PartnerRequest     = incident.PartnerRequest // what a partner is asked to stop
	IncidentTimeHeld   = incident.TimeHeld       // a time, with every value that it has had
	IncidentTimeSet    = incident.TimeSet        // one value of a time, with its author and reason
	Harm               = incident.Harm           // a kind of harm that counts for severity
	Hypothesis         = incident.Hypothesis     // a possible cause
	HypothesisEvidence = incident.Evidence       // evidence for or against a hypothesis
	NearMiss           = incident.NearMiss       // why an incident did no harm
	NearMissPattern    = incident.Pattern        // a kind of near miss, with its incidents
	Severity           = incident.Severity       // from SEV-1, the worst, to SEV-4
)

// The parts of a finding.
type (
	IncidentFinding = incident.Finding        // the result of a search, or the requests that a change affected
	FindingCounts   = incident.Counts         // users, API keys and requests
	FindingCustomer = incident.CustomerCounts // one organization's part
)

// The kinds of incident.
const (
	IncidentReal     = incident.Real
	IncidentExercise = incident.Exercise
)

// IncidentCommander is the role of the operator who leads an incident.
const IncidentCommander = incident.Commander

// The statuses of an incident.
const (
	IncidentOpen          = incident.StatusOpen
	IncidentInvestigating = incident.StatusInvestigating
	IncidentContained     = incident.StatusContained
	IncidentRecovering    = incident.StatusRecovering
	IncidentResolved      = incident.StatusResolved
	IncidentClosed        = incident.StatusClosed
	IncidentReopened      = incident.StatusReopened
)

// The severities.
const (
	Sev1 = incident.Sev1
	Sev2 = incident.Sev2
	Sev3 = incident.Sev3
	Sev4 = incident.Sev4
)

// The types that say who may read an incident or a part of it.
type (
	Marking       = incident.Marking // who may see something, and how far it may be passed on
	MarkingReader = incident.Reader  // the operator who wants to read something
	NeedToKnow    = incident.Need    // who needs to know
	TLP           = incident.TLP     // a label of the Traffic Light Protocol 2.0
)

// DefaultTLP is the label of an incident that was given none.
const DefaultTLP = incident.DefaultTLP

// The parts of a decision.
type (
	DecisionOption   = incident.Option        // one possible decision
	Dissent          = incident.Dissent       // an operator's disagreement with a decision
	LiftCriterion    = incident.LiftCriterion // a condition for lifting the corrections of a decision
	OptionComparison = incident.Comparison    // an option in comparison with the others
	OptionEffect     = incident.Effect        // the effect of applying or lifting one correction
	OptionPlaybook   = incident.FromPlaybook  // the step of a playbook that an option comes from
	OptionReach      = incident.Reach         // the requests that a correction would affect
	OptionRestore    = incident.Restore       // the earlier state that an option restores
	OptionSpeed      = incident.Speed         // how long similar corrections took to be enforced
	OptionTakes      = incident.Takes         // who has to approve an option
)

// The types that say how often a source of signals was right.
type (
	CaseVerdict   = incident.Verdict // whether a case was worth looking at
	SourceOutcome = incident.Outcome // how often a source was right
	SourceRating  = incident.Rating  // the number of each verdict
)

// The verdicts on a case.
const (
	CaseNotJudged = incident.NotJudged
	CaseRight     = incident.Right
	CaseInVain    = incident.InVain
)

// The parts of a proposal.
type (
	ProposedCorrection = propose.Proposal // one proposed correction
	Threat             = propose.Threat   // one of the known threats
	ThreatCase         = propose.Case     // what is known about a threat
)

// NoticeTotals counts the contacts of a notice by their most advanced delivery.
type NoticeTotals = notice.Totals
