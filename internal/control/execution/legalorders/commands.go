package legalorders

import (
	"context"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/callers"
	"andon/internal/control/execution/correct"
	"andon/internal/control/execution/preview"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/legalorder"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/ledger"
)

func (c *Service) commandRoutes() []core.Route {
	return []core.Route{
		core.HandleBody(ops.RecordLegalOrder, c.recordLegalOrder),
		core.HandleBody(ops.ComplyWithLegalOrder, c.complyWithLegalOrder),
		core.HandleBody(ops.CloseLegalOrder, c.closeLegalOrder),
	}
}

func (c *Service) recordLegalOrder(cl *core.Call, x api.NewLegalOrder) (api.LegalOrder, error) {
	now := c.Cfg.Now().UTC().Round(0)
	if err := legalorder.Check(&x, now); err != nil {
		return api.LegalOrder{}, err
	}
	b := legalorder.Recorded{LegalOrderTerms: x.LegalOrderTerms, Digest: legalorder.Digest(x.Text)}
	cor, err := c.correct.Check(b.Correction(api.Comply{}, now))
	if err != nil {
		return api.LegalOrder{}, err
	}
	// The checked correction has the names by which gateways know the models.
	b.Params = cor.Params
	b.Scope = cor.Scope
	b.Except = cor.Except
	wording, sealed := ledger.Commit([]byte(x.Text))
	b.Wording = wording
	_, err = c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		for _, o := range s.LegalOrders.All() { // sent again after a lost answer
			if o.ClosedAt.IsZero() && o.Digest == b.Digest && string(core.Body(o.LegalOrderTerms)) == string(core.Body(b.LegalOrderTerms)) {
				b.ID = o.ID
				return nil, nil
			}
		}
		b.ID = s.LegalOrders.NextID()
		return []core.Draft{{Kind: legalorder.TypeRecorded, Body: core.Private{Body: b, Values: map[string][]byte{wording: sealed}}}}, nil
	})
	if err != nil {
		return api.LegalOrder{}, err
	}
	cl.SetLocation(ops.GetLegalOrder.Spec, b.ID)
	return c.show(cl.R.Context(), b.ID)
}

func (c *Service) complyWithLegalOrder(cl *core.Call, x api.Comply) (api.Complied, error) {
	ctx := cl.R.Context()
	id := cl.R.PathValue("id")
	var err error
	switch {
	case x.Correction == "":
		x.Correction, err = c.apply(ctx, cl.Op, id, x)
	case x.Unknown != "" || x.AtDeadline:
		err = api.BadField("correction", "The unknown and at_deadline options apply only to a new correction. Omit them when you name an existing correction.")
	default:
		err = c.link(ctx, cl.Op, id, x.Correction)
	}
	if err != nil {
		return api.Complied{}, err
	}
	v, err := c.show(ctx, id)
	if err != nil {
		return api.Complied{}, err
	}
	done := api.Complied{Order: v, Correction: x.Correction, Warnings: c.preview.InForceWarnings(x.Correction)}
	c.View(func(s *state.State) {
		if r := s.Correction(x.Correction); r != nil {
			done.Says = preview.SaysAlone(s, r, c.EarliestNow())
		}
	})
	return done, nil
}

// applying returns an order that has neither ended nor been closed.
func (c *Service) applying(s *state.State, id string) (api.LegalOrder, error) {
	o, err := find(s, id)
	if err != nil {
		return api.LegalOrder{}, err
	}
	v := view(s, o, c.EarliestNow())
	if v.State == closed || v.State == ended {
		return v, api.NewProblem("out_of_order", "Legal order "+id+" no longer applies (its state is "+v.State+"). If it applies again, record it as a new legal order.")
	}
	return v, nil
}

// apply creates the correction of an order, under the rules for every correction, and returns its id.
func (c *Service) apply(ctx context.Context, op *state.Operator, id string, x api.Comply) (made string, err error) {
	if err := op.MayCall(ops.CreateCorrection.Spec); err != nil {
		return "", err
	}
	o, _, err := c.lookAt(id)
	if err != nil {
		return "", err
	}
	cor := o.Correction(x, c.Cfg.Now().UTC().Round(0))
	how, models := correct.Created{Share: c.correct.ShareFirst(ctx, op, &cor, false)}, c.registry.Catalog()
	entries, err := c.Execute(ctx, op.ID, func(s *state.State, now time.Time) (drafts []core.Draft, err error) {
		v, err := c.applying(s, id)
		if err != nil {
			return nil, err
		}
		for _, made = range v.Standing {
			if effect.DoesAlready(models, preview.WithDependants(s, s.Correction(made), now), cor, now) {
				return nil, nil
			}
		}
		made, drafts, err = c.correct.DraftRuled(s, op, cor, how, now)
		for i := range callers.CreatedIn(drafts) { // dependent systems may get stops of their own
			drafts = append(drafts, core.Draft{Kind: legalorder.TypeComplied, Body: legalorder.Complied{ID: id, Correction: callers.CorrectionID(s, i)}})
		}
		return drafts, err
	})
	if len(entries) > 0 {
		c.correct.MeasureShare(made)
	}
	return made, err
}

// link records that a correction which exists already carries out an order.
func (c *Service) link(ctx context.Context, op *state.Operator, id, correctionID string) error {
	_, err := c.Execute(ctx, op.ID, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		if _, err := c.applying(s, id); err != nil {
			return nil, err
		}
		r, err := callers.ActiveCorrection(s, correctionID, c.EarliestNow())
		switch {
		case err != nil:
			return nil, err
		case r.Mode == correction.Shadow:
			return nil, api.BadField("correction", "Correction "+r.ID+" cannot enforce a legal order, because it is in shadow mode and restricts nobody. Omit the correction to apply a new one.")
		case len(r.Returned) > 0:
			return nil, api.BadField("correction", "Correction "+r.ID+" cannot enforce a legal order, because it is being lifted in stages. Omit the correction to apply a new one.")
		case r.LegalOrder == "":
			return nil, api.BadField("correction", "Correction "+r.ID+" does not cite a legal order to refused callers. Apply a new correction with --legal-order "+words.QuoteInput(s.LegalOrders.Get(id).Cite)+".")
		}
		return []core.Draft{{Kind: legalorder.TypeComplied, Body: legalorder.Complied{ID: id, Correction: r.ID}}}, nil
	})
	return err
}

func (c *Service) closeLegalOrder(cl *core.Call, x api.Lift) (api.LegalOrder, error) {
	if err := api.ReasonGiven(x.Reason); err != nil {
		return api.LegalOrder{}, err
	}
	id := cl.R.PathValue("id")
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		if o, err := find(s, id); err != nil || !o.ClosedAt.IsZero() {
			return nil, err
		}
		return []core.Draft{{Kind: legalorder.TypeClosed, Body: legalorder.Closed{ID: id, Reason: x.Reason}}}, nil
	})
	if err != nil {
		return api.LegalOrder{}, err
	}
	_, v, err := c.lookAt(id)
	if err != nil {
		return api.LegalOrder{}, err
	}
	return v, nil
}
