package probes

import (
	"cmp"

	"andon/api"
	"andon/internal/control/execution/preview"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/execution/probe"
	"andon/internal/domain/execution/probe/verdict"
)

// scopeCheck identifies what a scope was checked against.
type scopeCheck struct {
	revision, fleet uint64
	keys            int
}

// doubt makes an effective verdict unknown if the probes prove nothing. That is so for a pin for which another model
// has answered, because probes never reach the provider. It is also so for a correction that may match no caller,
// because probes state the values of its scope. The caller holds both locks.
func (c *Service) doubt(s *state.State, r *state.Record, v *api.Verified) {
	aboutScope := c.checkScope(s, r, v)
	v.Unproven = cmp.Or(c.fleet.PinMismatch(&r.Correction), aboutScope)
	probe.ApplyDoubt(v)
}

// checkScope adds the warning about a scope that may match no caller to a verdict, and returns the reason to doubt
// the verdict. The doubt ends when the correction matches a real request.
func (c *Service) checkScope(s *state.State, r *state.Record, v *api.Verified) string {
	v.Warning = fleet.KeysOfOtherOrgs(s, &r.Scope)
	if v.KeyOfOtherOrg = v.Warning != ""; c.fleet.HasMatched(r.ID) {
		return ""
	}
	v.Warning = fleet.UnknownKeys(s, &r.Scope)
	if fleet.MatchesNoKey(s, &r.Scope) != "" {
		return verdict.NoIssuedKey
	}
	if why := c.matchesNobody(s, r); why != "" {
		v.Warning, v.KeyOfOtherOrg, v.MatchesNobody = why, false, true
		return verdict.NoKnownCaller
	}
	return ""
}

// matchesNobody is preview.MatchesNobody, with what the last round found about the lists of the scope. It remembers
// that a scope is sound, because each assessment asks.
func (c *Service) matchesNobody(s *state.State, r *state.Record) string {
	k, check := c.known[r.ID], scopeCheck{r.Revision, c.fleetNow, len(s.Keys)}
	if k != nil && k.listWarning != "" {
		return k.listWarning
	}
	if k != nil && k.soundScope == check {
		return ""
	}
	why := preview.MatchesNobody(s, &r.Correction, c.registry.Live())
	if k != nil && why == "" {
		k.soundScope = check
	}
	return why
}
