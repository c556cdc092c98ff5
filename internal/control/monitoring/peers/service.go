// Package peers exchanges signed warnings with the peers in the plan.
//
// Nothing leaves before it is approved, and a received bundle restricts nothing unless an operator applies its advice.
// Bundles are verified, parsed, signed and stored outside the command lock, and the ledger gets only small headers.
package peers

import (
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"andon/api"
	"andon/api/openapi"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/monitoring/casework"
	"andon/internal/domain/execution/delivery"
	"andon/internal/domain/execution/delivery/channel"
	"andon/internal/domain/execution/delivery/egress"
	"andon/internal/domain/monitoring/advisory"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	correct *correct.Service
	inbox   *casework.Inbox
	client  *http.Client
	outbox  atomic.Pointer[delivery.Outbox] // nil until a bundle is queued or a failure is read

	uploads   chan struct{} // has an element for each request to the inbox
	receiving sync.Mutex    // held while an envelope is verified and stored, so that a flood takes one core

	opening sync.Mutex // guards storage, and the opening of the outbox
	storage *storage
}

// New returns the service.
func New(c *core.Core, correct *correct.Service, inbox *casework.Inbox) *Service {
	return &Service{Core: c, correct: correct, inbox: inbox, uploads: make(chan struct{}, maxUploads),
		client: egress.Policy{Private: c.Cfg.Notices.Private}.Client(channel.Timeout)}
}

// Module returns the package's routes and jobs. The inbox has another listener, and is not among them.
func (c *Service) Module() core.Module {
	const id = "ID of the bundle, such as x-1"
	envelope := map[string]any{}
	return core.Module{
		Routes: []core.Route{
			core.Get("/api/v1/peers", "plan.read", c.getPeers).
				Doc("listPeers", "List the peers in the plan, and get this installation's public key").Gives(200, api.PeerList{}),
			core.Get("/api/v1/peers/bundles", "peer.read", c.getBundles).
				Doc("listPeerBundles", "List sent and received bundles without their contents, newest first").
				Query("after", "page cursor: the next value from the previous page").Number("limit", "page size, default 500", 1, maxPage).Gives(200, api.PeerBundleList{}),
			core.PostBody("/api/v1/peers/bundles", "peer.send", c.postBundle).
				Doc("sendPeerBundle", "Send a signed warning to a peer").Gives(201, api.PeerBundle{}).MayWait(),
			core.Get("/api/v1/peers/bundles/{id}", "peer.read", c.getBundle).
				Doc("getPeerBundle", "Get a bundle with its contents").In("id", id).Gives(200, api.PeerBundle{}),
			core.Get("/api/v1/peers/bundles/{id}/envelope", "peer.read", c.getEnvelope).
				Doc("exportPeerBundle", "Get the latest version of a bundle as a signed file").In("id", id).Gives(200, envelope, "A DSSE envelope with a STIX 2.1 bundle"),
			core.Post("/api/v1/peers/import", "peer.import", c.postImport).
				Doc("importPeerBundle", "Import a peer's DSSE envelope of at most 1 MiB").Takes(envelope).
				Gives(201, api.PeerBundle{}).Gives(200, api.PeerBundle{}, "This version or a later one was already received"),
			core.PostBody("/api/v1/peers/bundles/{id}/apply", "peer.apply", c.postApply).For("correction.create").
				Doc("applyPeerBundle", "Apply the correction that a received bundle advises").In("id", id).
				With(openapi.Param{Name: "Idempotency-Key", In: "header", Text: "repeated requests with the same key and body create only one correction", Max: 255}).
				Flag("break_glass", "true: skip the required approvals in an emergency, as for any correction").Gives(201, api.Correction{}),
			core.PostBody("/api/v1/peers/bundles/{id}/revoke", "peer.revoke", c.postRevoke).
				Doc("revokePeerBundle", "Revoke a sent bundle").In("id", id).Gives(200, api.PeerBundle{}),
		},
		Actions: map[string]core.Action{advisory.Act: core.TypedAction(draftSending)},
		Jobs: []core.Job{
			{Name: "delivery of bundles", Run: c.runDeliveries},
			{Name: "removal of unused bundles", Run: func(ctx context.Context) { core.Every(ctx, time.Hour, c.sweepFiles) }},
		},
	}
}

// logFault logs a fault of background work, unless it was logged lately.
func (c *Service) logFault(text string, err error) {
	if err != nil && c.Lifetime.Err() == nil && c.Complaints.First(text) {
		c.Log.Warn(text, "error", err)
	}
}
