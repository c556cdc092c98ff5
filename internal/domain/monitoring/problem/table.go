package problem

import (
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

// The control plane and its records.
var (
	Control = declare(Kind{
		Name: "control", Rank: RankControl, Noun: "system warning", Icon: "alert",
	})
	Ledger = declare(Kind{
		Name: "ledger", Rank: RankRecords, Noun: "audit log problem", Icon: "file",
		List: words.ListWitnesses.With(), Page: "/ledger",
		Event: alertevent.SplitView,
	})
	Backup = declare(Kind{
		Name: "backup", Rank: RankRecords, Noun: "backup warning", Icon: "box",
	})
	Restored = declare(Kind{
		Name: "restored", Rank: RankRecords, Noun: "recovered change", Icon: "undo",
		List: words.Adopt.With(), HandledBy: ops.AdoptRecovered.Spec,
	})
	Cluster = declare(Kind{
		Name: "cluster", Rank: RankOther, Noun: "standby warning", Icon: "server",
		Page: "/gateways",
	})
	Authority = declare(Kind{
		Name: "authority", Rank: RankOther, Noun: "certificate warning", Icon: "lock",
		List: words.ShowCA.With(),
	})
	Alerts = declare(Kind{
		Name: "alerts", Rank: RankOther, Noun: "alerting problem", Icon: "mail",
		List: words.ListAlerts.New().Operand("command", "list"), Page: "/settings/channels", HandledBy: ops.TestAlert.Spec,
		Event: alertevent.Endpoint,
	})
)

// Gateways.
var (
	NoGateway = declare(Kind{
		Name: "no-gateway", Rank: RankHarm, Noun: "gateway outage", Icon: "server",
		List: words.ListGateways.With(), Page: "/gateways",
		Headline: "No gateway is left", Severity: incident.Sev1, Event: alertevent.Gateway, Pages: true,
	})
	Crashing = declare(Kind{
		Name: "crashing", Rank: RankHarm, Noun: "crashing gateway", Icon: "server",
		List: words.ListGateways.With(), Page: "/gateways", link: linkBelow("/gateways/"),
		Headline: "A gateway keeps crashing", Severity: incident.Sev2, Event: alertevent.Gateway, Pages: true,
	})
	Overload = declare(Kind{
		Name: "overload", Rank: RankDegraded, Noun: "overloaded gateway", Icon: "server",
		List: words.ListGateways.With(), Page: "/gateways", link: linkBelow("/gateways/"),
	})
	Gateway = declare(Kind{
		Name: "gateway", Rank: RankOther, Noun: "gateway problem", Icon: "server",
		List: words.ListGateways.With(), Page: "/gateways", link: linkBelow("/gateways/"),
		Event: alertevent.Gateway,
	})
	Emergency = declare(Kind{
		Name: "emergency", Rank: RankDegraded, Noun: "unrecorded emergency order", Icon: "alert",
		List: words.ListGateways.With(), Page: "/gateways",
		InWatch: true,
	})
	Hooks = declare(Kind{
		Name: "hooks", Rank: RankChore, Noun: "agent hook problem", Topic: "agent hooks", Icon: "agent",
		List: words.ListGateways.With(), Page: "/gateways",
		InWatch: true,
	})
)

// Traffic, cases and incidents.
var (
	Case = declare(Kind{
		Name: "triage", Rank: RankOther, Noun: "case", Icon: "inbox",
		List: words.ListCases.With(), Page: "/triage", link: kinds.TriageCase.Link, HandledBy: ops.AssessCase.Spec,
		Event: alertevent.Case, Pages: true,
	})
	Outage = declare(Kind{
		Name: "outage", Rank: RankDegraded, Noun: "provider outage", Icon: "alert",
		List: words.ListModels.With(), Page: "/models", link: linkBelow("/models/"), HandledBy: ops.CreateCorrection.Spec,
		Event: alertevent.Case, Pages: true,
	})
	Agent = declare(Kind{
		Name: "agent", Rank: RankHarm, Noun: "agent session", Icon: "agent",
		List: words.ListAgents.With(), Page: "/agents", link: linkBelow("/agents/"),
	})
	UncheckedCalls = declare(Kind{
		Name: "unchecked-calls", Rank: RankDegraded, Noun: "detection gap", Icon: "agent",
		List: words.ListAgents.With(), Page: "/agents",
		InWatch: true,
	})
	SpreadSessions = declare(Kind{
		Name: "spread-sessions", Rank: RankOther, Noun: "routing problem", Icon: "agent",
		List: words.ListGateways.With(), Page: "/gateways",
		InWatch: true,
	})
	Incident = declare(Kind{
		Name: "incident", Rank: RankOther, Noun: "open incident", Icon: "alert",
		List: words.ListIncidents.With(), Page: "/incidents", link: kinds.Incident.Link, HandledBy: ops.SetStatus.Spec,
		Topic: "resolved incidents", Event: alertevent.Incident, Pages: true,
	})
	Failover = declare(Kind{
		Name: "failover", Rank: RankDegraded, Noun: "model failover", Icon: "change",
		List: words.ListModels.With(), Page: "/models", link: linkBelow("/models/"),
		Event: alertevent.Failover,
	})
	Version = declare(Kind{
		Name: "version", Rank: RankOther, Noun: "faulty version", Icon: "alert",
		List: words.ListIncidents.With(), link: kinds.Incident.Link,
	})
	Unlisted = declare(Kind{
		Name: "unlisted", Rank: RankUnlisted, Noun: "unlisted model", Icon: "info",
		List: words.ListModels.With(),
	})
	Deprecation = declare(Kind{
		Name: "deprecation", Rank: RankOther, Noun: "deprecated model", Icon: "clock",
		List: words.ListModels.With(), Page: "/models", link: linkBelow("/models/"),
		Topic: "deprecated models",
	})
	Change = declare(Kind{
		Name: "change", Rank: RankOther, Noun: "recent change", Icon: "change",
		List: words.ListChanges.With(), Page: "/changes", link: kinds.Change.Link,
	})
	Source = declare(Kind{
		Name: "source", Rank: RankDegraded, Noun: "failing usage source", Icon: "server",
		List: words.ShowTraffic.New().Switch("sources"), Page: "/sources",
	})
	Mute = declare(Kind{
		Name: "mute", Rank: RankOther, Noun: "active mute", Icon: "pause",
		List: words.ListMutes.With(), Page: "/mutes",
	})
	Detector = declare(Kind{
		Name: "detector", Rank: RankChore, Noun: "noisy source", Icon: "bolt",
		List: words.ListOutcomes.With(), Page: "/triage",
		Topic: "signal sources", Event: alertevent.Detector,
	})
)

// Corrections.
var (
	Hold = declare(Kind{
		Name: "hold", Rank: RankHeld, Noun: "held request", Icon: "pause",
		List: words.ListHeld.With(), Page: "/holds", HandledBy: ops.ReleaseHold.Spec,
		Event: alertevent.Hold,
	})
	Probe = declare(Kind{
		Name: "probe", Rank: RankFailed, Noun: "failed probe", Icon: "shield",
		List: words.ListCorrections.With(), Page: "/plan", HandledBy: ops.CreateCorrection.Spec,
		Event: alertevent.Probe, Pages: true,
	})
	Actuator = declare(Kind{
		Name: "actuator", Rank: RankFailed, Noun: "actuator problem", Icon: "server",
		List: words.ListActuators.With(), Page: "/actuators",
		Event: alertevent.Actuator,
	})
	Confirmation = declare(Kind{
		Name: "ratification", Rank: RankOther, Noun: "pending confirmation", Icon: "shield",
		List: words.ListCorrections.With(), Page: "/corrections", link: kinds.Correction.Link,
		Event: alertevent.Overdue,
	})
	Limit = declare(Kind{
		Name: "limit", Rank: RankOther, Noun: "exhausted limit", Icon: "alert",
		List: words.ListCorrections.With(), Page: "/corrections", link: kinds.Correction.Link,
	})
	SharedLimit = declare(Kind{
		Name: "limits", Rank: RankChore, Noun: "limit with exhausted callers", Topic: "limits", Icon: "alert",
		List: words.ListCorrections.With(), Page: "/corrections", link: kinds.Correction.Link,
	})
	Lapsed = declare(Kind{
		Name: "lapsed", Rank: RankOther, Noun: "expired correction", Icon: "clock",
		List: words.ListCorrections.New().Switch("all"), link: kinds.Correction.Link,
		Event: alertevent.Overdue,
	})
	Exception = declare(Kind{
		Name: "exception", Rank: RankOther, Noun: "ineffective exception", Icon: "shield",
		List: words.ListCorrections.With(), Page: "/corrections", link: kinds.Correction.Link, HandledBy: ops.ExceptFromCorrection.Spec,
		InWatch: true,
	})
	Leak = declare(Kind{
		Name: "leak", Rank: RankFailed, Noun: "failed stop", Icon: "shield",
		List: words.ListCorrections.With(), Page: "/corrections", link: kinds.Correction.Link, HandledBy: ops.CreateCorrection.Spec,
		Event: alertevent.Probe, Pages: true,
	})
	Withheld = declare(Kind{
		Name: "withheld", Rank: RankOther, Noun: "costly stop", Icon: "shield",
		List: words.ListCorrections.With(), Page: "/corrections", link: kinds.Correction.Link, HandledBy: ops.CreateCorrection.Spec,
		InWatch: true,
	})
	OlderRules = declare(Kind{
		Name: "older-rules", Rank: RankChore, Noun: "outdated filter", Icon: "shield",
		List: words.ListCorrections.With(), Page: "/corrections", link: kinds.Correction.Link, HandledBy: ops.CreateCorrection.Spec,
		InWatch: true,
	})
	Restoration = declare(Kind{
		Name: "restoration", Rank: RankDegraded, Noun: "stalled restoration", Icon: "undo",
		List: words.ListRestorations.With(), Page: "/restorations", link: kinds.Restoration.Link, HandledBy: ops.ResumeRestoration.Spec,
		Event: alertevent.Restoration,
	})
	Custody = declare(Kind{
		Name: "custody", Rank: RankOther, Noun: "custody record", Icon: "lock",
		List: words.ListCustody.With(), HandledBy: ops.OpenCustody.Spec,
	})
)

// Work that waits for operators.
var (
	Approval = declare(Kind{
		Name: "approval", Rank: RankApproval, Noun: "approval request", Icon: "approve",
		List: words.ListApprovals.With(), Page: "/approvals", link: kinds.Approval.Link,
		Event: alertevent.Approval,
	})
	Answer = declare(Kind{
		Name: "answer", Rank: RankOther, Noun: "approval result", Icon: "info",
		List: words.ListApprovals.New().Switch("all"), link: kinds.Approval.Link,
	})
	Decision = declare(Kind{
		Name: "decision", Rank: RankOther, Noun: "open decision", Icon: "clock",
		List: words.ListDecisions.With(), link: kinds.Decision.Link,
		Event: alertevent.Decision,
	})
	Run = declare(Kind{
		Name: "run", Rank: RankOther, Noun: "playbook step", Icon: "book",
		List: words.AdvanceRun.With(), link: kinds.Run.Link, HandledBy: ops.AdvanceRun.Spec,
	})
	Task = declare(Kind{
		Name: "task", Rank: RankOther, Noun: "task", Icon: "check",
		List: words.ListIncidents.With(), HandledBy: ops.SetTask.Spec,
	})
	Concern = declare(Kind{
		Name: "concern", Rank: RankOther, Noun: "staff concern", Icon: "note",
		List: words.ListConcerns.With(), HandledBy: ops.MoveConcern.Spec,
	})
	Review = declare(Kind{
		Name: "review", Rank: RankChore, Noun: "pending review", Icon: "approve",
		List: words.ListReviews.With(), Page: "/reviews",
		Topic: "reviews", Event: alertevent.Overdue,
	})
	Postmortem = declare(Kind{
		Name: "after-action", Rank: RankChore, Noun: "postmortem", Icon: "note",
		List: words.ListPostmortems.With(), Page: "/after-actions", link: linkBelow("/after-actions/"),
	})
)

// People outside the organization.
var (
	Notice = declare(Kind{
		Name: "notice", Rank: RankOther, Noun: "notice", Icon: "mail",
		List: words.ListNotices.With(), Page: "/notices", HandledBy: ops.ReleaseNotice.Spec,
	})
	Filing = declare(Kind{
		Name: "filing", Rank: RankOther, Noun: "filing", Icon: "bank",
		List: words.ListFilings.With(), Page: "/filings", link: kinds.Filing.Link,
		Event: alertevent.Filing,
	})
	LegalOrder = declare(Kind{
		Name: "legal-order", Rank: RankOther, Noun: "legal order", Icon: "bank",
		List: words.ListLegalOrders.With(), HandledBy: ops.ComplyWithLegalOrder.Spec,
	})
	Appeal = declare(Kind{
		Name: "appeal", Rank: RankOther, Noun: "appeal", Icon: "users",
		List: words.ListAppeals.With(), Page: "/appeals", link: kinds.Appeal.Link, HandledBy: ops.DecideAppeal.Spec,
	})
)

// Preparation.
var (
	OnCall = declare(Kind{
		Name: "on-call", Rank: RankOther, Noun: "on-call gap", Icon: "users",
		List: words.ShowOnCall.With(), Page: "/plan/on-call", HandledBy: ops.ApplyPlan.Spec,
		Topic: "the on-call schedule", Event: alertevent.RosterGap,
	})
	Plan = declare(Kind{
		Name: "plan", Rank: RankChore, Noun: "plan warning", Icon: "book",
		List: words.ShowPlan.With(), Page: "/plan", HandledBy: ops.ApplyPlan.Spec,
		Topic: "the plan",
	})
	Drill = declare(Kind{
		Name: "drill", Rank: RankChore, Noun: "drill", Icon: "target",
		List: words.RunDrill.New().Operand("command", "list"), Page: "/drills", link: kinds.Drill.Link, HandledBy: ops.StartDrill.Spec,
		Event: alertevent.Drill,
	})
)
