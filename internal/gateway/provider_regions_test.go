package gateway

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
)

func TestBedrock_RefusesIDsOfOtherRegions(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := new(fakeCredentials)
		f.token.Store(new("Bearer valid"))
		k := startClouds(t, f.configure, func(c *Config) {
			c.Upstreams[0].Auth.Region = "eu-central-1"
			c.Models = append(c.Models, settings.Model{Name: "claude-x-jp", Upstream: "aws", UpstreamModel: "jp.anthropic.claude-x-20250101-v1:0"})
		})
		elsewhere := []string{"us.anthropic.claude-x-20260101-v1:0", "global.anthropic.claude-x-20270101-v1:0", "arn:aws:bedrock:us-east-1:1:inference-profile/" + awsID,
			"arn%3Aaws%3Abedrock%3Aeu-central-1%3A1%3Ainference-profile%2Fus.anthropic.claude-x-20260101-v1%3A0"}
		for _, id := range elsewhere {
			k.expect(400, "wrong_location", "/model/"+id+"/converse", converseHello)
		}
		for _, id := range append([]string{"jp.anthropic.claude-x-20260101-v1:0", "anthropic.claude-y-v1"}, claudeIDs...) {
			k.expect(200, "", "/model/"+id+"/converse", converseHello)
		}
		k.during(hardStop, "claude-x", func(stop string) {
			for _, id := range elsewhere {
				k.expect(424, stop, "/model/"+id+"/converse", converseHello)
			}
		})
	})
}

func TestBedrock_OnlyCredentialErrorsCountAsRejections(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const chosen = "eu.anthropic.claude-x-20270101-v1:0"
		for _, tc := range []struct {
			id, exception string
			signs         bool
			status        int
		}{
			{chosen, "AccessDeniedException", true, 403},
			{chosen, "AccessDeniedException", false, 502},
			{chosen, "UnrecognizedClientException", true, 502},
			{awsID, "AccessDeniedException", true, 502},
		} {
			pr := newProvider(t, func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("X-Amzn-Errortype", tc.exception)
				w.WriteHeader(http.StatusForbidden)
				io.WriteString(w, `{"message":"Denied."}`)
			})
			k := startClouds(t, func(c *Config) {
				if c.Upstreams[0].BaseURL, c.Upstreams[1].BaseURL = pr.URL, pr.URL; tc.signs {
					f := new(fakeCredentials)
					f.token.Store(new("signature"))
					f.configure(c)
				}
			})
			k.expect(tc.status, "", "/model/"+tc.id+"/converse", converseHello)
			if notice := k.g.notice(); (notice != "") != (tc.status == 502) {
				t.Errorf("%+v: the operator is told %q", tc, notice)
			}
			k.expect(502, "", vertexClaude+"claude-x:rawPredict", claudeHello)
			if notice := k.g.notice(); strings.HasPrefix(notice, "the upstreams aws, google ") != (tc.status == 502) {
				t.Errorf("%+v: with a second upstream, the operator is told %q", tc, notice)
			}
		}
	})
}

func TestBedrock_ACallerCannotWidenTheRegion(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := new(fakeCredentials)
		f.token.Store(new("Bearer valid"))
		const inAccount = "arn:aws:bedrock:eu-central-1:%s:inference-profile/eu.anthropic.claude-z"
		k := startClouds(t, f.configure, func(c *Config) {
			c.Upstreams[2].Key, c.Upstreams[2].Auth.Type, c.Credentials["direct"] = "", "aws", f
			c.UnknownModels = "local"
			c.Models = []settings.Model{
				{Name: "local", Upstream: "aws", UpstreamModel: "anthropic.claude-x-20260101-v1:0",
					Versions: []settings.Version{{Version: "claude-x-20250101", UpstreamModel: "global.anthropic.claude-x-20250101-v1:0"}}},
				{Name: "by-arn", Upstream: "aws", UpstreamModel: fmt.Sprintf(inAccount, "1")},
				{Name: "compatible", Upstream: "direct", UpstreamModel: "openai.gpt-5.4"},
			}
		})
		for _, id := range []string{"global.anthropic.claude-x-20260101-v1:0", "in.anthropic.claude-x-20260101-v1:0", "GLOBAL.anthropic.claude-x",
			"global.anthropic.claude-x-20270101-v1:0", "us.meta.llama-x-v1:0", "arn:aws:bedrock:eu-central-1:1:inference-profile/" + awsID, fmt.Sprintf(inAccount, "2")} {
			k.expect(400, "wrong_location", "/model/"+id+"/converse", converseHello)
			k.expect(400, "wrong_location", "/model/"+id+"/converse-stream", converseHello)
		}
		for _, id := range []string{"anthropic.claude-x-20270101-v1:0", "global.anthropic.claude-x-20250101-v1:0", "anthropic.claude-z", "deepseek.v3.2"} {
			k.expect(200, "", "/model/"+id+"/converse", converseHello)
		}
		k.expect(400, "wrong_location", "/v1/chat/completions", chat("global.openai.gpt-5.4", "hello"))
		k.expect(200, "", "/v1/chat/completions", chat("openai.gpt-5.4", "hello"))
	})
}

func TestVertex_MissingRoleIsReported(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for _, tc := range []struct {
			model, permission, resource string
			status                      int
		}{
			{"publishers/google/models/gemini-x", "aiplatform.endpoints.predict", "publishers/google/models/gemini-x", 502},
			{"endpoints/1", "aiplatform.endpoints.predict", "endpoints/1", 502},
			{"endpoints/2", "aiplatform.endpoints.predict", "endpoints/2", 403},
			{"publishers/google/models/gemini-x", "aiplatform.cachedContents.get", "cachedContents/7", 403},
		} {
			pr := newProvider(t, func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Content-Type", "application/json")
				w.WriteHeader(http.StatusForbidden)
				fmt.Fprintf(w, `{"error":{"code":403,"message":"Permission '%s' denied on resource '//aiplatform.googleapis.com/projects/acme-prod/`+
					`locations/europe-west4/%s' (or it may not exist).","details":[{"reason":"IAM_PERMISSION_DENIED"}]}}`, tc.permission, tc.resource)
			})
			k := startClouds(t, func(c *Config) {
				c.Upstreams[1].BaseURL, c.UnknownModels = pr.URL, "gemini-x"
				c.Models = append(c.Models, settings.Model{Name: "tuned", Upstream: "google", UpstreamModel: "endpoints/1"})
			})
			for _, method := range []string{":generateContent", ":streamGenerateContent?alt=sse"} {
				a := send(t, k.g, "/v1/"+tc.model+method, geminiBody)
				isReported := strings.Contains(k.g.notice(), "aiplatform.endpoints.predict")
				if a.status != tc.status || isReported != (tc.status == 502) || isReported && strings.Contains(a.body, "acme-prod") {
					t.Errorf("%+v: got %d %s, and the notice %q", tc, a.status, a.body, k.g.notice())
				}
			}
		}
	})
}
