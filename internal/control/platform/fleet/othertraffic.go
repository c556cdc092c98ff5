package fleet

import (
	"slices"

	"andon/correction"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/lib/slicesx"
)

// DescribeOtherTraffic says which traffic a correction for certain agents leaves alone: "acme's other traffic
// continues." It returns "" for any other correction. The caller holds mu.
func (c *Service) DescribeOtherTraffic(s *state.State, cor *correction.Correction) string {
	if !cor.IsOfAgents() {
		return ""
	}
	orgs := slicesx.Union(cor.Scope.Orgs, slicesx.Map(cor.Scope.Keys, s.OrgOfKey), cor.SessionOrgs())
	traffic, org := "Other traffic", ""
	if len(orgs) == 1 && orgs[0] != "" {
		org = orgs[0]
		traffic = org + "'s other traffic"
	}
	refusesOthers := func(r *state.Record) bool {
		refuses := !r.IsOfAgents() && r.Action().Refuses() && r.Mode != correction.Shadow
		return refuses && (org == "" || effect.AffectsOrg(&r.Correction, org, s.OrgOfKey))
	}
	if slices.ContainsFunc(s.Unended, refusesOthers) {
		return traffic + " is not affected by this correction."
	}
	return traffic + " continues."
}
