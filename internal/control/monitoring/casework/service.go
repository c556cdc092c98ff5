// Package casework manages signals, triage cases, incidents with their files and timelines,
// and concerns, which anyone can raise anonymously. Operators see the incidents that their
// roles and the markings allow.
package casework

import (
	"context"
	"sync"

	"andon/api"
	"andon/api/openapi"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/operators"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/blob"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet     *fleet.Service
	operators *operators.Service
	concerns  concernLimiter
	open      core.Derived[[]int] // see places
	Inbox     *Inbox
	Files     *blob.Store // attachments of incidents; nil: disabled
	Filing    sync.Mutex  // held while an attachment is added or deleted; taken before Command
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, operators *operators.Service, signals *signallog.Service) *Service {
	return &Service{Core: c, fleet: fleet, operators: operators, Inbox: newInbox(c, fleet, signals.Store)}
}

// Module returns the package's routes.
func (c *Service) Module() core.Module {
	return core.Module{
		Jobs: []core.Job{{Name: "counts of signals", Run: func(ctx context.Context) { c.Inbox.keepCounts(ctx) }}},
		Routes: []core.Route{
			core.OpenPost("/api/v1/concerns", entry.TypeConcern, c.postConcern).
				Doc("raiseConcern", "Raise a concern, anonymously if you wish").Takes(api.NewConcern{}).
				Gives(201, api.ConcernReceipt{}, "The receipt, which is only shown once"),
			core.OpenPost("/api/v1/concerns/status", "", c.postConcernStatus).
				Doc("concernStatus", "Get the state of your concern by its receipt").Takes(api.WithReceipt{}).Gives(200, api.ConcernStatus{}),
			core.OpenPost("/api/v1/concerns/reply", entry.TypeConcernMessage, c.postConcernReply).
				Doc("replyToConcern", "Add a message to your concern by its receipt, reopening the concern if it is closed").Takes(api.WithReceipt{}).Gives(200, api.ConcernStatus{}),
			core.Get("/api/v1/concerns", "concern.read", c.getConcerns).
				Doc("listConcerns", "List concerns without their texts, newest first, 100 per page; for auditors").
				Query("state", "only in this state", "open", "received", "acknowledged", "looking", "acted_on", "no_action", "referred").Query("after", "page cursor: the last ID of the previous page").
				Gives(200, api.ConcernList{}),
			core.Get("/api/v1/concerns/{id}", "concern.read", c.getConcern).
				Doc("getConcern", "Get a concern with its texts; for auditors").In("id", "ID of the concern, such as k-1").Gives(200, api.Concern{}),
			core.Post("/api/v1/concerns/{id}", entry.TypeConcernStatus, c.postConcernMove).For("concern.move").
				Doc("moveConcern", "Change a concern's state, or send its reporter a message").In("id", "ID of the concern, such as k-1").Takes(api.ConcernMove{}).Gives(200, api.Concern{}),
			core.PostBody("/api/v1/signals", "signal.send", func(cl *core.Call, x newSignals) error { return c.Inbox.postSignals(cl, x) }).
				Doc("sendSignal", "Send a signal to be triaged as part of a case", "To send up to 10,000 signals at once, use {\"signals\": [{…}, …]}. The response is then 200 with {accepted, repeated, refused: [{index, field, detail}]}. Valid signals are accepted even if others are refused.").
				Gives(200, api.SignalTaken{}, "The signal already existed; its count was increased").Gives(201, api.SignalTaken{}),
			core.Get("/api/v1/signals", "signal.read", c.getSignals).
				Doc("listSignals", "List signals, newest first", "The list includes signals from the audit log (s-1) and from the signal log (g-1). Signals of the type traffic.calls appear only if you ask for that type.").Query("type", "filter by type").Query("source", "filter by source").Query("case", "filter by case ID").
				Query("model", "filter by model").Query("org", "filter by organization").Query("user", "filter by user; signals from gateways use pseudonyms").
				Query("key", "filter by API key ID").Query("since", "only signals received after this time, in RFC 3339").
				Query("exercise", "true: only exercises; false: no exercises", "true", "false").Query("after", "page cursor: the after value from the previous page").
				Number("limit", "page size, default 50", 1, 500).Gives(200, api.SignalList{}),
			core.Get("/api/v1/signals/outcomes", "signal.read", c.getOutcomes).
				Doc("measureSignals", "Get how often each source of signals reported a real problem, excluding exercises").Gives(200, api.SignalOutcomes{}),
			core.Get("/api/v1/signals/{id}", "signal.read", c.getSignal).
				Doc("getSignal", "Get a signal with its text and data").Gives(200, api.Signal{}),
			core.PostBody("/api/v1/cases", "triage.open", c.postTriage).
				Doc("openCase", "Create a case manually").Gives(201, api.TriageCase{}),
			core.Get("/api/v1/cases", "triage.read", c.getTriages).
				Doc("listCases", "List triage cases, newest first").
				Query("status", "filter by status; open means new or triaged", "new", "triaged", "promoted", "closed", "open").Query("owner", "filter by the assigned operator").
				Flag("overdue", "true: only cases that missed the plan's triage deadline (detect_within)").
				Query("order", "urgent: list unassessed cases first, by severity and deadline, on a single page", "newest", "urgent").
				Query("exercise", "true: only exercises; false: no exercises", "true", "false").Query("after", "page cursor: the after value from the previous page").
				Number("limit", "page size, default 50", 1, 500).Gives(200, api.TriageCaseList{}),
			core.Get("/api/v1/cases/{id}", "triage.read", c.getTriage).
				Doc("getTriageCase", "Get a triage case with its signals").Gives(200, api.TriageCase{}),
			core.Post("/api/v1/cases/{id}/signals", "triage.group", c.postTriageSignals).
				Doc("groupSignals", "Add signals to a triage case").Takes(api.TriageSignals{}).Gives(200, api.TriageCase{}),
			core.Post("/api/v1/cases/{id}/assess", "triage.assess", c.postTriageAssess).
				Doc("assessCase", "Record a case's severity, owner and assessment").Takes(api.TriageAssessment{}).Gives(200, api.TriageCase{}),
			core.Post("/api/v1/cases/{id}/close", "triage.close", c.postTriageClose).
				Doc("closeCase", "Close a triage case with a reason").Takes(api.TriageClosing{}).Gives(200, api.TriageCase{}),
			core.Post("/api/v1/cases/{id}/reopen", "triage.reopen", c.postTriageReopen).
				Doc("reopenCase", "Reopen a triage case").Takes(api.Lift{}).Gives(200, api.TriageCase{}),
			core.Post("/api/v1/cases/{id}/join", "triage.join", c.postTriageJoin).
				Doc("joinCase", "Add a triage case to an incident").Takes(api.TriageJoining{}).Gives(200, api.TriageCase{}),
			core.Get("/api/v1/tasks", "incident.read", c.getTasks).
				Doc("listTasks", "List the open tasks of all open incidents, by due time").
				Query("id", "list the tasks with this ID instead, including finished tasks and those of closed incidents and exercises").Gives(200, api.TaskList{}),
			core.PostBody("/api/v1/incidents", "incident.open", c.postIncident).
				Doc("openIncident", "Create an incident, directly or from cases").Gives(201, api.Incident{}),
			core.Get("/api/v1/incidents", "incident.read", c.getIncidents).
				Doc("listIncidents", "List incidents, newest first. Exercises are left out unless kind asks for them").
				Query("status", "filter by status", "open", "investigating", "contained", "recovering", "resolved", "closed", "reopened").
				Query("severity", "filter by severity", "SEV-1", "SEV-2", "SEV-3", "SEV-4").Query("kind", "default: incident", "incident", "exercise", "all").
				Query("model", "filter by model").Query("org", "filter by organization").Query("commander", "filter by incident lead").
				Query("near_miss", "true: only near misses; false: no near misses", "true", "false").Query("open", "true: only open incidents; false: only closed incidents", "true", "false").
				Query("q", "words that the title, the subject or a similar field contains").
				Query("in", "texts: also search timelines for an entry that contains all words of q. Each page searches a limited number of entries, newest incidents first, so an empty page can still have a next page", "headers", "texts").
				Query("after", "page cursor: the after value from the previous page").Number("limit", "page size, default 50", 1, 500).Gives(200, api.IncidentList{}),
			core.Get("/api/v1/log", "event.read", c.getLog).
				Doc("getLog", "List the entries of the audit log, newest first").
				Query("q", "words that the text, the operator's name or the type contains").
				Query("actor", "filter by operator name or ID; includes changes that the operator requested and others approved").Query("type", "only entries of this type, or group of types: correction.lifted, or correction").
				Query("since", "only entries since this time").Query("after", "page cursor: the next value from the previous page").Number("limit", "page size, default 100", 1, 500).Gives(200, api.Log{}),
			core.Get("/api/v1/near-misses", "incident.read", c.getNearMisses).
				Doc("listNearMisses", "List near misses by pattern").Gives(200, api.NearMissList{}),
			core.Get("/api/v1/incidents/{id}", "incident.read", c.getIncident).
				Doc("getIncident", "Get an incident").Gives(200, api.Incident{}),
			core.Get("/api/v1/incidents/{id}/timeline", "incident.read", c.getTimeline).
				Doc("getTimeline", "Get an incident's timeline from the audit log").Number("after", "return the entries after this entry number", 0, 0).
				Number("before", "return the entries before this entry number", 0, 0).Number("limit", "page size, default 100", 1, 500).Gives(200, api.TimelinePage{}),
			core.Get("/api/v1/incidents/{id}/export", "ledger.read_entries", c.getExtract).
				Doc("exportIncident", "Export an incident's audit log entries with their proofs, without personal data and attachments").
				Gives(200, openapi.Raw{Type: "application/x-ndjson"}, "Entries and proofs, one per line").
				OrFormat("stix", "set to stix for a redacted STIX 2.1 bundle, which anyone who can see the incident may export", "incident.read", c.getSTIX).
				Gives(200, openapi.Raw{Type: "application/stix+json"}, "Entries and proofs, one per line, or a STIX bundle"),
			core.PostBody("/api/v1/incidents/{id}/redactions", "incident.redact", c.postRedaction).
				Doc("addRedaction", "Remove a text or a field from an incident's filings, exports, peer bundles and notices to outsiders").Gives(200, api.Incident{}),
			core.PostBody("/api/v1/incidents/{id}/notes", "incident.note", c.postNote).
				Doc("addNote", "Add a note to an incident").Gives(200, api.Incident{}),
			changing(core.PostBody("/api/v1/incidents/{id}/status", "incident.status", incidentPost(c, c.sinceContained))).
				Doc("setStatus", "Change an incident's status").Gives(200, api.Incident{}),
			changing(core.PostBody("/api/v1/incidents/{id}/severity", "incident.severity", incidentPost[incident.SeverityChange](c))).
				Doc("setSeverity", "Set an incident's severity, or record harm").Gives(200, api.Incident{}),
			changing(core.PostBody("/api/v1/incidents/{id}/roles", "incident.role", incidentPost(c, checkRole))).
				Doc("setRole", "Assign or end an operator's role in an incident. The role commander replaces the incident lead").Gives(200, api.Incident{}),
			changing(core.PostBody("/api/v1/incidents/{id}/times", "incident.time", incidentPost[incident.TimeChange](c))).
				Doc("setTime", "Record the time of one of an incident's milestones").Gives(200, api.Incident{}),
			changing(core.PostBody("/api/v1/incidents/{id}/hypotheses", "incident.hypothesis", incidentPost[incident.HypothesisChange](c))).
				Doc("setHypothesis", "Add or change a hypothesis").Gives(200, api.Incident{}),
			changing(core.PostBody("/api/v1/incidents/{id}/tasks", "incident.task", incidentPost(c, checkTask))).
				Doc("setTask", "Add or change a task").Gives(200, api.Incident{}),
			changing(core.PostBody("/api/v1/incidents/{id}/describe", "incident.describe", incidentPost(c, checkDescribed))).
				Doc("describeIncident", "Change an incident's title or subject, or add existing corrections to it").Gives(200, api.Incident{}),
			changing(core.PostBody("/api/v1/incidents/{id}/near-miss", "incident.near_miss", incidentPost[incident.NearMiss](c))).
				Doc("setNearMiss", "Mark an incident as a near miss, and record what prevented harm").Gives(200, api.Incident{}),
			changing(core.PostBody("/api/v1/incidents/{id}/marking", "incident.mark", incidentPost(c, checkMarking))).
				Doc("setMarking", "Set who may see the incident or one of its entries").Gives(200, api.Incident{}),
			changing(core.PostBody("/api/v1/incidents/{id}/close", "incident.close", incidentPost(c, checkClose))).
				Doc("closeIncident", "Close an incident with a reason").Gives(200, api.Incident{}),
			changing(core.PostBody("/api/v1/incidents/{id}/reopen", "incident.reopen", incidentPost(c, checkReopen))).
				Doc("reopenIncident", "Reopen an incident").Gives(200, api.Incident{}),
			core.PostBody("/api/v1/incidents/{id}/merge", "incident.merge", c.postMerge).
				Doc("mergeIncident", "Merge an incident into another. Both keep their history").Gives(200, api.Incident{}),
			core.PostBody("/api/v1/incidents/{id}/split", "incident.split", c.postSplit).
				Doc("splitIncident", "Move part of an incident into a new incident").Gives(201, api.Incident{}),
			core.Post("/api/v1/incidents/{id}/attachments", state.AttachCommand, c.postAttachment).
				Doc("attachFile", "Attach a file to an incident. Send the file as the body, with a Content-Type that matches its content").
				With(openapi.Param{Name: "name", In: "query", Text: "file name without a path", Required: true}).Query("text", "description").
				Query("tlp", "Traffic Light Protocol label of the file", "RED", "AMBER+STRICT", "AMBER", "GREEN", "CLEAR").Query("operators", "operators who may see the file, separated by commas").
				Query("teams", "teams that may see the file, separated by commas").Query("roles", "roles that may see the file, separated by commas").Takes(openapi.Raw{Type: "application/octet-stream", Binary: true}).Gives(200, api.Incident{}),
			core.Get("/api/v1/incidents/{id}/attachments/{attachment}", "incident.read", c.getAttachment).
				Doc("getAttachment", "Download an attachment").Gives(200, openapi.Raw{Type: "application/octet-stream", Binary: true}),
			core.Delete("/api/v1/incidents/{id}/attachments/{attachment}", "incident.detach", c.deleteAttachment).
				Doc("removeAttachment", "Delete an attachment permanently. The audit log still shows that it existed", "An attachment under a legal hold cannot be deleted.").
				Flag("confirm", "if true, delete the attachment even if it is the receipt of a filing").
				Reason(true).Gives(200, api.Incident{}),
		},
	}
}
