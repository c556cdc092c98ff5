package legalorders

import (
	"context"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/legalorder"
	"andon/internal/ops"
	"andon/ledger"
)

func (c *Service) proofRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ProveCompliance, c.proveCompliance),
	}
}

// proveCompliance writes what is known about an order's corrections into the ledger, and returns the
// entries that prove it.
func (c *Service) proveCompliance(cl *core.Call) (api.ComplianceProof, error) {
	ctx := cl.R.Context()
	v, err := c.show(ctx, cl.R.PathValue("id"))
	if err != nil {
		return api.ComplianceProof{}, err
	}
	b, err := c.attest(cl.Op, &v)
	if err != nil {
		return api.ComplianceProof{}, err
	}
	written, err := c.Execute(ctx, cl.Op.ID, func(*state.State, time.Time) ([]core.Draft, error) {
		return []core.Draft{{Kind: legalorder.TypeAttested, Body: b}}, nil
	})
	if err != nil {
		return api.ComplianceProof{}, err
	}
	at := slices.IndexFunc(written, func(e ledger.Entry) bool { return e.Type == legalorder.TypeAttested })
	p := api.ComplianceProof{Format: legalorder.Format, Text: v.Text}
	for _, n := range slices.Concat([]uint64{v.Entry}, b.Entries, []uint64{written[at].Seq}) {
		proven, err := c.prove(ctx, n)
		if err != nil {
			return api.ComplianceProof{}, err
		}
		p.Entries = append(p.Entries, proven)
	}
	return p, nil
}

// attest returns the statement about an order. It names the entry that created a correction only if
// that entry says nothing but what the order does: others have reasons and incidents of the operator.
func (c *Service) attest(op *state.Operator, o *api.LegalOrder) (legalorder.Attested, error) {
	b := legalorder.Attested{ID: o.ID, Order: o.Entry, Feasibility: *o.Feasibility}
	own := (&legalorder.Recorded{ID: o.ID, LegalOrderTerms: o.LegalOrderTerms}).Correction(api.Comply{}, o.RecordedAt).Reason
	for _, id := range o.Corrections {
		v, err := c.fleet.ShowCorrection(op, id)
		if err != nil {
			return b, err
		}
		appliedTo := core.Read(c.Core, func(s *state.State) func(org string) *effect.Applied {
			return core.Periods(s, s.Correction(id))
		})
		m, err := legalorder.MeasureOf(&v, appliedTo("").Periods)
		if err != nil {
			return b, err
		}
		c.View(func(s *state.State) {
			m.PastGaps = c.fleet.PastGaps(s, s.Correction(id), m.Periods)
			m.AddFailures(c.fleet.AssessHistory(s, s.Correction(id)))
			m.AddPastDoubts(s.Assessments.Of(id))
		})
		m.Fallbacks = c.registry.Catalog().FallbacksOf(&v.Correction)
		if b.Measures = append(b.Measures, m); v.Reason == own && v.History[0].Action == "created" {
			b.Entries = append(b.Entries, v.History[0].Entry)
		}
	}
	return b, nil
}

func (c *Service) prove(ctx context.Context, n uint64) (p api.ProvenEntry, err error) {
	err = c.Cfg.Log.Read(ctx, n, n+1, func(e ledger.Entry) error {
		line, err := e.Encode()
		p.Entry = string(line)
		return err
	})
	if err != nil {
		return p, err
	}
	proof, err := c.Cfg.Log.Proof(ctx, n)
	p.Proof = string(proof)
	return p, err
}
