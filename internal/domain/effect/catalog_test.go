package effect

import (
	"testing"

	"andon/correction"
)

// newSellersCatalog has two sellers of big, and fine-tunes of big and of a seller's entry.
func newSellersCatalog() Catalog {
	return NewCatalog([]Entry{
		{Name: "big", Version: "big-2", Versions: map[string]string{"big-1": "archive"}, Upstream: "main", Fallback: "small"},
		{Name: "big-aws", SameAs: "big", Fallback: "aws-med"},
		{Name: "big-gcp", SameAs: "big", BaseVersion: "big-1"},
		{Name: "big-med", TunedFrom: "big"},
		{Name: "big-law", TunedFrom: "big", Version: "law-1", Fallback: "big"},
		{Name: "aws-med", TunedFrom: "big-aws"},
		{Name: "resold-med", SameAs: "big", BaseVersion: "big-med"},
		{Name: "small"},
	})
}

func TestNewCatalog_RelatesEntries(t *testing.T) {
	t.Parallel()
	type relations struct {
		base, derivative, version, baseVersion, fallback string
		tuned                                            bool
	}
	models := newSellersCatalog()
	for name, want := range map[string]relations{
		"big":        {"big", "", "big-2", "", "small", false},
		"big-aws":    {"big", "big-aws", "", "big-latest", "aws-med", false},
		"big-gcp":    {"big", "big-gcp", "", "big-1", "", false},
		"big-med":    {"big", "big-med", "big-med", "", "small", true},
		"big-law":    {"big", "big-law", "law-1", "", "big", true},
		"aws-med":    {"big", "aws-med", "aws-med", "big-aws", "", true},
		"resold-med": {"big", "resold-med", "", "big-med", "", true},
		"small":      {"small", "", "", "small-latest", "", false},
	} {
		m := models[name]
		checkEqual(t, name, relations{m.Base, m.Derivative, m.Version, m.BaseVersion, m.Fallback, m.Tuned}, want)
		var request correction.Request
		m.Describe(&request)
		checkEqual(t, name+", requested", models.Requested(&request), *m)
		checkEqual(t, name+", at its own version", m.AtVersion(m.Version), *m)
	}
}

func TestCatalog_Pinned(t *testing.T) {
	t.Parallel()
	models := newSellersCatalog()
	unlistedTune := Model{Name: "big", Base: "big", Derivative: "ft:big:x", Version: "ft:big:x", Tuned: true}
	deployment := Model{Name: "big", Base: "big", Derivative: "deployment", Version: "big-2"}
	for _, tc := range []struct {
		name    string
		asked   Model
		version string
		want    Model // zero if the version is not available
	}{
		{"the current version", *models["big"], "big-2", *models["big"]},
		{"an earlier version", *models["big"], "big-1", models["big"].AtVersion("big-1")},
		{"back to the current version", models["big"].AtVersion("big-1"), "big-2", *models["big"]},
		{"an unknown version", *models["big"], "big-9", Model{}},
		{"an unlisted version that was asked for", models["big"].AtVersion("big-9"), "big-9", models["big"].AtVersion("big-9")},
		{"an unknown model", models.Model("gone"), "gone-1", Model{}},
		{"an unlisted fine-tune keeps its version", unlistedTune, "ft:big:x", unlistedTune},
		{"an unlisted fine-tune never becomes its base", unlistedTune, "big-1", Model{}},
		{"a listed fine-tune", models["big-law"].AtVersion("law-0"), "law-1", *models["big-law"]},
		{"a deployment becomes the configured model", deployment, "big-2", *models["big"]},
	} {
		got, ok := models.Pinned(&tc.asked, tc.version)
		checkEqual(t, tc.name, ok, tc.want.Name != "")
		if ok {
			checkEqual(t, tc.name, got, tc.want)
		}
	}
}

