package setup

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"andon/internal/gateway/settings"
	"andon/internal/gateway/upstream"
	"andon/internal/lib/slicesx"
	"andon/internal/wire"
	"andon/internal/wire/ollama"
)

// serverWire is the API that all self-hosted servers have.
const serverWire = "openai"

// usualPorts has the port on which each self-hosted server listens by default.
var usualPorts = map[string]string{wire.LlamaCpp: "8080", wire.Ollama: "11434", wire.VLLM: "8000", wire.SGLang: "30000"}

// ollamaPath matches the end of an address of Ollama that names one of its two APIs.
var ollamaPath = regexp.MustCompile(`/(v1|api|api/tags)$`)

// Server is a self-hosted model server.
type Server struct {
	Kind    string // one of wire.Servers
	BaseURL string
	Models  []string
	parents map[string]string // the model from which each model is derived, without circles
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
	u.Path = operationPath.ReplaceAllString(strings.TrimSuffix(strings.TrimRight(u.Path, "/"), "/v1/models"), "")
	if kind == wire.Ollama {
		u.Path = ollamaPath.ReplaceAllString(u.Path, "")
	}
	u.Path = strings.TrimSuffix(u.Path, "/v1") + "/v1"
	if u.User != nil || u.RawQuery != "" || u.Fragment != "" || upstream.Check(u.String(), serverWire) != nil {
		return Server{}, fmt.Errorf("the address of %s must be an http:// or https:// URL without credentials or a query, and may have a path such as /v1", kind)
	}
	return Server{Kind: kind, BaseURL: u.String()}, nil
}

// ReadModels asks the server which of its models are derived from others, such as LoRA adapters. If s has no models,
// it gets all that the server lists.
func (s *Server) ReadModels(ctx context.Context) error {
	var list struct{ Data []struct{ ID, Parent string } }
	if err := fetchJSON(ctx, http.MethodGet, s.BaseURL+"/models", nil, &list); err != nil {
		return err
	}
	var names []string
	s.parents = map[string]string{}
	for _, model := range list.Data {
		if model.ID != "" && !strings.Contains(model.ID, "$") { // A name must not read a variable of the gateway.
			names = append(names, model.ID)
			s.setParent(model.ID, model.Parent)
		}
	}
	if len(s.Models) == 0 {
		s.Models = names
	}
	if names == nil {
		return errors.New("the server has no models yet")
	}
	if s.Kind == wire.Ollama {
		return s.readOllamaParents(ctx, names)
	}
	return nil
}

// readOllamaParents asks about each model, because Ollama's lists of models do not name the parents.
func (s *Server) readOllamaParents(ctx context.Context, names []string) error {
	for _, name := range names {
		var shown struct {
			Details struct {
				Parent string `json:"parent_model"`
			}
		}
		body, _ := json.Marshal(map[string]string{"model": name}) // Strings always encode.
		if err := fetchJSON(ctx, http.MethodPost, strings.TrimSuffix(s.BaseURL, "/v1")+"/api/show", body, &shown); err != nil {
			return err
		}
		s.setParent(name, shown.Details.Parent)
	}
	return nil
}

// fetchJSON sends a request without a key, and decodes the response.
func fetchJSON(ctx context.Context, method, address string, body []byte, result any) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, address, bytes.NewReader(body))
	if err != nil {
		return err
	}
	response, err := sendWithoutRedirects(http.DefaultTransport, request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	switch {
	case response.StatusCode == http.StatusUnauthorized:
		return errors.New(`the server needs a key, so add key: "${VARIABLE}" to its upstream`)
	case response.StatusCode != http.StatusOK:
		return fmt.Errorf("%s returned status %d, so check the address", address, response.StatusCode)
	case json.NewDecoder(io.LimitReader(response.Body, maxImportBytes)).Decode(result) != nil:
		return fmt.Errorf("%s did not return the expected JSON, or returned more than 1 MiB", address)
	}
	return nil
}

// sendWithoutRedirects returns a redirect instead of following it, so that a key reaches only the request's own host.
func sendWithoutRedirects(transport http.RoundTripper, request *http.Request) (*http.Response, error) {
	client := http.Client{
		Transport:     transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	return client.Do(request)
}

// shortName removes the tag that Ollama adds to a name without one.
func shortName(model string) string { return strings.TrimSuffix(model, ollama.DefaultTag) }

func (s *Server) setParent(model, parent string) {
	if !slices.Contains(s.listAncestry(parent), shortName(model)) {
		s.parents[shortName(model)] = shortName(parent)
	}
}

// listAncestry returns the short names of a model, its parent, and so on.
func (s *Server) listAncestry(model string) (names []string) {
	for name := shortName(model); name != ""; name = s.parents[name] {
		names = append(names, name)
	}
	return names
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
	first, written := len(f.Models), map[string]string{}
	for _, name := range slicesx.AppendUnique([]string{}, s.Models...) {
		m := settings.Model{Upstream: s.Kind, Name: uniqueName(name, "-", f.hasModelName)}
		if m.Name != name {
			m.UpstreamModel = name
		}
		f.Models, written[shortName(name)] = append(f.Models, m), m.Name
	}
	for i, m := range f.Models[first:] {
		for _, ancestor := range s.listAncestry(s.parents[shortName(cmp.Or(m.UpstreamModel, m.Name))]) {
			// The most distant ancestor counts, because a base cannot have a base.
			f.Models[first+i].Base = cmp.Or(written[ancestor], f.Models[first+i].Base)
		}
	}
}
