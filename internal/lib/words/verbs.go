package words

// Commands holds the words of the CLI command for each verb. To rename a command, change its words below.
var Commands = map[Verb][]string{}

// NewVerb declares a verb with the words of its command. The verbs that the API returns are in this file. A verb
// that only the CLI's own hints use is declared beside its command.
func NewVerb(name Verb, command ...string) Verb {
	if _, exists := Commands[name]; exists {
		panic("words: the verb " + string(name) + " is declared twice")
	}
	Commands[name] = command
	return name
}

// ReloadConfig applies an edit of the configuration.
var ReloadConfig = NewVerb("config.reload", "config", "reload")

// Corrections.
var (
	Stop             = NewVerb("correction.stop", "stop")
	Failover         = NewVerb("correction.failover", "failover")
	Block            = NewVerb("correction.block", "block")
	Filter           = NewVerb("correction.filter", "filter")
	Pin              = NewVerb("correction.pin", "pin")
	Rollback         = NewVerb("change.roll_back", "rollback")
	ApplyCorrection  = NewVerb("correction.apply", []string{}...) // Its arguments begin with the command, such as "disable".
	ShowCorrection   = NewVerb("correction.show", "corrections", "show")
	ShowRecord       = NewVerb("record.show", []string{}...)
	Lift             = NewVerb("correction.lift", "lift")
	Extend           = NewVerb("correction.extend", "corrections", "extend")
	Except           = NewVerb("correction.except", "corrections", "except")
	Ratify           = NewVerb("correction.ratify", "corrections", "confirm")
	Criteria         = NewVerb("correction.criteria", "corrections", "criteria")
	Probe            = NewVerb("correction.probe", "corrections", "probe")
	ListLinks        = NewVerb("correction.list_links", "corrections", "links")
	Unlink           = NewVerb("correction.unlink", "corrections", "links", "delete")
	Acknowledge      = NewVerb("correction.acknowledge", "corrections", "acknowledgements", "create")
	RemoveFromList   = NewVerb("list.remove", "callers", "lists", "remove")
	Restore          = NewVerb("restoration.start", "restore")
	ShowRestoration  = NewVerb("restoration.show", "restorations", "show")
	Suggest          = NewVerb("correction.suggest", "corrections", "suggest")
	ChangeLevel      = NewVerb("correction.level", "corrections", "level")
	AbortRestoration = NewVerb("restoration.abort", "restorations", "abort")
)

// ShowTraffic charts the traffic, or with --sources compares it with the usage sources.
var ShowTraffic = NewVerb("traffic.show", "traffic")

// Actuators.
var (
	ListActuators   = NewVerb("actuator.list", "actuators")
	DisableActuator = NewVerb("actuator.disable", "actuators", "disable")
	EnableActuator  = NewVerb("actuator.enable", "actuators", "enable")
)

// Approvals, reviews and held requests.
var (
	Approve        = NewVerb("approval.approve", "approvals", "approve")
	ShowApproval   = NewVerb("approval.show", "approvals", "show")
	ListReviews    = NewVerb("review.list", "approvals", "reviews")
	CompleteReview = NewVerb("review.complete", "approvals", "reviews", "complete")
	AllowHeld      = NewVerb("hold.allow", "approvals", "held", "allow")
	RejectHeld     = NewVerb("hold.reject", "approvals", "held", "reject")
)

// Incidents and triage.
var (
	OpenIncident     = NewVerb("incident.create", "incidents", "create")
	ShowIncident     = NewVerb("incident.show", "incidents", "show")
	MarkIncident     = NewVerb("incident.mark", "incidents", "mark")
	SetStatus        = NewVerb("incident.set_status", "incidents", "status")
	SetTime          = NewVerb("incident.set_time", "incidents", "time")
	SetSeverity      = NewVerb("incident.set_severity", "incidents", "severity")
	AddCorrection    = NewVerb("incident.add_correction", "incidents", "update")
	CompleteTask     = NewVerb("incident.complete_task", "incidents", "task")
	DetachFile       = NewVerb("incident.detach", "incidents", "detach")
	ReopenIncident   = NewVerb("incident.reopen", "incidents", "reopen")
	CloseIncident    = NewVerb("incident.close", "incidents", "close")
	ShowDecision     = NewVerb("decision.show", "incidents", "decisions", "show")
	ShowCase         = NewVerb("case.show", "cases", "show")
	CloseCase        = NewVerb("case.close", "cases", "close")
	ShowMute         = NewVerb("mute.show", "cases", "mutes", "show")
	ShowConcern      = NewVerb("concern.show", "signals", "concerns", "show")
	ListOutcomes     = NewVerb("signal.list_outcomes", "signals", "outcomes")
	WriteFilingField = NewVerb("filing.write_field", "filings", "write")
	ShowFiling       = NewVerb("filing.show", "filings", "show")
	ShowPostmortem   = NewVerb("postmortem.show", "postmortems", "show")
	FindRelated      = NewVerb("caller.find_related", "requests", "related")
	ListCustomers    = NewVerb("caller.usage", "callers", "usage")
	ListRequests     = NewVerb("request.list", "requests", "list")
	ListChanges      = NewVerb("change.list", "changes")
	ShowChange       = NewVerb("change.show", "changes", "show")
	CreateEval       = NewVerb("eval.create", "evals", "create")
	RunEval          = NewVerb("eval.run", "evals", "run")
	ShowEval         = NewVerb("eval.show", "evals", "show")
)

