package gateway

import (
	"encoding/json/v2"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/gateway/guardrail"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// cloudModels are sold by both clouds, by one maker directly, and behind another gateway.
var cloudModels = []settings.Model{
	{Name: "claude-a", Upstream: "aws", UpstreamModel: "anthropic.claude-a-v1:0", Fallback: "claude-b"},
	{Name: "claude-b", Upstream: "aws", UpstreamModel: "anthropic.claude-b-v1:0", Fallback: "llama-a"},
	{Name: "llama-a", Upstream: "aws", UpstreamModel: "meta.llama-a-v1:0", Fallback: "llama-b"},
	{Name: "llama-b", Upstream: "aws", UpstreamModel: "meta.llama-b-v1:0", Fallback: "mistral-a"},
	{Name: "mistral-a", Upstream: "aws", UpstreamModel: "mistral.mistral-a-v1:0", Fallback: "direct"},
	{Name: "claude-c", Upstream: "google", Fallback: "claude-d"},
	{Name: "claude-d", Upstream: "google", Fallback: "gemini-a"},
	{Name: "gemini-a", Upstream: "google", Fallback: "gemini-b"},
	{Name: "gemini-b", Upstream: "google"},
	{Name: "direct", Upstream: "direct", Fallback: "external"},
	{Name: "external"},
}

// describeCloudModels returns the catalog that the control plane builds from the gateway's heartbeat.
func describeCloudModels(g *Gateway) effect.Catalog {
	_, endpoints := enforcer{g}.Endpoints()
	var entries []effect.Entry
	for _, m := range g.catalog().ListNames() {
		entry := effect.Entry{Name: m.Name, SameAs: m.SameAs, Fallback: m.Fallback, API: m.Wire, Format: m.Format, External: m.NoUpstream}
		for _, e := range endpoints {
			if e.Type != order.EndpointProxy || !m.NoUpstream {
				entry.Channels = append(entry.Channels, effect.ChannelAt(e))
			}
		}
		entries = append(entries, entry)
	}
	return effect.NewCatalog(entries)
}

// askOnChannel sends a real request, and returns the model that serves it, or "" if it is refused.
func askOnChannel(t *testing.T, g *Gateway, m *effect.Model, channel string) string {
	t.Helper()
	path, body := "/v1/chat/completions", chat(m.Name, "hello")
	switch {
	case channel == order.EndpointGuardrail:
		a := send(t, g, guardrail.Path, checkOf("request", "1", m.Name, "hello", acmeKey), "Authorization", "", "X-Api-Key", "guardrail-key")
		if strings.Contains(a.body, "BLOCKED") {
			return ""
		}
		return m.Name
	case channel == effect.ChannelInvoke:
		path, body = "/model/"+m.Name+"/invoke", claudeHello
	case m.API == "anthropic":
		path, body = "/v1/messages", chat(m.Name, "hello")
	case m.API == "bedrock":
		path, body = "/model/"+m.Name+"/converse", converseHello
	case channel == effect.ChannelVertex && m.Format == "anthropic":
		path, body = vertexClaude+m.Name+":rawPredict", claudeHello
	case channel == effect.ChannelVertex:
		path, body = inEurope+"publishers/google/models/"+m.Name+":generateContent", geminiBody
	case m.API == "vertex":
		path, body = inEurope+"endpoints/openapi/chat/completions", chat("google/"+m.Name, "hello")
	}
	if channel == order.EndpointExtProc {
		askAsEnvoy(t, g, path, body).Expect("immediate_response") // The tests ask only for models that are restricted.
		return ""
	}
	a := send(t, g, path, body)
	served := a.header.Get("Andon-Model")
	if served == "" && (a.status == http.StatusOK || a.header.Get("Andon-Corrections") == "") {
		t.Errorf("%s got status %d, which no correction caused: %s", path, a.status, a.body)
	}
	return served
}

// Under random stops and blocks, the evaluator must agree with a real gateway on every channel: at the proxy, behind
// Envoy and LiteLLM, and on the routes of both clouds.
func TestEvaluator_AgreesOnEveryChannel(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		k := startClouds(t, func(c *Config) {
			c.Models = cloudModels
			c.ExtProc.Listen = "127.0.0.1:0"
			c.Guardrail.Key = "guardrail-key"
		})
		models := describeCloudModels(k.g)
		var names []string
		for _, m := range cloudModels {
			names = append(names, m.Name)
		}
		source := correctionSource{rand.New(rand.NewPCG(3, 4))}
		rounds := 600
		if testing.Short() {
			rounds = 60
		}
		counts := map[string]int{}
		var ids []string
		for round := 0; round < rounds && !t.Failed(); round++ {
			var active []correction.Correction
			for i := range 1 + source.IntN(4) {
				c := correction.Correction{ID: fmt.Sprint("c-", 10*round+i+1), Reason: "random", Kind: correction.Stop, Params: correction.Params{Level: "L3"},
					Scope: correction.Scope{Models: source.some(names...)}}
				if source.IntN(3) == 0 {
					c.Kind, c.Params = correction.Access, correction.Params{Mode: "block"}
				}
				if fallback := source.one(names...); source.IntN(3) == 0 && !slices.Contains(c.Scope.Models, fallback) {
					c.Fallback = fallback
				}
				active = append(active, c.Ordered())
			}
			k.issue(order.Order{Put: slices.Clone(active), Drop: ids})
			k.enforced(1)
			snapshot := effect.Snapshot{Models: models}
			ids = nil
			for i := range active {
				snapshot = snapshot.With(&active[i])
				ids = append(ids, active[i].ID)
			}
			caller := effect.Caller{Known: map[string]bool{"models": true}}
			explainer := must(effect.Explain(&caller, active, models, nil, correction.At(time.Now())))
			for _, c := range active {
				m := models[c.Scope.Models[0]]
				explained := explainer.Model(*m, caller.Request())
				impact := snapshot.Forecast(models.Requests(correction.Scope{}), nil).Impact(*m)
				asked := *m
				if impact.API == "anthropic" { // Only the callers of this API can move to Claude at a cloud.
					asked.API = impact.API
				}
				for _, channel := range m.ListChannels() {
					served := askOnChannel(t, k.g, &asked, channel.Name)
					counts[fmt.Sprint(channel.Name, " serves: ", served != "")]++
					at := slices.IndexFunc(explained, func(e api.ExplainedModel) bool { return e.Channels == nil || slices.Contains(e.Channels, channel.Name) })
					isRefused := slices.Contains(impact.RefusedOn, channel.Name) ||
						channel.Name == order.EndpointProxy && slices.Contains(impact.RefusedOn, effect.ChannelNotMessages)
					promised := impact.Usual != "" && !isRefused
					if explained[at].By != served || promised != (served != "") || contradicts(impact, observation{model: served}) {
						t.Errorf("%s on %s is served by %q, but the explanation is %+v, and the forecast %+v\nactive: %s",
							m.Name, channel.Name, served, explained[at], impact, must(json.Marshal(active)))
					}
				}
			}
		}
		for _, channel := range []string{order.EndpointProxy, effect.ChannelInvoke, effect.ChannelVertex} {
			if counts[channel+" serves: true"] < 5 || counts[channel+" serves: false"] < 5 {
				t.Errorf("the random corrections cover too few cases on %s: %v", channel, counts)
			}
		}
	})
}

