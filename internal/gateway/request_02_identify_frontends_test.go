package gateway

import (
	"fmt"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/internal/gateway/identity"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

const completionsPath = "/v1/chat/completions"

// openWebUIHeaders returns what Open WebUI sends for a user whose display name is Zoë.
func openWebUIHeaders(user string) []string {
	return []string{"X-OpenWebUI-User-Name", "Zo%C3%AB", "X-OpenWebUI-User-Id", "id-" + user,
		"X-OpenWebUI-User-Email", user + "@acme.example", "X-OpenWebUI-Chat-Id", "chat-" + user}
}

func blockOf(scope string) string {
	return `{"kind":"access","params":{"mode":"block"},"scope":` + scope + `,"reason":"test"}`
}

// startWithHeaderEcho starts a gateway whose provider sends CORS headers, and returns in the header Received-Headers
// the names of the headers that it got.
func startWithHeaderEcho(t *testing.T, p *plane, change func(*Config)) *Gateway {
	provider := bubble.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for name := range r.Header {
			w.Header().Add("Received-Headers", name)
		}
		w.Header().Set("Access-Control-Allow-Origin", "*")
		w.Header().Set("Access-Control-Allow-Credentials", "true")
		w.Header().Set("Vary", "Accept")
		w.Header().Set("Content-Type", "application/json")
		w.Write([]byte(`{"choices":[]}`))
	}))
	t.Cleanup(provider.Close)
	return p.start(startSim(t), func(c *Config) {
		c.Upstreams[0].BaseURL = provider.URL
		change(c)
	})
}

func TestOpenWebUI_BlocksMatchItsHeaders(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), nil)
		crowded := chat("sim-small", "hello", `,"user":"a","safety_identifier":"b","metadata":{"user_id":"c"}`)
		for _, scope := range []string{`{"users":["u17@acme.example"]}`, `{"users":["id-u17"]}`, `{"users":["zoë"]}`,
			`{"sessions":["chat-u17"]}`, `{"users":["c"]}`} {
			id := p.apply(1, blockOf(scope))
			if a := send(t, g, completionsPath, crowded, openWebUIHeaders("u17")...); a.status != 403 {
				t.Errorf("block of %s: status %d", scope, a.status)
			}
			if a := send(t, g, completionsPath, chat("sim-small", "hello"), "X-OpenWebUI-User-Id", "id-u18"); a.status != 200 {
				t.Errorf("block of %s: another user gets status %d", scope, a.status)
			}
			p.lift(1, id)
		}
	})
}

func TestOpenWebUI_ClaimsGainNoException(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), func(c *Config) { c.Identity.Headers.User = "X-OpenWebUI-User-Email" }) // in mode keys
		const users = `{"users":["u17@acme.example","id-u17","Zoë"]}`
		for _, text := range []string{
			`{"kind":"access","params":{"mode":"allow_only"},"scope":` + users + `,"reason":"test"}`,
			`{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-small"]},"reason":"test","except":` + users + `}`,
		} {
			id := p.apply(1, text)
			a := send(t, g, completionsPath, chat("sim-small", "hello"), openWebUIHeaders("u17")...)
			if a.header.Get("Andon-Corrections") != id || a.status == 200 {
				t.Errorf("%s: status %d", text, a.status)
			}
			p.lift(1, id)
		}
	})
}

func TestOpenWebUI_SameDisplayNameSharesNoLimit(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), nil)
		p.apply(1, `{"kind":"rate","params":{"metric":"requests","limit":1,"window":"1h","per":"user"},"scope":{"models":["sim-small"]},"reason":"test"}`)
		var got []int
		for _, user := range []string{"u17", "u18", "u17"} {
			got = append(got, send(t, g, completionsPath, chat("sim-small", "hello"), openWebUIHeaders(user)...).status)
		}
		if !slices.Equal(got, []int{200, 200, 429}) {
			t.Errorf("statuses %v", got)
		}
	})
}

