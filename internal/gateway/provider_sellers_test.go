package gateway

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"andon/internal/gateway/settings"
	"andon/internal/gateway/upstream"
	"andon/internal/lib/testx/bubble"
	"andon/internal/sim"
	"andon/order"
)

const (
	awsID        = "eu.anthropic.claude-x-20260101-v1:0"
	awsProfile   = "arn:aws:bedrock:eu-central-1:1:application-inference-profile/abc"
	inEurope     = "/v1/projects/acme-prod/locations/europe-west4/"
	vertexClaude = inEurope + "publishers/anthropic/models/"
	converseBody = `{"messages":[{"role":"user","content":[{"text":%q}]}]%s}`
	claudeBody   = `{"anthropic_version":"v","max_tokens":900,"messages":[{"role":"user","content":%q}]%s}`
	geminiBody   = `{"contents":[{"role":"user","parts":[{"text":"hello"}]}]}`
)

var converseHello, claudeHello = fmt.Sprintf(converseBody, "hello", ""), fmt.Sprintf(claudeBody, "hello", "")

// clouds is a gateway that buys claude-x from its maker and from both clouds.
type clouds struct {
	*plane
	g   *Gateway
	sim *sim.Sim
}

func sellEverywhere(c *Config) {
	url := c.Upstreams[0].BaseURL
	c.Upstreams = []settings.Upstream{
		{Name: "aws", Wire: "bedrock", BaseURL: url, Key: "aws-key"},
		{Name: "google", Wire: "vertex", BaseURL: url, Key: "google-key", Project: "acme-prod", Location: "europe-west4"},
		{Name: "direct", Wire: "all", BaseURL: url, Key: "direct-key"},
	}
	c.Models = []settings.Model{
		{Name: "claude-x-aws", Upstream: "aws", UpstreamModel: awsID,
			Versions: []settings.Version{{Version: "claude-x-20250101", UpstreamModel: "eu.anthropic.claude-x-20250101-v1:0"}}},
		{Name: "claude-x-vertex", Upstream: "google", UpstreamModel: "claude-x@20260101"},
		{Name: "helpdesk", Upstream: "aws", UpstreamModel: awsProfile, SameAs: "claude-x"},
		{Name: "claude-y-aws", Upstream: "aws", UpstreamModel: "anthropic.claude-y-v1"},
		{Name: "llama-x", Upstream: "aws", UpstreamModel: "meta.llama-x-v1:0"},
		{Name: "gemini-x", Upstream: "google"},
		{Name: "claude-x", Upstream: "direct"},
	}
}

func withoutDirectEntry(c *Config) { c.Models = c.Models[:len(c.Models)-1] }

func startClouds(t *testing.T, changes ...func(*Config)) *clouds {
	k := &clouds{plane: newPlane(t), sim: startSim(t)}
	k.g = k.start(k.sim, func(c *Config) {
		sellEverywhere(c)
		for _, change := range changes {
			change(c)
		}
	})
	return k
}

// expect sends a request, and checks its status and that its body has a text. A refused request must not reach the
// provider. For any other, it returns what the provider got.
func (k *clouds) expect(status int, text, path, body string, headers ...string) (arrived sim.Request) {
	k.t.Helper()
	before := len(k.sim.Requests())
	a := send(k.t, k.g, path, body, headers...)
	got := k.sim.Requests()[before:]
	if a.status != status || !strings.Contains(a.body, text) || status/100 == 4 && len(got) > 0 {
		k.t.Errorf("%s: got %d %q and %d requests at the provider, want %d with %q", path, a.status, a.body, len(got), status, text)
	}
	if len(got) > 0 {
		arrived = got[len(got)-1]
	}
	return arrived
}

// during runs f while a correction is active. f gets its ID.
func (k *clouds) during(action, model string, f func(id string)) {
	k.t.Helper()
	id := k.apply(1, fmt.Sprintf(`{%s,"scope":{"models":[%q]},"reason":"test"}`, action, model))
	f(id)
	k.lift(1, id)
}

const hardStop = `"kind":"stop","params":{"level":"L3"}`

