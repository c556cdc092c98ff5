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
				Doc("takeEvidence", "Take a snapshot of the current state, and seal it in the ledger").Takes(api.NewEvidence{}).
				Gives(201, api.EvidenceView{}, "The evidence"),
			core.Get("/api/v1/evidence", "evidence.read", c.getEvidences).
				Doc("listEvidence", "List evidence, oldest first").Query("incident", "only of this incident").
				Query("state", "only in this state", evidenceStates...).Query("after", "continue after this id").Number("limit", "page size, default 100", 1, 500).
				Gives(200, api.EvidenceList{}),
			core.Get("/api/v1/evidence/{id}", "evidence.read", c.getEvidence).
				Doc("getEvidence", "Get an evidence without its document").Gives(200, api.EvidenceView{}, "The evidence"),
			core.Get("/api/v1/evidence/{id}/content", "evidence.read", c.getEvidenceContent).
				Doc("getEvidenceContent", "Get the document of an evidence, byte for byte as it was sealed. It may contain texts of callers").
				Gives(200, map[string]any{}, "Canonical JSON (RFC 8785); its SHA-256 is in the ledger"),
			core.Get("/api/v1/evidence/{id}/proof", "evidence.read", c.getEvidenceProof).
				Doc("getEvidenceProof", "Get the ledger entry that sealed an evidence, with its proof, to verify it independently").
				Gives(200, api.EvidenceProof{}, "The entry and its proof"),
		},
		Clock: c.evidenceClock,
		Jobs:  []core.Job{{Name: "evidence", Run: c.keepEvidence}},
	}
}
