package ops

import (
	"net/http"

	"andon/api"
	"andon/api/openapi"
	"andon/internal/domain/monitoring/incident"
)

// Incidents.

var MayReadIncidents = allow("incident.read", Readers)

var readVersion = number("read", "the version of the incident that you read: the change is refused if another operator has changed the same field since. Default: it is not checked", 0, 0)

var ListTasks = declare[None, api.TaskList](Spec{
	Route:      "GET /tasks",
	ID:         "listTasks",
	Summary:    "List the open tasks of all open incidents, by due time",
	Permission: MayReadIncidents,
	Params: []Param{
		query("id", "list the tasks with this ID instead, including finished tasks and those of closed incidents and exercises"),
	},
})

var OpenIncident = declare[incident.OpenSpec, api.Incident](Spec{
	Route:      "POST /incidents",
	ID:         "openIncident",
	Summary:    "Create an incident, directly or from cases",
	Permission: allow("incident.open", Actors),
	Status:     http.StatusCreated,
})

var ListIncidents = declare[None, api.IncidentList](Spec{
	Route:      "GET /incidents",
	ID:         "listIncidents",
	Summary:    "List incidents, newest first. Exercises are left out unless kind asks for them",
	Permission: MayReadIncidents,
	Params: []Param{
		query("status", "filter by status", "open", "investigating", "contained", "recovering", "resolved", "closed", "reopened"),
		query("severity", "filter by severity", "SEV-1", "SEV-2", "SEV-3", "SEV-4"),
		query("kind", "default: incident", "incident", "exercise", "all"),
		modelFilter,
		orgFilter,
		query("commander", "filter by incident lead"),
		query("near_miss", "true: only near misses; false: no near misses", "true", "false"),
		query("open", "true: only open incidents; false: only closed incidents", "true", "false"),
		query("q", "words that the title, the subject or a similar field contains"),
		query("in", "texts: also search timelines for an entry that contains all words of q. Each page searches a limited number of entries, newest incidents first, so an empty page can still have a next page", "headers", "texts"),
		afterCursor,
		pageSize50,
	},
})

var GetLog = declare[None, api.Log](Spec{
	Route:      "GET /log",
	ID:         "getLog",
	Summary:    "List the entries of the audit log, newest first",
	Permission: mayReadEvents,
	Params: []Param{
		query("q", "words that the text, the operator's name or the type contains"),
		query("actor", "filter by operator name or ID; includes changes that the operator requested and others approved"),
		query("type", "only entries of this type, or group of types: correction.lifted, or correction"),
		query("since", "only entries since this time"),
		nextCursor,
		pageSize100,
	},
})

var ListNearMisses = declare[None, api.NearMissList](Spec{
	Route:      "GET /near-misses",
	ID:         "listNearMisses",
	Summary:    "List near misses by pattern",
	Permission: MayReadIncidents,
})

var GetIncident = declare[None, api.Incident](Spec{
	Route:      "GET /incidents/{id}",
	ID:         "getIncident",
	Summary:    "Get an incident",
	Permission: MayReadIncidents,
	Params:     []Param{flag("affected", "true: count the requests that the incident has affected, which can take a second")},
})

var GetTimeline = declare[None, api.TimelinePage](Spec{
	Route:      "GET /incidents/{id}/timeline",
	ID:         "getTimeline",
	Summary:    "Get an incident's timeline from the audit log",
	Permission: MayReadIncidents,
	Params: []Param{
		number("after", "return the entries after this entry number", 0, 0),
		number("before", "return the entries before this entry number", 0, 0),
		pageSize100,
	},
})

var ExportIncident = declare[None, Raw](Spec{
	Route:      "GET /incidents/{id}/export",
	ID:         "exportIncident",
	Summary:    "Export an incident's audit log entries with their proofs, without personal data and attachments",
	Permission: MayReadLedgerEntries,
	Params: []Param{
		query("format", "set to stix for a redacted STIX 2.1 bundle, which anyone who can see the incident may export", "stix"),
	},
	Responses: []Response{
		{Status: http.StatusOK, Body: openapi.Raw{Type: "application/x-ndjson"}, Text: "Entries and proofs, one per line"},
		{Status: http.StatusOK, Body: openapi.Raw{Type: "application/stix+json"}, Text: "Entries and proofs, one per line, or a STIX bundle"},
	},
})

var AddRedaction = declare[api.NewRedaction, api.Incident](Spec{
	Route:      "POST /incidents/{id}/redactions",
	ID:         "addRedaction",
	Summary:    "Remove a text or a field from an incident's filings, exports, peer bundles and notices to outsiders",
	Permission: allow("incident.redact", Deciders|reporters),
})

var AddNote = declare[api.NewNote, api.Incident](Spec{
	Route:      "POST /incidents/{id}/notes",
	ID:         "addNote",
	Summary:    "Add a note to an incident",
	Permission: allow("incident.note", Deciders|reporters),
})

var SetStatus = declare[incident.StatusChange, api.Incident](Spec{
	Route:      "POST /incidents/{id}/status",
	ID:         "setStatus",
	Summary:    "Change an incident's status",
	Permission: allow("incident.status", Actors),
	Params:     []Param{readVersion},
})

var SetSeverity = declare[incident.SeverityChange, api.Incident](Spec{
	Route:      "POST /incidents/{id}/severity",
	ID:         "setSeverity",
	Summary:    "Set an incident's severity, or record harm",
	Permission: allow("incident.severity", Actors),
	Params:     []Param{readVersion},
})

var SetRole = declare[incident.RoleChange, api.Incident](Spec{
	Route:      "POST /incidents/{id}/roles",
	ID:         "setRole",
	Summary:    "Assign or end an operator's role in an incident. The role commander replaces the incident lead",
	Permission: allow("incident.role", Actors),
	Params:     []Param{readVersion},
})

