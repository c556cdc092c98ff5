package gateway

import (
	"strings"
	"testing"

	"andon/internal/domain/execution/probe/verdict"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
)

// The gateway first has each correction, then lacks it, and then has a wider one under its ID.
func TestProbes_CoverBothClouds(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s, plane := startSim(t), newPlane(t)
		p := &probedGateway{plane: plane, g: plane.start(s, func(c *Config) {
			c.Upstreams = []settings.Upstream{
				{Name: "aws", Wire: "bedrock", BaseURL: s.URL(), Key: "key"},
				{Name: "google", Wire: "vertex", BaseURL: s.URL(), Key: "key", Project: "acme-prod", Location: "europe-west4"},
			}
			c.Models = []settings.Model{
				{Name: "claude-x-aws", Upstream: "aws", UpstreamModel: "eu.anthropic.claude-x-20260101-v1:0",
					Versions: []settings.Version{{Version: "claude-x-20250101", UpstreamModel: "eu.anthropic.claude-x-20250101-v1:0"}}},
				{Name: "helpdesk", Upstream: "google", UpstreamModel: "claude-x@20260101"},
				{Name: "tuned", Upstream: "aws", Base: "claude-x-aws", UpstreamModel: "arn:aws:bedrock:eu-central-1:123456789012:provisioned-model/abc"},
				{Name: "gemini-x", Upstream: "google"},
				{Name: "nova-x", Upstream: "aws", UpstreamModel: "amazon.nova-x-v1:0"},
			}
		})}
		const (
			stop, can    = `"kind":"stop","params":{"level":"L3"}`, `"kind":"capability","params":`
			quartz       = `"detector":"patterns","patterns":["rose quartz"]`
			claude, acme = `{"models":["claude-x"]}`, `{"orgs":["acme"]}`
		)
		for _, tc := range []struct{ action, scope, wires string }{
			{stop, claude, "bedrock vertex"},
			{stop, `{"models":["claude-x-aws"]}`, "bedrock"},
			{stop, `{"models":["helpdesk"]}`, "vertex"},
			{stop, `{"models":["tuned"]}`, "bedrock"},
			{stop, `{"models":["claude-x"],"versions":["claude-x-20250101"]}`, "bedrock"},
			{can + `{"disable":["streaming"]}`, claude, "bedrock vertex"},
			{stop, `{"models":["gemini-x"]}`, "vertex"},
			{stop, `{"models":["nova-x"]}`, "bedrock"},
			{`"kind":"rate","params":{"metric":"output_tokens","limit":50,"window":"1h"}`, claude, "bedrock vertex"},
			{can + `{"pin":"claude-x-20250101"}`, `{"models":["claude-x"],"orgs":["acme"]}`, "bedrock vertex"},
			{can + `{"clamp":{"output_tokens":100,"temperature":0.5,"reasoning_tokens":2000}}`, acme, "bedrock vertex"},
			{can + `{"disable":["tool:send_mail"]}`, acme, "bedrock vertex"},
			{can + `{"disable":["web_search","image_input"]}`, claude, "bedrock vertex"},
			{can + `{"filter":{"direction":"output","action":"cut",` + quartz + `}}`, claude, "bedrock vertex"},
			{can + `{"filter":{"direction":"both","action":"redact",` + quartz + `}}`, acme, "bedrock vertex"},
		} {
			text := `{"reason":"r",` + tc.action + `,"scope":` + tc.scope + `}`
			want := func(id, state string) {
				t.Helper()
				states, said := p.verdict(meant(t, id, text))
				for wire := range strings.FieldsSeq(tc.wires) {
					if !strings.Contains(said, wire+" "+state) || len(states) != 1 {
						t.Errorf("%s: not %s on %s: %s", text, state, wire, said)
					}
				}
			}
			id := p.apply(1, text)
			want(id, verdict.Effective)
			p.lift(1, id)
			want(id, verdict.Ineffective)
			wider := `{"all":true}`
			if strings.Contains(tc.action, "pin") { // which needs a model
				wider = claude
			}
			id = p.apply(1, strings.Replace(text, tc.scope, wider, 1))
			want(id, verdict.TooWide)
			p.lift(1, id)
		}
		if got := s.Requests(); len(got) != 0 {
			t.Errorf("%d probes reached the cloud", len(got))
		}
	})
}
