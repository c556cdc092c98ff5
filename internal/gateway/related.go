package gateway

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"slices"
	"time"

	"andon/correction"
	"andon/internal/gateway/record"
	"andon/internal/gateway/trait"
	"andon/internal/wire"
	"andon/order"
)

// newTraits returns the store of what callers have in common.
func (g observer) newTraits() *trait.Store {
	r := g.cfg.Record
	cfg := trait.Config{Requests: max(r.Requests, record.MinRequests), Dir: filepath.Join(g.cfg.Data, "traits"), Pseudonyms: g.pseudo, Log: g.log, Now: time.Now,
		Recorded: g.recorder.Request, Reaching: g.reaching}
	if !r.NoFingerprints {
		cfg.KeepPrompts = cmp.Or(r.Keep, record.DefaultKeep)
	}
	return trait.New(cfg)
}

// noteTraits passes a call that has ended to the store of traits.
func (x signalStage) noteTraits(c *call, r *record.Call) {
	if x.probe != nil {
		return // an evaluation repeats the prompts of callers, and is not related to them
	}
	t := trait.Call{Request: &c.req, Model: r.Request.Model, End: r.At.Add(r.Took), Took: r.Took, Category: x.observed.refused, NotServed: r.Outcome == record.Failed, Prompt: x.observed.prompt}
	x.observed.mu.Lock()
	t.Filters = x.observed.matched
	x.observed.mu.Unlock()
	if r.Outcome == record.Refused || r.Outcome == record.Limited || r.Outcome == record.Cut {
		t.NotServed, t.StoppedBy = true, r.Corrections
	}
	x.g.traits.Add(t, x.promptBody(c))
}

// promptBody returns the body of a call if it has a prompt for the store of traits; else nil.
func (x signalStage) promptBody(c *call) []byte {
	if x.probe != nil || !c.req.Generates || x.env.Form || x.rt.Op == wire.OpBatch {
		return nil
	}
	return x.body
}

// notePrompt passes the prompt to the store of traits before the call ends, since its body is freed.
func (x signalStage) notePrompt(c *call) {
	if body := x.promptBody(c); body != nil {
		x.observed.mu.Lock()
		flagged := len(x.observed.matched) > 0
		x.observed.mu.Unlock()
		x.observed.prompt = x.g.traits.Ahead(body, flagged)
	}
}

// reaching returns the corrections on callers that reach a request now; on any model if it names none.
func (g observer) reaching(q *correction.Request) (ids []string) {
	rl := g.current.Load()
	if rl == nil {
		return nil
	}
	now, _ := g.clock.Span()
	asked := q.Model
	var v correction.Verdict
	for _, m := range g.catalog().order {
		if asked != "" && m.as != asked {
			continue
		}
		m.describe(q)
		rl.policy.Decide(q, now, &v)
		for _, r := range slices.Concat(v.Refused, v.Limits, v.Clamps, v.Guards, v.Filters, v.Pins, v.Sessions) {
			if c := r.Correction; c.Scope.NamesCallers() && !slices.Contains(ids, c.ID) {
				ids = append(ids, c.ID)
			}
		}
	}
	return ids
}

// listenRelated answers the control plane's questions about related callers.
func (g observer) listenRelated(b Bus) error {
	return errors.Join(
		answers(b, order.SubjectTraits, func(q *order.TraitsAsk) any {
			a := g.traits.Traits(q)
			a.Gateway = g.cfg.Name
			return a
		}),
		answers(b, order.SubjectLike, func(q *order.LikeAsk) any {
			a := g.traits.Like(q)
			a.Gateway = g.cfg.Name
			return a
		}),
		answers(b, order.SubjectName, func(q *order.NameAsk) any {
			a := g.traits.Name(q)
			a.Gateway = g.cfg.Name
			return a
		}))
}

// followTraitTerms asks the control plane how traits are to be kept, until ctx ends.
func (g observer) followTraitTerms(ctx context.Context) {
	g.traits.Follow(ctx, g.cfg.Name, func(ctx context.Context, data []byte) ([]byte, error) {
		return g.cfg.Bus.Request(ctx, order.SubjectTraitTerms, data)
	})
}
