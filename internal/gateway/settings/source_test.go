package settings_test

import (
	"testing"

	"andon/internal/gateway/settings"
)

func TestSettingsSourceID_IgnoresSpelling(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		a, b string
		same bool
	}{
		{"http://127.0.0.1:8001/v1", "http://LOCALHOST:8001/", true},
		{"http://[::1]:8001", "http://127.0.0.1:8001/v1/", true},
		{"https://api.acme.example:443/v1", "https://api.acme.example./anthropic", true},
		{"https://acme.example/v1beta", "https://acme.example/v1beta/openai", true},
		{"https://acme.openai.azure.com", "https://acme.cognitiveservices.azure.com/openai/v1", true},
		{"http://127.0.0.1:8001/v1", "http://127.0.0.1:8002/v1", false},
		{"https://acme.example/team-a/v1", "https://acme.example/team-b/v1", false},
		{"https://acme.openai.azure.com", "https://globex.openai.azure.com", false},
	} {
		if same := settings.SourceID(tc.a, "big") == settings.SourceID(tc.b, "big:latest"); same != tc.same {
			t.Errorf("%s and %s: same is %t", tc.a, tc.b, same)
		}
	}
}

func TestSettingsSameModel_AVersionLabelLinksNothing(t *testing.T) {
	t.Parallel()
	g := settings.Gateway{Upstreams: []settings.Upstream{{Name: "own", BaseURL: "http://127.0.0.1:8001"}}}
	big := &settings.Model{Name: "big", Upstream: "own", Version: "stable"}
	if g.SameModel(big, &settings.Model{Name: "small", Upstream: "own", Version: "stable"}) {
		t.Error("two models are linked by the label of their versions")
	}
	if big.Version = "big-2026-10-01"; !g.SameModel(big, &settings.Model{Name: "helpdesk", Upstream: "own", UpstreamModel: big.Version}) {
		t.Error("an entry for the current version of a model is not linked to it")
	}
}

func TestSettingsCheck_UpstreamOfAVersion(t *testing.T) {
	t.Parallel()
	for name, wantFaults := range map[string]int{"": 0, "second": 0, "other-api": 1, "missing": 1} {
		g := settings.Default()
		g.Upstreams = []settings.Upstream{{Name: "own", Wire: "openai", BaseURL: "http://127.0.0.1:8001"}, {Name: "second", Wire: "all", BaseURL: "http://127.0.0.1:8002"},
			{Name: "other-api", Wire: "anthropic", BaseURL: "http://127.0.0.1:8003"}}
		g.Models = []settings.Model{{Name: "big", Upstream: "own", Versions: []settings.Version{{Version: "big-1", Upstream: name}}}}
		if faults := g.Check(); len(faults) != wantFaults || wantFaults > 0 && faults[0].Field != "models[0].versions[0].upstream" {
			t.Errorf("upstream %q: %v", name, faults)
		}
	}
}
