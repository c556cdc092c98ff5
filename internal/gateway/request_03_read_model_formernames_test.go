package gateway

import (
	"fmt"
	"slices"
	"testing"

	"andon/correction"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// renamedEntries have IDs from which release 10272234 derived other names, or which it did not link.
func renamedEntries(c *Config) {
	c.Models = []settings.Model{
		{Name: "global", Upstream: "aws", UpstreamModel: "global.anthropic.claude-x-20260101-v1:0"},
		{Name: "india", Upstream: "aws", UpstreamModel: "in.anthropic.claude-x-20260101-v1:0"},
		{Name: "india-linked", Upstream: "aws", UpstreamModel: "in.anthropic.claude-y-20260101-v1:0", SameAs: "claude-y"},
		{Name: "deepseek", Upstream: "aws", UpstreamModel: "deepseek.v3.2"},
		{Name: "deepseek-tuned", Upstream: "aws", UpstreamModel: awsProfile, Base: "deepseek"},
		{Name: "oss", Upstream: "google", UpstreamModel: "openai/gpt-oss-120b-maas"},
		{Name: "oss-router", Upstream: "direct", UpstreamModel: "openai/gpt-oss-120b:free"},
		{Name: "titan-1", Upstream: "aws", UpstreamModel: "amazon.titan-embed-text-v1"},
		{Name: "titan-2", Upstream: "aws", UpstreamModel: "amazon.titan-embed-text-v2:0"},
	}
}

func TestSellers_StopOfTheMakersName(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		k := startClouds(t, renamedEntries)
		for name, want := range map[string]string{
			"claude-x": "[global india]", "claude-x-20260101": "[global india]", "deepseek-v3.2": "[deepseek deepseek-tuned]",
			"DeepSeek-V3.2": "[deepseek deepseek-tuned]", "gpt-oss-120b": "[oss oss-router]", "oss": "[oss]", "titan-embed-text-v2": "[titan-2]",
		} {
			if got := listStopped(k.g.catalog(), correction.Scope{Models: []string{name}}, true); fmt.Sprint(got) != want {
				t.Errorf("a stop of %s covers %v, want %s", name, got, want)
			}
		}
		k.during(hardStop, "claude-x", func(id string) {
			k.expect(424, id, "/model/india/converse", converseHello)
			k.expect(424, id, "/model/in.anthropic.claude-x-20260101-v1:0/converse", converseHello)
		})
		const chatPath = inEurope + "endpoints/openapi/chat/completions"
		for _, name := range []string{"gpt-oss-120b", "openai/gpt-oss-120b", "projects/globex/locations/us/publishers/openai/models/gpt-oss-120b-maas"} {
			if got := k.expect(200, "", chatPath, chat(name, "hello")); string(got.Body) != chat("openai/gpt-oss-120b-maas", "hello") {
				t.Errorf("%s arrived as %s", name, got.Body)
			}
		}
	})
}

// The scopes are as release 10272234 stored them.
func TestSellers_StoredCorrectionsKeepTheirReach(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		k := startClouds(t, renamedEntries, func(c *Config) { c.UnknownModels = "global" })
		for _, tc := range []struct {
			scope correction.Scope
			want  string
		}{
			{correction.Scope{Models: []string{"anthropic.claude-x"}}, "[india]"},
			{correction.Scope{Models: []string{"anthropic.claude-x"}, Versions: []string{"anthropic.claude-x-20260101"}}, "[india]"},
			{correction.Scope{Versions: []string{"claude-y-latest"}}, "[india-linked]"},
			{correction.Scope{Models: []string{"v3.2"}}, "[deepseek deepseek-tuned]"},
			{correction.Scope{Versions: []string{"v3.2-latest"}}, "[deepseek]"},
			{correction.Scope{When: `model == "gpt-oss-120b-maas"`}, "[oss]"},
			{correction.Scope{Models: []string{"oss", "india"}, When: `model != "gpt-oss-120b"`}, "[india]"},
			{correction.Scope{Models: []string{"titan-embed-text"}}, "[titan-1 titan-2]"},
		} {
			if got := listStopped(k.g.catalog(), tc.scope, false); fmt.Sprint(got) != tc.want {
				t.Errorf("a stop of %+v covers %v, want %s", tc.scope, got, tc.want)
			}
		}
		k.during(hardStop, "titan-embed-text", func(id string) {
			k.expect(424, id, "/model/amazon.titan-embed-text-v3:0/converse", converseHello)
		})
		k.during(hardStop, "anthropic.claude-x", func(id string) {
			k.expect(424, id, "/model/in.anthropic.claude-x-20270101-v1:0/converse", converseHello)
		})
		id := k.apply(1, `{`+hardStop+`,"scope":{"models":["deepseek"]},"except":{"when":"model != 'v3.2'"},"reason":"test"}`)
		k.expect(424, id, "/model/deepseek/converse", converseHello)
		if !slices.ContainsFunc(k.g.catalog().ListNames(), func(m order.ModelNames) bool { return m.Former != nil }) {
			t.Error("the heartbeat has no former name")
		}
	})
}