func TestModel_Same(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]bool{"big": true, "big-med": false, "small": false} {
		checkEqual(t, name, testModels["big"].Same(testModels[name]), want)
	}
}

func TestModel_RerouteBy(t *testing.T) {
	t.Parallel()
	for fallback, want := range map[string]string{"": "small", "none": "", "claude": "claude"} {
		checkEqual(t, fallback, testModels["big"].RerouteBy(&correction.Correction{Fallback: fallback}), want)
	}
}

func TestCatalog_FirstFallback(t *testing.T) {
	t.Parallel()
	checkPredicate(t, func(c *correction.Correction) bool {
		_, ok := testModels.FirstFallback("big", c)
		return ok
	}, []string{stop + onBig, block + onBig + toSmall}, []string{block + onBig, stop + onBig + toBig})
}

func TestSharedAPI(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ a, b, want string }{
		{"", "openai", "openai"},
		{"", bedrockAPI, bedrockAPI},
		{AllAPIs, "openai", "openai"},
		{"openai", "openai", "openai"},
		{"openai", "gemini", ""},
		{AllAPIs, bedrockAPI, ""},
		{AllAPIs, vertexAPI, ""},
	} {
		for _, pair := range [][2]string{{tc.a, tc.b}, {tc.b, tc.a}} {
			got, ok := SharedAPI(pair[0], pair[1])
			if ok != (tc.want != "") || ok && got != tc.want {
				t.Errorf("%q: got %q, %v, want %q", pair, got, ok, tc.want)
			}
		}
	}
}

func TestRoute_FallBack(t *testing.T) {
	t.Parallel()
	asked := Model{Name: "big", Upstream: "main", Format: "invoke/acme"}
	for _, tc := range []struct {
		name        string
		constraints Constraints
		fallback    Model
		want        bool
	}{
		{"no constraints", Constraints{}, Model{}, true},
		{"the same upstream", Constraints{KeepUpstream: true}, Model{Upstream: "main"}, true},
		{"another upstream", Constraints{KeepUpstream: true}, Model{Upstream: "other"}, false},
		{"the same maker", Constraints{KeepFormat: true}, Model{Format: "invoke/acme"}, true},
		{"an unknown maker", Constraints{KeepFormat: true}, Model{Format: "invoke"}, true},
		{"another maker", Constraints{KeepFormat: true}, Model{Format: "invoke/globex"}, false},
		{"another format", Constraints{KeepFormat: true}, Model{Format: "predict/acme"}, false},
		{"no upstream", Constraints{}, Model{External: true}, false},
		{"a server with the route", Constraints{Servers: 1}, Model{Servers: 1}, true},
		{"a server without the route", Constraints{Servers: 1}, Model{Servers: 2}, false},
	} {
		route := NewRoute(asked, tc.constraints)
		checkEqual(t, tc.name, route.FallBack(Catalog{"next": &tc.fallback}, "next"), tc.want)
	}
	route := NewRoute(Model{Name: "big", External: true, Format: "invoke"}, Constraints{KeepFormat: true})
	models := Catalog{"big": {Name: "big", Format: "invoke"}, "next": {Name: "next", External: true, Format: "invoke/acme"}}
	checkEqual(t, "to itself", route.FallBack(models, "big"), false)
	checkEqual(t, "between external models", route.FallBack(models, "next"), true)
	checkEqual(t, "back to the first model", route.FallBack(models, "big"), false)
}

func TestUnmetPin(t *testing.T) {
	t.Parallel()
	pinned := &correction.Verdict{Pins: []*correction.Rule{{Correction: parsed(t, "c-1", pinOldOn+onBig)}}}
	checkEqual(t, "another version", UnmetPin(pinned, "big-2"), pinned.Pins[0])
	checkEqual(t, "the pinned version", UnmetPin(pinned, "big-1") == nil, true)
	checkEqual(t, "no pin", UnmetPin(new(correction.Verdict), "big-1") == nil, true)
}
