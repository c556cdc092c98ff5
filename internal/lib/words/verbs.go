package words

// Commands holds the words of the CLI command for each verb. To rename a command, change its words below.
var Commands = map[Verb][]string{}

func newVerb(name Verb, command ...string) Verb {
	Commands[name] = command
	return name
}

// Corrections.
var (
	Stop            = newVerb("correction.stop", "stop")
	Block           = newVerb("correction.block", "block")
	ShowCorrection  = newVerb("correction.show", "corrections", "show")
	ShowRecord      = newVerb("record.show", []string{}...)
	Lift            = newVerb("correction.lift", "lift")
	Extend          = newVerb("correction.extend", "corrections", "extend")
	Except          = newVerb("correction.except", "corrections", "except")
	Ratify          = newVerb("correction.ratify", "corrections", "confirm")
	Probe           = newVerb("correction.probe", "corrections", "probe")
	ListLinks       = newVerb("correction.list_links", "corrections", "links")
	Unlink          = newVerb("correction.unlink", "corrections", "links", "delete")
	Acknowledge     = newVerb("correction.acknowledge", "corrections", "acknowledgements", "create")
	RemoveFromList  = newVerb("list.remove", "callers", "lists", "remove")
	Restore         = newVerb("restoration.start", "restore")
	ShowRestoration = newVerb("restoration.show", "restorations", "show")
	Suggest         = newVerb("correction.suggest", "corrections", "suggest")
)

// Actuators.
var (
	ListActuators   = newVerb("actuator.list", "actuators")
	DisableActuator = newVerb("actuator.disable", "actuators", "disable")
	EnableActuator  = newVerb("actuator.enable", "actuators", "enable")
)

// Approvals, reviews and held requests.
var (
	Approve        = newVerb("approval.approve", "approvals", "approve")
	ShowApproval   = newVerb("approval.show", "approvals", "show")
	ListReviews    = newVerb("review.list", "approvals", "reviews")
	CompleteReview = newVerb("review.complete", "approvals", "reviews", "complete")
	AllowHeld      = newVerb("hold.allow", "approvals", "held", "allow")
	RejectHeld     = newVerb("hold.reject", "approvals", "held", "reject")
)

// Incidents and triage.
var (
	OpenIncident   = newVerb("incident.create", "incidents", "create")
	ShowIncident   = newVerb("incident.show", "incidents", "show")
	SetStatus      = newVerb("incident.set_status", "incidents", "status")
	SetSeverity    = newVerb("incident.set_severity", "incidents", "severity")
	AddCorrection  = newVerb("incident.add_correction", "incidents", "update")
	CompleteTask   = newVerb("incident.complete_task", "incidents", "task")
	CloseIncident  = newVerb("incident.close", "incidents", "close")
	ShowDecision   = newVerb("decision.show", "incidents", "decisions", "show")
	ShowCase       = newVerb("case.show", "cases", "show")
	ShowMute       = newVerb("mute.show", "cases", "mutes", "show")
	ShowConcern    = newVerb("concern.show", "signals", "concerns", "show")
	ListOutcomes   = newVerb("signal.list_outcomes", "signals", "outcomes")
	ShowFiling     = newVerb("filing.show", "filings", "show")
	ShowPostmortem = newVerb("postmortem.show", "postmortems", "show")
	FindRelated    = newVerb("caller.find_related", "requests")
	ListRequests   = newVerb("request.list", "requests")
	ListChanges    = newVerb("change.list", "changes")
	CreateEval     = newVerb("eval.create", "evals", "create")
	RunEval        = newVerb("eval.run", "evals", "run")
	ShowEval       = newVerb("eval.show", "evals", "show")
)

// Playbooks and drills.
var (
	RunPlaybook = newVerb("playbook.run", "playbooks", "run")
	Contain     = newVerb("playbook.contain", "playbooks", "contain")
	ShowRun     = newVerb("run.show", "playbooks", "runs", "show")
	AdvanceRun  = newVerb("run.advance", "playbooks", "runs")
	CheckPlan   = newVerb("plan.check", "plan", "check")
	ShowOnCall  = newVerb("on_call.show", "operators", "on-call")
	RunDrill    = newVerb("drill.run", "plan", "drills")
	ShowDrill   = newVerb("drill.show", "plan", "drills", "show")
)

// People outside the organization.
var (
	ApproveNotice     = newVerb("notice.approve", "notices", "approve")
	AcknowledgeNotice = newVerb("notice.acknowledge", "notices", "ack")
	ShowNotice        = newVerb("notice.show", "notices", "show")
	ListUnanswered    = newVerb("notice.list_unanswered", "notices", "unanswered")
	ResumeNotices     = newVerb("notice.resume", "notices", "resume")
	ShowAppeal        = newVerb("appeal.show", "callers", "appeals", "show")
	ListAppeals       = newVerb("appeal.list", "callers", "appeals", "list")
	Unmask            = newVerb("caller.unmask", "callers", "unmask")
	ShowLegalOrder    = newVerb("legal_order.show", "corrections", "legal-orders", "show")
	ShowCustody       = newVerb("custody.show", "corrections", "custody", "show")
	AcceptCopy        = newVerb("custody.accept", "corrections", "custody", "accept")
)

// The installation.
var (
	ListModels      = newVerb("model.list", "models")
	RetryModel      = newVerb("model.retry", "models", "retry")
	ListKeys        = newVerb("key.list", "keys", "list")
	ListGateways    = newVerb("gateway.list", "gateways")
	ListOperators   = newVerb("operator.list", "operators")
	SetRoles        = newVerb("operator.set_roles", "operators", "roles")
	ListAlerts      = newVerb("alert.list", "config", "alerts")
	TestAlert       = newVerb("alert.test", "config", "alerts", "test")
	ListSigningKeys = newVerb("signing_key.list", "gateways", "signing-keys", "list")
	ShowCA          = newVerb("ca.show", "gateways", "ca", "show")
	RotateCA        = newVerb("ca.rotate", "gateways", "ca", "rotate")
	ListWitnesses   = newVerb("ledger.list_witnesses", "ledger", "witnesses")
	RestoreBackup   = newVerb("backup.restore", "backups", "restore")
	Adopt           = newVerb("recovered.adopt", "backups", "adopt")
	Drop            = newVerb("recovered.drop", "backups", "drop")
)
