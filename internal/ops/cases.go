package ops

import (
	"net/http"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
)

// Triage cases.

var mayReadCases = allow("triage.read", Readers)

var OpenCase = declare[incident.CaseSpec, api.TriageCase](Spec{
	Route:      "POST /cases",
	ID:         "openCase",
	Summary:    "Create a case manually",
	Permission: allow("triage.open", Actors),
	Status:     http.StatusCreated,
})

var ListCases = declare[None, api.TriageCaseList](Spec{
	Route:      "GET /cases",
	ID:         "listCases",
	Summary:    "List triage cases, newest first",
	Permission: mayReadCases,
	Params: []Param{
		query("status", "filter by status; open means new or triaged", "new", "triaged", "promoted", "closed", "open"),
		query("owner", "filter by the assigned operator"),
		flag("overdue", "true: only cases that missed the plan's triage deadline (detect_within)"),
		query("order", "urgent: list unassessed cases first, by severity and deadline, on a single page", "newest", "urgent"),
		exerciseFilter,
		afterCursor,
		pageSize50,
	},
})

var GetTriageCase = declare[None, api.TriageCase](Spec{
	Route:      "GET /cases/{id}",
	ID:         "getTriageCase",
	Summary:    "Get a triage case with its signals",
	Permission: mayReadCases,
})

var GroupSignals = declare[api.TriageSignals, api.TriageCase](Spec{
	Route:      "POST /cases/{id}/signals",
	ID:         "groupSignals",
	Summary:    "Add signals to a triage case",
	Permission: allow("triage.group", Actors),
})

var AssessCase = declare[api.TriageAssessment, api.TriageCase](Spec{
	Route:      "POST /cases/{id}/assess",
	ID:         "assessCase",
	Summary:    "Record a case's severity, owner and assessment",
	Permission: allow("triage.assess", Actors),
})

var CloseCase = declare[api.TriageClosing, api.TriageCase](Spec{
	Route:      "POST /cases/{id}/close",
	ID:         "closeCase",
	Summary:    "Close a triage case with a reason",
	Permission: allow("triage.close", Actors),
})

var ReopenCase = declare[api.Lift, api.TriageCase](Spec{
	Route:      "POST /cases/{id}/reopen",
	ID:         "reopenCase",
	Summary:    "Reopen a triage case",
	Permission: allow("triage.reopen", Actors),
})

var JoinCase = declare[api.TriageJoining, api.TriageCase](Spec{
	Route:      "POST /cases/{id}/join",
	ID:         "joinCase",
	Summary:    "Add a triage case to an incident",
	Permission: allow("triage.join", Actors),
})
