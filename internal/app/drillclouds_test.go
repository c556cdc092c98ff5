package app

import (
	"testing"

	"andon/internal/app/config"
	"andon/internal/domain/preparation/drill"
	"andon/internal/gateway/settings"
)

func TestDrillsAndProbes_CoverBothClouds(t *testing.T) {
	t.Parallel()
	in := install(t, func(c *config.Config) {
		c.Gateway.Upstreams = []settings.Upstream{
			{Name: "aws", Wire: "bedrock", BaseURL: "sim:"},
			{Name: "google", Wire: "vertex", BaseURL: "sim:", Project: "acme-prod", Location: "europe-west4"},
		}
		c.Gateway.Models = []settings.Model{
			{Name: "claude-x-aws", Upstream: "aws", UpstreamModel: "eu.anthropic.claude-x-20260101-v1:0"},
			{Name: "helpdesk", Upstream: "google", UpstreamModel: "claude-x@20260101"},
		}
	})
	in.command(in.a.OperatorToken, "POST", "/drills", `{}`, nil)
	v := in.drillWhen("dr-1", drillEnded)
	halts := map[string]int{}
	for _, row := range v.Gateways[0].Rows {
		if row.HaltMS != nil {
			halts[row.Wire]++
		}
	}
	if v.State != drill.Passed || halts["bedrock"] != len(drill.Kinds) || halts["vertex"] != len(drill.Kinds) {
		t.Errorf("the drill has not halted each cloud with each kind of correction: %+v", v)
	}

	in.command(in.a.OperatorToken, "POST", "/corrections", `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["claude-x"]},"fallback":"none","reason":"r"}`, nil)
	if state := in.probedState("c-1"); state != "effective" {
		t.Errorf("probes find the stop of a model that only the clouds sell %s", state)
	}
}
