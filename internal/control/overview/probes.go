package overview

import (
	"cmp"

	"andon/api"
	"andon/internal/domain/execution/probe/verdict"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/ops"
)

// probes are corrections that do not work as they should, and surfaces that are bypassed.
func (m *maker) probes() (out []api.WaitingItem, err error) {
	got, err := read(m, ops.Call(ops.GetProbes))
	for _, f := range got.Findings {
		about := verdict.Change{Correction: f.Correction, Surface: f.Surface}
		t := api.WaitingItem{
			Kind:    problem.Probe.Name,
			ID:      cmp.Or(f.Correction, f.Surface),
			Late:    true,
			Says:    about.Subject() + " is " + verdict.Words(f.State) + ": " + f.Next.Says,
			Details: "Test requests (probes) found: " + f.Why,
			Action:  f.Next.Action,
			Route:   ops.GetProbes.Spec.RequestLine(),
		}
		if f.Correction != "" {
			t.Route = ops.GetCorrection.Spec.RequestLine(f.Correction)
		}
		out = append(out, t)
	}
	return out, err
}
