// Package filings serves regulatory reports. Package filing has the rules. Andon never sends a filing.
//
// Drafts, deadlines and reminders are computed outside the command lock, and the read lock is held for one incident
// at a time, so that open filings do not delay a stop.
package filings

import (
	"slices"

	"andon/internal/control/core"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/records/evidence"
	"andon/internal/control/recovery/afteractions"
	"andon/internal/domain/execution/filing"
	"andon/internal/lib/syncx"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet       *fleet.Service
	evidence    *evidence.Service
	postmortems *afteractions.Service

	opening     syncx.LongMutex // guards the fields below
	started     bool
	changesSeen int
	planSeen    int
	queue       []filing.Change
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, evidence *evidence.Service, postmortems *afteractions.Service) *Service {
	return &Service{Core: c, fleet: fleet, evidence: evidence, postmortems: postmortems}
}

// Module returns the package's routes, actions and job.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes:  slices.Concat(c.readRoutes(), c.commandRoutes()),
		Actions: map[string]core.Action{filing.ActFinalize: core.TypedAction(doFinalize), filing.ActRuleOut: core.TypedAction(doRuleOut)},
		Jobs:    []core.Job{{Name: "filings", Run: c.watchDeadlines}},
	}
}
