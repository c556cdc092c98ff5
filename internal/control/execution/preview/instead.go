package preview

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

const (
	maxInstead  = 50 // How many models one answer lists.
	maxRefusers = 5  // How many corrections are named that refuse a fallback.
)

// Instead returns what callers get instead of each model that a correction refuses. It is empty if the
// correction refuses no model. The caller must not hold mu.
func (c *Service) Instead(cor *correction.Correction) (out []api.Instead) {
	if !c.hasInstead(cor) {
		return nil
	}
	models := c.registry.Catalog()
	snapshot := c.readRelated(models, cor)
	everyone := snapshot.Forecast(models.Requests(correction.Scope{}), cor)
	callers := snapshot.ForecastRefused(cor)
	for _, m := range models.Sorted() {
		groups := insteadOf(m, everyone, callers)
		isEntry := len(cor.Scope.Versions) == 0 || m.Derivative != "" || effect.CoversNameOf(cor, m)
		if len(groups) == 1 && isEntry {
			groups[0].Versions = nil
		}
		for _, x := range groups {
			// Readers are told if a derivative gets the fallback of a base model that is still served.
			if first, _ := models.FirstFallback(m.Base, cor); m.Derivative != "" && cor.Fallback == "" && x.By == first.Name &&
				x.By != "" && new(everyone.Impact(models.Model(m.Base))).Empty() {
				x.FallbackOf = m.Base
			}
			out = append(out, x)
		}
	}
	return out[:min(len(out), maxInstead)]
}

// insteadOf returns one entry for each group of a model's versions whose callers get the same. The fallback is
// the one that callers get in general, and the refusals are those that the correction's own callers meet.
func insteadOf(m *effect.Model, everyone, callers *effect.Forecast) (out []api.Instead) {
	for _, version := range everyone.Versions(m) {
		general, own := everyone.Impact(version), callers.Impact(version)
		if general.Empty() {
			continue
		}
		x := api.Instead{Model: m.Name, By: general.Usual}
		if own.Usual != "" {
			general, x.By = own, own.Usual
		}
		if x.By != "" {
			x.RefusedOn = general.RefusedOn
			x.But = words.Join(", and ", describeRefusers(own.Refused, own.Causes), describeRefusingChannels(x.RefusedOn))
			if general.API != m.API && m.API == effect.AllAPIs {
				x.APIs = []string{general.API}
			}
		}
		for _, cause := range own.Causes[:min(len(own.Causes), maxInstead)] {
			x.RefusedBy = append(x.RefusedBy, api.Refuser{ID: cause.ID, All: own.Refused == effect.All, AtFallback: cause.AtFallback})
		}
		at := slices.IndexFunc(out, func(o api.Instead) bool { return o.By == x.By && slices.Equal(o.APIs, x.APIs) && o.But == x.But })
		if at < 0 {
			at, out = len(out), append(out, x)
		}
		out[at].Versions = append(out[at].Versions, version.Version)
	}
	return out
}

// hasInstead reports whether a correction refuses whole models in a way that lets a fallback serve their
// callers. The caller must not hold mu.
func (c *Service) hasInstead(cor *correction.Correction) bool {
	if cor.Mode == correction.Shadow || cor.Kind != correction.Stop && !effect.OffersFallback(cor) {
		return false
	}
	if !cor.Action().Refuses() {
		return c.unserved(cor) // Otherwise it changes or limits requests, and does not refuse the model.
	}
	return true
}

// describeRefusers names the corrections that keep requests from a fallback, as "c-4 refuses these calls".
// It is empty if there are none.
func describeRefusers(extent effect.Extent, causes []effect.Cause) string {
	var ids []string
	for _, cause := range causes {
		ids = append(ids, cause.ID)
	}
	calls := "these requests"
	if extent != effect.All {
		calls = "some of these requests"
	}
	switch {
	case len(ids) == 0:
		return ""
	case len(ids) == 1:
		return ids[0] + " refuses " + calls
	case len(ids) > maxRefusers:
		return fmt.Sprintf("%s and %d more refuse %s", strings.Join(ids[:maxRefusers], ", "), len(ids)-maxRefusers, calls)
	}
	return words.And(ids) + " refuse " + calls
}

// describeRefusingChannels returns a clause such as "requests through Envoy are refused", or "" for no channel.
func describeRefusingChannels(channels []string) string {
	if len(channels) == 0 {
		return ""
	}
	return "requests " + strings.Join(slicesx.Map(channels, effect.DescribeChannel), " or ") + " are refused"
}

// butRefused is describeRefusers as the end of a sentence: ", but c-4 refuses these calls".
func butRefused(impact effect.Impact) string {
	if len(impact.Causes) == 0 {
		return ""
	}
	return ", but " + describeRefusers(impact.Refused, impact.Causes)
}

// butUnserved is butRefused with the channels on which requests cannot get to a correction's fallback.
func butUnserved(models effect.Catalog, cor *correction.Correction, impact effect.Impact) string {
	channels := slicesx.AppendUnique(models.ListUnroutedChannels(cor), impact.RefusedOn...)
	text := words.Join(", and ", describeRefusers(impact.Refused, impact.Causes), describeRefusingChannels(channels))
	if text == "" {
		return ""
	}
	return ", but " + text
}

// HeldButRefused names the active corrections and the channels that keep a dependent system from the fallback that a
// stop gives it, as ", but c-4 refuses these calls". It is empty if there are none.
func HeldButRefused(models effect.Catalog, s *state.State, stop *correction.Correction, h *api.HeldDependant, now time.Time) string {
	if h.Model == "" {
		return ""
	}
	own := NarrowToDependent(s, *stop, h)
	return butUnserved(models, &own, Snapshot(models, s, now).ForecastRefused(&own).Total())
}

