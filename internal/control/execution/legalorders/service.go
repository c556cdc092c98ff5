// Package legalorders lets operators record the orders of courts and authorities, carry them out,
// and prove that they did.
//
// Recording an order restricts nothing, and closing it lifts nothing: its corrections follow the
// same rules as all others. The state of an order is derived from them, so an order whose
// correction was lifted is open again.
package legalorders

import (
	"context"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/execution/preview"
	"andon/internal/control/platform/fleet"
	"andon/internal/domain/execution/legalorder"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	correct *correct.Service
	fleet   *fleet.Service
	preview *preview.Service
}

// New returns the service.
func New(c *core.Core, correct *correct.Service, fleet *fleet.Service, preview *preview.Service) *Service {
	return &Service{Core: c, correct: correct, fleet: fleet, preview: preview}
}

// Module returns the package's routes and its job.
func (c *Service) Module() core.Module {
	const id = "The legal order ID, such as lo-1"
	return core.Module{
		Routes: []core.Route{
			core.PostBody("/api/v1/legal-orders", "legal_order.record", c.postOrder).
				Doc("recordLegalOrder", "Record a legal order from a court or an authority", "Recording restricts nothing yet. The response says how much of the legal order Andon can enforce.").Gives(201, api.LegalOrder{}),
			core.Get("/api/v1/legal-orders", "legal_order.read", c.getOrders).
				Doc("listLegalOrders", "List legal orders without their texts, newest first").Gives(200, api.LegalOrderList{}),
			core.Get("/api/v1/legal-orders/{id}", "legal_order.read", c.getOrder).
				Doc("getLegalOrder", "Get a legal order, its text and how much of it Andon can enforce").In("id", id).Gives(200, api.LegalOrder{}),
			core.PostBody("/api/v1/legal-orders/{id}/comply", "legal_order.comply", c.postComply).
				Doc("complyWithLegalOrder", "Apply the correction that a legal order requires, or link an existing correction", "Repeating the request does not apply a second correction unless the first has ended.").
				In("id", id).Gives(200, api.Complied{}),
			core.Post("/api/v1/legal-orders/{id}/proof", "legal_order.prove", c.postProof).
				Doc("proveCompliance", "Create a proof of compliance that can be verified offline", "Andon records the state of each gateway and the probe results in the audit log.").
				In("id", id).Gives(201, api.ComplianceProof{}),
			core.PostBody("/api/v1/legal-orders/{id}/close", "legal_order.close", c.postClose).
				Doc("closeLegalOrder", "Record that a legal order no longer applies", "The legal order's corrections stay active until you lift them.").In("id", id).Gives(200, api.LegalOrder{}),
		},
		Jobs: []core.Job{{Name: "deadlines of legal orders", Run: c.watchDeadlines}},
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
