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
	ShowCorrection  = newVerb("correction.show", "corrections")
	ShowRecord      = newVerb("record.show", "show")
	Lift            = newVerb("correction.lift", "lift")
	Extend          = newVerb("correction.extend", "extend")
	Except          = newVerb("correction.except", "except")
	Ratify          = newVerb("correction.ratify", "ratify")
	Probe           = newVerb("correction.probe", "probe")
	ListLinks       = newVerb("correction.list_links", "links")
	Unlink          = newVerb("correction.unlink", "unlink")
	Acknowledge     = newVerb("correction.acknowledge", "acknowledge")
	RemoveFromList  = newVerb("list.remove", "list", "remove")
	Restore         = newVerb("restoration.start", "restore")
	ShowRestoration = newVerb("restoration.show", "restorations", "show")
)

// Approvals, reviews and held requests.
var (
	Approve        = newVerb("approval.approve", "approve")
	ShowApproval   = newVerb("approval.show", "approvals", "show")
	ListReviews    = newVerb("review.list", "pulls")
	CompleteReview = newVerb("review.complete", "review")
	AllowHeld      = newVerb("hold.allow", "release")
	RejectHeld     = newVerb("hold.reject", "reject")
)

// Incidents and triage.
var (
	OpenIncident   = newVerb("incident.create", "incident", "open")
	ShowIncident   = newVerb("incident.show", "incident", "show")
	SetStatus      = newVerb("incident.set_status", "incident", "status")
	SetSeverity    = newVerb("incident.set_severity", "incident", "severity")
	AddCorrection  = newVerb("incident.add_correction", "incident", "describe")
	CompleteTask   = newVerb("incident.complete_task", "incident", "task")
	CloseIncident  = newVerb("incident.close", "incident", "close")
	ShowDecision   = newVerb("decision.show", "decide", "show")
	ShowCase       = newVerb("case.show", "cases", "show")
	ShowMute       = newVerb("mute.show", "mutes", "show")
	ShowConcern    = newVerb("concern.show", "concern", "show")
	ListOutcomes   = newVerb("signal.list_outcomes", "signal", "outcomes")
	ShowPostmortem = newVerb("postmortem.show", "after-action", "show")
)

// Playbooks and drills.
var (
	RunPlaybook = newVerb("playbook.run", "playbook", "run")
	Contain     = newVerb("playbook.contain", "playbook", "stop-gap")
	ShowRun     = newVerb("run.show", "runs", "show")
	AdvanceRun  = newVerb("run.advance", "runs")
	CheckPlan   = newVerb("plan.check", "plan", "check")
	ShowOnCall  = newVerb("on_call.show", "on-call")
	RunDrill    = newVerb("drill.run", "drill")
	ShowDrill   = newVerb("drill.show", "drill", "show")
)

// People outside the organization.
var (
	ApproveNotice     = newVerb("notice.approve", "notices", "release")
	AcknowledgeNotice = newVerb("notice.acknowledge", "notices", "ack")
	ShowNotice        = newVerb("notice.show", "notices", "show")
	ListUnanswered    = newVerb("notice.list_unanswered", "notices", "unanswered")
	ResumeNotices     = newVerb("notice.resume", "notices", "resume")
	ShowAppeal        = newVerb("appeal.show", "appeals", "show")
	ListAppeals       = newVerb("appeal.list", "appeals", "ls")
	Unmask            = newVerb("caller.unmask", "unmask")
	ShowLegalOrder    = newVerb("legal_order.show", "legal-orders", "show")
	ShowCustody       = newVerb("custody.show", "custody", "show")
	AcceptCopy        = newVerb("custody.accept", "custody", "accept")
)

// The installation.
var (
	ListModels      = newVerb("model.list", "models")
	ListKeys        = newVerb("key.list", "keys", "list")
	ListGateways    = newVerb("gateway.list", "gateways")
	ListOperators   = newVerb("operator.list", "operators")
	SetRoles        = newVerb("operator.set_roles", "operators", "roles")
	ListAlerts      = newVerb("alert.list", "alerts")
	TestAlert       = newVerb("alert.test", "alerts", "test")
	ListSigningKeys = newVerb("signing_key.list", "signing-keys", "ls")
	ShowCA          = newVerb("ca.show", "ca", "show")
	RotateCA        = newVerb("ca.rotate", "ca", "rotate")
	ListWitnesses   = newVerb("ledger.list_witnesses", "ledger", "witnesses")
	RestoreBackup   = newVerb("backup.restore", "restore-backup")
	Adopt           = newVerb("recovered.adopt", "adopt")
	Drop            = newVerb("recovered.drop", "drop")
)
