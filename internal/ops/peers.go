package ops

import (
	"net/http"

	"andon/api"
)

// Warnings exchanged with peers.

// MaxListedBundles is the largest page of bundles.
const MaxListedBundles = 500

var mayReadPeers = allow("peer.read", Readers)

var bundleID = inPath("id", "ID of the bundle, such as x-1")

var ListPeers = declare[None, api.PeerList](Spec{
	Route:      "GET /peers",
	ID:         "listPeers",
	Summary:    "List the peers in the plan, and get this installation's public key",
	Permission: mayReadPlan,
})

var ListPeerBundles = declare[None, api.PeerBundleList](Spec{
	Route:      "GET /peers/bundles",
	ID:         "listPeerBundles",
	Summary:    "List sent and received bundles without their contents, newest first",
	Permission: mayReadPeers,
	Params:     []Param{nextCursor, number("limit", "page size, default 500", 1, MaxListedBundles)},
})

var SendPeerBundle = declare[api.NewPeerBundle, api.PeerBundle](Spec{
	Route:            "POST /peers/bundles",
	ID:               "sendPeerBundle",
	Summary:          "Send a signed warning to a peer",
	Permission:       allow("peer.send", Deciders|reporters),
	Status:           http.StatusCreated,
	MayNeedApprovals: true,
})

var GetPeerBundle = declare[None, api.PeerBundle](Spec{
	Route:      "GET /peers/bundles/{id}",
	ID:         "getPeerBundle",
	Summary:    "Get a bundle with its contents",
	Permission: mayReadPeers,
	Params:     []Param{bundleID},
})

var ExportPeerBundle = declare[None, JSON](Spec{
	Route:      "GET /peers/bundles/{id}/envelope",
	ID:         "exportPeerBundle",
	Summary:    "Get the latest version of a bundle as a signed file",
	Permission: mayReadPeers,
	Params:     []Param{bundleID},
	Returns:    "A DSSE envelope with a STIX 2.1 bundle",
})

var ImportPeerBundle = declare[JSON, api.PeerBundle](Spec{
	Route:      "POST /peers/import",
	ID:         "importPeerBundle",
	Summary:    "Import a peer's DSSE envelope of at most 1 MiB",
	Permission: allow("peer.import", Actors),
	Status:     http.StatusCreated,
	Responses: []Response{
		{Status: http.StatusOK, Body: api.PeerBundle{}, Text: "This version or a later one was already received"},
	},
})

var ApplyPeerBundle = declare[api.PeerApplication, api.Correction](Spec{
	Route:      "POST /peers/bundles/{id}/apply",
	ID:         "applyPeerBundle",
	Summary:    "Apply the correction that a received bundle advises",
	Permission: mayCreateCorrections,
	Command:    "peer.apply",
	Params: []Param{
		bundleID,
		{Name: "Idempotency-Key", In: "header", Text: "repeated requests with the same key and body create only one correction", Max: 255},
		flag("break_glass", "true: skip the required approvals in an emergency, as for any correction"),
	},
	Status: http.StatusCreated,
})

var RevokePeerBundle = declare[api.PeerRevocation, api.PeerBundle](Spec{
	Route:      "POST /peers/bundles/{id}/revoke",
	ID:         "revokePeerBundle",
	Summary:    "Revoke a sent bundle",
	Permission: allow("peer.revoke", Actors|reporters),
	Params:     []Param{bundleID},
})
