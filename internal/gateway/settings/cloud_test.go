package settings_test

import (
	"fmt"
	"strings"
	"testing"

	"andon/internal/gateway/settings"
)

func TestSettingsCheck_Clouds(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(g *settings.Gateway){
		"":                            func(*settings.Gateway) {},
		"cannot be combined with key": func(g *settings.Gateway) { g.Upstreams[0].Key = "k" },
		"only AWS credentials":        func(g *settings.Gateway) { g.Upstreams[0].Auth.Type = settings.AuthAzure },
		"only to the type aws":        func(g *settings.Gateway) { g.Upstreams[1].Auth.Role = "arn:aws:iam::1:role/r" },
		"is not an AWS region":        func(g *settings.Gateway) { g.Upstreams[0].Auth.Region = "EU Central" },
		"must not name a model":       func(g *settings.Gateway) { g.Upstreams[0].BaseURL += "/model/m" },
		"must not name a project":     func(g *settings.Gateway) { g.Upstreams[1].BaseURL += "/v1/projects/acme-prod" },
		"Google Cloud project":        func(g *settings.Gateway) { g.Upstreams[1].Project = "acme/prod" },
		"ARN of a project":            func(g *settings.Gateway) { g.Upstreams[0].Project = "a\nb" },
		"only to the wire anthropic":  func(g *settings.Gateway) { g.Upstreams[0].InferenceGeo = "us" },
		"selects an account":          func(g *settings.Gateway) { g.Upstreams[0].AccountHeaders = map[string]string{"authorization": "x"} },
		"setting project sets": func(g *settings.Gateway) {
			g.Upstreams[0].AccountHeaders = map[string]string{"x-amzn-bedrock-projectidentifier": "x"}
		},
		"must be a location":   func(g *settings.Gateway) { g.Upstreams[1].Location = "" },
		"prompt router":        func(g *settings.Gateway) { g.Models[0].UpstreamModel = "arn:aws:bedrock:r:1:prompt-router/p" },
		"Use claude-x instead": func(g *settings.Gateway) { g.Models[1].SameAs = "a" },
		"only an alias": func(g *settings.Gateway) {
			g.Models = []settings.Model{{Name: "a", SameAs: "best"}, {Name: "b", Aliases: []string{"best"}}}
		},
		"entry in gateway.upstreams": func(g *settings.Gateway) { g.Models[1].Upstream = "" },
		"models[1].upstream":         func(g *settings.Gateway) { g.Models[1].Upstream = "" },
	} {
		g := settings.Default()
		g.Upstreams = []settings.Upstream{{Name: "aws", Wire: "bedrock", BaseURL: "https://aws.example", Auth: settings.Auth{Type: settings.AuthAWS}},
			{Name: "google", Wire: "vertex", BaseURL: "https://google.example", Project: "acme-prod", Location: "global", Auth: settings.Auth{Type: settings.AuthGoogle}}}
		versions := []settings.Version{{Version: "claude-x-20250101"}} // Each seller may list the same version.
		g.Models = []settings.Model{{Name: "a", Upstream: "aws", UpstreamModel: "anthropic.claude-x-v1:0", Versions: versions},
			{Name: "b", Upstream: "google", UpstreamModel: "claude-x@20260101", Versions: versions}}
		change(&g)
		if faults := g.Check(); !strings.Contains(fmt.Sprint(faults), want) || want == "" && len(faults) > 0 {
			t.Errorf("got %v, want %q", faults, want)
		}
	}
}

func TestSettingsCheck_QuotaProject(t *testing.T) {
	t.Parallel()
	for wire, isSetByProject := range map[string]bool{"vertex": false, "openai": false, "gemini": true, "all": true} {
		google := settings.Upstream{Name: "google", Wire: wire, BaseURL: "https://google.example", Project: "acme-prod",
			Auth: settings.Auth{Type: settings.AuthGoogle}, AccountHeaders: map[string]string{"x-goog-user-project": "acme-billing"}}
		if wire == "vertex" {
			google.Location = "global"
		}
		g := settings.Default()
		g.Upstreams = []settings.Upstream{google}
		g.Models = []settings.Model{{Name: "a", Upstream: "google"}}
		faults := g.Check()
		isRefused := strings.Contains(fmt.Sprint(faults), "setting project sets")
		if isRefused != isSetByProject || !isRefused && len(faults) > 0 {
			t.Errorf("wire %s: got %v", wire, faults)
		}
	}
}
