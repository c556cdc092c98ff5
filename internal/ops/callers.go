package ops

import (
	"net/http"

	"andon/api"
	"andon/authority"
	"andon/order"
)

// API keys, applications, agent sessions and background jobs.

var mayReadKeys = allow("key.read", authority.All)

var (
	callersCorrectionID = inPath("id", "The ID of the correction")
	callerOrgFilter     = query("org", "Return only sessions of this organization")
	keyID               = inPath("id", "The ID of the API key")
	appName             = inPath("name", "The name of the application")
)

var ListAgentSessions = declare[None, api.AgentList](Spec{
	Route:      "GET /agents",
	ID:         "listAgentSessions",
	Summary:    "List top-level agent sessions, most recently active first",
	Permission: mayExplainRequests,
	Params: []Param{
		callerOrgFilter,
		query("key", "Return only sessions of the API key with this ID"),
		number("limit", "The maximum number of sessions to return (default 50)", 1, 500),
		flag("dangerous", "Return only sessions, also subsessions, that are not stopped and whose client received a tool call that matched built-in patterns in the last hour"),
		flag("brief", "Leave out the steps, spend and tools, so that no gateway is asked"),
	},
})

var GetAgentSession = declare[None, api.AgentTree](Spec{
	Route:      "GET /agents/{id}",
	ID:         "getAgentSession",
	Summary:    "Get an agent session and all sessions that it started",
	Permission: mayExplainRequests,
	Params: []Param{
		inPath("id", "The ID of the agent session"),
		callerOrgFilter,
		flag("matched", "List only the requests with a tool call that matched built-in patterns in the timeline"),
		flag("fold", "List only the newest of several requests in a row with the same tool calls, and count them in its field folded"),
		number("limit", "The maximum number of requests in the timeline (default 100)", 1, 500),
	},
})

var ExplainCaller = declare[None, api.Explanation](Spec{
	Route:   "GET /explain",
	ID:      "explainCaller",
	Summary: "Explain how the active corrections affect a caller on each model",
	Details: "Andon adds what it knows from the caller's API keys to the values that you give. If the result depends " +
		"on other values, the response names them.",
	Permission: mayReadCorrections,
	Params: []Param{
		query("org", "the caller's organization"),
		query("user", "end user"),
		query("key", "ID of the caller's API key"),
		query("tier", "tier"),
		query("surface", "surface"),
		query("session", "ID of an agent session"),
		query("ip", "address"),
		query("country", "two-letter country code"),
		{Name: "attribute", In: "query", Text: "verified attribute, name=value", Many: true},
		{Name: "use_case", In: "query", Text: "use case that the requests declare", Many: true},
		{Name: "model", In: "query", Text: "model; default: all", Many: true},
	},
})

var UnlinkCorrection = declare[api.Unlink, api.Correction](Spec{
	Route:            "POST /corrections/{id}/unlink",
	ID:               "unlinkCorrection",
	Summary:          "Permanently remove a link that extends a block to another account",
	Permission:       allow("correction.unlink", Actors),
	Params:           []Param{callersCorrectionID},
	AcceptsWait:      true,
	MayNeedApprovals: true,
})

var AcknowledgeCorrection = declare[api.OnBehalf, order.Receipt](Spec{
	Route:            "POST /corrections/{id}/acknowledge",
	ID:               "acknowledgeCorrection",
	Summary:          "Record an acknowledgement on behalf of a caller",
	Permission:       allow("correction.acknowledge", Actors),
	Params:           []Param{callersCorrectionID},
	AcceptsWait:      true,
	Status:           http.StatusCreated,
	Returns:          "The receipt. If the caller had already acknowledged the correction, this is the original receipt",
	MayNeedApprovals: true,
})

var ListAcknowledgements = declare[None, api.Acknowledgements](Spec{
	Route:      "GET /corrections/{id}/acknowledgements",
	ID:         "listAcknowledgements",
	Summary:    "List who has acknowledged a correction and who has not",
	Permission: mayReadCorrections,
	Params:     []Param{callersCorrectionID},
	Returns:    "The acknowledgements, and the callers that have not acknowledged yet",
})

var CreateKey = declare[api.NewKey, api.Key](Spec{
	Route:       "POST /keys",
	ID:          "createKey",
	Summary:     "Create an API key for a caller. The secret is shown only once",
	Permission:  mayCreateKeys,
	AcceptsWait: true,
	Status:      http.StatusCreated,
	Returns:     "The API key, with its secret",
})

