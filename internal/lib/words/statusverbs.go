package words

// The commands that list the problems of one kind, and those of the setup checklist.
var (
	CreateBackup       = NewVerb("backup.create", "backups", "create")
	CreateEmergencyKey = NewVerb("emergency.generate_key", "emergency", "keygen")
	CreateJoinToken    = NewVerb("join_token.create", "gateways", "join-tokens", "create")
	CreateKey          = NewVerb("key.create", "keys", "create")
	ListApprovals      = NewVerb("approval.list", "approvals")
	ListCases          = NewVerb("case.list", "cases")
	ListConcerns       = NewVerb("concern.list", "signals", "concerns", "list")
	ListCorrections    = NewVerb("correction.list", "corrections")
	ListCustody        = NewVerb("custody.list", "corrections", "custody", "list")
	ListDecisions      = NewVerb("decision.list", "incidents", "decisions", "list")
	ListFilings        = NewVerb("filing.list", "filings", "list")
	ListHeld           = NewVerb("hold.list", "approvals", "held")
	ListIncidents      = NewVerb("incident.list", "incidents", "list")
	ListLegalOrders    = NewVerb("legal_order.list", "corrections", "legal-orders", "list")
	ListMutes          = NewVerb("mute.list", "cases", "mutes")
	ListNotices        = NewVerb("notice.list", "notices", "list")
	ListPostmortems    = NewVerb("postmortem.list", "postmortems", "list")
	ListRestorations   = NewVerb("restoration.list", "restorations", "list")
	ShowPlan           = NewVerb("plan.show", "plan", "show")
)
