package respond

import "andon/internal/lib/words"

// The verbs that only the hints of this package use.
var (
	raiseConcern      = words.NewVerb("concern.raise", "signals", "concerns", "raise")
	showConcernStatus = words.NewVerb("concern.show_status", "signals", "concerns", "status")
	moveConcern       = words.NewVerb("concern.move", "signals", "concerns", "move")
	listReports       = words.NewVerb("report.list", "signals", "reports", "list")
	reviewSource      = words.NewVerb("signal.review_source", "signals", "reviewed")
	reopenCase        = words.NewVerb("case.reopen", "cases", "reopen")
	showTimeline      = words.NewVerb("incident.show_timeline", "incidents", "timeline")
	mergeIncident     = words.NewVerb("incident.merge", "incidents", "merge")
	getEvidence       = words.NewVerb("evidence.get", "incidents", "evidence", "get")
	verifyEvidence    = words.NewVerb("evidence.verify", "incidents", "evidence", "verify")
	createDecision    = words.NewVerb("decision.create", "incidents", "decisions", "create")
	makeDecision      = words.NewVerb("decision.make", "incidents", "decisions", "do")
	markCriterion     = words.NewVerb("decision.mark_criterion", "incidents", "decisions", "criteria")
	listPlaybooks     = words.NewVerb("playbook.list", "playbooks", "list")
)
