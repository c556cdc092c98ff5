package fleet

import (
	"maps"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// NeedsOf lists gateway features that a correction needs and that cannot be seen in it
// alone: for models derived from others, and for excepted lists of users.
// correction.NeedsOf returns the others.
func (c *Service) NeedsOf(s *state.State, cor *correction.Correction) (needs []string) {
	return core.Read(c.Core, func(*state.State) (needs []string) {
		return c.NeedsLocked(s, cor)
	})
}

// NeedsLocked is NeedsOf for callers that hold mu.
func (c *Service) NeedsLocked(s *state.State, cor *correction.Correction) (needs []string) {
	if slices.ContainsFunc(cor.Scope.Models, c.mayBeDerived) {
		needs = append(needs, correction.NeedsOwnNames)
	}
	if c.ModelNamesLocked().Catalog.MovesBetweenDeployments(cor) {
		needs = append(needs, correction.NeedsDeploymentFailover)
	}
	if c.UsesBuiltin(cor.Params.Filter) {
		needs = append(needs, correction.NeedsBuiltin)
	}
	lists := []string(nil)
	if cor.Action() == correction.ActionAllowOnly {
		lists = cor.Scope.Lists
	}
	for _, a := range cor.Except.Alternatives() {
		lists = append(slices.Clip(lists), a.Lists...)
	}
	if slices.ContainsFunc(lists, func(name string) bool { l := s.Lists[name]; return l == nil || l.Dimension == "users" }) {
		needs = append(needs, correction.NeedsVerifiedLists)
	}
	if len(OtherPins(s, cor, c.EarliestNow())) > 0 {
		needs = append(needs, correction.NeedsLatestPin)
	}
	return needs
}

// mayBeDerived reports whether a model may be derived from another. It returns false only
// if the configuration or a gateway says so. Gateways of the first release do not report
// it, but list versions only of models that are not derived. The caller holds mu.
func (c *Service) mayBeDerived(model string) bool {
	for _, m := range c.Cfg.Models {
		if m.Name == model {
			return m.Base != ""
		}
	}
	whole := false
	for _, p := range c.Points {
		if i := slices.IndexFunc(p.names, func(m order.ModelNames) bool { return m.Name == model }); i >= 0 {
			if p.names[i].Base != "" {
				return true
			}
			whole = true
		}
		whole = whole || p.Versions[model] != nil
	}
	return !whole
}

// Live returns the gateways with a valid lease. The caller holds mu.
func (c *Service) Live() (live []*Point) {
	now := c.Cfg.Now()
	for _, p := range c.Points {
		if now.Before(p.Lease) {
			live = append(live, p)
		}
	}
	return live
}

// CurrentVersions returns, by model, the sorted versions that live gateways serve under the model's own name. The
// caller holds mu.
func (c *Service) CurrentVersions() map[string][]string {
	versions := map[string][]string{}
	for _, p := range c.Live() {
		for _, m := range p.Names() {
			if m.Current != "" {
				versions[m.Name] = slicesx.SortUnique(append(versions[m.Name], m.Current))
			}
		}
	}
	return versions
}

// VersionsOf returns the versions to which the gateway can pin a model. The caller holds mu.
func (p *Point) VersionsOf(model string) []string {
	for i := range p.names {
		if m := &p.names[i]; m.Name == model && m.Base != "" { // Beat.Versions leaves out derived models.
			return slices.Collect(maps.Values(m.Versions))
		}
	}
	return p.Versions[model]
}

func Serves(points []*Point, model, version string) bool {
	return slices.ContainsFunc(points, func(pt *Point) bool { return slices.Contains(pt.VersionsOf(model), version) })
}

// listVersions returns the versions of a model that gateways report.
func listVersions(live []*Point, model string) (all []string) {
	for _, pt := range live {
		all = append(all, pt.VersionsOf(model)...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// DescribeVersions returns sentences that say to which versions a model can be pinned.
func DescribeVersions(live []*Point, model string) string {
	all := listVersions(live, model)
	const advice = ` Add an earlier one under "versions" in the gateway's configuration.`
	switch len(all) {
	case 0:
		return model + " has only one version." + advice
	case 1:
		return model + " has only one version, " + all[0] + "." + advice
	}
	return "The available versions are: " + strings.Join(all, ", ") + "."
}
