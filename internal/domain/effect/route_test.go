package effect

import (
	"fmt"
	"slices"
	"testing"

	"andon/correction"
	"andon/internal/lib/testx"
)

const pin = `"kind":"capability","scope":{"models":["big"]},"params":{"pin":`

// numbered parses corrections and gives them the ids c-1, c-2 and so on.
func numbered(t *testing.T, bodies ...string) (all []correction.Correction) {
	t.Helper()
	for i, body := range bodies {
		all = append(all, *parsed(t, fmt.Sprint("c-", i+1), body))
	}
	return all
}

func worldWith(t *testing.T, models Catalog, bodies ...string) *World {
	t.Helper()
	policy, err := correction.Compile(numbered(t, bodies...))
	if err != nil {
		t.Fatal(err)
	}
	return &World{Policy: policy, Models: models}
}

func TestResolve_PinsAndFallbacks(t *testing.T) {
	t.Parallel()
	big, small := stop+`{"models":["big"]}`, stop+`{"models":["small"]}`
	for _, tc := range []struct {
		name, asked string
		constraints Constraints
		active      []string
		want        string // The version that serves the request.
	}{
		{"nothing is active", "big", Constraints{}, nil, "big-2"},
		{"the model's own fallback serves", "big", Constraints{}, []string{big}, "small-1"},
		{"a derivative is stopped with its base", "big-med", Constraints{}, []string{big}, "small-1"},
		{"the fallback is stopped too", "big", Constraints{}, []string{big, small}, ""},
		{"two fallbacks name each other", "big", Constraints{}, []string{big, small + `,"fallback":"big"`}, ""},
		{"a block permits no fallback", "big", Constraints{}, []string{big, block + `{"models":["big"]}`}, ""},
		{"the request cannot change its model", "big", Constraints{KeepModel: true}, []string{big}, ""},
		{"the fallback has another API", "big", Constraints{API: "openai"}, []string{big + `,"fallback":"claude"`}, ""},
		{"a pin chooses the version", "big", Constraints{}, []string{pin + `"big-1"}`}, "big-1"},
		{"the later pin decides", "big", Constraints{}, []string{pin + `"big-1"}`, pin + `"big-2"}`}, "big-2"},
		{"the request cannot change its version", "big", Constraints{KeepVersion: true}, []string{pin + `"big-1"}`}, ""},
		{"the pinned version is not configured", "big", Constraints{}, []string{pin + `"big-9"}`}, ""},
		{"the pinned version is stopped", "big", Constraints{}, []string{pin + `"big-1"}`, stop + `{"versions":["big-1"]}`}, "small-1"},
		{"the fallback is pinned to a stopped version", "small", Constraints{},
			[]string{pin + `"big-1"}`, stop + `{"versions":["big-1"]}`, small + `,"fallback":"big"`}, ""},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			route, got := NewRoute(testModels.Model(tc.asked), tc.constraints), ""
			if worldWith(t, testModels, tc.active...).Serves(&route, new(Trial)) {
				got = route.Model.Version
			}
			if got != tc.want {
				t.Errorf("served by %q, want %q", got, tc.want)
			}
		})
	}
}

func TestResolve_TriesAtMostFourFallbacks(t *testing.T) {
	t.Parallel()
	chain := Catalog{}
	for i := range MaxFallbacks + 2 {
		name := fmt.Sprint("m", i)
		chain[name] = &Model{Name: name, Base: name, Fallback: fmt.Sprint("m", i+1)}
	}
	w := worldWith(t, chain, stop+`{"all":true},"except":{"models":["m5"]}`)
	for asked, want := range map[string]bool{"m0": false, "m1": true} {
		if route := NewRoute(chain.Model(asked), Constraints{}); w.Serves(&route, new(Trial)) != want {
			t.Errorf("%s is served: %v, want %v", asked, !want, want)
		}
	}
}

func TestResolve_WithoutLease(t *testing.T) {
	t.Parallel()
	for onStale, want := range map[OnStale]string{"hold": "big", StaleFallBack: "small", StaleRefuse: ""} {
		w, big, got := worldWith(t, testModels), testModels.Model("big"), ""
		w.Stale, big.OnStale = true, onStale
		if route := NewRoute(big, Constraints{}); w.Serves(&route, new(Trial)) {
			got = route.Model.Name
		}
		if got != want {
			t.Errorf("with on_stale %s, %q serves the request, want %q", onStale, got, want)
		}
	}
}

