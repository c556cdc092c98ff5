package fleet

import (
	"context"
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/execution/probe/verdict"
	"andon/plan"
)

// Probes is package probes, which stands above this one.
type Probes interface {
	// Verified returns the verdict about a correction with at most this many points; nil if it has none.
	// incident is the correction's, if the reader may see it. The caller holds mu.
	Verified(s *state.State, r *state.Record, incident string, most int) *api.Verified
	// AddDoubts adds the reasons why probes and real requests have not shown a correction's effect on the gateways
	// that enforce it. The caller holds mu.
	AddDoubts(s *state.State, found *Findings, r *state.Record, enforcing []*registry.Point)
	// KeepAssessment remembers an assessment, and LastAssessment returns it after the correction has ended, or nil
	// if it is no longer in memory. The caller holds mu.
	KeepAssessment(r *state.Record, a *api.Assessment)
	LastAssessment(r *state.Record) *api.Assessment
	// Before probes corrections that are about to be loosened. The caller holds no lock.
	Before(ctx context.Context, ids ...string)
	// Fit says whether the verdicts about corrections fit their stages as they are now: yes, no or unknown, and
	// unless it is yes, why. The caller holds mu.
	Fit(s *state.State, ids ...string) (holds, why string)
	// Surfaces returns what was found at the public addresses of the plan's surfaces. The caller holds mu.
	Surfaces(s *state.State) []plan.SurfaceProbe
}

// listedPoints is how many points of a verdict a list of corrections has for each.
const listedPoints = 30

// FindProbeFailure returns the worst failure of probes that the ledger has for an active correction: its own, or that
// of a surface on which it has to hold. The ledger has one entry for a bypassed surface, and none for each correction
// on it. Without a failure, the result is empty, so it can never be taken for a success.
func FindProbeFailure(s *state.State, id string) verdict.Recorded {
	found, r, p := s.Verdicts.Of(id), s.Correction(id), s.Plan.Current
	if !verdict.Failed(found.State) {
		found = verdict.Recorded{}
	}
	if r == nil || p == nil {
		return found
	}
	for i := range p.Surfaces {
		on := &p.Surfaces[i]
		v := s.Verdicts.Of(verdict.Change{Surface: on.Name}.Subject())
		if on.URL != "" && verdict.Failed(v.State) && verdict.Worse(v.State, found.State) && HoldsOn(&r.Correction, p, on.Name) {
			found = v
		}
	}
	return found
}

// HoldsOn reports whether a correction restricts calls on a surface. A model that the plan does not have may be on any.
func HoldsOn(c *correction.Correction, p *plan.Plan, surface string) bool {
	if c.Mode == correction.Shadow || len(c.Scope.Surfaces) > 0 && !slices.Contains(c.Scope.Surfaces, surface) {
		return false
	}
	for _, except := range c.Except.Alternatives() {
		if only := (correction.Scope{Surfaces: except.Surfaces}); slices.Contains(except.Surfaces, surface) && (except.Or == nil && except.String() == only.String()) {
			return false
		}
	}
	return len(c.Scope.Models) == 0 || slices.ContainsFunc(c.Scope.Models, func(name string) bool {
		i := slices.IndexFunc(p.Models, func(m plan.Model) bool { return m.Name == name })
		return i < 0 || slices.Contains(p.Models[i].Surfaces, surface)
	})
}
