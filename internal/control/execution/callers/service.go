// Package callers manages what is known about callers of the models: their keys and
// applications, linked accounts, dependent systems, terms, requests that wait for a person,
// and background jobs.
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
	holds   holds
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
				Doc("unlinkCorrection", "Remove a link to another account permanently").In("id", "of the correction").Gives(200, api.Correction{}).
				MayWait(),
			core.PostBody("/api/v1/corrections/{id}/acknowledge", "correction.acknowledge", c.postAcknowledge).
				Doc("acknowledgeCorrection", "Record an acknowledgement on behalf of a caller").In("id", "of the correction").
				Gives(201, order.Receipt{}, "The receipt, or the first one if the caller had already acknowledged").MayWait(),
			core.Get("/api/v1/corrections/{id}/acknowledgements", "correction.read", c.getAcknowledgements).
				Doc("listAcknowledgements", "List who has acknowledged a correction and who has not").In("id", "of the correction").Gives(200, api.Acknowledgements{}, "The acknowledgements, and the callers without one"),
			core.PostBody("/api/v1/keys", "key.create", c.postKey).
				Doc("createKey", "Create a key for a caller. Its secret is only shown once").Gives(201, api.Key{}, "The key, with its secret"),
			core.Get("/api/v1/keys", "key.read", c.getKeys).
				Doc("listKeys", "List callers' keys, without secrets").Gives(200, api.KeyList{}),
			core.Get("/api/v1/keys/{id}", "key.read", c.getKey).
				Doc("getKey", "Get a caller's key, without its secret, and the gateways that enforce its last change").In("id", "of the key").
				Gives(200, api.Key{}, "The key"),
			core.Delete("/api/v1/keys/{id}", "key.revoke", c.deleteKey).
				Doc("revokeKey", "Revoke a key").In("id", "of the key").Reason(false).Gives(200, api.Key{}),
			core.Get("/api/v1/apps", "app.read", c.getApps).
				Doc("listApps", "List registered applications with their use cases").Gives(200, api.AppList{}),
			core.PutBody("/api/v1/apps/{name}", "app.register", c.putApp).
				Doc("registerApp", "Register an application with its use cases", "They apply to every key with the attribute app=NAME, including future ones, as if the key had them.").
				In("name", "of the application").Gives(200, api.App{}, "The application").MayWait(),
			core.Delete("/api/v1/apps/{name}", "app.remove", c.deleteApp).
				Doc("removeApp", "Remove the registration of an application. Its keys stay").In("name", "of the application").
				Reason(true).Gives(204, nil, "The registration was removed").MayWait(),
			core.Get("/api/v1/works", "work.read", c.getWorks).OwnQuery().
				Doc("listWorks", "List background jobs and stored data at providers", "Batches, files, fine-tuning jobs and responses, as the live gateways report them. If a correction cancels a job, stop has the outcome.").
				Query("model", "only those that may use this model").Query("state", "only in this state: running, cancelling, cancelled, ended or kept").
				Query("kind", "only of this kind: batch, file, fine_tuning_job, background_response, …").Query("org", "only those started by this organisation").Query("correction", "only those that this correction cancels").
				Number("limit", "largest number listed, newest first, 1 to 1000, default 100", 0, 0).Gives(200, api.WorkList{}, "The newest ones and the total"),
			core.Get("/api/v1/holds", "hold.read", c.getHolds).
				Doc("listHolds", "List requests that a filter holds until an operator decides", "They wait at their gateway for at most two minutes, and are then refused. Their content is not stored.").
				Gives(200, api.HoldList{}, "The requests, longest waiting first"),
			core.PostBody("/api/v1/holds/{id}/release", "hold.decide", c.postRelease).
				Doc("releaseHold", "Let a held request through").In("id", "of the held request").
				Gives(204, nil, "The decision is in the ledger and was sent to the gateway"),
			core.PostBody("/api/v1/holds/{id}/reject", "hold.decide", c.postReject).
				Doc("rejectHold", "Refuse a held request").In("id", "of the held request").Gives(204, nil, "The decision is in the ledger and was sent to the gateway"),
			core.Get("/api/v1/dependants", "dependant.read", c.getDependants).
				Doc("listDependants", "List the dependent systems in the current plan, with the corrections that affect them now").Gives(200, api.DependantList{}),
			core.OpenGet("/api/v1/correction-policy", c.getPolicy).
				Doc("getCorrectionPolicy", "Get what callers can rely on when corrections are applied. With a caller's key as bearer token, also what applies to that customer").
				Gives(200, api.CorrectionPolicy{}, "The policy"),
		},
		Actions: map[string]core.Action{
			"unlink":      core.TypedAction(c.doUnlink),
			"acknowledge": core.TypedAction(c.doAcknowledge),
			"app":         core.TypedAction(c.doApp),
		},
		Bus: map[string]func(bus.Msg){
			order.SubjectHold:        c.onHold,
			order.SubjectWorkChanged: c.onWorks,
			order.SubjectLinked:      c.onLinked,
			order.SubjectAcknowledge: c.onAcknowledge,
		},
	}
}
