package control

import (
	"slices"
	"testing"

	"andon/api"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/testx/bubble"
)

func TestListCorrections_SelectsByModel(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		for _, scope := range []string{`"models":["sim-large"],`, `"models":["sim-small"],`, ``} {
			w.create(`{"kind":"access","params":{"mode":"block"},"scope":{` + scope + `"orgs":["acme"]},"reason":"misuse"}`)
		}
		for query, want := range map[string][]string{
			"model=sim-large":                 {"c-1", "c-3"},
			"model=sim-large&model=sim-small": {"c-1", "c-2", "c-3"},
			"model=sim-small&q=sim-small":     {"c-2"},
			"model=&q=acme+":                  {"c-1", "c-2", "c-3"},
			"model=unknown":                   {"c-3"},
		} {
			var list api.CorrectionList
			w.ok(200, "GET", "/corrections?"+query, "", &list)
			got := slicesx.Map(list.Corrections, func(c api.Correction) string { return c.ID })
			if !slices.Equal(got, want) {
				t.Errorf("%s: got %v, want %v", query, got, want)
			}
		}
		w.ok(400, "GET", "/corrections?model=sim-large,sim-small", "", nil)
	})
}
