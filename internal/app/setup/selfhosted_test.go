package setup

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
)

func TestNewServer_Addresses(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, address, ollamaHost, want string }{
		{"llamacpp", "", "", "http://127.0.0.1:8080/v1"},
		{"llama-cpp", "gpu", "", "http://gpu:8080/v1"},
		{"ollama", "", "", "http://127.0.0.1:11434/v1"},
		{"ollama", "", "0.0.0.0:9", "http://127.0.0.1:9/v1"},
		{"vLLM", "", "gpu", "http://127.0.0.1:8000/v1"},
		{"sglang", "", "", "http://127.0.0.1:30000/v1"},
		{"sglang", "https://gpu/a/v1/", "", "https://gpu/a/v1"},
		{"ollama", "http://gpu:9/api/", "", "http://gpu:9/v1"},
		{"ollama", "http://gpu:9/api/chat", "", "http://gpu:9/v1"},
		{"vllm", "http://gpu:9/api", "", "http://gpu:9/api/v1"},
		{"vllm", "http://gpu:9/v1/models", "", "http://gpu:9/v1"},
		{"vllm", "http://gpu:9/v1/chat/completions", "", "http://gpu:9/v1"},
		{"vllm", "ftp://gpu", "", ""},
		{"vllm", "http://user:password@gpu", "", ""},
	} {
		s, err := NewServer(ServerKind(c.name), c.address, lookupIn(envVars{"OLLAMA_HOST": c.ollamaHost}))
		if s.BaseURL != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%+v: %q, %v", c, s.BaseURL, err)
		}
	}
}

func TestServer_ReadModels(t *testing.T) {
	t.Parallel()
	for body, want := range map[string][]string{
		`{"data": [{"id": "a:latest"}, {"id": "${OPENAI_API_KEY}"}, {"id": "b"}]}`: {"a:latest", "b"},
		`{"data": null}`: nil,
		`<html>`:         nil,
	} {
		mux := http.NewServeMux()
		mux.HandleFunc("GET /v1/models", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, body) })
		server := httptest.NewServer(mux)
		s, wrong := Server{BaseURL: server.URL + "/v1"}, Server{BaseURL: server.URL + "/api/v1"}
		if err := wrong.ReadModels(t.Context()); err == nil || !strings.Contains(err.Error(), "/api/v1/models returned status 404") {
			t.Errorf("a wrong path gives %v", err)
		}
		err := s.ReadModels(t.Context())
		server.Close()
		if !slices.Equal(s.Models, want) || (err != nil) != (want == nil) {
			t.Errorf("%s: %q, %v", body, s.Models, err)
		}
	}
}

func TestAddServer_LinksDerivedModels(t *testing.T) {
	t.Parallel()
	mux := http.NewServeMux()
	mux.HandleFunc("GET /vllm/v1/models", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"data": [{"id": "lora", "parent": "big"}, {"id": "big", "parent": null}, {"id": "orphan", "parent": "gone"},
			{"id": "a", "parent": "b"}, {"id": "b", "parent": "a"}]}`)
	})
	mux.HandleFunc("GET /ollama/v1/models", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"data": [{"id": "third:latest"}, {"id": "second:latest"}, {"id": "first:latest"}]}`)
	})
	mux.HandleFunc("POST /ollama/api/show", func(w http.ResponseWriter, r *http.Request) {
		var asked struct{ Model string }
		if err := json.NewDecoder(r.Body).Decode(&asked); err != nil {
			t.Error(err)
		}
		parents := map[string]string{"third:latest": "second:latest", "second:latest": "first:latest"}
		fmt.Fprintf(w, `{"details": {"parent_model": %q}}`, parents[asked.Model])
	})
	server := httptest.NewServer(mux)
	defer server.Close()
	for _, c := range []struct {
		kind         string
		named, bases []string
	}{
		{"vllm", nil, []string{"big-2", "", "", "b", ""}},
		{"ollama", nil, []string{"first:latest", "first:latest", ""}},
		{"ollama", []string{"second", "third"}, []string{"", "second"}},
	} {
		f, s := New(nil), Server{Kind: c.kind, BaseURL: server.URL + "/" + c.kind + "/v1", Models: c.named}
		if err := s.ReadModels(t.Context()); err != nil {
			t.Fatal(err)
		}
		f.AddServer(Server{Kind: "sglang", BaseURL: server.URL + "/v1", Models: []string{"big"}})
		f.AddServer(s)
		var bases []string
		for _, m := range load(t, f.String()).Gateway.Models[1:] {
			bases = append(bases, m.Base)
		}
		if !slices.Equal(bases, c.bases) {
			t.Errorf("%+v: the bases are %q", c, bases)
		}
	}
}

func TestAddServer_FileStartsWithoutKeys(t *testing.T) {
	t.Parallel()
	f, unknown := New(nil), Server{Kind: "llama.cpp", BaseURL: "http://127.0.0.1:8080/v1"}
	f.AddServer(unknown)
	f.AddServer(Server{Kind: "vllm", BaseURL: "http://127.0.0.1:8000/v1", Models: []string{"a", "a"}})
	f.AddServer(Server{Kind: "sglang", BaseURL: "http://127.0.0.1:30000/v1", Models: []string{"a"}})
	c := load(t, f.String())
	if err := c.CheckServe(); err != nil {
		t.Error(err)
	}
	g := &c.Gateway
	if g.Listen != "127.0.0.1:8180" || g.Upstreams[0].Server != "llama.cpp" {
		t.Errorf("the gateway listens on %s, and has %+v", g.Listen, g.Upstreams)
	}
	if len(g.Models) != 3 || g.Model(unknown.Placeholder()) == nil || g.Model("a-2").UpstreamModel != "a" {
		t.Errorf("the models are %+v", g.Models)
	}
}
