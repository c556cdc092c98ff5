// Package legalorders lets operators record the orders of courts and authorities, carry them out,
// and prove that they did.
//
// Recording an order restricts nothing, and closing it lifts nothing: its corrections follow the
// same rules as all others. The state of an order is derived from them, so an order whose
// correction was lifted is open again.
package legalorders

import (
	"context"
	"slices"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/execution/preview"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/domain/execution/legalorder"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	correct  *correct.Service
	fleet    *fleet.Service
	registry *registry.Service
	preview  *preview.Service
}

// New returns the service.
func New(c *core.Core, correct *correct.Service, fleet *fleet.Service, registry *registry.Service, preview *preview.Service) *Service {
	return &Service{Core: c, correct: correct, fleet: fleet, registry: registry, preview: preview}
}

// Module returns the package's routes and its job.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: slices.Concat(c.commandRoutes(), c.viewRoutes(), c.proofRoutes()),
		Jobs:   []core.Job{{Name: "deadlines of legal orders", Run: c.watchDeadlines}},
	}
}

// warnBefore is how long before a deadline an order that is still open raises an alarm.
const warnBefore = time.Hour

// watchDeadlines raises one alarm for each order that is open shortly before its deadline, or after it.
func (c *Service) watchDeadlines(ctx context.Context) {
	raised := map[string]bool{}
	core.Every(ctx, time.Minute, func(context.Context) {
		for _, v := range c.list() {
			due := v.State == open && v.Deadline.Sub(c.Cfg.Now()) < warnBefore
			if due && !raised[v.ID] {
				c.Alarm("a legal order is due, but no correction enforces it", "order", v.ID, "deadline", v.Deadline.Format(time.RFC3339), "detail", legalorder.Title(&v.LegalOrderTerms))
			}
			raised[v.ID] = due
		}
	})
}
