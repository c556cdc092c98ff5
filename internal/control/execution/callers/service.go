// Package callers manages what is known about callers of the models: their keys and
// applications, linked accounts, dependent systems, terms and background jobs.
package callers

import (
	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/preview"
	"andon/internal/control/platform/fleet"
	"andon/internal/lib/bus"
	"andon/order"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet   *fleet.Service
	preview *preview.Service
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, preview *preview.Service) *Service {
	return &Service{Core: c, fleet: fleet, preview: preview}
}

// Module returns the package's routes, actions and message handlers.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: []core.Route{
			core.PostBody("/api/v1/corrections/{id}/unlink", "correction.unlink", c.postUnlink).
				Doc("unlinkCorrection", "Permanently remove a link that extends a block to another account").In("id", "The ID of the correction").Gives(200, api.Correction{}).
				MayWait(),
			core.PostBody("/api/v1/corrections/{id}/acknowledge", "correction.acknowledge", c.postAcknowledge).
				Doc("acknowledgeCorrection", "Record an acknowledgement on behalf of a caller").In("id", "The ID of the correction").
				Gives(201, order.Receipt{}, "The receipt. If the caller had already acknowledged the correction, this is the original receipt").MayWait(),
			core.Get("/api/v1/corrections/{id}/acknowledgements", "correction.read", c.getAcknowledgements).
				Doc("listAcknowledgements", "List who has acknowledged a correction and who has not").In("id", "The ID of the correction").Gives(200, api.Acknowledgements{}, "The acknowledgements, and the callers that have not acknowledged yet"),
			core.PostBody("/api/v1/keys", "key.create", c.postKey).
				Doc("createKey", "Create an API key for a caller. The secret is shown only once").Gives(201, api.Key{}, "The API key, with its secret"),
			core.Get("/api/v1/keys", "key.read", c.getKeys).
				Doc("listKeys", "List callers' API keys, without their secrets").Gives(200, api.KeyList{}),
			core.Get("/api/v1/keys/{id}", "key.read", c.getKey).
				Doc("getKey", "Get an API key without its secret, and the gateways that have applied its latest change").In("id", "The ID of the API key").
				Gives(200, api.Key{}, "The API key"),
			core.Delete("/api/v1/keys/{id}", "key.revoke", c.deleteKey).
				Doc("revokeKey", "Revoke an API key").In("id", "The ID of the API key").Reason(false).
				Query("incident", "The incident that the revocation contains. The key may be revoked already").Gives(200, api.Key{}),
			core.Get("/api/v1/apps", "app.read", c.getApps).
				Doc("listApps", "List registered applications with their use cases").Gives(200, api.AppList{}),
			core.PutBody("/api/v1/apps/{name}", "app.register", c.putApp).
				Doc("registerApp", "Register an application with its use cases", "The use cases apply to every API key with the attribute app=NAME, including keys that you create later.").
				In("name", "The name of the application").Gives(200, api.App{}, "The application").MayWait(),
			core.Delete("/api/v1/apps/{name}", "app.remove", c.deleteApp).
				Doc("removeApp", "Delete an application's registration. Its API keys remain valid").In("name", "The name of the application").
				Reason(true).Gives(204, nil, "The registration was removed").MayWait(),
			core.Get("/api/v1/works", "work.read", c.getWorks).OwnQuery().
				Doc("listWorks", "List background jobs and stored data at providers", "Lists the batches, files, fine-tuning jobs and responses that connected gateways report. If a correction cancels a job, the stop field has the outcome.").
				Query("model", "Return only jobs that may use this model").Query("state", "Return only jobs in this state: running, cancelling, cancelled, ended or kept").
				Query("kind", "Return only jobs of this kind, such as batch, file, fine_tuning_job or background_response").Query("org", "Return only jobs that this organization started").Query("correction", "Return only jobs that this correction cancels").
				Number("limit", "The maximum number of jobs to return, 1 to 1000 (default 100)", 0, 0).Gives(200, api.WorkList{}, "The jobs, newest first, and their total number"),
			core.Get("/api/v1/dependants", "dependant.read", c.getDependants).
				Doc("listDependants", "List the dependent systems in the current plan, with the corrections that affect them now").Gives(200, api.DependantList{}),
			core.OpenGet("/api/v1/correction-policy", c.getPolicy).
				Doc("getCorrectionPolicy", "Get the terms that tell callers what to expect from corrections. With a caller's API key as the bearer token, the response includes that customer's own terms").
				Gives(200, api.CorrectionPolicy{}, "The terms for callers"),
		},
		Actions: map[string]core.Action{
			"unlink":      core.TypedAction(c.doUnlink),
			"acknowledge": core.TypedAction(c.doAcknowledge),
			"app":         core.TypedAction(c.doApp),
		},
		Bus: map[string]func(bus.Msg){
			order.SubjectWorkChanged: c.onWorks,
			order.SubjectLinked:      c.onLinked,
			order.SubjectAcknowledge: c.onAcknowledge,
		},
	}
}