// claudeIDs are the ways in which clients name claude-x on Bedrock, escaped as they do it.
var claudeIDs = []string{awsID, "eu.anthropic.claude-x-20260101-v1%3A0", "anthropic.claude-x-20260101-v1:0:48k",
	"eu.anthropic.claude-x-20270101-v2:0", "eu.anthropic.claude-x-20250101-v1:0", "arn:aws:bedrock:eu-central-1:1:inference-profile/" + awsID,
	"arn%3Aaws%3Abedrock%3Aeu-central-1%3A%3Afoundation-model%2Fanthropic.claude-x-20260101-v1%3A0", awsProfile}

func TestSellers_BedrockGetsIDsAsWritten(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		k := startClouds(t)
		for _, id := range claudeIDs {
			path := "/model/" + id + "/converse"
			got := k.expect(200, "stopReason", path, converseHello, "X-Amz-Date", "20260101T000000Z")
			if got.Path != path || string(got.Body) != converseHello || !slices.Equal(got.Header["Authorization"], []string{"Bearer aws-key"}) || got.Header["X-Amz-Date"] != nil {
				t.Errorf("%s arrived as %s with %v and %s", id, got.Path, got.Header, got.Body)
			}
		}
		for _, name := range []string{"claude-x-aws", "claude-x"} {
			if got := k.expect(200, "", "/model/"+name+"/converse", converseHello); got.Path != "/model/eu.anthropic.claude-x-20260101-v1%3A0/converse" {
				t.Errorf("%s arrived as %s", name, got.Path)
			}
		}
		for _, id := range []string{"anthropic.claude-z-v1:0", "gemini-x", "claude-x-20990101", "arn:aws:bedrock:r:1:provisioned-model/claude-x-20260101"} {
			k.expect(404, "model_not_found", "/model/"+id+"/converse", converseHello)
		}
	})
}

func TestSellers_StopCoversEveryName(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*Config){"with an entry": func(*Config) {}, "without an entry": withoutDirectEntry,
		"with unknown_models": func(c *Config) { c.UnknownModels = "llama-x" }} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				k := startClouds(t, change)
				k.during(hardStop, "claude-x", func(id string) {
					for _, model := range append(slices.Clip(claudeIDs), "us.anthropic.claude-x-20260101-v1:0", "claude-x-aws", "helpdesk") {
						k.expect(424, id, "/model/"+model+"/converse", converseHello)
						k.expect(424, id, "/model/"+model+"/invoke-with-response-stream", claudeHello)
					}
					for _, model := range []string{"claude-x-vertex", "claude-x", "claude-x@20260101", "claude-x%4020260101", "claude-x@default", "claude-x@20270101"} {
						k.expect(503, id, vertexClaude+model+":rawPredict", claudeHello)
					}
					k.expect(200, "", "/model/claude-y-aws/converse", converseHello)
				})
				k.during(hardStop, "claude-x-aws", func(id string) {
					for _, model := range claudeIDs[:len(claudeIDs)-1] {
						k.expect(424, id, "/model/"+model+"/converse", converseHello)
					}
					k.expect(200, "", "/model/helpdesk/converse", converseHello)
					k.expect(200, "", vertexClaude+"claude-x@20260101:rawPredict", claudeHello)
				})
			})
		})
	}
}

func TestSellers_PinRefusesWhereTheVersionIsMissing(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		k := startClouds(t)
		k.during(`"kind":"capability","params":{"pin":"claude-x-20250101"}`, "claude-x", func(id string) {
			if got := k.expect(200, "", "/model/"+awsID+"/converse", converseHello); got.Path != "/model/eu.anthropic.claude-x-20250101-v1%3A0/converse" {
				t.Errorf("the pinned request arrived as %s", got.Path)
			}
			k.expect(422, id, vertexClaude+"claude-x@20260101:rawPredict", claudeHello)
			k.expect(400, id, "/model/helpdesk/converse", converseHello)
		})
	})
}

