// Package fleettest lets a test use package fleet without the services above it.
package fleettest

import (
	"context"
	"time"

	"andon/api"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/counts"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/sharedjob"
	"andon/internal/domain/monitoring/outage"
	"andon/internal/domain/monitoring/outcomes/sums"
	"andon/order"
)

// NewDependencies returns those of a control plane that has seen no traffic. The test supplies the two that have no
// such default.
func NewDependencies(probes fleet.Probes, takeSnapshot func(effect.Catalog, *state.State, time.Time) *effect.Snapshot) fleet.Dependencies {
	return fleet.Dependencies{
		Probes:              probes,
		TakeSnapshot:        takeSnapshot,
		UsageSources:        noSources{},
		Responses:           noResponses{},
		Outages:             noOutages{},
		Results:             new(sums.Sums),
		SharedJobs:          sharedjob.DecodeBook(nil, time.Time{}),
		OrderKey:            func() (key order.PublicKey) { return key },
		ReadStages:          func(*state.State) {},
		ListUnwatchedStages: func() []string { return nil },
		ListLostCounts:      func() []counts.Loss { return nil },
		CountDisplaced:      func(string) int { return 0 },
		CountServed:         func(context.Context, time.Time) map[string]map[string]int64 { return nil },
		FindHolds:           func(string) []api.HoldStatus { return nil },
		FindRequestID:       func(context.Context, string) (string, error) { return "", nil },
		FindStored:          func(context.Context, string) (*order.RecordedRequest, error) { return nil, nil },
	}
}

type noSources struct{}

func (noSources) List(*state.State, time.Time) []api.UsageSource                    { return nil }
func (noSources) FindSources() map[string][]string                                  { return nil }
func (noSources) ListConfirmations(*state.State, *state.Record) []api.VerifiedPoint { return nil }
func (noSources) AddDoubts(*state.State, *fleet.Findings, *state.Record)            {}

type noResponses struct{}

func (noResponses) AddDoubts(*state.State, *fleet.Findings, *state.Record, []*registry.Point) {}
func (noResponses) ListAdvice(*state.State, *state.Record) []api.Warning                      { return nil }

type noOutages struct{}

func (noOutages) ViewOutage(*state.State, *state.Operator, outage.Record) *api.Outage { return nil }
func (noOutages) MeasureOutage(record outage.Record) outage.Figures                   { return record.Figures }
func (noOutages) SuggestAfterFailedFailover(*state.State, *state.Record) api.Step     { return api.Step{} }
