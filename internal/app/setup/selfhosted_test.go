package setup

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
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
		{"vllm", "ftp://gpu", "", ""},
		{"vllm", "http://user:password@gpu", "", ""},
	} {
		s, err := NewServer(ServerKind(c.name), c.address, lookupIn(envVars{"OLLAMA_HOST": c.ollamaHost}))
		if s.BaseURL != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%+v: %q, %v", c, s.BaseURL, err)
		}
	}
}

func TestServer_ListModels(t *testing.T) {
	t.Parallel()
	for body, want := range map[string][]string{
		`{"data": [{"id": "a:latest"}, {"id": "${OPENAI_API_KEY}"}, {"id": "b"}]}`: {"a:latest", "b"},
		`{"data": null}`: nil,
		`<html>`:         nil,
	} {
		mux := http.NewServeMux()
		mux.HandleFunc("GET /v1/models", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, body) })
		server := httptest.NewServer(mux)
		got, err := (&Server{BaseURL: server.URL + "/v1"}).ListModels(t.Context())
		server.Close()
		if !slices.Equal(got, want) || (err != nil) != (want == nil) {
			t.Errorf("%s: %q, %v", body, got, err)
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
	if g.Listen != "127.0.0.1:8090" || g.Upstreams[0].Server != "llama.cpp" {
		t.Errorf("the gateway listens on %s, and has %+v", g.Listen, g.Upstreams)
	}
	if len(g.Models) != 3 || g.Model(unknown.Placeholder()) == nil || g.Model("a-2").UpstreamModel != "a" {
		t.Errorf("the models are %+v", g.Models)
	}
}
