package gateway

import (
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"andon/internal/gateway/refusal"
	"andon/internal/wire"
	"andon/internal/wire/ollama"
	"andon/internal/wire/wires"
)

// Self-hosted servers have routes that hosted providers lack (wire.Route.Servers). Only a model whose upstream may be
// such a server takes a request on one of them, also as a fallback or as a pinned version.

// reaches reports whether the request's API and route lead to a model. LiteLLM translates between all APIs.
func (x *exchange) reaches(m *model) bool {
	return x.guardrail != nil || m.serves(x.wr.Name()) && m.servers().Offers(x.rt.Servers)
}

// servers returns the self-hosted servers that the model's upstream may be.
func (m *model) servers() wire.ServerSet {
	if m.from == nil { // The model is no longer configured.
		return 0
	}
	return m.from.servers
}

// missingServer refuses a route that no upstream has; it returns nil for any other route.
func (x *exchange) missingServer() *wire.Problem {
	if x.rt.Servers == 0 || slices.ContainsFunc(x.catalog.hosted, x.reaches) {
		return nil
	}
	return &wire.Problem{Status: http.StatusNotFound, Code: "unknown_route", Title: "Unknown route",
		Detail: "This gateway does not serve " + refusal.Printable(x.r.Method+" "+x.r.URL.Path) +
			", because none of its model servers has that route" + x.serverAdvice()}
}

// servesOllamaRoot reports whether the path "/" is Ollama's route. Browsers and health checks ask for it too, so an
// upstream that only may be Ollama counts only for Ollama's own clients.
func (x *exchange) servesOllamaRoot() bool {
	isOllamaClient := strings.HasPrefix(x.r.UserAgent(), wire.Ollama)
	return slices.ContainsFunc(x.catalog.hosted, func(m *model) bool {
		return m.servers() == wire.OnOllama || isOllamaClient && x.reaches(m)
	})
}

// adapterOf returns the configured model that SGLang runs as an adapter if m's name has the form "base:adapter".
func (k *catalog) adapterOf(m *model) *model {
	_, name, _ := strings.Cut(m.UpstreamModel, ":")
	adapter := k.names[strings.TrimSpace(name)]
	if adapter == nil || !m.servers().Offers(wire.OnSGLang) || adapter.Upstream != m.Upstream || adapter.UpstreamModel == m.UpstreamModel {
		return nil
	}
	return adapter
}

// unreachedModel refuses a request for a name that the request's route does not lead to. m is nil for an unknown name.
func (x *exchange) unreachedModel(name string, m *model) *wire.Problem {
	p := unknownModel(name)
	switch quoted := strconv.Quote(refusal.Printable(name)); {
	case m != nil && m.serves(x.wr.Name()):
		p.Detail = "The server behind the model " + quoted + " does not have the route " + refusal.Printable(x.r.URL.Path) + x.serverAdvice()
	case m != nil:
		p.Detail = "The model " + quoted + " is not offered through this API, because its upstream has the setting wire: " + m.wire +
			". Use that API, because the gateway does not translate between APIs."
	case wires.IsCloud(x.wr.Name()): // The gateway lists no models on these APIs.
		p.Detail = "The model " + quoted + " is not offered through this API. Check the model's ID, or ask the gateway's operator which models you can use."
	}
	return p
}

func (x *exchange) serverAdvice() string {
	return ". Ask the gateway's operator for an upstream with the setting server: " + strings.Join(x.rt.Servers.Names(), " or ") + "."
}

// onlyModel returns the model for a request to a self-hosted server that names none, as is usual for llama.cpp.
func (x *exchange) onlyModel() (only *model, p *wire.Problem) {
	for _, m := range x.catalog.order {
		if !x.reaches(m) {
			continue
		}
		if only != nil {
			return nil, wire.MissingModel()
		}
		only = m
	}
	if only == nil {
		return nil, wire.MissingModel()
	}
	return only, nil
}

// addOllamaNames lets the other names under which Ollama finds a model lead to that model. Only "x:latest" and "x"
// become part of k.names, which the control plane learns, so that corrections can use either. If the upstream only
// may be Ollama, a configured "x:latest" gains the name "x", and findOllamaModel covers the reverse.
func (k *catalog) addOllamaNames() {
	k.ollamaNames = map[string]*model{}
	for _, name := range slices.Sorted(maps.Keys(k.names)) {
		if m := k.names[name]; m.servers() == wire.OnOllama {
			k.know(ollama.OtherSpelling(name), m)
			if short := ollama.ShortName(name); k.ollamaNames[short] == nil {
				k.ollamaNames[short] = m
			}
		} else if bare, ok := strings.CutSuffix(name, ollama.DefaultTag); ok && m.servers().Offers(wire.OnOllama) {
			k.know(bare, m)
		}
	}
}

// findOllamaModel returns the model that Ollama would find under a name that is not in k.names, or nil.
func (k *catalog) findOllamaModel(name string) *model {
	if m := k.names[strings.TrimSuffix(name, ollama.DefaultTag)]; m != nil && m.servers().Offers(wire.OnOllama) {
		return m
	}
	return k.ollamaNames[ollama.ShortName(name)]
}

// isCurlForOllama reports whether a request has the content type that curl sends by default. Ollama reads such a body
// as JSON, and all examples in its manual rely on that. A form in a web page sends the same type, but with an Origin.
func (x *exchange) isCurlForOllama(contentTypes []string) bool {
	return x.rt.Servers == wire.OnOllama && x.r.Header["Origin"] == nil &&
		len(contentTypes) == 1 && contentTypes[0] == "application/x-www-form-urlencoded"
}
