package gateway

import (
	"cmp"
	"context"
	"path/filepath"
	"time"

	"andon/correction"
	"andon/internal/domain/monitoring/likeness"
	"andon/internal/gateway/blocked"
	"andon/internal/gateway/follow"
	"andon/internal/gateway/record"
	"andon/internal/gateway/trait"
	"andon/internal/lib/store"
	"andon/internal/wire"
	"andon/order"
)

// newTraits returns the store of what callers have in common.
func (g *Gateway) newTraits() *trait.Store {
	r := g.cfg.Record
	cfg := trait.Config{Requests: max(r.Requests, record.MinRequests), Dir: filepath.Join(g.cfg.Data, "traits"), Pseudonyms: g.pseudo, Log: g.log, Now: time.Now,
		Recorded: g.recorder.Request, Erase: g.recorder.Erase, Signal: g.observed.Add, Reaching: g.callerCorrections}
	if !r.NoFingerprints {
		cfg.KeepPrompts = cmp.Or(r.Keep, record.DefaultKeep)
	}
	return trait.New(cfg)
}

// noteTraits passes a call that has ended to the store of traits.
func (ss *signalStage) noteTraits(c *call, r *record.Call) {
	if ss.x.probe != nil {
		return // an evaluation repeats the prompts of callers, and is not related to them
	}
	t := trait.Call{ID: ss.x.id, Request: &c.req, Model: r.Request.Model, End: r.At.Add(r.Took), Took: r.Took, Category: ss.refused, NotServed: r.Outcome == record.Failed, Prompt: ss.prompt}
	ss.mu.Lock()
	t.Filters = ss.matched
	ss.mu.Unlock()
	if r.Outcome == record.Refused || r.Outcome == record.Limited || r.Outcome == record.Cut {
		t.NotServed, t.StoppedBy = true, r.Corrections
	}
	ss.x.g.traits.Add(t, ss.promptBody(c))
}

// promptBody returns the body of a call if it has a prompt for the store of traits; else nil.
func (ss *signalStage) promptBody(c *call) []byte {
	x := ss.x
	if x.probe != nil || !c.req.Generates || x.env.Form || x.rt.Op == wire.OpBatch {
		return nil
	}
	return x.body
}

// notePrompt passes the prompt to the store of traits before the call ends, since its body is freed.
func (ss *signalStage) notePrompt(c *call) {
	if body := ss.promptBody(c); body != nil {
		ss.mu.Lock()
		flagged := len(ss.matched) > 0
		ss.mu.Unlock()
		ss.prompt = ss.x.g.traits.Ahead(body, flagged)
	}
}

// callerCorrections returns the active corrections on callers that apply to a request.
func (g *Gateway) callerCorrections(q *correction.Request) []string {
	rl := g.current.Load()
	if rl == nil {
		return nil
	}
	now, _ := g.clock.Span()
	return g.catalog().ListCallerCorrections(rl.Policy, q, now)
}

// followTraitTerms asks the control plane how traits are to be kept, until ctx ends.
func (g *Gateway) followTraitTerms(ctx context.Context) {
	g.traits.Follow(ctx, g.cfg.Name, func(ctx context.Context, data []byte) ([]byte, error) {
		return g.cfg.Bus.Request(ctx, order.SubjectTraitTerms, data)
	})
}

// newBlockedPrompts returns the store of the fingerprints that filters match.
func (g *Gateway) newBlockedPrompts() *blocked.Store {
	fetch := func(ctx context.Context, digest string) ([]byte, error) {
		data, err := follow.Encode(&order.TraitTermsAsk{Gateway: g.cfg.Name, Fingerprint: digest})
		if err != nil || g.cfg.Bus == nil {
			return nil, err
		}
		return g.cfg.Bus.Request(ctx, order.SubjectTraitTerms, data)
	}
	return &blocked.Store{Files: store.Dir(filepath.Join(g.cfg.Data, likeness.Folder)), Fetch: fetch, Log: g.log}
}
