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
	openCases core.Derived[[]int]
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
				Doc("replyToConcern", "Add a message to your concern by its receipt. This reopens a closed one").Takes(api.WithReceipt{}).Gives(200, api.ConcernStatus{}),
			core.Get("/api/v1/concerns", "concern.read", c.getConcerns).
				Doc("listConcerns", "List concerns without their texts, newest first, 100 per page; for auditors").
				Query("state", "only in this state", "open", "received", "acknowledged", "looking", "acted_on", "no_action", "referred").Query("after", "the last id of the page before").
				Gives(200, api.ConcernList{}),
			core.Get("/api/v1/concerns/{id}", "concern.read", c.getConcern).
				Doc("getConcern", "Get a concern with its texts; for auditors").In("id", "of the concern, such as k-1").Gives(200, api.Concern{}),
			core.Post("/api/v1/concerns/{id}", entry.TypeConcernStatus, c.postConcernMove).For("concern.move").
				Doc("moveConcern", "Change a concern's state, or send its reporter a message").In("id", "of the concern, such as k-1").Takes(api.ConcernMove{}).Gives(200, api.Concern{}),
			core.PostBody("/api/v1/signals", "signal.send", func(cl *core.Call, x newSignals) error { return c.Inbox.postSignals(cl, x) }).
				Doc("sendSignal", "Send a signal. It becomes part of a triage case", "Or up to 10,000, as {\"signals\": [{…}, …]}: the answer is then 200 with {accepted, repeated, refused: [{index, field, detail}]}. What is right counts, and what is wrong is named.").
				Gives(200, api.SignalTaken{}, "The signal already existed; its count was increased").Gives(201, api.SignalTaken{}),
			core.Get("/api/v1/signals", "signal.read", c.getSignals).
				Doc("listSignals", "List signals, newest first", "Those of the ledger (s-1) and of the signal log (g-1) together. Signals of the type traffic.calls are only listed if type names it.").Query("type", "only of this type").Query("source", "only from this source").Query("case", "only of this triage case").
				Query("model", "only about this model").Query("org", "only about this organisation").Query("user", "only about this user; gateways name users by their pseudonyms").
				Query("key", "only about the key with this id").Query("since", "only those received after this time, in RFC 3339").
				Query("exercise", "true: only exercises; false: no exercises", "true", "false").Query("after", "the after of the previous page").
				Number("limit", "page size, default 50", 1, 500).Gives(200, api.SignalList{}),
			core.Get("/api/v1/signals/outcomes", "signal.read", c.getOutcomes).
				Doc("measureSignals", "Get how often each source was right, without exercises").Gives(200, api.SignalOutcomes{}),
			core.Get("/api/v1/signals/{id}", "signal.read", c.getSignal).
				Doc("getSignal", "Get a signal with its text and data").Gives(200, api.Signal{}),
			core.PostBody("/api/v1/cases", "triage.open", c.postTriage).
				Doc("openCase", "Open a triage case manually").Gives(201, api.TriageCase{}),
			core.Get("/api/v1/cases", "triage.read", c.getTriages).
				Doc("listCases", "List triage cases, newest first").
				Query("status", "only in this status; open means new or triaged", "new", "triaged", "promoted", "closed", "open").Query("owner", "only of this operator").
				Flag("overdue", "true: only those that were not looked at within detect_within").
				Query("order", "urgent: first what no operator has looked at, by severity and deadline; there is then no next page", "newest", "urgent").
				Query("exercise", "true: only exercises; false: no exercises", "true", "false").Query("after", "the after of the previous page").
				Number("limit", "page size, default 50", 1, 500).Gives(200, api.TriageCaseList{}),
			core.Get("/api/v1/cases/{id}", "triage.read", c.getTriage).
				Doc("getTriageCase", "Get a triage case with its signals").Gives(200, api.TriageCase{}),
			core.Post("/api/v1/cases/{id}/signals", "triage.group", c.postTriageSignals).
				Doc("groupSignals", "Add signals to a triage case").Takes(api.TriageSignals{}).Gives(200, api.TriageCase{}),
			core.Post("/api/v1/cases/{id}/assess", "triage.assess", c.postTriageAssess).
				Doc("assessCase", "Assess a triage case: severity, owner and what it means").Takes(api.TriageAssessment{}).Gives(200, api.TriageCase{}),
			core.Post("/api/v1/cases/{id}/close", "triage.close", c.postTriageClose).
				Doc("closeCase", "Close a triage case with a reason").Takes(api.TriageClosing{}).Gives(200, api.TriageCase{}),
			core.Post("/api/v1/cases/{id}/reopen", "triage.reopen", c.postTriageReopen).
				Doc("reopenCase", "Reopen a triage case").Takes(api.Lift{}).Gives(200, api.TriageCase{}),
			core.Post("/api/v1/cases/{id}/join", "triage.join", c.postTriageJoin).
				Doc("joinCase", "Add a triage case to an incident").Takes(api.TriageJoining{}).Gives(200, api.TriageCase{}),
			core.Get("/api/v1/tasks", "incident.read", c.getTasks).
				Doc("listTasks", "List the open tasks of all incidents that are not closed, the first due first").
				Query("id", "list the tasks with this id instead, also done ones and those of closed incidents and exercises").Gives(200, api.TaskList{}),
			core.PostBody("/api/v1/incidents", "incident.open", c.postIncident).
				Doc("openIncident", "Open an incident, from triage cases or directly").Gives(201, api.Incident{}),
			core.Get("/api/v1/incidents", "incident.read", c.getIncidents).
				Doc("listIncidents", "List incidents, newest first. Exercises are left out unless kind asks for them").
				Query("status", "only in this status", "open", "investigating", "contained", "recovering", "resolved", "closed", "reopened").
				Query("severity", "only of this severity", "SEV-1", "SEV-2", "SEV-3", "SEV-4").Query("kind", "default: incident", "incident", "exercise", "all").
				Query("model", "only about this model").Query("org", "only about this organisation").Query("commander", "only with this commander").
				Query("near_miss", "true: only near misses; false: none", "true", "false").Query("open", "true: no closed ones; false: only closed ones", "true", "false").
				Query("q", "words that the title, the subject or a similar field contains").
				Query("in", "texts: also search the timeline for an entry that contains all words of q. One page searches a limited number of entries, newest incidents first, so it can be empty and still have an after", "headers", "texts").
				Query("after", "the after of the previous page").Number("limit", "page size, default 50", 1, 500).Gives(200, api.IncidentList{}),
			core.Get("/api/v1/log", "event.read", c.getLog).
				Doc("getLog", "List who did what, newest first").
				Query("q", "words that the text, the operator's name or the type contains").
				Query("actor", "only by this operator, by name or id; includes the commands that they asked for and others approved").Query("type", "only entries of this type, or group of types: correction.lifted, or correction").
				Query("since", "only since this time").Query("after", "the next of the previous page").Number("limit", "page size, default 100", 1, 500).Gives(200, api.Log{}),
			core.Get("/api/v1/near-misses", "incident.read", c.getNearMisses).
				Doc("listNearMisses", "List near misses by pattern").Gives(200, api.NearMissList{}),
			core.Get("/api/v1/incidents/{id}", "incident.read", c.getIncident).
				Doc("getIncident", "Get an incident").Gives(200, api.Incident{}),
			core.Get("/api/v1/incidents/{id}/timeline", "incident.read", c.getTimeline).
				Doc("getTimeline", "Get an incident's timeline: the ledger entries about it").Number("after", "the first entries after this one", 0, 0).
				Number("before", "the last entries before this one", 0, 0).Number("limit", "page size, default 100", 1, 500).Gives(200, api.TimelinePage{}),
			core.Get("/api/v1/incidents/{id}/export", "ledger.read_entries", c.getExtract).
				Doc("exportIncident", "Export the ledger entries of an incident, each with its proof, for andon ledger verify --export. Personal values and files are left out").
				Gives(200, openapi.Raw{Type: "application/x-ndjson"}, "Entries and proofs, one a line"),
			core.PostBody("/api/v1/incidents/{id}/notes", "incident.note", c.postNote).
				Doc("addNote", "Add a note").Gives(200, api.Incident{}),
			changing(core.PostBody("/api/v1/incidents/{id}/status", "incident.status", incidentPost(c, c.sinceContained))).
				Doc("setStatus", "Change an incident's status").Gives(200, api.Incident{}),
			changing(core.PostBody("/api/v1/incidents/{id}/severity", "incident.severity", incidentPost[incident.SeverityChange](c))).
				Doc("setSeverity", "Add facts about harm, or set the severity").Gives(200, api.Incident{}),
			changing(core.PostBody("/api/v1/incidents/{id}/roles", "incident.role", incidentPost(c, checkRole))).
				Doc("setRole", "Give an operator a role in the incident, or end it. A new commander replaces the old one").Gives(200, api.Incident{}),
			changing(core.PostBody("/api/v1/incidents/{id}/times", "incident.time", incidentPost[incident.TimeChange](c))).
				Doc("setTime", "Set one of the incident's times").Gives(200, api.Incident{}),
			changing(core.PostBody("/api/v1/incidents/{id}/hypotheses", "incident.hypothesis", incidentPost[incident.HypothesisChange](c))).
				Doc("setHypothesis", "Add or change a hypothesis").Gives(200, api.Incident{}),
			changing(core.PostBody("/api/v1/incidents/{id}/tasks", "incident.task", incidentPost(c, checkTask))).
				Doc("setTask", "Add or change a task").Gives(200, api.Incident{}),
			changing(core.PostBody("/api/v1/incidents/{id}/describe", "incident.describe", incidentPost(c, checkDescribed))).
				Doc("describeIncident", "Change the title or the subject, or add corrections that were made before").Gives(200, api.Incident{}),
			changing(core.PostBody("/api/v1/incidents/{id}/near-miss", "incident.near_miss", incidentPost[incident.NearMiss](c))).
				Doc("setNearMiss", "Mark as a near miss, with the reason why there was no harm").Gives(200, api.Incident{}),
			changing(core.PostBody("/api/v1/incidents/{id}/marking", "incident.mark", incidentPost(c, checkMarking))).
				Doc("setMarking", "Set who may see the incident or one of its entries").Gives(200, api.Incident{}),
			changing(core.PostBody("/api/v1/incidents/{id}/close", "incident.close", incidentPost(c, checkClose))).
				Doc("closeIncident", "Close an incident with a reason").Gives(200, api.Incident{}),
			changing(core.PostBody("/api/v1/incidents/{id}/reopen", "incident.reopen", incidentPost(c, checkReopen))).
				Doc("reopenIncident", "Reopen an incident").Gives(200, api.Incident{}),
			core.PostBody("/api/v1/incidents/{id}/merge", "incident.merge", c.postMerge).
				Doc("mergeIncident", "Merge an incident into another. Both keep their history").Gives(200, api.Incident{}),
			core.PostBody("/api/v1/incidents/{id}/split", "incident.split", c.postSplit).
				Doc("splitIncident", "Split a part off into a new incident").Gives(201, api.Incident{}),
			core.Post("/api/v1/incidents/{id}/attachments", state.AttachCommand, c.postAttachment).
				Doc("attachFile", "Attach a file. The body has its bytes, and Content-Type its media type, which is checked against the content").
				With(openapi.Param{Name: "name", In: "query", Text: "file name without a path", Required: true}).Query("text", "description").
				Query("tlp", "marking of the file", "RED", "AMBER+STRICT", "AMBER", "GREEN", "CLEAR").Query("operators", "operators who may see it, separated by commas").
				Query("teams", "teams who may see it, separated by commas").Query("roles", "roles that may see it, separated by commas").Takes(openapi.Raw{Type: "application/octet-stream", Binary: true}).Gives(200, api.Incident{}),
			core.Get("/api/v1/incidents/{id}/attachments/{attachment}", "incident.read", c.getAttachment).
				Doc("getAttachment", "Download an attachment").Gives(200, openapi.Raw{Type: "application/octet-stream", Binary: true}),
			core.Delete("/api/v1/incidents/{id}/attachments/{attachment}", "incident.detach", c.deleteAttachment).
				Doc("removeAttachment", "Delete an attachment permanently. The ledger keeps that it existed").
				Reason(true).Gives(200, api.Incident{}),
		},
	}
}
