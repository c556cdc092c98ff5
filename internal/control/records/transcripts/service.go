// Package transcripts reads what gateways have recorded of agents' conversations (gateway/transcript).
//
// Guarantees:
//   - Text leaves the control plane only after Authorize, which applies the rules for the act transcripts and writes
//     the use to the ledger, without any text.
//   - An operator gets no text of the sessions of an incident that is hidden from them.
//   - Questions to gateways are signed, and each goes to one gateway.
//   - A result names every gateway that is missing from it, and every gap that a gateway knows of.
//   - This package stores nothing. Package evidence keeps the transcripts of snapshots, which only a gateway can unlock.
package transcripts

import (
	"context"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/sessions"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/ops"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	registry *registry.Service
	sessions *sessions.Service

	// OpenSnapshot checks that an operator may see an evidence snapshot with transcripts, and returns a function
	// that reads them.
	OpenSnapshot func(op *state.Operator, id string) (read func(context.Context) (api.Transcript, error), err error)

	reads chan struct{} // bounds the reads that run at once
}

// New returns the service.
func New(c *core.Core, registry *registry.Service, sessions *sessions.Service) *Service {
	return &Service{Core: c, registry: registry, sessions: sessions, reads: make(chan struct{}, 2)}
}

// Module returns the package's routes and actions.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: []core.Route{
			core.HandleBody(ops.ReadTranscript, c.readTranscript),
			core.HandleRaw(ops.SearchTranscripts.Spec, c.searchTranscripts),
		},
		Actions: map[string]core.Action{doGrant: core.TypedAction(draftGrant)},
	}
}