// Playbooks and drills.
var (
	RunPlaybook = NewVerb("playbook.run", "playbooks", "run")
	Contain     = NewVerb("playbook.contain", "playbooks", "contain")
	ShowRun     = NewVerb("run.show", "playbooks", "runs", "show")
	AdvanceRun  = NewVerb("run.advance", "playbooks", "runs")
	CheckPlan   = NewVerb("plan.check", "plan", "check")
	ShowOnCall  = NewVerb("on_call.show", "operators", "on-call")
	RunDrill    = NewVerb("drill.run", "plan", "drills")
	ShowDrill   = NewVerb("drill.show", "plan", "drills", "show")
)

// People outside the organization.
var (
	ApproveNotice     = NewVerb("notice.approve", "notices", "approve")
	AcknowledgeNotice = NewVerb("notice.acknowledge", "notices", "ack")
	ShowNotice        = NewVerb("notice.show", "notices", "show")
	ListUnanswered    = NewVerb("notice.list_unanswered", "notices", "unanswered")
	ResumeNotices     = NewVerb("notice.resume", "notices", "resume")
	ShowAppeal        = NewVerb("appeal.show", "callers", "appeals", "show")
	ListAppeals       = NewVerb("appeal.list", "callers", "appeals", "list")
	Unmask            = NewVerb("caller.unmask", "callers", "unmask")
	ShowLegalOrder    = NewVerb("legal_order.show", "corrections", "legal-orders", "show")
	ShowCustody       = NewVerb("custody.show", "corrections", "custody", "show")
	AcceptCopy        = NewVerb("custody.accept", "corrections", "custody", "accept")
)

// The installation.
var (
	ListModels      = NewVerb("model.list", "models")
	RetryModel      = NewVerb("model.retry", "models", "retry")
	ListKeys        = NewVerb("key.list", "keys", "list")
	RotateKey       = NewVerb("key.rotate", "keys", "rotate")
	RevokeKey       = NewVerb("key.revoke", "keys", "revoke")
	ListJobs        = NewVerb("job.list", "callers", "jobs")
	ListGateways    = NewVerb("gateway.list", "gateways")
	ListOperators   = NewVerb("operator.list", "operators")
	SetRoles        = NewVerb("operator.set_roles", "operators", "roles")
	PrintHooks      = NewVerb("config.print_hooks", "config", "hooks")
	ListAlerts      = NewVerb("alert.list", "alerts")
	TestAlert       = NewVerb("alert.test", "alerts", "test")
	ShowMonitor     = NewVerb("monitor.show", "signals", "monitors", "show")
	ListSigningKeys = NewVerb("signing_key.list", "gateways", "signing-keys", "list")
	ShowCA          = NewVerb("ca.show", "gateways", "ca", "show")
	RotateCA        = NewVerb("ca.rotate", "gateways", "ca", "rotate")
	ListWitnesses   = NewVerb("ledger.list_witnesses", "ledger", "witnesses")
	RestoreBackup   = NewVerb("backup.restore", "backups", "restore")
	Adopt           = NewVerb("recovered.adopt", "backups", "adopt")
	Drop            = NewVerb("recovered.drop", "backups", "drop")
	DismissRestore  = NewVerb("recovered.dismiss", "backups", "dismiss")
)

// The commands that show the other kinds of records.
var (
	ShowBundle       = NewVerb("peer.show_bundle", "peers", "bundles")
	ShowEvidence     = NewVerb("evidence.show", "incidents", "evidence", "show")
	ShowSignal       = NewVerb("signal.show", "signals", "show")
	ShowReport       = NewVerb("report.show", "signals", "reports", "show")
	ShowReview       = NewVerb("review.show", "approvals", "reviews", "show")
	ShowKey          = NewVerb("key.show", "keys", "show")
	ShowOperator     = NewVerb("operator.show", "operators", "show")
	ShowToken        = NewVerb("token.show", "auth", "tokens", "show")
	ShowLoginSession = NewVerb("session.show", "auth", "sessions", "show")
	ShowJoinToken    = NewVerb("join_token.show", "gateways", "join-tokens", "show")
	ExplainRequest   = NewVerb("request.explain", "explain")
)

// Agent sessions.
var (
	ListAgents = NewVerb("agent.list", "agents", "list")
	ShowAgent  = NewVerb("agent.show", "agents", "show")
)

// LowerForEval returns the action that lowers a stop from L4 to L3, so that an eval can be exempted from it.
func LowerForEval(stop string) *Action {
	return ChangeLevel.On(stop).Operand("level", "L3").Flag("reason", "test the fix")
}
