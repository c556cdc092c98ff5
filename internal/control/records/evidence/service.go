// Package evidence takes snapshots of the system before corrections change it, and seals
// them in the ledger, with proofs. A stop never waits for it.
package evidence

import (
	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/trust"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet    *fleet.Service
	trust    *trust.Service
	Evidence evidenceKeeper
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, trust *trust.Service) *Service {
	return &Service{Core: c, fleet: fleet, trust: trust}
}

// Module returns the package's routes, clock and jobs.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: []core.Route{
			core.Post("/api/v1/evidence", "evidence.take", c.postEvidence).
				Doc("takeEvidence", "Take an evidence snapshot of the current state, and record its hash in the audit log").Takes(api.NewEvidence{}).
				Gives(201, api.EvidenceView{}, "The evidence snapshot"),
			core.Get("/api/v1/evidence", "evidence.read", c.getEvidences).
				Doc("listEvidence", "List evidence snapshots, oldest first").Query("incident", "return only snapshots of this incident").
				Query("state", "return only snapshots in this state", evidenceStates...).Query("after", "start the page after this snapshot ID").Number("limit", "page size, default 100", 1, 500).
				Gives(200, api.EvidenceList{}),
			core.Get("/api/v1/evidence/{id}", "evidence.read", c.getEvidence).
				Doc("getEvidence", "Get the details of an evidence snapshot, without its content").Gives(200, api.EvidenceView{}, "The evidence snapshot"),
			core.Get("/api/v1/evidence/{id}/content", "evidence.read", c.getEvidenceContent).
				Doc("getEvidenceContent", "Download an evidence snapshot exactly as it was recorded. It may contain text from callers").
				Gives(200, map[string]any{}, "Canonical JSON (RFC 8785) whose SHA-256 hash is in the audit log"),
			core.Get("/api/v1/evidence/{id}/proof", "evidence.read", c.getEvidenceProof).
				Doc("getEvidenceProof", "Get the audit log entry and proof with which you can verify an evidence snapshot offline").
				Gives(200, api.EvidenceProof{}, "The audit log entry and its proof"),
		},
		Clock: c.evidenceClock,
		Jobs:  []core.Job{{Name: "evidence", Run: c.keepEvidence}},
	}
}
