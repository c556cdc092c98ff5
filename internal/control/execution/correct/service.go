// Package correct applies, changes and lifts corrections. What tightens takes effect at
// once; what loosens may need approvals by the rules of the plan.
package correct

import (
	"context"
	"slices"
	"sync/atomic"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/callers"
	"andon/internal/control/execution/holds"
	"andon/internal/control/execution/limits"
	"andon/internal/control/execution/namedlist"
	"andon/internal/control/execution/preview"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/lib/bus"
	"andon/order"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	callers  *callers.Service
	fleet    *fleet.Service
	registry *registry.Service
	holds    *holds.Service
	lists    *namedlist.Service
	preview  *preview.Service
	limits   *limits.Service

	// RestrictedAgain warns of the callers of overturned appeals whom a new correction restricts. id is ""
	// for a preview. It is called without locks.
	RestrictedAgain func(ctx context.Context, op *state.Operator, cor *correction.Correction, id string) []api.Warning

	// WarnOfEarlierSpend says what the callers of a spend limit have spent before it. It is called without locks.
	WarnOfEarlierSpend func(ctx context.Context, cor *correction.Correction) []api.Warning

	// FindSharedUsers and FindSharedSessions report the users and sessions that several organizations have. They are
	// called without locks.
	FindSharedUsers    func(ctx context.Context, field string, users []string) []api.Warning
	FindSharedSessions func(cor correction.Correction) []api.Warning

	// FindServedModel sends a small request to a provider, and returns the model that answers. It is called without locks.
	FindServedModel func(ctx context.Context, check fleet.ModelCheck) (name, failure string, err error)

	preparedAt atomic.Uint64 // the size of the ledger at which no expiry lacked its remaining stops

	// EvalGate judges an eval by what gateways serve now. It is called with the core's lock.
	EvalGate EvalGate

	// AwaitDrafts waits briefly for the notices that earlier commands have caused. It is called without locks.
	AwaitDrafts func(context.Context)

	// ForecastNotices says whom Andon would notify of a correction with this impact. It is called without locks.
	ForecastNotices func(cor *correction.Correction, impact *api.Preview) *api.NoticeForecast

	// FindPrompt finds the fingerprint for a filter of similar prompts. It is called without locks.
	FindPrompt func(cl *core.Call, q PromptQuery) (FoundPrompt, error)
}

// New returns the service.
func New(c *core.Core, callers *callers.Service, fleet *fleet.Service, registry *registry.Service, holds *holds.Service, lists *namedlist.Service, preview *preview.Service, limits *limits.Service) *Service {
	s := &Service{Core: c, callers: callers, fleet: fleet, registry: registry, holds: holds, lists: lists, preview: preview, limits: limits}
	holds.CreateStop = s.createStopWith
	return s
}

// Module returns the package's routes, clock, message handlers and actions.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: slices.Concat(
			c.proposalRoutes(),
			c.revertRoutes(),
			c.correctionRoutes(),
			c.changePreviewRoutes(),
			c.previewRoutes(),
			c.modelRoutes(),
			c.changeRoutes(),
			c.criteriaRoutes(),
			c.exportRoutes(),
		),
		Clock: c.draftExpiries,
		Bus:   map[string]func(bus.Msg){order.SubjectEmergency: c.onEmergency},
		Actions: map[string]core.Action{
			"replace_limit": core.TypedAction(c.doReplace),
			core.DoesPin:    core.TypedAction(c.draftRequestedPin),
			"lift":          core.TypedAction(c.doLift),
			"share":         core.TypedAction(c.doShare),
			core.DoesLevel:  core.TypedAction(c.draftLevelChange),
			"except":        c.doExcept,
			"restore":       core.TypedAction(c.doRestore),
		},
		Current: map[string]core.Current{"lift": c.liftNow, "restore": c.restoreNow, core.DoesLevel: c.updateLevelRequest},
	}
}