// ButRefused names the active corrections and the channels that keep the callers of a correction from its fallback, as
// ", but c-4 refuses these calls". It is empty if there are none. The caller must not hold mu.
func (c *Service) ButRefused(cor *correction.Correction) string {
	if !c.hasInstead(cor) {
		return ""
	}
	models := c.registry.Catalog()
	var impact effect.Impact
	if len(models.FallbacksOf(cor)) > 0 {
		impact = c.forecastRefused(cor).Total()
	}
	return butUnserved(models, cor, impact)
}

// FallbackRefused warns if active corrections keep the callers of a correction from its fallback. The caller
// must not hold mu.
func (c *Service) FallbackRefused(cor *correction.Correction) []api.Warning {
	return c.warnOfRefusers(cor, func(effect.Cause) bool { return false })
}

// warnOfRefusers is FallbackRefused without the causes that skip selects.
func (c *Service) warnOfRefusers(cor *correction.Correction, skip func(effect.Cause) bool) []api.Warning {
	fallbacks := c.registry.Catalog().FallbacksOf(cor)
	if len(fallbacks) == 0 || !c.hasInstead(cor) {
		return nil
	}
	impact := c.forecastRefused(cor).Total()
	if impact.Causes = slices.DeleteFunc(impact.Causes, skip); len(impact.Causes) == 0 {
		return nil
	}
	return []api.Warning{warn("fallback_refused", "fallback", "The affected callers get the fallback model %s%s.", strings.Join(fallbacks, " or "), butRefused(impact))}
}

// fallbackRefuser is an active correction that refuses a fallback to some of the callers who would get it.
type fallbackRefuser struct {
	correction.Correction
	instead api.Instead
}

// fallbackRefusers returns the first of them for the result of Instead. The caller must not hold mu.
func (c *Service) fallbackRefusers(instead []api.Instead) (out []fallbackRefuser) {
	return core.Read(c.Core, func(s *state.State) (out []fallbackRefuser) {
		for _, x := range instead {
			for _, by := range x.RefusedBy {
				listed := slices.ContainsFunc(out, func(r fallbackRefuser) bool { return r.ID == by.ID })
				if x.By != "" && by.AtFallback && !listed && len(out) < maxRefusers {
					out = append(out, fallbackRefuser{s.Correction(by.ID).Correction, x})
				}
			}
		}
		return out
	})
}

// refusedAtFallback warns about callers who are refused instead of getting the fallback.
func (c *Service) refusedAtFallback(instead []api.Instead) (out []api.Warning) {
	for _, r := range c.fallbackRefusers(instead) {
		if r.StopsAgents() {
			continue // These sessions get no model, with or without the new correction.
		}
		who := r.Scope
		who.Models, who.Versions, who.Surfaces = nil, nil, nil
		refused := who.String()
		if r.Action() == correction.ActionAllowOnly {
			refused = "everyone except " + refused
		} else if who.HasOnly(correction.DimModels) {
			refused = "some of them"
		}
		out = append(out, warn("fallback_refused", "fallback", "Callers of %s get the fallback model %s, but correction %s denies that model to %s. Those callers will be refused.",
			r.instead.Model, r.instead.By, r.ID, refused))
	}
	return out
}

// substituted subtracts the callers who are refused at the fallback from the number of substituted requests,
// if gateways can count them.
func (c *Service) substituted(ctx context.Context, v *api.Preview, cor *correction.Correction, whole *Merged) {
	if v.Substituted == nil || !cor.Scope.HasOnly(correction.DimModels) || cor.Except != nil {
		return
	}
	for _, r := range c.fallbackRefusers(v.Instead) {
		if appliesToEveryone(&r.Correction) {
			continue // Another correction decides which callers get there, so this one's scope does not count them.
		}
		probe := r.Correction
		probe.Scope.All, probe.Scope.Models, probe.Scope.Versions = false, []string{r.instead.Model}, cor.Scope.Versions
		probe.StartsAt, probe.AppliedAt = time.Time{}, time.Time{}
		m, scale, err := c.countPart(ctx, whole, &probe)
		if err != nil {
			return
		}
		*v.Substituted = max(0, *v.Substituted-scale(m.Refused))
	}
}

// omitUnrelated removes the stops of agent sessions, unless the correction is about sessions too. For a failover of
// whole models, it also removes the blocks of users. Those callers get no model with or without the correction, so they
// say nothing about its fallback.
func omitUnrelated(snapshot *effect.Snapshot, cor *correction.Correction) *effect.Snapshot {
	if len(cor.Scope.Sessions) == 0 {
		snapshot.Active = slices.DeleteFunc(snapshot.Active, func(a effect.Active) bool { return a.Correction.StopsAgents() })
	}
	if cor.IsFailover() && cor.CoversWholeModels() {
		snapshot.Active = slices.DeleteFunc(snapshot.Active, blocksUsersEverywhere)
	}
	return snapshot
}

// blocksUsersEverywhere reports whether a correction keeps named or listed callers from every model.
func blocksUsersEverywhere(a effect.Active) bool {
	const named = correction.DimUsers | correction.DimLists
	scope := &a.Correction.Scope
	return a.Correction.Action() == correction.ActionBlock && scope.Has(named) && scope.HasOnly(named|correction.DimOrgs)
}
