package ops

import (
	"andon/api"
	"andon/internal/domain/monitoring/report"
)

// Reports from the public.

var ListReports = declare[None, api.ReportList](Spec{
	Route:      "GET /reports",
	ID:         "listReports",
	Summary:    "List reports from the public form without their texts, newest first",
	Permission: mayReadSignals,
	Params: []Param{
		query("status", "only reports with this status", string(report.StatusReceived), string(report.StatusInReview), string(report.StatusClosed)),
		query("case", "only reports in this case"),
		afterCursor,
		pageSize50,
	},
})

var GetReport = declare[None, api.Report](Spec{
	Route:      "GET /reports/{id}",
	ID:         "getReport",
	Summary:    "Get a report with its text and contact",
	Permission: mayReadSignals,
	Params:     []Param{inPath("id", "ID of the report, such as rp-482019375561")},
})
