package ops

import (
	"andon/api"
	"andon/authority"
)

// Gateways, with their models and monitors.

var mayReadGateways = allow("point.read", authority.All)

var ListPoints = declare[None, api.PointList](Spec{
	Route:      "GET /points",
	ID:         "listPoints",
	Summary:    "List the gateways",
	Permission: mayReadGateways,
})

var RemovePoint = declare[None, None](Spec{
	Route:      "DELETE /points/{name}",
	ID:         "removePoint",
	Summary:    "Delete a retired gateway from the list of gateways",
	Details:    "Stop the gateway first. A running gateway cannot be deleted.",
	Permission: allow("point.remove", Administrators),
	Params:     []Param{gatewayName},
	Returns:    "The gateway was deleted",
})

var ListModels = declare[None, api.ModelList](Spec{
	Route:      "GET /models",
	ID:         "listModels",
	Summary:    "List the models that corrections can apply to",
	Permission: allow("model.read", authority.All),
})

var PlanFailover = declare[api.FailoverPlanRequest, api.FailoverPlan](Spec{
	Route:      "POST /failovers/plan",
	ID:         "planFailover",
	Summary:    "Choose a fallback for each model of an upstream",
	Details:    "This changes nothing. To carry out the plan, create one failover for each move.",
	Permission: ListModels.Spec.Permission,
	ReadOnly:   true,
})

var RetryModel = declare[None, api.ModelRetry](Spec{
	Route:      "POST /models/{name}/retry",
	ID:         "retryModel",
	Summary:    "End a model's failover on every gateway",
	Details:    "If the provider still fails, gateways fail over again.",
	Permission: allow("model.retry", Actors),
	Params:     []Param{inPath("name", "name of the model")},
	Returns:    "The gateways that were in a failover",
})

var ListMonitors = declare[None, api.MonitorList](Spec{
	Route:      "GET /monitors",
	ID:         "listMonitors",
	Summary:    "List monitors, which score a sample of requests in the background",
	Permission: mayReadGateways,
})

var GetMonitor = declare[None, api.Monitor](Spec{
	Route:      "GET /monitors/{name}",
	ID:         "getMonitor",
	Summary:    "Get a monitor",
	Permission: mayReadGateways,
	Params:     []Param{inPath("name", "The name of the monitor's detector")},
})
