// Package related finds the callers that have something in common with a request, a signal or an
// incident, makes named lists of them, notices who comes back after a block, and reveals the name
// behind a pseudonym. Gateways hold the traits and the names (gateway/trait); this package asks
// them, and stores only the key for fingerprints of prompts, and the fingerprints that filters match.
// It also runs the count of campaigns (package campaigns) on what gateways report.
//
// Guarantees:
//   - An answer says which gateways are missing from it, and since when each knows its callers.
//   - A search restricts no caller. A list takes effect only through a correction that names it.
//   - A name leaves the control plane only under the rules for the act unmask. Each unmasking,
//     look-up by name and search of prompts is in the ledger before it is answered, with
//     pseudonyms and without the text.
package related

import (
	"context"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/namedlist"
	"andon/internal/control/monitoring/campaigns"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/platform/traffic"
	"andon/internal/control/records/requeststore"
	"andon/internal/control/state"
	"andon/internal/control/state/disclosure"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/bus"
	"andon/order"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet    *fleet.Service
	registry *registry.Service
	traffic  *traffic.Service
	lists    *namedlist.Service
	signals  *signallog.Service

	RequestStore *requeststore.Service // erases users from ClickHouse

	// ChooseStepAfterSearch is that of casework.Service. It has to be set before the routes are served.
	ChooseStepAfterSearch func(ctx context.Context, op *state.Operator, id string, found incident.Subject) *api.Step

	turns     chan struct{} // bounds the searches that run at once
	searches  searches
	previewed choices
	key       markKey
	campaigns *campaigns.Counter
	displaced map[string]int // see CountDisplaced; the state's lock guards it
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, registry *registry.Service, traffic *traffic.Service, lists *namedlist.Service, signals *signallog.Service) *Service {
	return &Service{Core: c, fleet: fleet, registry: registry, traffic: traffic, lists: lists, signals: signals, campaigns: campaigns.New(c.Cfg.Store),
		displaced: map[string]int{}, turns: make(chan struct{}, 2), searches: searches{at: map[searchKey]time.Time{}}}
}

// Module returns the package's routes, actions, message handlers and jobs.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: slices.Concat(
			c.requestRoutes(),
			c.searchRoutes(),
			c.listRoutes(),
			c.userRoutes(),
		),
		Actions: map[string]core.Action{"unmask": entry[disclosure.Unmasked](disclosure.TypeUnmasked), "erase_user": core.TypedAction(c.draftErasure)},
		Bus:     map[string]func(bus.Msg){order.SubjectTraitTerms: c.onTerms},
		Jobs:    []core.Job{{Name: "displaced callers", Run: c.watch}, {Name: "fingerprints of filters", Run: c.keepFingerprints}, {Name: "campaigns", Run: c.watchCampaigns}},
	}
}
