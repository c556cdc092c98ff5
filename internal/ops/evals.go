package ops

import (
	"net/http"

	"andon/api"
)

// Evals.

var (
	mayReadEvals = allow("evaluation.read", Readers)
	mayRunEvals  = allow("evaluation.run", Actors)
)

var evalID = inPath("id", "ID or name of the eval")

var AddEvaluation = declare[api.NewEvaluation, api.EvaluationView](Spec{
	Route:   "POST /evaluations",
	ID:      "addEvaluation",
	Summary: "Create an eval for an incident",
	Details: "The eval file becomes an attachment of the incident. It replaces an eval with the same name, unless that " +
		"eval has passed. Replacing a failed eval needs `reason`, and the approvals for lifting the corrections that it gates. " +
		"With `from`, the eval replays recorded requests and can have 8 MiB. The approval " +
		"rules for transcripts then apply. If approval is required, send the request again after it is given.",
	MayNeedApprovals: true,
	Permission:       allow("evaluation.add", Actors),
	Returns:          "The incident already has this eval",
	Responses: []Response{
		{Status: http.StatusCreated, Body: api.EvaluationView{}},
	},
})

var ListEvaluations = declare[None, api.EvaluationList](Spec{
	Route:      "GET /evaluations",
	ID:         "listEvaluations",
	Summary:    "List evals, newest first",
	Permission: mayReadEvals,
	Params:     []Param{query("incident", "list only the evals of this incident"), previousPageCursor, drillPageSize},
})

var GetEvaluation = declare[None, api.EvaluationView](Spec{
	Route:      "GET /evaluations/{id}",
	ID:         "getEvaluation",
	Summary:    "Get an eval with its results and the progress of its current run",
	Permission: mayReadEvals,
	Params:     []Param{evalID},
})

var RunEvaluation = declare[api.RunEvaluation, api.EvaluationView](Spec{
	Route:   "POST /evaluations/{id}/run",
	ID:      "runEvaluation",
	Summary: "Run an eval against the model provider",
	Details: "If corrections restrict the eval's requests, this requests an exception from them. Poll the eval until " +
		"its latest result is no longer queued or running.",
	Permission: mayRunEvals,
	Params: []Param{
		evalID,
		flag("break_glass", "if true, skip the required approvals (break-glass); this sends an alert and is reviewed afterward"),
	},
	Returns:          "The run is queued",
	MayNeedApprovals: true,
})

var StopEvaluation = declare[None, api.EvaluationView](Spec{
	Route:      "POST /evaluations/{id}/stop",
	ID:         "stopEvaluation",
	Summary:    "Stop an eval and end its exception from corrections",
	Details:    "The eval does not run automatically again until an operator runs it.",
	Permission: mayRunEvals,
	Command:    "evaluation.stop",
	Params:     []Param{evalID, optionalReason},
})