func TestOpenWebUI_PreviewsSeeOnePersonByEveryName(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for mode, change := range map[string]func(*Config){"claimed": nil, "verified": func(c *Config) {
			asProxy(c)
			c.Identity.Headers.User = "X-OpenWebUI-User-Email"
		}} {
			g := newPlane(t).start(startSim(t), change)
			send(t, g, completionsPath, chat("sim-small", "hello"), openWebUIHeaders("u17")...)
			for deadline := time.Now().Add(generous); must(g.newPreviewer().Preview([]byte(stopModel("sim-small")))).Recorded == 0; {
				if time.Now().After(deadline) {
					t.Fatal("the request was not recorded")
				}
				runtime.Gosched()
			}
			for name, want := range map[string]int64{"u17@acme.example": 1, "id-u17": 1, "zoë": 1, "id-u18": 0} {
				preview := must(g.newPreviewer().Preview([]byte(blockOf(`{"users":["` + name + `"]}`))))
				users, _ := preview.Users.Count()
				listed := g.recorder.Requests(&order.RequestsAsk{Who: name, Limit: 5}).Requests
				if preview.Refused != want || users != want || int64(len(listed)) != want {
					t.Errorf("%s, %s: %d refused, %d users, %d listed", mode, name, preview.Refused, users, len(listed))
				}
			}
		}
	})
}

func TestOpenWebUI_BodysUserStaysFirstButEscapesNoLimit(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), nil)
		p.apply(1, `{"kind":"rate","params":{"metric":"requests","limit":1,"window":"1h","per":"user"},"scope":{"when":"user.startsWith('body') && size(users) == 2"},"reason":"test"}`)
		for i, want := range []int{200, 429} {
			body := chat("sim-small", "hello", fmt.Sprintf(`,"user":"body-%d"`, i))
			if a := send(t, g, completionsPath, body, openWebUIHeaders("u17")...); a.status != want {
				t.Errorf("got %d %s, want %d", a.status, a.body, want)
			}
		}
	})
}

func TestOpenWebUI_RepeatedHeaderHidesNobody(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), nil)
		p.apply(1, blockOf(`{"users":["id-u17"]}`))
		for different, want := range map[int]int{1: 403, identity.MaxUserNames - 1: 403, identity.MaxUserNames: 400, 100: 400} {
			req := must(http.NewRequest("POST", "http://"+g.Addr()+completionsPath, strings.NewReader(chat("sim-small", "hello"))))
			req.Header.Set("Authorization", "Bearer "+secret)
			for i := range 100 {
				req.Header.Add("X-OpenWebUI-User-Id", fmt.Sprint("other-", i%different))
			}
			req.Header.Add("X-OpenWebUI-User-Id", "id-u17")
			resp := must(bubble.Client(t).Do(req))
			resp.Body.Close()
			if resp.StatusCode != want {
				t.Errorf("after %d other names: status %d, want %d", different, resp.StatusCode, want)
			}
		}
	})
}

