// Package alertevent names the events for which Andon sends alerts. The control plane raises them, and the
// configuration subscribes endpoints to them.
package alertevent

// Events that an alert endpoint can subscribe to.
const (
	Pull        = "pull"        // a stop of L3 or higher, however it was applied
	Glass       = "glass"       // break-glass was used
	Overdue     = "overdue"     // not ratified, approved or reviewed in time
	Gateway     = "gateway"     // no gateway is left, or one crashes, is silent, has the wrong policy or runs twice
	SplitView   = "split_view"  // a gateway has seen another history of the ledger
	RosterGap   = "roster_gap"  // no one is on call, or soon will not be
	Probe       = "probe"       // a correction is ineffective or too wide, a surface is bypassed, or a session filter has missed tool calls
	Revoked     = "revoked"     // a key, token, credential or signing key was revoked
	Endpoint    = "endpoint"    // another endpoint was disabled or deleted
	Incident    = "incident"    // an incident of severity SEV-1 or SEV-2
	Case        = "case"        // a triage case that is new, worse, larger or late
	Approval    = "approval"    // a request for approval
	Decision    = "decision"    // a decision that has to be made
	Drill       = "drill"       // a drill has ended or is due, or an exercise has given an inject
	Filing      = "filing"      // a filing was created, or its deadline is near
	Ending      = "ending"      // a timed restriction ends soon, or has ended
	Alarm       = "alarm"       // any other alarm
	Restoration = "restoration" // a stage was breached, has no data, or does not pass
	Page        = "page"        // a message about a triage case for the person on call
	Detector    = "detector"    // a source of signals is mostly wrong
	Failover    = "failover"    // gateways send a model's requests to its fallback because of the provider's errors
	Hold        = "hold"        // a request waits for an operator
	Refusal     = "refusal"     // a filter matches most requests, or a caller has used up a limit of an hour or longer

	// Actuator says that a target has not reached its desired state in time, that it has left it, or that Andon
	// no longer acts on it. Its key is the actuator's name.
	Actuator = "actuator"

	// Access says who has stopped a model, failed it over or restored it. By default, only chats get it.
	Access = "access"

	// Correction reports each change of a correction. It includes the scope, so an endpoint has to ask for it by name.
	Correction = "correction"
)

// Default has the events that a webhook gets unless it names others: all except Access and Correction.
var Default = []string{
	Pull, Glass, Overdue, Gateway, SplitView, RosterGap, Probe, Failover, Actuator, Restoration, Revoked, Endpoint,
	Incident, Case, Approval, Decision, Drill, Ending, Filing, Hold, Alarm, Page, Detector, Refusal,
}

// ForChats has the default events of a chat: those that a person should act on, and changes of access to a model. It
// lacks chores, and pages and automatic failovers, which repeat a case.
var ForChats = []string{
	Glass, Overdue, Gateway, SplitView, RosterGap, Probe, Actuator, Restoration, Endpoint,
	Incident, Case, Approval, Decision, Ending, Filing, Hold, Alarm, Access, Refusal,
}

// Resolvable has the events that PagerDuty can get, because a later alert ends them.
var Resolvable = []string{Probe, Incident, Case, Alarm, Page, Pull, Failover, Actuator, Approval, Decision, Filing, Gateway}
