package gateway

import (
	"fmt"
	"slices"

	"github.com/go-json-experiment/json"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/follow"
	"andon/internal/gateway/record"
	"andon/internal/lib/bus"
	"andon/internal/lib/slicesx"
	"andon/internal/wire/instruct"
	"andon/order"
)

// preview returns what a correction would have done to the recorded calls, and which running
// calls it would end now. It uses the code that enforces corrections.
func (g *Gateway) preview(data []byte) (*order.Preview, error) {
	c, err := correction.Parse(data)
	if err != nil {
		return nil, fmt.Errorf("cannot preview the correction: %w", err)
	}
	k, lists := g.catalog(), g.listsNow()
	now, _ := g.clock.Span()
	beside := record.Beside{Models: k.Evaluated, Channel: g.mostCapableChannel(), Unpriced: k.LacksPrice}
	if rl := g.current.Load(); rl != nil {
		beside.Policy = rl.policy
	}
	out, err := g.recorder.PreviewBeside(c, beside, lists, now)
	if err != nil {
		return nil, fmt.Errorf("cannot preview the correction: %w", err)
	}
	out.Gateway, out.Pseudonyms = g.cfg.Name, g.pseudo.ID()+"+org" // earlier gateways count users without their orgs
	if c.Params.Instruct != nil {
		searchSystemPrompts(k, &c, out)
	}
	p, err := record.Alone(c, lists)
	if err != nil {
		return nil, fmt.Errorf("cannot preview the correction: %w", err)
	}
	p = p.WithPseudonyms(g.pseudo.Of, len(c.Scope.Lists) > 0)
	alone := &ruleset{policy: p, screens: &screens{rules: map[*correction.Correction]*screen{}}}
	p.Each(func(r *correction.Rule) bool {
		if r.Filter() == nil {
			alone.screens.rules[r.Correction] = g.newScreen(r)
		}
		return true
	})
	var v correction.Verdict
	var t effect.Trial
	g.live.all(func(c *call) {
		q := *c.asSent()
		q.Live = true
		p.Decide(&q, now, &v)
		c.kept.Join(p, &q, now, &v)
		if c.spare(alone, &q, &v); v.Allowed() && effect.UnmetPin(&v, c.model.Version) == nil && c.decideOthers(alone, now, true, nil) == nil && c.refusedAsAsked(p, now, &t) == nil {
			return
		}
		out.LiveStreams++
		for _, u := range q.Users {
			out.Users.Add(g.pseudo.Number(correction.FoldUser(u)) ^ order.HashName(q.Org))
		}
		if q.Org != "" {
			out.Orgs.Add(order.HashName(q.Org))
		}
		if q.Key != "" {
			out.Keys.Add(order.HashName(q.Key))
		}
	})
	return out, nil
}

// onPreviews answers a question about several corrections.
func (g *Gateway) onPreviews(m bus.Msg) {
	var q order.PreviewsAsk
	if json.Unmarshal(m.Data, &q) != nil {
		return
	}
	if data, err := follow.Encode(q.Answer(g.cfg.Name, g.preview)); err == nil {
		m.Respond(data)
	}
}

// searchSystemPrompts notes which of a correction's texts to replace occur in its models' recent system prompts.
func searchSystemPrompts(k *catalog.Catalog, c *correction.Correction, out *order.Preview) {
	for _, m := range k.Models {
		if len(c.Scope.Models) > 0 && !slicesx.Overlap(c.Scope.Models, []string{m.CountsAs, m.Derivative}) {
			continue
		}
		prompts, isComplete := m.Prompts.ListTexts()
		out.Unsearched = out.Unsearched || !isComplete
		for i, replacement := range c.Params.Instruct.Replace {
			hasText := func(prompt []byte) bool { return instruct.Contains(prompt, replacement.Old) }
			if !slices.Contains(out.Found, i) && slices.ContainsFunc(prompts, hasText) {
				out.Found = append(out.Found, i)
			}
		}
	}
}
