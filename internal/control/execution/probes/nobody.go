package probes

import (
	"andon/api"
	"andon/internal/control/execution/preview"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/execution/probe/verdict"
)

// scopeCheck identifies what a scope was checked against.
type scopeCheck struct {
	revision, fleet uint64
	keys            int
}

// doubt adds a warning to the verdict about a correction that may match no caller, and makes the verdict unknown
// if it is effective. Probes prove nothing about such a correction, because they state the values of its
// scope. The doubt ends when it matches a real request. A pin for which another model has answered is in doubt too.
// The caller holds both locks.
func (c *Service) doubt(s *state.State, r *state.Record, v *api.Verified) {
	if why := c.fleet.PinMismatch(&r.Correction); why != "" && v.State == verdict.Effective { // Probes never reach the real provider.
		v.Doubt(why)
	}
	v.Warning = fleet.KeysOfOtherOrgs(s, &r.Scope)
	if v.KeyOfOtherOrg = v.Warning != ""; c.fleet.HasMatched(r.ID) {
		return
	}
	v.Warning = fleet.UnknownKeys(s, &r.Scope)
	noKey := fleet.MatchesNoKey(s, &r.Scope) != ""
	if !noKey {
		if why := c.matchesNobody(s, r); why != "" {
			v.Warning, v.KeyOfOtherOrg, v.MatchesNobody = why, false, true
		}
	}
	switch {
	case v.State != verdict.Effective:
	case v.MatchesNobody:
		v.Doubt(verdict.NoKnownCaller)
	case noKey:
		v.Doubt(verdict.NoIssuedKey)
		v.MatchesNoKey = true
	}
}

// matchesNobody is preview.MatchesNobody, with what the last round found about the lists of the scope. It remembers
// that a scope is sound, because the check can read every key.
func (c *Service) matchesNobody(s *state.State, r *state.Record) string {
	k, check := c.known[r.ID], scopeCheck{r.Revision, c.fleetNow, len(s.Keys)}
	if k != nil && k.listWarning != "" {
		return k.listWarning
	}
	if k != nil && k.soundScope == check {
		return ""
	}
	why := preview.MatchesNobody(s, &r.Correction, c.fleet.Live())
	if k != nil && why == "" {
		k.soundScope = check
	}
	return why
}
