package gateway

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"andon/internal/gateway/settings"
)

func TestBedrock_RefusesIDsOfOtherRegions(t *testing.T) {
	t.Parallel()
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
	for _, id := range append([]string{"jp.anthropic.claude-x-20260101-v1:0", "us.anthropic.claude-y-v1"}, claudeIDs...) {
		k.expect(200, "", "/model/"+id+"/converse", converseHello)
	}
	k.during(hardStop, "claude-x", func(stop string) {
		for _, id := range elsewhere {
			k.expect(424, stop, "/model/"+id+"/converse", converseHello)
		}
	})
}

func TestBedrock_OnlyCredentialErrorsCountAsRejections(t *testing.T) {
	t.Parallel()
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
}
