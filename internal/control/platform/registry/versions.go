package registry

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"andon/internal/lib/slicesx"
	"andon/order"
)

// ListNewerVersions returns the configured versions of a model whose names differ from a version's only in higher
// numbers, oldest first. The caller holds the core's lock.
func (c *Service) ListNewerVersions(model, than string) []string {
	newer := slicesx.Filter(listVersions(c.Live(), model), func(version string) bool {
		return hasSameShape(version, than) && compareNumbers(version, than) > 0
	})
	slices.SortFunc(newer, compareNumbers)
	return newer
}

// hasSameShape reports whether two names differ only in their numbers.
func hasSameShape(a, b string) bool {
	return digits.ReplaceAllString(a, "0") == digits.ReplaceAllString(b, "0")
}

// compareNumbers orders two names by the numbers in them.
func compareNumbers(a, b string) int {
	return slices.CompareFunc(digits.FindAllString(a, -1), digits.FindAllString(b, -1), func(a, b string) int {
		a, b = strings.TrimLeft(a, "0"), strings.TrimLeft(b, "0")
		return cmp.Or(len(a)-len(b), strings.Compare(a, b))
	})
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

// FindConfiguredVersion returns the version that the gateway's configuration gives a model, or "". The caller holds mu.
func (p *Point) FindConfiguredVersion(model string) string {
	i := slices.IndexFunc(p.names, func(m order.ModelNames) bool { return m.Name == model })
	if i >= 0 {
		return p.names[i].Current
	}
	return ""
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

// Serves reports whether any of the gateways can pin a model to a version.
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