// These fallbacks cannot read the request, so they must never get it.
func TestFallback_MustReadTheRequest(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		k := startClouds(t, func(c *Config) {
			c.Models = cloudModels
			c.Guardrail.Key = "guardrail-key"
		})
		models := describeCloudModels(k.g)
		for _, c := range []struct{ model, channel, want string }{
			{"claude-a", effect.ChannelInvoke, "claude-b"},
			{"claude-b", effect.ChannelInvoke, ""},
			{"claude-b", order.EndpointProxy, "llama-a"},
			{"llama-a", effect.ChannelInvoke, "llama-b"},
			{"llama-b", effect.ChannelInvoke, ""},
			{"mistral-a", order.EndpointProxy, ""},
			{"claude-c", effect.ChannelVertex, "claude-d"},
			{"claude-d", effect.ChannelVertex, ""},
			{"direct", order.EndpointProxy, ""},
		} {
			k.during(hardStop, c.model, func(string) {
				if got := askOnChannel(t, k.g, models[c.model], c.channel); got != c.want {
					t.Errorf("%s on %s is served by %q, want %q", c.model, c.channel, got, c.want)
				}
			})
		}
	})
}

// One request arrives at each endpoint, and the preview counts each as its own endpoint would treat it.
func TestPreview_CountsByEndpoint(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startGuardrail(t, func(c *Config) {
			c.Upstreams[0].Wire = "all"
			c.Record.Requests = 1024
		})
		send(t, s.g, "/v1/chat/completions", chat("sim-large", "hello"))
		s.expect("", checkOf("request", "1", "sim-large", "hello", acmeKey))
		preview := func(action string) *order.Preview {
			return must(s.g.newPreviewer().Preview([]byte(`{` + action + `,"scope":{"models":["sim-large"]},"reason":"test"}`)))
		}
		s.await("both requests are recorded", func() bool { return preview(hardStop).Recorded == 2 })
		for action, want := range map[string]string{
			capability(`"instruct":{"add":"Be brief."}`): "1 refused, 1 changed",
			capability(`"pin":"sim-large-0"`):            "1 refused, 1 changed",
			capability(`"clamp":{"output_tokens":7}`):    "0 refused, 1 changed",
			capability(`"clamp":{"session_spend":5}`):    "1 refused, 0 changed", // Only the proxy needs the missing price.
			hardStop: "2 refused, 0 changed",
		} {
			if p := preview(action); fmt.Sprintf("%d refused, %d changed", p.Refused, p.Changed) != want {
				t.Errorf("%s: got %d refused and %d changed, want %s", action, p.Refused, p.Changed, want)
			}
		}
		if got := preview(hardStop).Models[0]; got.NoReroute != 1 {
			t.Errorf("the guardrail's request counts as one that a fallback can serve: %+v", got)
		}

		id := s.apply(1, `{`+hardStop+`,"scope":{"models":["sim-large"]},"reason":"test"}`)
		s.expect(id, checkOf("request", "2", "sim-large", "hello", acmeKey))
		if hits := s.g.hits.Report(s.g.current.Load().Policy); !slices.Equal(hits[id].Endpoints, []string{order.EndpointGuardrail}) {
			t.Errorf("the hit is reported as %+v", hits[id])
		}
	})
}