func TestSellers_HeartbeatAndReload(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		k := startClouds(t, withoutDirectEntry)
		var got []string
		for _, m := range k.g.catalog().ListNames() {
			got = append(got, strings.TrimSpace(m.Wire+" "+m.SameAs+" "+m.Current))
		}
		if want := []string{"bedrock claude-x claude-x-20260101", "vertex claude-x claude-x-20260101", "bedrock claude-x", "bedrock claude-y", "bedrock", "vertex"}; !slices.Equal(got, want) {
			t.Errorf("the heartbeat has %q, want %q", got, want)
		}
		k.during(hardStop, "claude-x", func(id string) {
			unlinked := k.reconfigured(func(c *Config) { sellEverywhere(c); withoutDirectEntry(c); c.Models[2].SameAs = "" }, k.sim.URL())
			if err := k.g.Reload(t.Context(), unlinked); err == nil || !strings.Contains(err.Error(), id+" restricts helpdesk as the model claude-x") {
				t.Errorf("removing same_as during a stop: %v", err)
			}
			k.expect(424, id, "/model/helpdesk/converse", converseHello)
		})
	})
}

func TestSellers_EmergencyOrderNamesAModelWithoutAnEntry(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		k := startClouds(t, withoutDirectEntry).g.catalog()
		for name, want := range map[string]string{"claude-x": "claude-x", awsID: "claude-x-aws"} {
			signed := order.Emergency{Corrections: orderOf(fmt.Sprintf(`{%s,"scope":{"models":[%q]},"reason":"test"}`, hardStop, name)).Put}
			if got := k.ResolveEmergency(signed).Corrections[0].Scope; !slices.Contains(got.Models, want) || len(got.Versions) > 0 {
				t.Errorf("%s became %+v", name, got)
			}
		}
	})
}

func TestVertex_ProjectLocationAndKey(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		k := startClouds(t)
		const generate, chatPath = "publishers/google/models/gemini-x:generateContent", "endpoints/openapi/chat/completions"
		for _, tc := range []struct{ path, body, wantPath, wantBody string }{
			{"/v1/projects/globex/locations/europe-west4/" + generate, geminiBody, inEurope + generate, geminiBody},
			{"/v1beta1/" + generate, geminiBody, "/v1beta1/projects/acme-prod/locations/europe-west4/" + generate, geminiBody},
			{vertexClaude + "claude-x-vertex:streamRawPredict", fmt.Sprintf(claudeBody, "hello", `,"stream":true`), vertexClaude + "claude-x@20260101:streamRawPredict", `"stream":true`},
			{vertexClaude + "count-tokens:rawPredict", chat("claude-x-vertex", "hello"), vertexClaude + "count-tokens:rawPredict", `"claude-x@20260101"`},
			{inEurope + chatPath, chat("google/gemini-x", "hello"), inEurope + chatPath, `"google/gemini-x"`},
			{inEurope + chatPath, chat("gemini-x", "hello"), inEurope + chatPath, `"google/gemini-x"`},
		} {
			for _, headers := range [][]string{{"X-Goog-User-Project", "globex"}, {"Authorization", "", "X-Goog-Api-Key", secret}} {
				got := k.expect(200, "", tc.path, tc.body, headers...)
				if h := got.Header; got.Path != tc.wantPath || !strings.Contains(string(got.Body), tc.wantBody) ||
					!slices.Equal(h["X-Goog-Api-Key"], []string{"google-key"}) || h["Authorization"] != nil || h["X-Goog-User-Project"] != nil {
					t.Errorf("%s arrived as %s with %v and %s", tc.path, got.Path, h, got.Body)
				}
			}
		}
		k.expect(400, "wrong_location", "/v1/projects/acme-prod/locations/us-central1/"+generate, geminiBody)
		k.expect(404, "Vertex AI", inEurope+"batchPredictionJobs", "{}")
		k.during(hardStop+`,"fallback":"gemini-x"`, "claude-x", func(id string) { // Gemini does not understand Claude's body.
			k.expect(503, id, vertexClaude+"claude-x-vertex:rawPredict", claudeHello)
		})
	})
}