var ListKeys = declare[None, api.KeyList](Spec{
	Route:      "GET /keys",
	ID:         "listKeys",
	Summary:    "List callers' API keys, without their secrets",
	Permission: mayReadKeys,
	Params:     []Param{text("org", "only the keys of this organization", 10_000)},
})

// RotateKey needs the permission to create keys, because its caller gets a working secret.
var RotateKey = declare[api.KeyRotation, api.Key](Spec{
	Route:       "POST /keys/{id}/rotate",
	ID:          "rotateKey",
	Summary:     "Give an API key a new secret, which is shown only once",
	Details:     "The key keeps its ID, so its restrictions, budgets and history stay. Without an overlap, the old secret and its running requests end at once.",
	Permission:  mayCreateKeys,
	Params:      []Param{keyID},
	AcceptsWait: true,
	Returns:     "The API key, with its new secret",
})

var GetKey = declare[None, api.Key](Spec{
	Route:      "GET /keys/{id}",
	ID:         "getKey",
	Summary:    "Get an API key without its secret, and the gateways that have applied its latest change",
	Permission: mayReadKeys,
	Params:     []Param{keyID},
	Returns:    "The API key",
})

var RevokeKey = declare[None, api.Key](Spec{
	Route:      "DELETE /keys/{id}",
	ID:         "revokeKey",
	Summary:    "Revoke an API key",
	Details:    "If you name the key by a secret that a rotation has replaced, only that secret ends.",
	Permission: allow("key.revoke", Actors),
	Params: []Param{
		keyID,
		optionalReason,
		query("incident", "The incident that the revocation contains. The key may be revoked already"),
		flag("old_secret", "end only the secret that a rotation with an overlap has left working"),
	},
	AcceptsWait: true,
})

var ListApps = declare[None, api.AppList](Spec{
	Route:      "GET /apps",
	ID:         "listApps",
	Summary:    "List registered applications with their use cases",
	Permission: allow("app.read", authority.All),
})

var RegisterApp = declare[api.NewApp, api.App](Spec{
	Route:            "PUT /apps/{name}",
	ID:               "registerApp",
	Summary:          "Register an application with its use cases",
	Details:          "The use cases apply to every API key with the attribute app=NAME, including keys that you create later.",
	Permission:       allow("app.register", Administrators),
	Params:           []Param{appName},
	AcceptsWait:      true,
	Returns:          "The application",
	MayNeedApprovals: true,
})

var RemoveApp = declare[None, None](Spec{
	Route:            "DELETE /apps/{name}",
	ID:               "removeApp",
	Summary:          "Delete an application's registration. Its API keys remain valid",
	Permission:       allow("app.remove", Administrators),
	Params:           []Param{appName, requiredReason},
	AcceptsWait:      true,
	Returns:          "The registration was removed",
	MayNeedApprovals: true,
})

var ListWorks = declare[None, api.WorkList](Spec{
	Route:   "GET /works",
	ID:      "listWorks",
	Summary: "List background jobs and stored data at providers",
	Details: "Lists the batches, files, fine-tuning jobs and responses that gateways have reported. If a correction " +
		"cancels a job, the stop field has the outcome.",
	Permission: allow("work.read", authority.All),
	Params: []Param{
		query("model", "Return only jobs that may use this model"),
		query("state", "Return only jobs in this state: running, cancelling, cancelled, ended or kept"),
		query("kind", "Return only jobs of this kind, such as batch, file, fine_tuning_job or background_response"),
		query("org", "Return only jobs that this organization started"),
		query("correction", "Return only jobs that this correction cancels"),
		number("limit", "The maximum number of jobs to return, 1 to 1000 (default 100)", 0, 0),
	},
	OwnQuery: true,
	Returns:  "The jobs, newest first, and their total number",
})

var ListDependants = declare[None, api.DependantList](Spec{
	Route:      "GET /dependants",
	ID:         "listDependants",
	Summary:    "List the dependent systems in the current plan, with the corrections that affect them now",
	Permission: mayReadTerms,
})

var GetCorrectionPolicy = declare[None, api.CorrectionPolicy](Spec{
	Route: "GET /correction-policy",
	ID:    "getCorrectionPolicy",
	Summary: "Get the terms that tell callers what to expect from corrections. With a caller's API key as the bearer " +
		"token, the response includes that customer's own terms",
	Open:    true,
	Returns: "The terms for callers",
})

var mayCreateKeys = allow("key.create", Administrators)
