// Package audit lets others verify the ledger: it serves its tiles and checkpoints, has
// gateways and external witnesses cosign them, and raises an alarm if two of them were
// shown different histories.
package audit

import (
	"time"

	"andon/api"
	"andon/api/openapi"
	"andon/internal/control/core"
	"andon/internal/lib/bus"
	"andon/internal/lib/witness"
	"andon/order"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	Seen    witnesses         // has its own lock
	Outside []*witness.Client // each is used by one goroutine
	pace    time.Duration     // between two submissions to a witness

	verification verification
}

// New returns the service.
func New(c *core.Core) *Service {
	return &Service{Core: c, pace: submitPace, verification: verification{asked: make(chan struct{}, 1)}}
}

// Module returns the package's routes, message handlers and jobs.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: []core.Route{
			core.Get("/api/v1/ledger/witnesses", "witness.read", c.getWitnesses).
				Doc("listWitnesses", "List the witnesses that cosign the audit log, with how many entries each has signed and when").Gives(200, api.Witnesses{}, "Gateways and external witnesses"),
			core.Get("/api/v1/ledger/checkpoint", "ledger.read", c.getCheckpoint).
				Doc("getCheckpoint", "Get the signed checkpoint of the audit log, with its cosignatures").
				Number("cosigned", "return the newest checkpoint with at least this many cosignatures", 0, 64).
				Gives(200, openapi.Raw{Type: "text/plain"}, "C2SP tlog-checkpoint"),
			core.Get("/api/v1/ledger/tile/{path...}", "ledger.read", c.getTile).
				Doc("getTile", "Get a tile of the audit log's Merkle tree").In("path", "L/N, L/N.p/W or entries/N; may contain slashes").
				Gives(200, openapi.Raw{Type: "application/octet-stream"}, "C2SP tlog-tiles"),
			core.Get("/api/v1/ledger/entries/{n}", "ledger.read", c.getEntry).
				Doc("getEntry", "Get an audit log entry, or its inclusion proof").In("n", "entry number, starting at 0; add .tlog-proof to get the proof").
				Gives(200, openapi.Raw{Type: "text/plain"}, "The entry as it is hashed, or a C2SP tlog-proof").
				Gives(200, api.Entry{}, "The entry as it is hashed, or a C2SP tlog-proof"),
			core.Post("/api/v1/ledger/verification", "", c.postVerification).For("ledger.read").
				Doc("verifyLedger", "Start verifying the audit log in the background", "The control plane runs the same checks as `andon ledger verify`, and sends an alert if one fails. If a verification is already running, no new one starts.").
				Gives(200, api.LedgerVerification{}),
			core.Get("/api/v1/ledger/verification", "ledger.read", c.getVerification).
				Doc("getLedgerVerification", "Get the result of the last audit log verification, and the progress of the current one").Gives(200, api.LedgerVerification{}),
			core.Get("/api/v1/ledger/export", "ledger.read_entries", c.getExport).
				Doc("exportLedger", "Export the audit log and its checkpoint, without personal data, for offline verification with andon-verify").
				OrFormat("ocsf", "set to ocsf for redacted OCSF 1.8.0 events, which anyone who can read incidents may export", "incident.read", c.getOCSF).
				Number("from", "with format=ocsf, the number of the first entry to export", 0, 0).
				Gives(200, openapi.Raw{Type: "application/x-ndjson"}, "One audit log entry or OCSF event per line"),
		},
		Bus: map[string]func(bus.Msg){
			order.SubjectConsistency: c.onConsistency,
		},
		Jobs: []core.Job{{Name: "witnesses of the ledger", Run: c.keepWitnesses}, {Name: "verification of the ledger", Run: c.verifyWhenAsked},
			{Name: "daily check of the ledger", Run: c.scrubDaily}},
	}
}