var SetTime = declare[incident.TimeChange, api.Incident](Spec{
	Route:      "POST /incidents/{id}/times",
	ID:         "setTime",
	Summary:    "Record the time of one of an incident's milestones",
	Permission: allow("incident.time", Actors|reporters),
	Params:     []Param{readVersion},
})

var SetHypothesis = declare[incident.HypothesisChange, api.Incident](Spec{
	Route:      "POST /incidents/{id}/hypotheses",
	ID:         "setHypothesis",
	Summary:    "Add or change a hypothesis",
	Permission: allow("incident.hypothesis", Actors),
	Params:     []Param{readVersion},
})

var SetTask = declare[incident.TaskChange, api.Incident](Spec{
	Route:      "POST /incidents/{id}/tasks",
	ID:         "setTask",
	Summary:    "Add or change a task",
	Permission: allow("incident.task", Actors),
	Params:     []Param{readVersion},
})

var DescribeIncident = declare[incident.Described, api.Incident](Spec{
	Route:      "POST /incidents/{id}/describe",
	ID:         "describeIncident",
	Summary:    "Change an incident's title, subject or mark for internal use, or add existing corrections to it",
	Permission: allow("incident.describe", Actors),
	Params:     []Param{readVersion},
})

var SetNearMiss = declare[incident.NearMiss, api.Incident](Spec{
	Route:      "POST /incidents/{id}/near-miss",
	ID:         "setNearMiss",
	Summary:    "Mark an incident as a near miss, and record what prevented harm",
	Permission: allow("incident.near_miss", Actors),
	Params:     []Param{readVersion},
})

var SetMarking = declare[incident.Marked, api.Incident](Spec{
	Route:      "POST /incidents/{id}/marking",
	ID:         "setMarking",
	Summary:    "Set who may see the incident or one of its entries",
	Permission: allow("incident.mark", Actors),
	Params:     []Param{readVersion},
})

var CloseIncident = declare[incident.Closed, api.Incident](Spec{
	Route:      "POST /incidents/{id}/close",
	ID:         "closeIncident",
	Summary:    "Close an incident with a reason",
	Permission: allow("incident.close", Actors),
	Params:     []Param{readVersion},
})

var ReopenIncident = declare[incident.Reopened, api.Incident](Spec{
	Route:      "POST /incidents/{id}/reopen",
	ID:         "reopenIncident",
	Summary:    "Reopen an incident",
	Permission: allow("incident.reopen", Actors),
	Params:     []Param{readVersion},
})

var MergeIncident = declare[api.IncidentMerge, api.Incident](Spec{
	Route:      "POST /incidents/{id}/merge",
	ID:         "mergeIncident",
	Summary:    "Merge an incident into another. Both keep their history",
	Permission: allow("incident.merge", Actors),
})

var SplitIncident = declare[incident.SplitSpec, api.Incident](Spec{
	Route:      "POST /incidents/{id}/split",
	ID:         "splitIncident",
	Summary:    "Move part of an incident into a new incident",
	Permission: allow("incident.split", Actors),
	Status:     http.StatusCreated,
})

var AttachFile = declare[Raw, api.Incident](Spec{
	Route:      "POST /incidents/{id}/attachments",
	ID:         "attachFile",
	Summary:    "Attach a file to an incident. Send the file as the body, with a Content-Type that matches its content",
	Permission: allow("incident.attach", Actors|reporters),
	Params: []Param{
		{Name: "name", In: "query", Text: "file name without a path", Required: true},
		query("text", "description"),
		query("tlp", "Traffic Light Protocol label of the file", "RED", "AMBER+STRICT", "AMBER", "GREEN", "CLEAR"),
		query("operators", "operators who may see the file, separated by commas"),
		query("teams", "teams that may see the file, separated by commas"),
		query("roles", "roles that may see the file, separated by commas"),
	},
	Upload:  &openapi.Raw{Type: "application/octet-stream", Binary: true},
	MaxBody: incident.MaxAttachment + 1, // The extra byte shows that a file is too large.
})

var GetAttachment = declare[None, Raw](Spec{
	Route:      "GET /incidents/{id}/attachments/{attachment}",
	ID:         "getAttachment",
	Summary:    "Download an attachment",
	Details:    "The file of an eval with recorded requests needs the act transcripts, and the audit log records the download.",
	Permission: MayReadIncidents,
	Params: []Param{
		query("incident", "for a file with recorded requests: the open incident for which you need it; default: its own"),
		text("reason", "for a file with recorded requests: why you need it, recorded in the audit log", api.MaxReason),
	},
	Responses: []Response{
		{Status: http.StatusOK, Body: openapi.Raw{Type: "application/octet-stream", Binary: true}},
	},
})

var RemoveAttachment = declare[None, api.Incident](Spec{
	Route:      "DELETE /incidents/{id}/attachments/{attachment}",
	ID:         "removeAttachment",
	Summary:    "Delete an attachment permanently. The audit log still shows that it existed",
	Details:    "An attachment under a legal hold cannot be deleted.",
	Permission: allow("incident.detach", commanders),
	Params: []Param{
		flag("confirm", "if true, delete the attachment even if it is the receipt of a filing"),
		requiredReason,
	},
})

var GetResponseMetrics = declare[None, api.Metrics](Spec{
	Route:      "GET /metrics",
	ID:         "getResponseMetrics",
	Summary:    "Get incident response times, the requests served before containment, and the share of wrong corrections",
	Permission: MayReadIncidents,
	Params: []Param{
		query("since", "include only records that began at or after this time, such as 2026-11-20T12:00:00Z (default: all)"),
	},
})
