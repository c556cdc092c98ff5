package legalorders

import (
	"context"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/execution/preview"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/legalorder"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func (c *Service) viewRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ListLegalOrders, c.listLegalOrders),
		core.Handle(ops.GetLegalOrder, c.getLegalOrder),
	}
}

// The states of an order.
const (
	open      = "open"
	scheduled = "scheduled"
	inForce   = "in_force"
	ended     = "ended"
	closed    = "closed"
)

func find(s *state.State, id string) (*legalorder.Order, error) {
	if o := s.LegalOrders.Get(id); o != nil {
		return o, nil
	}
	return nil, api.NewProblem("not_found", "Legal order "+words.QuoteInput(id)+" was not found.")
}

func view(s *state.State, o *legalorder.Order, now time.Time) api.LegalOrder {
	v := api.LegalOrder{ID: o.ID, LegalOrderTerms: o.LegalOrderTerms, State: open, RecordedAt: o.At, RecordedBy: o.By, Entry: o.Entry,
		Corrections: append([]string{}, o.Corrections...), Standing: []string{}, Proofs: slices.Clone(o.Proofs), ClosedAt: o.ClosedAt, Closing: o.Closing}
	for _, id := range o.Corrections {
		status := s.Correction(id).Status(now)
		if !status.Ended() {
			v.Standing = append(v.Standing, id)
		}
		if status.Phase == api.PhaseEnforced { // one that is partly restored does not carry out the order
			v.State = inForce
		} else if status.Scheduled() && v.State == open {
			v.State = scheduled
		}
	}
	switch {
	case !o.ClosedAt.IsZero():
		v.State = closed
	case !o.Until.IsZero() && !now.Before(o.Until):
		v.State = ended
	}
	v.Late = (v.State == open || v.State == scheduled) && now.After(o.Deadline)
	return v
}

// compared is view with the differences between an order and its corrections, and what gateways cannot enforce of
// it. The caller holds mu.
func (c *Service) compared(s *state.State, o *legalorder.Order, models effect.Catalog) api.LegalOrder {
	now := c.EarliestNow()
	var measures, together []legalorder.Measure // together: each stop with those of its dependent systems
	v := view(s, o, now)
	for _, id := range o.Corrections {
		r := s.Correction(id)
		m := legalorder.TermsOf(&api.Correction{Correction: r.Correction, CurrentStatus: r.Status(now), History: r.History})
		m.Fallbacks = models.FallbacksOf(&r.Correction)
		if measures = append(measures, m); !m.Status.Ended() && m.Differs(&o.Recorded) {
			v.Differing = append(v.Differing, id)
		}
		m.Except = preview.WithDependants(s, r, now).Except
		together = append(together, m)
	}
	v.Differences, _ = legalorder.Compare(&o.Recorded, measures)
	_, v.Differs = legalorder.Compare(&o.Recorded, together)
	if v.State == inForce || v.State == scheduled {
		v.Gaps = c.fleet.Gaps(s, new(o.Correction(api.Comply{}, now)))
	}
	return v
}

func (c *Service) list() []api.LegalOrder {
	models := c.registry.Catalog()
	return core.Read(c.Core, func(s *state.State) []api.LegalOrder {
		out := []api.LegalOrder{}
		for _, o := range slices.Backward(s.LegalOrders.All()) {
			out = append(out, c.compared(s, o, models))
		}
		return out
	})
}

func (c *Service) listLegalOrders(cl *core.Call) (api.LegalOrderList, error) {
	return api.LegalOrderList{Orders: c.list()}, nil
}

func (c *Service) getLegalOrder(cl *core.Call) (api.LegalOrder, error) {
	return c.show(cl.R.Context(), cl.R.PathValue("id"))
}

// lookAt returns a copy of what was recorded of an order, and its view without text and feasibility.
func (c *Service) lookAt(id string) (recorded legalorder.Recorded, view api.LegalOrder, err error) {
	models := c.registry.Catalog()
	err = core.Read(c.Core, func(s *state.State) error {
		o, err := find(s, id)
		if err != nil {
			return err
		}
		view = c.compared(s, o, models)
		recorded, err = api.Read[legalorder.Recorded](core.Body(o.Recorded)) // checks of corrections change their slices
		return err
	})
	return recorded, view, err
}

// show returns an order with its text, and asks the gateways what of it they can enforce.
func (c *Service) show(ctx context.Context, id string) (api.LegalOrder, error) {
	o, v, err := c.lookAt(id)
	if err != nil {
		return v, err
	}
	text, erased, err := c.Personal(ctx, o.Wording)
	if v.Text = text; !erased {
		v.Personal = o.Wording
	}
	v.Feasibility = new(c.assess(ctx, &o, v.Standing))
	return v, err
}

// assess previews the correction of an order. Unknown values are treated as its newest standing
// correction treats them.
func (c *Service) assess(ctx context.Context, o *legalorder.Recorded, standing []string) api.Feasibility {
	var how api.Comply
	if len(standing) > 0 {
		c.View(func(s *state.State) {
			how.Unknown = s.Correction(standing[len(standing)-1]).Scope.Unknown
		})
	}
	now := c.Cfg.Now().UTC().Round(0)
	cor := o.Correction(how, now)
	cor.ExpiresAt = time.Time{} // it may have passed
	p, err := c.correct.Prepare(ctx, nil, cor, correct.PrepareOptions{Validated: true, Impact: true, Warnings: true})
	if err != nil {
		return api.Feasibility{Enforceable: legalorder.Unknown, Conditions: []api.Condition{}, Gaps: []string{"the correction for the legal order cannot be previewed: " + api.AsProblem(err).Detail}}
	}
	f := legalorder.Assess(&o.LegalOrderTerms, p.Impact)
	return core.Read(c.Core, func(s *state.State) api.Feasibility {
		if c.fleet.IsUnenforceable(s, &cor) {
			f.Enforceable = legalorder.Not
		}
		return f
	})
}
