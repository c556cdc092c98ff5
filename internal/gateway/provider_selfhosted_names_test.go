package gateway

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
)

// startUnnamedServer runs a gateway in front of an http:// upstream without the setting server.
func startUnnamedServer(t *testing.T, unknownModels string, models ...string) (*plane, *Gateway, *provider) {
	pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, ollamaEnd) })
	p := newPlane(t)
	return p, p.start(startSim(t), func(c *Config) {
		c.Upstreams = []settings.Upstream{{Name: "local", Wire: "all", BaseURL: pr.URL + "/v1"}}
		c.UnknownModels, c.Models = unknownModels, nil
		for _, name := range models {
			c.Models = append(c.Models, settings.Model{Name: name, Upstream: "local"})
		}
	}), pr
}

func getAsClient(t testing.TB, g *Gateway, path, userAgent string) (status int, body string) {
	req := must(http.NewRequest("GET", "http://"+g.Addr()+path, nil))
	req.Header = http.Header{"Authorization": {"Bearer " + secret}, "User-Agent": {userAgent}}
	resp := must(bubble.Client(t).Do(req))
	defer resp.Body.Close()
	return resp.StatusCode, string(must(io.ReadAll(resp.Body)))
}

func TestSGLang_StopCoversAnAdapter(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, g, _ := startUnnamedServer(t, "base", "base", "sql-lora")
		for _, want := range []int{200, 503} {
			for _, path := range []string{completionsPath, "/v1/completions", "/v1/embeddings", "/v1/score"} {
				for _, members := range []string{`"base","lora_path":"sql-lora"`, `"base","lora_path":[null,"sql-lora"]`,
					`"base:sql-lora"`, `"anything: sql-lora"`} {
					if a := send(t, g, path, `{"model":`+members+`}`); a.status != want {
						t.Errorf("%s %s: got %d %s, want %d", path, members, a.status, a.body, want)
					}
				}
			}
			if want == 200 {
				p.apply(1, stopModel("sql-lora"))
			}
		}
		if a := send(t, g, completionsPath, `{"model":"base","lora_path":null}`); a.status != 200 {
			t.Errorf("the base model: %d %s", a.status, a.body)
		}
	})
}

func TestOllama_UpstreamWithoutServerSetting(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, g, pr := startUnnamedServer(t, "refuse", "bare", "tagged:latest")
		if _, body := getAsClient(t, g, "/api/tags", "curl/8"); strings.Count(body, `"digest"`) != 2 {
			t.Errorf("the list of models is %s", body)
		}
		for asked, configured := range map[string]string{"bare:latest": "bare", "tagged": "tagged:latest"} {
			body := `{"model":"` + asked + `"}`
			a := send(t, g, "/api/chat", body)
			if _, sent := pr.last(); a.status != 200 || sent != `{"model":"`+configured+`"}` {
				t.Errorf("%s: %d %s, sent %s", asked, a.status, a.body, sent)
			}
			p.apply(1, stopModel(configured))
			if a := send(t, g, "/api/chat", body); a.status != 503 {
				t.Errorf("%s after a stop: %d %s", asked, a.status, a.body)
			}
		}
	})
}

func TestServerRoutes_RootAndHealth(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		_, unnamed, _ := startUnnamedServer(t, "refuse", "m")
		_, ollama, _ := startOllama(t)
		for _, c := range []struct {
			g                     *Gateway
			path, userAgent, want string
			status                int
		}{
			{unnamed, "/", "curl/8", `"code":"unknown_route"`, 404},
			{unnamed, "/", "curl/8", `{"error":{`, 404},
			{unnamed, "/", "ollama/0.24.0", `"version"`, 200},
			{ollama, "/", "curl/8", `"version"`, 200},
			{unnamed, "/health", "curl/8", `"code":"route_not_served"`, 404},
			{unnamed, "/v1/health", "curl/8", "GET /readyz", 404},
			{unnamed, "/readyz", "curl/8", "", 200},
		} {
			if status, body := getAsClient(t, c.g, c.path, c.userAgent); status != c.status || !strings.Contains(body, c.want) {
				t.Errorf("%s for %s: %d %s", c.path, c.userAgent, status, body)
			}
		}
	})
}

func TestServerRoutes_Blocked(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, g, pr := startUnnamedServer(t, "refuse", "m")
		id := p.apply(1, blockOf(`{"users":["id-u17"]}`))
		for path := range strings.FieldsSeq(`/rerank /v2/rerank /score /classify /pooling /v2/embed /generative_scoring /tokenize
		/detokenize /apply-template /api/chat /api/generate /api/embed /api/embeddings /api/show`) {
			if a := send(t, g, path, `{"model":"m"}`, openWebUIHeaders("u17")...); a.status != 403 || a.header.Get("Andon-Corrections") != id {
				t.Errorf("%s: %d %s", path, a.status, a.body)
			}
		}
		if got, _ := pr.last(); got != nil {
			t.Errorf("%s reached the server", got.URL.Path)
		}
	})
}

func TestServerRoutes_TokenizeHasItsOwnAllowance(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, g, _ := startUnnamedServer(t, "refuse", "m")
		p.apply(1, limitAll("requests", 1))
		for _, c := range []struct {
			path   string
			status int
		}{{completionsPath, 200}, {"/tokenize", 200}, {"/detokenize", 429}, {"/rerank", 429}} {
			if a := send(t, g, c.path, `{"model":"m"}`); a.status != c.status {
				t.Errorf("%v: %d %s", c, a.status, a.body)
			}
		}
	})
}

func TestServerRoutes_SimulatorHasNone(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		g := newPlane(t).start(startSim(t), func(c *Config) { c.Simulator = c.Upstreams[0].BaseURL })
		for _, path := range []string{"/api/chat", "/v1/rerank"} {
			if a := send(t, g, path, `{"model":"sim-small"}`); a.status != 404 || !strings.Contains(a.body, "the setting server") {
				t.Errorf("%s: %d %s", path, a.status, a.body)
			}
		}
	})
}
