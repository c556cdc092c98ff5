package ops

import "andon/api"

// The evidence of cases and changes.

var ReadCaseExcerpt = declare[api.CaseExcerptRead, api.Excerpt](Spec{
	Route:   "POST /cases/{id}/transcript",
	ID:      "readCaseExcerpt",
	Summary: "Read the matched tool calls or the changed lines of an open case, subject to the approval rules for transcripts",
	Details: "This needs no incident, and returns nothing else of a transcript. If approval is required, send the request again " +
		"after it is given. One approval covers you and the case for 24 hours. The audit log records each read, without any text.",
	Permission:       MayReadTranscripts,
	Returns:          "The calls or the lines",
	MayNeedApprovals: true,
})

var GetOutageImpact = declare[None, api.OutageImpact](Spec{
	Route:      "GET /cases/{id}/impact",
	ID:         "getOutageImpact",
	Summary:    "Count the errors and the affected customers of a case about an outage",
	Permission: mayExplainRequests,
})

var ReadChangedLines = declare[api.ChangedLinesRead, api.Excerpt](Spec{
	Route:            "POST /changes/{id}/transcript",
	ID:               "readChangedLines",
	Summary:          "Read the changed lines of a system prompt, subject to the approval rules for transcripts",
	Details:          "The lines come from the gateways' memory. The audit log records each read, without any text.",
	Permission:       MayReadTranscripts,
	Returns:          "The lines",
	MayNeedApprovals: true,
})
