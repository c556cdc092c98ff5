package gateway

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/lib/slicesx"
	"andon/order"
)

type emergencyAnswer struct {
	ID          string    `json:"id"`
	Gateway     string    `json:"gateway"`
	Corrections []string  `json:"corrections"`
	Cut         int       `json:"cut"`
	Kept        bool      `json:"kept"`                     // on disk: it survives a restart of this gateway
	Unknown     []string  `json:"unknown_models,omitempty"` // named in it, and no model of this gateway: nothing is reached by that name
	Instead     []instead `json:"instead,omitempty"`        // which models' callers get an answer from another one
	Warnings    []string  `json:"warnings,omitempty"`       // of callers who are not known here

	Gaps     []string `json:"gaps"`     // how this gateway departs from the order; earlier releases leave the field out
	Enforces bool     `json:"enforces"` // false: the gateway refuses no requests at all
}

// instead says which model answers for one that is refused.
type instead struct {
	Model string `json:"model"`
	By    string `json:"by"`
}

func (g *Gateway) obeyEmergency(ctx context.Context, signed []byte, received time.Time) (emergencyAnswer, error) {
	e, cut, err := g.agent.Emergency(ctx, signed, received)
	answer := emergencyAnswer{ID: e.ID, Gateway: g.cfg.Name, Cut: cut, Kept: true, Corrections: []string{}}
	for _, c := range correction.WithoutOlder(e.Corrections) {
		answer.Corrections = append(answer.Corrections, c.ID)
		for _, name := range c.Scope.Models {
			if !g.catalog().IsReachedBy(&c, name) && !slices.Contains(answer.Unknown, name) {
				answer.Unknown = append(answer.Unknown, name)
				if meant := g.catalog().SuggestName(name); meant != "" {
					answer.Warnings = append(answer.Warnings, fmt.Sprintf("This gateway has no model named %q. Did you mean %q?", name, meant))
				}
			}
		}
	}
	if errors.Is(err, order.ErrNotKept) {
		answer.Kept, err = false, nil
	}
	if err != nil {
		return answer, err
	}
	named := g.catalog().ResolveEmergency(e)
	mode, endpoints := enforcer{g}.Endpoints()
	abilities := effect.Gateway{Name: g.cfg.Name, Observes: mode == order.ModeObserve, Endpoints: endpoints, Models: g.catalog().ListNames()}
	answer.Enforces = abilities.CanRefuse()
	for i := range named.Corrections {
		c := &named.Corrections[i]
		answer.Instead = g.appendInstead(answer.Instead, c)
		answer.Warnings = append(answer.Warnings, g.unknownCallers(&c.Scope)...)
		if gap := abilities.FindGap(c); gap.Missing != nil {
			answer.Gaps = slicesx.AppendUnique(answer.Gaps, gap.Text)
		}
	}
	return answer, nil
}

// appendInstead adds the models that serve the callers whom a correction refuses, under the active policy.
func (g *Gateway) appendInstead(to []instead, c *correction.Correction) []instead {
	k := g.catalog()
	world := effect.World{Policy: g.current.Load().policy, Models: k.Evaluated, Now: correction.At(time.Now())}
	limits := g.mostCapableChannel().Constraints()
	for _, m := range k.Models {
		versions := c.Scope.Versions
		if m.Base != "" || len(versions) == 0 {
			versions = []string{m.Version}
		}
		for _, version := range versions {
			route, t, refused := effect.NewRoute(m.Facts().AtVersion(version), limits), effect.Trial{Request: sample(&c.Scope)}, false
			last := world.Resolve(&route, &t, func(step effect.Step) {
				refused = refused || route.Fallbacks() == 0 && slices.ContainsFunc(step.Refused, func(r *correction.Rule) bool { return r.Correction.ID == c.ID })
			})
			if refused && last.Kind == effect.Serve {
				to = slicesx.AppendUnique(to, instead{m.Name, route.Model.Name})
			}
		}
	}
	return to
}

// unknownCallers warns of callers in a scope to whom no key was issued. Where callers are
// known by other means than keys, it has nothing to say.
func (g *Gateway) unknownCallers(s *correction.Scope) (warnings []string) {
	if g.cfg.Identity.Mode != "keys" {
		return nil
	}
	keys := g.current.Load().keys.List()
	check := func(what string, named []string, of func(*order.Key) []string) {
		var have []string
		for i := range keys {
			have = append(have, of(&keys[i])...)
		}
		for _, name := range named {
			if slices.Contains(have, name) {
				continue
			}
			text := fmt.Sprintf("No API key was issued %s %q, so that value matches no caller.", what, name)
			if like := correction.Nearest(name, have); like != "" {
				text += fmt.Sprintf(" Did you mean %q?", like)
			}
			warnings = append(warnings, text)
		}
	}
	check("to organization", s.Orgs, func(k *order.Key) []string { return []string{k.Org} })
	check("with tier", s.Tiers, func(k *order.Key) []string { return []string{k.Tier} })
	check("with attribute", s.Attributes, func(k *order.Key) []string { return k.Attributes })
	check("with ID", s.Keys, func(k *order.Key) []string { return []string{k.ID} })
	return warnings
}