func TestIdentityHeaders_Configured(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := startWithHeaderEcho(t, p, func(c *Config) {
			asProxy(c)
			c.Identity.Headers = settings.IdentityHeaders{Org: "x-tenant", User: "X-OpenWebUI-User-Email", Key: "x-key", Tier: "off",
				Attributes: "x-tags", ClaimedUsers: []string{"x-end-user"}, Sessions: []string{"x-run"}, UseCases: []string{"x-purpose"}}
		})
		body := chat("sim-small", "hello")
		all := []string{"X-Tenant", "globex", "X-Key", "k-9", "X-Tags", "region=eu", "X-End-User", "eve", "X-Run", "run-1", "X-Purpose", "medical"}
		a := send(t, g, completionsPath, body, all...)
		for _, name := range a.header["Received-Headers"] {
			if slices.Contains(all, name) {
				t.Errorf("the provider got %s", name)
			}
		}
		if a.status != 200 || len(a.header["Received-Headers"]) == 0 {
			t.Fatalf("status %d, headers %v", a.status, a.header)
		}
		for _, scope := range []string{`{"orgs":["globex"]}`, `{"keys":["k-9"]}`, `{"attributes":["region=eu"]}`, `{"users":["eve"]}`,
			`{"sessions":["run-1"]}`, `{"use_cases":["medical"]}`} {
			id := p.apply(1, blockOf(scope))
			if a := send(t, g, completionsPath, body, all...); a.status != 403 {
				t.Errorf("block of %s: status %d", scope, a.status)
			}
			p.lift(1, id)
		}
		for scope, headers := range map[string][]string{
			`{"users":["u17"]}`:  {"Andon-User", "u17", "X-End-User", "u17"},
			`{"orgs":["acme"]}`:  {"Andon-Org", "acme"},
			`{"tiers":["gold"]}`: {"Andon-Tier", "gold", "Off", "gold"},
		} {
			id := p.apply(1, `{"kind":"access","params":{"mode":"allow_only"},"scope":`+scope+`,"reason":"test"}`)
			if a := send(t, g, completionsPath, body, headers...); a.status != 403 {
				t.Errorf("%v are taken as verified: status %d", headers, a.status)
			}
			p.lift(1, id)
		}
		p.apply(1, `{"kind":"access","params":{"mode":"allow_only"},"scope":{"users":["u17@acme.example"]},"reason":"test"}`)
		if a := send(t, g, completionsPath, body, openWebUIHeaders("u17")...); a.status != 200 {
			t.Errorf("the verified user gets status %d", a.status)
		}
		p.apply(1, `{"kind":"access","params":{"mode":"block"},"scope":{"all":true},"except":{"users":["u17@acme.example"]},"reason":"test"}`)
		if a := send(t, g, completionsPath, body, openWebUIHeaders("u17")...); a.status != 200 {
			t.Errorf("the exempted user gets status %d", a.status)
		}
		p.apply(1, blockOf(`{"users":["id-u17"]}`))
		if a := send(t, g, completionsPath, body, openWebUIHeaders("u17")...); a.status != 403 {
			t.Errorf("a block of the verified user's ID gives status %d", a.status)
		}
	})
}

func TestIdentityHeaders_AnonymousRequestWarns(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		g := newPlane(t).start(startSim(t), asProxy)
		send(t, g, completionsPath, chat("sim-small", "hello"), "Andon-Org", "acme")
		must(bubble.Client(t).Get("http://" + g.Addr() + "/v1/models")).Body.Close()
		if warning := g.anonymous.Current(time.Now()); warning != "" {
			t.Errorf("warning after an identified request and a list of models: %s", warning)
		}
		send(t, g, completionsPath, chat("sim-small", "hello"))
		if warning := g.anonymous.Current(time.Now()); warning == "" || g.notice() != warning {
			t.Errorf("warning %q, notice %q", warning, g.notice())
		}
		if warning := g.anonymous.Current(time.Now().Add(time.Hour)); warning != "" {
			t.Errorf("warning an hour later: %s", warning)
		}
	})
}

