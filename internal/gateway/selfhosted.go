package gateway

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"andon/internal/gateway/catalog"
	"andon/internal/gateway/refusal"
	"andon/internal/wire"
	"andon/internal/wire/wires"
)

// Self-hosted servers have routes that hosted providers lack (wire.Route.Servers). Only a model whose upstream may be
// such a server takes a request on one of them, also as a fallback or as a pinned version.

// reaches reports whether the request's API and route lead to a model. LiteLLM translates between all APIs.
func (x *exchange) reaches(m *catalog.Model) bool {
	return x.guardrail != nil || m.Serves(x.wr.Name()) && m.Servers().Offers(x.rt.Servers)
}

// missingServer refuses a route that no upstream has; it returns nil for any other route.
func (x *exchange) missingServer() *wire.Problem {
	if x.rt.Servers == 0 || slices.ContainsFunc(x.catalog.Hosted, x.reaches) {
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
	return slices.ContainsFunc(x.catalog.Hosted, func(m *catalog.Model) bool {
		return m.Servers() == wire.OnOllama || isOllamaClient && x.reaches(m)
	})
}

// unreachedModel refuses a request for a name that the request's route does not lead to. m is nil for an unknown name.
func (x *exchange) unreachedModel(name string, m *catalog.Model) *wire.Problem {
	p := unknownModel(name)
	switch quoted := strconv.Quote(refusal.Printable(name)); {
	case m != nil && m.Serves(x.wr.Name()):
		p.Detail = "The server behind the model " + quoted + " does not have the route " + refusal.Printable(x.r.URL.Path) + x.serverAdvice()
	case m != nil:
		p.Detail = "The model " + quoted + " is not offered through this API, because its upstream has the setting wire: " + m.Wire +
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
func (x *exchange) onlyModel() (only *catalog.Model, p *wire.Problem) {
	for _, m := range x.catalog.Models {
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

// isCurlForOllama reports whether a request has the content type that curl sends by default. Ollama reads such a body
// as JSON, and all examples in its manual rely on that. A form in a web page sends the same type, but with an Origin.
func (x *exchange) isCurlForOllama(contentTypes []string) bool {
	return x.rt.Servers == wire.OnOllama && x.r.Header["Origin"] == nil &&
		len(contentTypes) == 1 && contentTypes[0] == "application/x-www-form-urlencoded"
}
