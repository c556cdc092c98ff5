package preview

import (
	"fmt"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/lib/words"
)

// CheckExcept checks an exception that is to be added to a correction, and returns it with the
// names by which gateways know models. One that spares nobody or everybody is an error.
func (c *Service) CheckExcept(cor *correction.Correction, except correction.Scope) (*correction.Scope, error) {
	probe := correction.Correction{Kind: correction.Access, Params: correction.Params{Mode: "block"}, Scope: correction.Scope{All: true}, Except: &except, Reason: "exception"}
	probe, err := c.Check(probe, c.SpanStart())
	if err != nil {
		return nil, err
	}
	for at, s := range probe.Except.Alternatives() {
		if one := effect.Alternative(s); effect.ExceptsAll(cor, &one) {
			p := api.BadField("except"+at, "This exception would exempt everyone that correction "+cor.ID+" affects. Lift the correction instead.")
			p.Hint = "andon lift " + cor.ID
			return nil, p
		}
	}
	next := *cor
	next.Except = probe.Except
	if useless := uselessExceptions(c.registry.Catalog(), &next); len(useless) > 0 {
		return nil, api.BadField(useless[0].field, useless[0].why) // The advice is about a flag of new corrections.
	}
	return probe.Except, nil
}

// ExceptedWarnings returns what may be a mistake in an exception that was added to a correction.
// The caller must not hold mu.
func (c *Service) ExceptedWarnings(cor *correction.Correction, except *correction.Scope) (out []api.Warning) {
	next := *cor
	next.Except = except
	for _, w := range c.Warnings(&next) {
		if strings.HasPrefix(w.Field, "except") && w.Code != "spares_nobody" { // the view of the correction has those
			out = append(out, w)
		}
	}
	return append(out, c.refusedStill(&next, cor.ID)...)
}

// mostStill is how many corrections are named that go on to refuse a spared caller.
const mostStill = 5

// refusedStill warns about callers whom a correction spares and others refuse. id is its own id if
// it exists. The caller must not hold mu.
func (c *Service) refusedStill(cor *correction.Correction, id string) (out []api.Warning) {
	if cor.Except == nil || cor.Mode == correction.Shadow {
		return nil
	}
	models, now := c.registry.Catalog(), c.EarliestNow()
	return core.Read(c.Core, func(st *state.State) (out []api.Warning) {
		for at, s := range cor.Except.Alternatives() {
			one := effect.Alternative(s)
			if len(one.Tools) > 0 && one.HasOnly(correction.DimTools) {
				continue // An exception for tools exempts no callers.
			}
			spared := models.Exempted(cor, &one)
			callers := models.AffectedBy(spared) // to pass over most corrections quickly
			parts := map[string]*effect.Population{}
			for _, r := range c.Unended(st) {
				if r.ID == id || r.With == id && id != "" || !r.Status(now).Active() || callers.RefusedBy(&r.Correction) == effect.None || !refusesWhere(models, r, spared, parts) {
					continue
				}
				does := "refuses"
				if len((&effect.Snapshot{Models: models}).FallbacksFor(callers, &r.Correction)) > 0 {
					does = "refuses, or sends to a fallback model,"
				}
				out = append(out, api.Warning{Code: "still_refused", Field: "except" + at, Detail: fmt.Sprintf("Correction %s still %s %s (%s).", r.ID, does, one.Spared(), st.Describe(&r.Correction)) + spareToo(r, &one)})
				if len(out) == mostStill {
					return out
				}
			}
		}
		return out
	})
}

// refusesWhere reports whether a correction refuses all callers that another one reaches, at least
// for the models and surfaces that it names.
// parts keeps the callers of cor by models and surfaces, which most corrections have in common.
func refusesWhere(catalog effect.Catalog, r *state.Record, cor *correction.Correction, parts map[string]*effect.Population) bool {
	models, surfaces := cor.Scope.Models, cor.Scope.Surfaces
	if len(models) == 0 {
		models = r.Scope.Models
	}
	if len(surfaces) == 0 {
		surfaces = r.Scope.Surfaces
	}
	key := strings.Join(models, "\n") + "\x00" + strings.Join(surfaces, "\n")
	if parts[key] == nil {
		part := *cor
		part.Scope.Models, part.Scope.Surfaces = models, surfaces
		parts[key] = catalog.AffectedBy(&part)
	}
	return parts[key].RefusedBy(&r.Correction) == effect.All
}

// spareToo returns the command that spares callers in another correction, too; "" if there is none.
func spareToo(r *state.Record, s *correction.Scope) string {
	if r.Level() >= 4 || s.When != "" || len(s.Lists) > 0 {
		return ""
	}
	args := []string{"corrections", "except", r.ID}
	for d := range correction.AllDims.Each() {
		for _, v := range *s.Values(d) {
			args = append(args, words.Condition(d.Flag(), v))
		}
	}
	return " To exempt these callers from that correction too, run: " + words.Command(args...)
}
