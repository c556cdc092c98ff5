package casework

import (
	"slices"

	"andon/correction"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
)

// keepUntestedModels keeps the next steps from lifting the stops and allowlists of models that no eval covers, if the
// incidents test another restricted model. A fix of one model says nothing about the others.
func keepUntestedModels(f *incident.Facts, s *state.State, incidents map[string]bool) {
	if len(f.Corrections) < 2 {
		return
	}
	var tested []string
	for _, eval := range s.Evaluations.All() {
		if incidents[eval.Incident] && eval.ReplacedBy == "" {
			tested = append(tested, eval.Model)
		}
	}
	namesTested := func(h incident.Held) bool { return slicesx.Overlap(s.Correction(h.ID).Scope.Models, tested) }
	if !slices.ContainsFunc(f.Corrections, namesTested) {
		return
	}
	for i, h := range f.Corrections {
		if h.Stands && h.Restoration == "" && !namesTested(h) && withdrawsModels(&s.Correction(h.ID).Correction) {
			f.Corrections[i].Kept = true
		}
	}
}

// withdrawsModels reports whether a correction is a stop or an allowlist of certain models.
func withdrawsModels(c *correction.Correction) bool {
	if len(c.Scope.Models) == 0 || c.Mode == correction.Shadow || c.IsFailover() || c.IsOfAgents() {
		return false
	}
	return c.Level() > 0 || c.Action() == correction.ActionAllowOnly
}