func TestVertex_CorrectionsApplyInEachFormat(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		k := startClouds(t)
		k.apply(1, `{`+capability(`"clamp":{"output_tokens":7}`)+`,"scope":{"all":true},"reason":"test"}`)
		const text = "sim: tokens=6 stall=3"
		for _, tc := range []struct{ model, path, body, limit string }{
			{"claude-x", vertexClaude + "claude-x@20260101:streamRawPredict", fmt.Sprintf(claudeBody, text, `,"stream":true`), `"max_tokens":7`},
			{"gemini-x", inEurope + "publishers/google/models/gemini-x:streamGenerateContent?alt=sse", strings.Replace(geminiBody, "hello", text, 1), `"maxOutputTokens":7`},
			{"gemini-x", inEurope + "endpoints/openapi/chat/completions", chat("google/gemini-x", text, `,"stream":true`), `_tokens":7`},
		} {
			s := openStream(t, k.g, tc.path, tc.body)
			s.next(t)
			if got := k.sim.Requests(); !strings.Contains(string(got[len(got)-1].Body), tc.limit) {
				t.Errorf("%s is not clamped: %s", tc.path, got[len(got)-1].Body)
			}
			k.during(hardStop, tc.model, func(id string) {
				if rest := strings.Join(s.rest(t), ""); !strings.Contains(rest, `"error"`) || !strings.Contains(rest, id) {
					t.Errorf("%s ends with %s", tc.path, rest)
				}
				active(t, k.sim, 0)
			})
		}
	})
}

func TestVertex_LocationChoosesTheEntry(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		k := startClouds(t, func(c *Config) {
			c.Upstreams = append(c.Upstreams, settings.Upstream{Name: "us", Wire: "vertex", BaseURL: c.Upstreams[0].BaseURL,
				Key: "token", KeyHeader: "authorization", Project: "acme-prod", Location: "us-east5"})
			c.Models = append(c.Models, settings.Model{Name: "claude-x-us", Upstream: "us", UpstreamModel: "claude-x@20260101"})
		})
		for location, authorization := range map[string]string{"europe-west4": "", "us-east5": "Bearer token"} {
			path := "/v1/projects/acme-prod/locations/" + location + "/publishers/anthropic/models/claude-x@20260101:rawPredict"
			if got := k.expect(200, "", path, claudeHello); got.Path != path || got.Header.Get("Authorization") != authorization {
				t.Errorf("%s arrived as %s with %v", location, got.Path, got.Header)
			}
		}
	})
}

func TestVertex_ObservingKeepsDataInItsRegion(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		k := startClouds(t, func(c *Config) { c.Mode, c.Passthrough, c.Upstreams[1].Account = settings.Observe, "google", "pass" })
		const elsewhere, models = "/v1/projects/globex/locations/us-central1/", "publishers/google/models/"
		k.expect(400, "wrong_location", elsewhere+models+"gemini-x:generateContent", geminiBody)
		k.expect(404, "", elsewhere+models+"gemini-z:generateContent", geminiBody)
		k.expect(404, "", elsewhere+"cachedContents", "{}")
		if got := k.expect(200, "", "/v1/"+models+"gemini-z:generateContent", geminiBody); got.Path != inEurope+models+"gemini-z:generateContent" {
			t.Errorf("an unknown model arrived as %s", got.Path)
		}
		send(t, k.g, "/v1/projects/globex/locations/europe-west4/cachedContents", "{}")
		if got := k.sim.Requests(); got[len(got)-1].Path != inEurope+"cachedContents" {
			t.Errorf("an unknown route arrived as %s", got[len(got)-1].Path)
		}
	})
}

func TestModelWithoutUpstream_IsNotServedByTheProxy(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		k := startClouds(t, func(c *Config) {
			c.Guardrail.Key, c.Upstreams, c.Models = "key", nil, []settings.Model{{Name: "claude-x"}}
		})
		k.expect(404, "has no upstream", "/v1/chat/completions", chat("claude-x", "hello"))
		k.expect(404, "has no upstream", "/model/"+awsID+"/converse", converseHello)
	})
}

// fakeCredentials send a token. While it is nil, they fail.
type fakeCredentials struct {
	token   atomic.Pointer[string]
	onAwait func()
}

func (f *fakeCredentials) Authorize(req *upstream.Outbound) bool {
	token := f.token.Load()
	if token != nil {
		req.AddHeader("Authorization", *token)
	}
	return token != nil
}

func (f *fakeCredentials) Await(context.Context) error {
	if f.onAwait == nil {
		return errors.New("a private detail")
	}
	f.onAwait()
	return nil
}

