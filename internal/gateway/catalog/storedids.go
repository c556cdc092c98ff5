package catalog

import (
	"andon/internal/gateway/sealedid"
	"andon/internal/gateway/settings"
	"andon/internal/lib/slicesx"
)

// newAccount returns the stand-in for a model in the requests that go to an upstream's account.
func (k *Catalog) newAccount(e *Endpoint) *Model {
	account := settings.Model{Upstream: e.Name, OnStale: settings.Hold}
	return &Model{Model: account, Catalog: k, Endpoint: e, Wire: e.Wire, IsAccount: true}
}

// SharesIDs reports whether the operator has turned sealed IDs off for the upstream.
func (e *Endpoint) SharesIDs() bool { return e.SealIDs != nil && !*e.SealIDs }

// listServing returns the upstreams that have the routes for an API's stored objects, in their configured order.
func (k *Catalog) listServing(api string) (endpoints []*Endpoint) {
	for _, u := range k.Settings.Upstreams {
		if (u.Wire == api || u.Wire == "all") && !u.ChatOnly {
			endpoints = append(endpoints, k.Endpoints[u.Name])
		}
	}
	return endpoints
}

// ListSharingIDs returns the upstreams of an API whose callers may fetch any stored response by its ID.
func (k *Catalog) ListSharingIDs(api string) []*Endpoint {
	return slicesx.Filter(k.listServing(api), func(e *Endpoint) bool { return e.SharesIDs() && e.Account != "refuse" })
}

// FindHolder returns the account of the upstream that a sealed ID names. If that upstream was renamed or removed, it
// returns the first one of the API. That account has no upstream if Envoy chooses the provider.
func (k *Catalog) FindHolder(api string, holder sealedid.Upstream) *Model {
	endpoints := k.listServing(api)
	for _, e := range endpoints {
		if e.Hash == holder {
			return e.OwnAccount
		}
	}
	if holder == NoUpstream.Hash || len(endpoints) == 0 {
		return k.newAccount(NoUpstream)
	}
	return endpoints[0].OwnAccount
}
