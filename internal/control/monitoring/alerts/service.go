// Package alerts sends alerts about ledger entries to webhooks, at least once and in order,
// and warns of gaps in the on-call rosters.
package alerts

import (
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/operators"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet     *fleet.Service
	operators *operators.Service
	Alerts    alerts
	rosters   rosterWatch
	reminded  time.Time // when Remind last looked; used only by it
	reviewed  time.Time // when it last found nothing due, after-action reviews included
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, operators *operators.Service) *Service {
	return &Service{Core: c, fleet: fleet, operators: operators}
}

// Module returns the package's routes and clock.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: []core.Route{
			core.Get("/api/v1/alerts", "alert.read", c.getAlerts).
				Doc("listAlerts", "List the alert endpoints and the state of their deliveries", "Configure endpoints in control.alerts. Messages follow Standard Webhooks 1.0 (webhook-id, webhook-timestamp, webhook-signature). Only 2xx counts as success, 410 disables the endpoint, and Retry-After is honored. Each alert is sent at least once and in order, always with the same webhook-id.").
				Gives(200, api.AlertList{}, "The endpoints"),
			core.Post("/api/v1/alerts/{name}/test", "alert.test", c.postAlertTest).
				Doc("testAlert", "Send a test alert to an endpoint", "A disabled endpoint is enabled again if it accepts the test.").
				Gives(200, api.AlertTest{}, "The result; delivered is true if the endpoint accepted it"),
			core.Get("/api/v1/on-call", "on_call.read", c.getOnCall).
				Doc("onCall", "Get who is on call now, who is next, and any gaps in coverage").Gives(200, api.OnCall{}, "The on-call state of each roster"),
			core.PostBody("/api/v1/on-call/take", "on_call.take", c.postTake).
				Doc("takeShift", "Take over the shift of a colleague who is on call now", "You need the role that the on-call roster requires.").Gives(200, api.OnCall{}, "Who is on call now"),
		},
		Clock: c.alertClock,
	}
}