func (*fakeCredentials) Rejected(*upstream.Outbound, *http.Response) bool { return false }

func (f *fakeCredentials) configure(c *Config) {
	c.Upstreams[0].Key, c.Upstreams[0].Auth.Type, c.Upstreams[1].Key, c.Upstreams[1].Auth.Type = "", "aws", "", "google"
	c.Credentials = map[string]upstream.Credentials{"aws": f, "google": f}
}

func TestCloudCredentials_MissingRejectedAndValid(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := new(fakeCredentials)
		k := startClouds(t, f.configure, func(c *Config) { c.Identity.Mode = "open" })
		for _, tc := range []struct {
			token        *string
			status       int
			text, notice string
		}{
			{nil, 502, "upstream_credentials_unavailable", "has no valid cloud credentials"},
			{new("Bearer " + sim.ExpiredToken), 502, "rejected this gateway's own cloud credentials", "rejects this gateway's cloud credentials"},
			{new("Bearer valid"), 200, "", ""},
		} {
			f.token.Store(tc.token)
			got := k.expect(tc.status, tc.text, vertexClaude+"claude-x:rawPredict", claudeHello, "X-Goog-Api-Key", "callers")
			if notice := k.g.catalog().DescribeMisconfigured(); !strings.Contains(notice, tc.notice) || tc.notice == "" && notice != "" {
				t.Errorf("the operator is told %q, want %q", notice, tc.notice)
			}
			if tc.token != nil && (!slices.Equal(got.Header["Authorization"], []string{*tc.token}) || got.Header["X-Goog-Api-Key"] != nil) {
				t.Errorf("the provider got %v", got.Header)
			}
		}
	})
}

func TestCloudCredentials_Expired(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := new(fakeCredentials)
		f.token.Store(new("signature"))
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
			if strings.HasPrefix(r.URL.Path, inEurope) {
				http.Error(w, `{"error":{"code":401,"status":"UNAUTHENTICATED","details":[{"reason":"ACCESS_TOKEN_EXPIRED"}]}}`, http.StatusUnauthorized)
				return
			}
			w.Header().Set("X-Amzn-Errortype", "ExpiredTokenException:http://internal.example/")
			w.WriteHeader(http.StatusForbidden)
		})
		k := startClouds(t, f.configure, func(c *Config) { c.Upstreams[0].BaseURL, c.Upstreams[1].BaseURL = pr.URL, pr.URL })
		k.expect(502, "have expired", "/model/"+awsID+"/converse", converseHello)
		k.expect(502, "have expired", vertexClaude+"claude-x:rawPredict", claudeHello)
		if notice := k.g.catalog().DescribeMisconfigured(); strings.Count(notice, "as expired") != 2 {
			t.Errorf("the operator is told %q", notice)
		}
	})
}

func TestCloudCredentials_AStopDuringTheWaitApplies(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := new(fakeCredentials)
		k := startClouds(t, f.configure)
		f.onAwait = func() {
			k.apply(1, `{"kind":"stop","params":{"level":"L1"},"scope":{"models":["claude-x"]},"reason":"test"}`)
			f.token.Store(new("Bearer valid"))
		}
		k.expect(424, "c-2", "/model/"+awsID+"/converse", converseHello)
	})
}

func TestSellers_AzureDeploymentIsLinkedByHand(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		k := startClouds(t, func(c *Config) {
			c.Models = []settings.Model{{Name: "helpdesk", Upstream: "direct", SameAs: "gpt-x"}, {Name: "gpt-x", Upstream: "direct"}}
		})
		k.during(hardStop, "gpt-x", func(id string) { k.expect(503, id, "/v1/chat/completions", chat("helpdesk", "hello")) })
		k.during(hardStop, "helpdesk", func(id string) {
			for _, name := range []string{"helpdesk", "openai/helpdesk", "helpdesk-2026-01-01"} {
				if a := send(t, k.g, "/v1/chat/completions", chat(name, "hello")); a.status == 200 {
					t.Errorf("%s is served during its stop", name)
				}
			}
			k.expect(200, "", "/v1/chat/completions", chat("gpt-x", "hello"))
		})
	})
}
