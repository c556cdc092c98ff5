package preview

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
)

// otherNameWarnings names the entries that serve the same model as one in a correction's scope, and that the
// correction does not affect. A stop has such entries only if it is a failover, or if an expression selects its models.
func otherNameWarnings(models effect.Catalog, cor *correction.Correction) (out []api.Warning) {
	covered := models.ListCoveredByOrigin(cor)
	for _, o := range models.OtherNames(models.WidenStop(cor)) {
		if slices.ContainsFunc(covered, func(m *effect.Model) bool { return m.Name == o.Model.Name }) || effect.ExceptsEntry(cor, o.Model.Name) {
			continue
		}
		if o.InScope || cor.Params.Pin != "" && o.Of.Version == cor.Params.Pin || len(out) == maxInstead {
			continue
		}
		if cor.IsFailover() && o.Of.HasOtherAccount(o.Model.Name) { // It is another deployment, which may work.
			continue
		}
		name := o.Model.Name
		if !o.Current {
			name = o.Model.Version
		}
		w := warn("same_model", "scope.models", "Model %s is the same model as %s on the same server, but this correction does not affect its callers. "+
			"Restrict %[1]s too, or make it an alias in the configuration.", name, o.Of.Name)
		if !slices.ContainsFunc(out, func(have api.Warning) bool { return have.Detail == w.Detail }) {
			out = append(out, w)
		}
	}
	return out
}

// otherSellerWarnings lists the entries of a model that are still served if a correction names only some of its
// sellers. The caller must not hold mu.
func (c *Service) otherSellerWarnings(models effect.Catalog, cor *correction.Correction) (out []api.Warning) {
	others := models.OtherSellers(cor)
	if len(others) == 0 || cor.IsFailover() {
		return nil
	}
	forecast := c.readSnapshot(models).Forecast(models.Requests(correction.Scope{}), nil)
	for _, model := range slices.Sorted(maps.Keys(others)) {
		var served []string
		for _, m := range others[model] {
			if slices.Contains(forecast.Impact(*m).ServedBy, m.Name) {
				served = append(served, m.Name)
			}
		}
		if len(served) > 0 && len(out) < maxInstead {
			out = append(out, warn("same_model", "scope.models", "The same model is still served as %s, which this correction does not affect. "+
				"To cover all of its sellers, use the name %s.", strings.Join(served, ", "), model))
		}
	}
	return out
}

// obstacleTo returns what keeps the callers of a pin from its version. The caller must not hold mu.
func (c *Service) obstacleTo(pin *correction.Correction) effect.PinObstacle {
	if pin.Params.Pin == "" {
		return effect.PinObstacle{}
	}
	models := c.registry.Catalog()
	return c.readSnapshot(models).ObstacleTo(pin, "")
}

// stoppedPinWarnings warns if active corrections keep the callers of a pin from its version. The caller must not
// hold mu.
func (c *Service) stoppedPinWarnings(pin *correction.Correction) []api.Warning {
	o := c.obstacleTo(pin)
	if o.Extent == effect.None {
		return nil
	}
	who, instead := "Callers", "they are refused"
	if o.Extent == effect.Some {
		who, instead = "Some callers", "they are refused or get a fallback model"
	} else if len(o.ServedBy) > 0 {
		instead = "they get " + strings.Join(o.ServedBy, " or ") + " instead"
	}
	return []api.Warning{warn("still_refused", "params.pin", "%s do not get the pinned version %s until you lift %s. Until then, %s.",
		who, pin.Params.Pin, strings.Join(o.IDs[:min(len(o.IDs), maxRefusers)], " and "), instead)}
}

// WithholdsVersion returns a function that tells whether the active corrections keep an organization from the
// version of a pin. The organization "" stands for all callers. The caller must not hold mu.
func (c *Service) WithholdsVersion() func(pin *correction.Correction, org string) bool {
	models := c.registry.Catalog()
	snapshotFor := c.readSnapshot(models).ByOrg()
	return func(pin *correction.Correction, org string) bool {
		return pin.Params.Pin != "" && snapshotFor(org).ObstacleTo(pin, org).Extent == effect.All
	}
}

// avoidCurrentSnapshot keeps a stop from sending a model's callers to the entry of the snapshot that they get anyway.
// The caller must not hold mu.
func (c *Service) avoidCurrentSnapshot(stop *correction.Correction) error {
	if stop.Kind != correction.Stop || stop.IsFailover() || len(stop.Scope.Versions) > 0 {
		return nil
	}
	models := c.registry.Catalog()
	for _, name := range stop.Scope.Models {
		m := models.Model(name)
		fallback := cmp.Or(stop.Fallback, m.Fallback)
		isCurrent := core.Read(c.Core, func(*state.State) bool {
			served := c.fleet.FindServed(name, m.Version)
			return served != nil && served.Name == fallback && models[fallback] != nil
		})
		if !isCurrent || !slices.ContainsFunc(models.ListCoveredByOrigin(refuseInstead(stop)), func(m *effect.Model) bool { return m.Name == fallback }) {
			continue
		}
		if stop.Fallback != "" {
			return api.BadField("fallback", fallback+" cannot be the fallback for "+name+", because the provider answers requests for "+name+
				" with that snapshot. Choose another model, or none.")
		}
		stop.Fallback = correction.NoFallback
	}
	return nil
}

func refuseInstead(stop *correction.Correction) *correction.Correction {
	refusing := *stop
	refusing.Fallback = correction.NoFallback
	return &refusing
}
