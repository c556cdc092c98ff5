package overview

import (
	"cmp"

	"andon/api"
	"andon/internal/domain/execution/probe/verdict"
)

// probes are corrections that do not work as they should, and surfaces that are bypassed.
func (m *maker) probes() (out []api.WaitingItem, err error) {
	var got api.Probes
	err = m.read("/probes", &got)
	for _, f := range got.Findings {
		about := verdict.Change{Correction: f.Correction, Surface: f.Surface}
		t := api.WaitingItem{Kind: "probe", ID: cmp.Or(f.Correction, f.Surface), Late: true, Says: about.Subject() + " is " + verdict.Words(f.State) + ": " + f.Next.Says,
			Details: "Test requests (probes) found: " + f.Why, Action: f.Next.Action, Route: "GET /api/v1/probes"}
		if f.Correction != "" {
			t.Route = "GET /api/v1/corrections/" + f.Correction
		}
		out = append(out, t)
	}
	return out, err
}
