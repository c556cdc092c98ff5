package gateway

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"andon/internal/gateway/extproc/extproctest"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
)

// callersSelectors are headers and their values, in pairs.
var callersSelectors = []string{"OpenAI-Project", "globex", "OpenAI-Organization", "globex", "anthropic-workspace-id", "globex",
	"X-Amzn-Bedrock-ProjectIdentifier", "globex", "X-Goog-User-Project", "globex", "Future-Tenant-Id", "globex", "X-Ms-Future-Project", "globex"}

const (
	bodySelectors = `,"project\u0049dentifier":"globex","workspace_id":"globex","extra_body":{"vertex_project":"globex"}`
	messagesBody  = `{"model":"claude-x","max_tokens":9,"messages":[{"role":"user","content":"hello"}]%s}`
)

// selectingRequests have a caller's selectors in each place that their API has, and the form of the operator's project.
var selectingRequests = []struct{ path, body, header, field string }{
	{"/v1/chat/completions?project=globex&a=1", chat("claude-x", "hello", bodySelectors), "Openai-Project", ""},
	{"/v1/responses", `{"model":"claude-x","input":"hello"` + bodySelectors + `}`, "Openai-Project", ""},
	{"/v1/embeddings", `{"project_id":"globex","model":"claude-x","input":"hello"}`, "Openai-Project", ""},
	{"/v1/messages?workspace_id=globex", fmt.Sprintf(messagesBody, bodySelectors), "Anthropic-Workspace-Id", ""},
	{"/v1beta/models/claude-x:generateContent", `{"project":"globex",` + geminiBody[1:], "X-Goog-User-Project", ""},
	{"/model/claude-x-aws/converse", fmt.Sprintf(converseBody, "hello", `,"projectIdentifier":"globex"`), "", `"projectIdentifier":"acme-1"`},
	{"/model/claude-x-aws/converse-stream", fmt.Sprintf(converseBody, "hello", bodySelectors), "", `"projectIdentifier":"acme-1"`},
	{"/model/claude-x-aws/invoke", claudeHello, "X-Amzn-Bedrock-Projectidentifier", ""},
	{vertexClaude + "claude-x-vertex:rawPredict", claudeHello, "", ""},
}

func TestAccount_OnlyTheOperatorChoosesIt(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for _, project := range []string{"", "acme-1"} {
			k := startClouds(t, func(c *Config) {
				c.Upstreams[0].Project, c.Upstreams[2].Project = project, project
				c.Upstreams[2].AccountHeaders = map[string]string{"openai-organization": "acme"}
			})
			for _, tc := range selectingRequests {
				got := k.expect(200, "", tc.path, tc.body, callersSelectors...)
				if arrived := fmt.Sprintf("%+v %s", got, got.Body); strings.Contains(arrived, "globex") {
					t.Errorf("%s arrived as %s", tc.path, arrived)
				}
				if got.Header.Get(tc.header) != project && tc.header != "" || project != "" && !strings.Contains(string(got.Body), tc.field) {
					t.Errorf("%s lacks the project %q: %v %s", tc.path, project, got.Header, got.Body)
				}
				if tc.header == "Openai-Project" && !slices.Equal(got.Header["Openai-Organization"], []string{"acme"}) {
					t.Errorf("%s lacks the organization: %v", tc.path, got.Header)
				}
			}
		}
	})
}

func TestAccount_CustomHeadersStillReachTheProvider(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		k := startClouds(t, func(c *Config) { c.Upstreams[2].AccountHeaders = map[string]string{"x-acme-project": "acme-1"} })
		got := k.expect(200, "", "/v1/messages", fmt.Sprintf(messagesBody, ""), "X-Tenant-Id", "globex", "X-Acme-Project", "globex")
		if got.Header.Get("X-Tenant-Id") != "globex" || !slices.Equal(got.Header["X-Acme-Project"], []string{"acme-1"}) {
			t.Errorf("the provider got %v", got.Header)
		}
	})
}

func TestAccount_CallersKeepTheirOwn(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		body := fmt.Sprintf(messagesBody, bodySelectors+`, "inference_geo": "global"`)
		for name, change := range map[string]func(*Config){
			"their own credentials": func(c *Config) { c.Identity.Mode, c.Upstreams[2].Key = "open", "" },
			"pass_headers":          func(c *Config) { c.Upstreams[2].PassHeaders = []string{"*"} },
		} {
			got := startClouds(t, change).expect(200, "", "/v1/messages", body, callersSelectors...)
			if string(got.Body) != body || got.Header.Get("Anthropic-Workspace-Id") != "globex" {
				t.Errorf("with %s, the provider got %v %s", name, got.Header, got.Body)
			}
		}
	})
}

func TestAccount_InferenceGeo(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const refused = "refused"
		for own, results := range map[string]map[string]string{
			"":       {``: "", `"us"`: "us", `"global"`: "", `"\u0047lobal"`: ""},
			"us":     {``: "us", `null`: "us", `"us"`: "us", `"global"`: refused, `"eu"`: refused},
			"global": {``: "", `"us"`: "us", `"global"`: "global"},
		} {
			k := startClouds(t, func(c *Config) {
				c.Upstreams[2].Wire, c.Upstreams[2].InferenceGeo, c.Upstreams[2].Account = "anthropic", own, "pass"
			})
			for asked, want := range results {
				request := fmt.Sprintf(messagesBody, "")
				if asked != "" {
					request = fmt.Sprintf(messagesBody, `,"inference_geo":`+asked)
				}
				batch := `{"requests":[{"custom_id":"a","params":` + request + `},{"custom_id":"b","params":` + request + `}]}`
				for path, body := range map[string]string{"/v1/messages": request, "/v1/messages/batches": batch} {
					if want == refused {
						k.expect(400, "wrong_location", path, body)
						continue
					}
					got, count := string(k.expect(200, "", path, body).Body), strings.Count(body, `"model"`)
					if want == "" {
						count = 0
					}
					if strings.Count(got, "inference_geo") != count || strings.Count(got, `"inference_geo":"`+want+`"`) != count {
						t.Errorf("with %q, %s arrived as %s", own, body, got)
					}
				}
			}
			k.expect(400, "wrong_location", "/v1/messages", fmt.Sprintf(messagesBody, `,"aws_region_name":"us-east-1"`))
		}
	})
}

func TestAccount_BehindEnvoy(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		_, g := startForEnvoy(t, func(c *Config) {
			c.Models = append(c.Models, settings.Model{Name: "claude-x", UpstreamModel: "anthropic.claude-x"})
		})
		s := extproctest.Open(t, bubble.Network(t), g.ExtProcAddr(), envoyHeaders("/v1/messages", "anthropic-workspace-id", "globex")+extproctest.Enforcing)
		if removed := s.Expect("request_headers").Removed; !slices.Contains(removed, "anthropic-workspace-id") {
			t.Errorf("Envoy removes only %q", removed)
		}
		s.Send(extproctest.RequestBody(fmt.Sprintf(messagesBody, bodySelectors), true))
		if body := s.Expect("request_body").Body; body == "" || strings.Contains(body, "globex") {
			t.Errorf("the provider gets %q", body)
		}
		s = askAsEnvoy(t, g, "/model/global.anthropic.claude-x/converse", converseHello)
		if body := s.Expect("immediate_response").Body; !strings.Contains(body, "wrong_location") {
			t.Errorf("a wider region gets %q", body)
		}
	})
}
