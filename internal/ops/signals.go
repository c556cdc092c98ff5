package ops

import (
	"net/http"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
)

// Signals, and the formats in which other systems send them.

// NewSignals is one signal, or several in the field Signals.
type NewSignals = newSignals

// newSignals is unexported because the OpenAPI document has always had this name for it.
type newSignals struct {
	incident.SignalSpec
	Signals []JSON `json:"signals,omitempty"`
}

var (
	mayReadSignals = allow("signal.read", Readers)
	maySendSignals = allow("signal.send", Actors|reporters)
)

var signalSince = query("since", "Count signals since this RFC 3339 time (default 30 days ago)")

var ListSignalTypes = declare[None, api.SignalTypeList](Spec{
	Route:      "GET /signals/types",
	ID:         "listSignalTypes",
	Summary:    "List signal types with their senders, fields and counts",
	Permission: mayReadSignals,
	Params:     []Param{signalSince},
})

var ListSignalSources = declare[None, api.SignalSources](Spec{
	Route:      "GET /signals/sources",
	ID:         "listSignalSources",
	Summary:    "List signal sources with their delays and any signals that gateways lost",
	Permission: mayReadSignals,
	Params:     []Param{signalSince},
})

var SendSignal = declare[NewSignals, api.SignalTaken](Spec{
	Route:   "POST /signals",
	ID:      "sendSignal",
	Summary: "Send a signal to be triaged as part of a case",
	Details: "To send up to 10,000 signals at once, use {\"signals\": [{…}, …]}. The response is then 200 with " +
		"{accepted, repeated, refused: [{index, field, detail}]}. Valid signals are accepted even if others are " +
		"refused.",
	Permission: maySendSignals,
	Batch:      true,
	Returns:    "The signal already existed; its count was increased",
	Responses: []Response{
		{Status: http.StatusCreated, Body: api.SignalTaken{}},
	},
})

var ListSignals = declare[None, api.SignalList](Spec{
	Route:   "GET /signals",
	ID:      "listSignals",
	Summary: "List signals, newest first",
	Details: "The list includes signals from the audit log (s-1) and from the signal log (g-1). Signals of the type " +
		"traffic.calls appear only if you ask for that type.",
	Permission: mayReadSignals,
	Params: []Param{
		query("type", "filter by type"),
		query("source", "filter by source"),
		query("case", "filter by case ID"),
		modelFilter,
		orgFilter,
		query("user", "filter by user; signals from gateways use pseudonyms"),
		query("key", "filter by API key ID"),
		query("since", "only signals received after this time, in RFC 3339"),
		exerciseFilter,
		afterCursor,
		pageSize50,
	},
})

var MeasureSignals = declare[None, api.SignalOutcomes](Spec{
	Route:      "GET /signals/outcomes",
	ID:         "measureSignals",
	Summary:    "Get how often each source of signals reported a real problem, excluding exercises",
	Permission: mayReadSignals,
})

var GetSignal = declare[None, api.Signal](Spec{
	Route:      "GET /signals/{id}",
	ID:         "getSignal",
	Summary:    "Get a signal with its text and data",
	Permission: mayReadSignals,
})

var SendAlertmanager = declare[JSON, api.SignalsTaken](Spec{
	Route:   "POST /signals/alertmanager",
	ID:      "sendAlertmanager",
	Summary: "Receive alerts from an Alertmanager webhook",
	Details: "Each firing alert becomes a signal of type alert.firing, which ends when the alert is resolved. In " +
		"Alertmanager, add this URL to webhook_configs and set http_config.authorization.credentials to your " +
		"token. You can also send the token as the Basic authentication password.",
	Permission:   maySendSignals,
	Batch:        true,
	AcceptsBasic: true,
})

var SendPrometheus = declare[[]any, api.SignalsTaken](Spec{
	Route:   "POST /signals/alertmanager/api/v2/alerts",
	ID:      "sendPrometheus",
	Summary: "Receive alerts directly from Prometheus",
	Details: "In Prometheus, add Andon to alerting.alertmanagers with the path_prefix /api/v1/signals/alertmanager. A " +
		"signal ends at its alert's endsAt, unless the alert is sent again. You can also send the token as the " +
		"Basic authentication password.",
	Permission:   maySendSignals,
	Batch:        true,
	AcceptsBasic: true,
})

var SendPagerDuty = declare[JSON, api.PagerDutyAnswer](Spec{
	Route:   "POST /signals/pagerduty",
	ID:      "sendPagerDuty",
	Summary: "Receive an event in the format of PagerDuty's Events API v2",
	Details: "Set routing_key or the X-Routing-Key header to the token of an operator who may send signals. A resolve " +
		"event ends the signal. A trigger event without a dedup_key creates a new signal, and the response " +
		"contains its dedup_key.",
	Open:    true,
	Command: "signal.send",
	Status:  http.StatusAccepted,
})

var EnqueuePagerDuty = declare[JSON, api.PagerDutyAnswer](Spec{
	Route:   "POST /signals/pagerduty/v2/enqueue",
	ID:      "enqueuePagerDuty",
	Summary: "Receive a PagerDuty event at the path that PagerDuty clients append",
	Open:    true,
	Command: "signal.send",
	Status:  http.StatusAccepted,
})

var SendOpenAI = declare[JSON, api.WebhookTaken](Spec{
	Route:   "POST /signals/openai",
	ID:      "sendOpenAI",
	Summary: "Receive a webhook from OpenAI",
	Details: "The webhook must be signed with a secret from control.webhooks.openai. Each safety.* event becomes a " +
		"signal of type provider.enforced.",
	Open:    true,
	Command: "signal.send",
})

var SendAnthropic = declare[JSON, api.WebhookTaken](Spec{
	Route:   "POST /signals/anthropic",
	ID:      "sendAnthropic",
	Summary: "Receive a webhook from Anthropic",
	Details: "The webhook must be signed with a secret from control.webhooks.anthropic. An enforcement action becomes " +
		"a signal of type provider.enforced, which ends when the action is resolved.",
	Open:    true,
	Command: "signal.send",
})

var SendEvaluation = declare[api.Evaluation, api.EvaluationTaken](Spec{
	Route:   "POST /signals/evaluation",
	ID:      "sendEvaluation",
	Summary: "Report the result of an external eval",
	Details: "A result with a score becomes an evaluation.finished signal, which only triggers see. A failure also " +
		"becomes an evaluation.failed signal, which opens a case for triage.",
	Permission: maySendSignals,
})

var SendBeat = declare[None, None](Spec{
	Route:   "POST /signals/beats/{type}",
	ID:      "sendBeat",
	Summary: "Send a heartbeat for a signal source that has nothing to report",
	Details: "A restoration trusts a count of zero signals only if their source has reported recently. Only operators " +
		"listed under signal_senders in the plan can send heartbeats.",
	Permission: maySendSignals,
	Command:    "signal.beat",
	Params:     []Param{inPath("type", "signal type, such as report.customer")},
	Returns:    "The heartbeat is recorded until the control plane restarts",
})
