// Package fleet tracks the gateways: which there are, what each serves and enforces, and
// when a correction takes effect. A correction only counts as enforced at a gateway once
// that gateway reports it. The package also sends orders, and answers gateways that ask for
// them.
package fleet

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/platform/audit"
	"andon/internal/control/state"
	"andon/internal/domain/counts"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/hitbook"
	"andon/internal/domain/execution/sharedjob"
	"andon/internal/domain/monitoring/change"
	"andon/internal/domain/monitoring/outage"
	"andon/internal/domain/monitoring/outcomes/sums"
	"andon/internal/lib/bus"
	"andon/order"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	audit      *audit.Service
	Points     map[string]*Point
	ordered    []*Point                                // the same by name, see Arrange
	trackers   map[uint64]*tracker                     // effects that are not complete, by revision
	names      atomic.Pointer[ModelNames]              // nil: must be computed again
	Displaced  map[string]int                          // by block: how many callers have come back under another name; package related sets it
	Probes     Probes                                  // package probes sets it
	OrderKey   func() order.PublicKey                  // the key that signs orders now; it comes from package trust
	Unwatched  atomic.Pointer[[]string]                // stages that gateways have to close (order.Lease.Unwatched); package restorations sets it
	ReadStages func(s *state.State)                    // has restorations take in the reported counts, under mu; package restorations sets it
	FindHolds  func(requestID string) []api.HoldStatus // it comes from package holds, and is called without locks
	LostCounts atomic.Pointer[[]counts.Loss]           // why limits lack counts, latest first; package savedcounts sets it
	leaving    map[string]chan struct{}                // by gateway that has asked to leave; closed when it has left
	firstKey   string                                  // the first pseudonym key that a gateway has reported
	mixedKeys  bool                                    // another one was reported, too
	syncs      stateCache
	lapses     lapseTable // of session filters

	hits         hitbook.Book  // The core's lock guards it.
	hasFinalHits chan struct{} // The book has counts that no gateway will repeat.

	// Sightings has the versions that providers have named, and SightingChanges counts how often one has changed. The
	// core's lock guards them. Package changes saves the sightings.
	Sightings            change.Sightings
	SightingChanges      uint64
	hasRestoredSightings bool

	// Results has the sums of what callers got. Package detection adds to them.
	Results sums.Sums
	// StoppedAt has when each model with an outage was last seen stopped. Package detection sets it.
	StoppedAt atomic.Pointer[map[string]time.Time]
	// TakeSnapshot returns what gateways enforce, for a forecast. It comes from package preview.
	TakeSnapshot func(effect.Catalog, *state.State, time.Time) *effect.Snapshot
	// RecoveryProgress has the state of the recovery checks, by the ID of the failover. Package detection sets it.
	RecoveryProgress atomic.Pointer[map[string]outage.Progress]

	// SharedJobs has the background jobs of all gateways. Package callers sets it.
	SharedJobs *sharedjob.Book

	// UsageSources compares the counts of model servers and providers with those of the gateways. Package sources sets it.
	UsageSources UsageSources

	// Deliveries says which request records ClickHouse has. Package requeststore sets it, if ClickHouse is configured.
	Deliveries Deliveries
	// FindStored returns the record that ClickHouse has of a request, or nil. It comes from package traffic.
	FindStored func(ctx context.Context, id string) (*order.RecordedRequest, error)

	announcements announcements
	noLeaseSince  time.Time // see watchForNoneLeft; zero while a gateway has a lease
}

// New returns the service.
func New(c *core.Core, audit *audit.Service) *Service {
	return &Service{Core: c, audit: audit, Points: map[string]*Point{}, trackers: map[uint64]*tracker{}, Displaced: map[string]int{},
		hasFinalHits: make(chan struct{}, 1), leaving: map[string]chan struct{}{}}
}

// Module returns the package's routes, clock and message handlers.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: slices.Concat(c.listRoutes(), c.requestRoutes(), c.failoverRoutes()),
		Clock:  c.unrecorded,
		Jobs:   []core.Job{{Name: "saved hits of corrections", Run: c.keepHitsSaved}},
		Bus: map[string]func(bus.Msg){
			order.SubjectBeat: c.onHeartbeat,
			order.SubjectSync: c.onSync,
			order.SubjectAck:  c.onAck,
		},
	}
}
