package setup

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"andon/internal/gateway/settings"
	"andon/internal/gateway/upstream"
	"andon/internal/lib/slicesx"
	"andon/internal/wire"
)

// serverWire is the API that all self-hosted servers have.
const serverWire = "openai"

// usualPorts has the port on which each self-hosted server listens by default.
var usualPorts = map[string]string{wire.LlamaCpp: "8080", wire.Ollama: "11434", wire.VLLM: "8000", wire.SGLang: "30000"}

// Server is a self-hosted model server.
type Server struct {
	Kind    string // one of wire.Servers
	BaseURL string
	Models  []string
}

// ServerKind returns the self-hosted server that a name stands for, or "".
func ServerKind(name string) string {
	switch name = strings.ToLower(name); {
	case name == "llamacpp" || name == "llama-cpp" || name == "llama_cpp":
		return wire.LlamaCpp
	case usualPorts[name] != "":
		return name
	}
	return ""
}

// NewServer returns a server at an address, which may be just a host. Without one, it is at its usual address.
func NewServer(kind, address string, lookup func(string) (string, bool)) (Server, error) {
	if address == "" && kind == wire.Ollama {
		address, _ = lookup("OLLAMA_HOST")
	}
	hasScheme := strings.Contains(address, "://")
	if !hasScheme {
		address = "http://" + cmp.Or(address, "127.0.0.1")
	}
	u := parseAddress(address)
	if !hasScheme && u.Host != "" {
		host := u.Hostname()
		if host == "" || net.ParseIP(host).IsUnspecified() { // OLLAMA_HOST is often the address to listen on.
			host = "127.0.0.1"
		}
		u.Host = net.JoinHostPort(host, cmp.Or(u.Port(), usualPorts[kind]))
	}
	u.Path = strings.TrimSuffix(strings.TrimRight(u.Path, "/"), "/v1") + "/v1"
	if u.User != nil || u.RawQuery != "" || u.Fragment != "" || upstream.Check(u.String(), serverWire) != nil {
		return Server{}, fmt.Errorf("the address of %s must be http:// or https://, a host, and at most a path such as /v1", kind)
	}
	return Server{Kind: kind, BaseURL: u.String()}, nil
}

// ListModels asks the server for its models. It sends no key.
func (s *Server) ListModels(ctx context.Context) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, s.BaseURL+"/models", nil)
	if err != nil {
		return nil, err
	}
	client := http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusUnauthorized {
		return nil, errors.New(`it needs a key, so add key: "${VARIABLE}" to its upstream`)
	}
	var list struct{ Data []struct{ ID string } }
	if response.StatusCode != http.StatusOK || json.NewDecoder(io.LimitReader(response.Body, maxImportBytes)).Decode(&list) != nil {
		return nil, fmt.Errorf("its response (status %d) is not a list of models of at most 1 MiB", response.StatusCode)
	}
	var names []string
	for _, model := range list.Data {
		if model.ID != "" && !strings.Contains(model.ID, "$") { // A name must not read a variable of the gateway.
			names = append(names, model.ID)
		}
	}
	if names == nil {
		return nil, errors.New("it has no models yet")
	}
	return names, nil
}

// Placeholder is the model name that is written while the server's models are unknown.
func (s *Server) Placeholder() string { return "REPLACE-WITH-YOUR-" + variableName(s.Kind) + "-MODEL" }

// AddServer adds a self-hosted server with its models, or with a placeholder if it has none.
func (f *File) AddServer(s Server) {
	f.Upstreams = append(f.Upstreams, settings.Upstream{Name: s.Kind, Wire: serverWire, Server: s.Kind, BaseURL: s.BaseURL})
	if len(s.Models) == 0 {
		s.Models = []string{s.Placeholder()}
		f.Notes = append(f.Notes, "TO DO: replace "+s.Placeholder()+" below with a model that "+s.BaseURL+"/models lists.")
	}
	for _, name := range slicesx.AppendUnique([]string{}, s.Models...) {
		m := settings.Model{Upstream: s.Kind, Name: uniqueName(name, "-", func(name string) bool {
			return slices.ContainsFunc(f.Models, func(m settings.Model) bool { return m.Name == name })
		})}
		if m.Name != name {
			m.UpstreamModel = name
		}
		f.Models = append(f.Models, m)
	}
}