func TestResolve_AllocatesOnlyForAFallback(t *testing.T) {
	w, trial := worldWith(t, testModels, pin+`"big-1"}`, stop+`{"versions":["big-9"]}`), new(Trial)
	if n := testx.AllocsPerRun(t, 100, func() {
		if route := NewRoute(*testModels["big"], Constraints{}); !w.Serves(&route, trial) {
			t.Fatal("the request is refused")
		}
	}); n > 0 {
		t.Errorf("%v allocations, want none", n)
	}
}

func TestForecast_RequestsThatACorrectionRefuses(t *testing.T) {
	t.Parallel()
	big, small := stop+`{"models":["big"]}`, stop+`{"models":["small"]}`
	for _, tc := range []struct {
		name, refusing string
		active         []string
		refused        Extent
		usual          string
		causes         []Cause
	}{
		{"the fallback serves", big, nil, None, "small", nil},
		{"the fallback is stopped", big, []string{small}, All, "", []Cause{{"c-1", true}}},
		{"the fallback is stopped in shadow mode", big, []string{small + `,"mode":"shadow"`}, None, "small", nil},
		{"the fallback is blocked for some", big, []string{block + `{"models":["small"],"orgs":["acme"]}`}, Some, "small", []Cause{{"c-1", true}}},
		{"some are blocked everywhere", big, []string{block + `{"orgs":["acme"]}`}, Some, "small", []Cause{{"c-1", false}}},
		{"only other callers are blocked", stop + `{"models":["big"],"orgs":["globex"]}`, []string{block + `{"orgs":["acme"]}`}, None, "small", nil},
		{"the stop exempts its fallback", stop + `{"all":true},"except":{"models":["small"]}`, nil, Some, "small", nil},
		{"an expression names the model", stop + `{"when":"model == \"big\""}`, nil, None, "small", nil},
		{"the fallback is pinned to a stopped version", small + `,"fallback":"big"`,
			[]string{pin + `"big-1"}`, stop + `{"versions":["big-1"]}`}, All, "", []Cause{{"c-2", true}}},
		{"a version is stopped that the fallback does not serve", small + `,"fallback":"big"`,
			[]string{stop + `{"versions":["big-1"]}`}, None, "big", nil},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			s := Snapshot{Models: testModels}
			for _, c := range numbered(t, tc.active...) {
				s = s.With(&c)
			}
			got := s.ForecastRefused(parsed(t, "", tc.refusing)).Total()
			if got.Refused != tc.refused || got.Usual != tc.usual || !slices.Equal(got.Causes, tc.causes) {
				t.Errorf("got %+v, want Refused %d, Usual %q, Causes %v", got, tc.refused, tc.usual, tc.causes)
			}
		})
	}
}

func TestForecast_AStopAndTheStopsOfDependentSystemsAreOne(t *testing.T) {
	t.Parallel()
	stops := numbered(t, stop+`{"models":["big"]},"fallback":"none"`, stop+`{"models":["big"],"orgs":["acme"]},"fallback":"small"`)
	s := Snapshot{testModels, []Active{{Correction: &stops[0]}, {Correction: &stops[1], Replaces: "c-1"}}}
	for org, want := range map[string]Extent{"acme": None, "globex": All, "": Some} {
		var who correction.Scope
		if org != "" {
			who.Orgs = []string{org}
		}
		got := s.Forecast(testModels.Requests(who), nil).Impact(testModels.Model("big"))
		if got.Refused != want || slices.Contains(got.ServedBy, "big") {
			t.Errorf("for %q: got %+v, want Refused %d and nothing served by big", org, got, want)
		}
	}
}

func TestCompare_Relations(t *testing.T) {
	t.Parallel()
	big := stop + `{"models":["big"]}`
	for _, tc := range []struct {
		a, b string
		want Relation
	}{
		{big, big + `,"fallback":"small"`, Equal},
		{big + `,"fallback":"none"`, block + `{"models":["big"],"orgs":["acme"]}`, Stricter},
		{block + `{"orgs":["acme"]}`, block + `{"orgs":["acme","globex"]}`, Weaker},
		{big, block + `{"models":["big"],"orgs":["acme"]}`, Overlapping}, // The block takes the fallback away.
		{big + `,"share":0.5`, big + `,"share":0.5`, Overlapping},
		{big, stop + `{"models":["small"]}`, Disjoint},
	} {
		if got := Compare(testModels, parsed(t, "c-1", tc.a), parsed(t, "c-2", tc.b)); got != tc.want {
			t.Errorf("%s and %s: got relation %d, want %d", tc.a, tc.b, got, tc.want)
		}
	}
}
