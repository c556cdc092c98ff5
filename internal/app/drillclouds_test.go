package app

import (
	"fmt"
	"testing"

	"andon/internal/app/config"
	"andon/internal/domain/preparation/drill"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
)

// installClouds serves claude-x at both clouds, in two versions, and gemini-x at Vertex AI.
func installClouds(t *testing.T) *installation {
	return install(t, func(c *config.Config) {
		c.Gateway.Upstreams = []settings.Upstream{
			{Name: "aws", Wire: "bedrock", BaseURL: "sim:"},
			{Name: "google", Wire: "vertex", BaseURL: "sim:", Project: "acme-prod", Location: "europe-west4"},
		}
		c.Gateway.Models = []settings.Model{
			{Name: "claude-x-aws", Upstream: "aws", UpstreamModel: "eu.anthropic.claude-x-20260101-v1:0",
				Versions: []settings.Version{{Version: "claude-x-20250101", UpstreamModel: "eu.anthropic.claude-x-20250101-v1:0"}}},
			{Name: "helpdesk", Upstream: "google", UpstreamModel: "claude-x@20260101",
				Versions: []settings.Version{{Version: "claude-x-20250101", UpstreamModel: "claude-x@20250101"}}},
			{Name: "gemini-x", Upstream: "google", UpstreamModel: "gemini-x-20260101", Version: "gemini-x-20260101",
				Versions: []settings.Version{{Version: "gemini-x-20250101"}}},
		}
	})
}

func TestDrillsAndProbes_CoverBothClouds(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := installClouds(t)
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
	})
}

// The stop names the vendors' models, so an eval passes only if its exception follows same_as too.
func TestEvals_CoverBothClouds(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := installClouds(t)
		op := in.a.OperatorToken
		in.command(op, "POST", "/incidents", `{"title":"wrong facts","severity":"SEV-3"}`, nil)
		in.command(op, "POST", "/corrections", `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["claude-x","gemini-x"]},"fallback":"none","reason":"r","incident":"i-1"}`, nil)
		for _, tc := range []struct{ model, family, oldID string }{
			{"claude-x-aws", "claude-x", "eu.anthropic.claude-x-20250101-v1:0"},
			{"helpdesk", "claude-x", "claude-x@20250101"},
			{"gemini-x", "gemini-x", "gemini-x-20250101"},
		} {
			source := fmt.Sprintf("name: %s\nmodel: %[1]s\nincident_version: %s-20250101\nruns: 2\nrequests: [{prompt: 'sim: only=%s text=cheese'}]\njudge: {filter: {patterns: [cheese]}}",
				tc.model, tc.family, tc.oldID)
			in.command(op, "POST", "/evaluations", `{"incident":"i-1","source":`+quoted(source)+`}`, nil)
			in.runCase(op, tc.model, 200)
			in.evaluated(tc.model, 1, evaluation.Passed, "failed 2 of 2 runs, and the fix ("+tc.family+"-20260101) failed 0 of")
		}
	})
}
