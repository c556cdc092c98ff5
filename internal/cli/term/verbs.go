package term

import "andon/internal/lib/words"

// AnyCommand has no words of its own, so its arguments are the whole command. See CommandLine.
var AnyCommand = words.NewVerb("command.run", []string{}...)

// The verbs that the hints of this package use. Other verbs that only the CLI uses are beside their commands.
var (
	ShowStatus         = words.NewVerb("status.show", "status")
	ShareCorrection    = words.NewVerb("correction.share", "corrections", "share")
	WithdrawApproval   = words.NewVerb("approval.withdraw", "approvals", "withdraw")
	EnrollOperator     = words.NewVerb("operator.enroll", "operators", "enroll")
	LogIn              = words.NewVerb("session.log_in", "auth", "login")
	RevokeLoginSession = words.NewVerb("session.revoke", "auth", "sessions", "revoke")
	DeleteGateway      = words.NewVerb("gateway.delete", "gateways", "delete")
	ExportBundle       = words.NewVerb("peer.export_bundle", "peers", "export")
	FetchAttachment    = words.NewVerb("incident.fetch_attachment", "incidents", "fetch")
	ShowEvalExample    = words.NewVerb("eval.show_example", "evals", "example")
	VerifyLedger       = words.NewVerb("ledger.verify", "ledger", "verify")
	Emergency          = words.NewVerb("emergency.show_help", "emergency")
	StartDev           = words.NewVerb("installation.start_dev", "dev")
)

// The verbs that the hints of several packages use.
var (
	ApplyPlan         = words.NewVerb("plan.apply", "plan", "apply")
	CheckConfig       = words.NewVerb("config.check", "config", "check")
	CheckGateway      = words.NewVerb("gateway.check", "gateways", "check")
	DiffPlan          = words.NewVerb("plan.diff", "plan", "diff")
	ErasePersonalData = words.NewVerb("ledger.erase", "ledger", "erase")
	ListCallerLists   = words.NewVerb("list.list", "callers", "lists")
	ListSignals       = words.NewVerb("signal.list", "signals", "list")
	ListUseCases      = words.NewVerb("use_case.list", "callers", "use-cases")
)