func TestCORS_OriginsByModeAndSetting(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const page = "https://app.acme.example"
		auto := settings.Default().CORS.Origins
		for _, c := range []struct {
			mode    string
			origins []string
			want    []string // Access-Control-Allow-Origin
		}{
			{"keys", auto, []string{"*"}},
			{"keys", nil, nil},
			{"keys", []string{"https://globex.example"}, nil},
			{"open", auto, nil},
			{"header", auto, nil},
			{"open", []string{page}, []string{page}},
		} {
			g := startWithHeaderEcho(t, newPlane(t), func(cfg *Config) {
				asProxy(cfg)
				cfg.Identity.Mode, cfg.CORS.Origins = c.mode, c.origins
			})
			req := must(http.NewRequest("OPTIONS", "http://"+g.Addr()+completionsPath, nil))
			req.Header = http.Header{"Origin": {page}, "Access-Control-Request-Method": {"POST"}, "Access-Control-Request-Headers": {"authorization"}}
			resp := must(bubble.Client(t).Do(req))
			resp.Body.Close()
			allowed, status := c.want != nil, 403
			if allowed {
				status = 204
			}
			if h := resp.Header; resp.StatusCode != status || !slices.Equal(h["Access-Control-Allow-Origin"], c.want) ||
				allowed && h.Get("Access-Control-Allow-Headers")+" "+h.Get("Access-Control-Allow-Methods") != "authorization POST" {
				t.Errorf("%+v: the preflight gets %d %v", c, resp.StatusCode, h)
			}
			h := send(t, g, completionsPath, chat("sim-small", "hello"), "Origin", page).header
			if !slices.Equal(h["Access-Control-Allow-Origin"], c.want) || h["Access-Control-Allow-Credentials"] != nil ||
				slices.Contains(h["Vary"], "Origin") != slices.Contains(c.want, page) || !slices.Contains(h["Vary"], "Accept") ||
				allowed && slices.Contains(h["Received-Headers"], "Origin") {
				t.Errorf("%+v: the response has %v", c, h)
			}
		}
	})
}

func TestCORS_RefusalsAndStreamsAreReadable(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), nil)
		p.apply(1, blockOf(`{"users":["eve"]}`))
		const page = "https://app.acme.example"
		for status, a := range map[int]answer{
			200: send(t, g, completionsPath, chat("sim-small", "hello", `,"stream":true`), "Origin", page),
			401: send(t, g, completionsPath, chat("sim-small", "hello"), "Origin", page, "Authorization", ""),
			403: send(t, g, completionsPath, chat("sim-small", "hello", `,"user":"eve"`), "Origin", page),
		} {
			if a.status != status || a.header.Get("Access-Control-Allow-Origin") != "*" || a.header.Get("Access-Control-Expose-Headers") != "*" {
				t.Errorf("want status %d with CORS headers, got %d %v", status, a.status, a.header)
			}
		}
		if h := send(t, g, completionsPath, chat("sim-small", "hello")).header; h["Access-Control-Allow-Origin"] != nil {
			t.Errorf("a request without an Origin gets %v", h)
		}
	})
}

func TestRefusal_LiteLLMGetsNoCooldown(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), nil)
		p.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-small"]},"reason":"test"}`)
		for _, c := range [][3]string{{"User-Agent", "litellm/1.108.22", "0"}, {"x-litellm-user_api_key_org_id", "acme", "0"}, {"User-Agent", "curl/8", "300"}} {
			a := send(t, g, completionsPath, chat("sim-small", "hello"), c[0], c[1])
			if got := a.header.Get("Retry-After"); got != c[2] || !strings.Contains(a.body, `"retry_after":300`) {
				t.Errorf("%v: Retry-After %q, body %s", c, got, a.body)
			}
		}
	})
}

func TestStreamEnd_AgentFrameworksGetOnlyTheErrorEvent(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), nil)
		for agent, failed := range map[string]bool{"Agents/Python 0.28.0": false, "pydantic-ai/2.82.0": false, "langchain": false, "codex_cli_rs/1": true} {
			req := must(http.NewRequest("POST", "http://"+g.Addr()+"/v1/responses",
				strings.NewReader(`{"model":"sim-small","stream":true,"input":"sim: tokens=5000 interval=20ms"}`)))
			req.Header = http.Header{"Authorization": {"Bearer " + secret}, "User-Agent": {agent}}
			stream := readStream(t, must(bubble.Client(t).Do(req)))
			stream.next(t)
			id := p.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-small"]},"reason":"test"}`)
			rest := strings.Join(stream.rest(t), "\n")
			if strings.Contains(rest, "response.failed") != failed || strings.Contains(rest, `"type":"andon_correction"`) != failed ||
				!strings.Contains(rest, `"correction_id":"`+id+`"`) {
				t.Errorf("%s: the stream ends with %s", agent, rest)
			}
			p.lift(1, id)
		}
	})
}
