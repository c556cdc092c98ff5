// Package vertex is the wire of Google's Vertex AI, which serves the APIs of Gemini, Anthropic and OpenAI below its own
// paths. This package handles only those paths. Bodies, streams and errors belong to the wires of the three APIs.
//
// It has no state and does no I/O.
package vertex

import (
	"strings"

	"andon/correction"
	"andon/internal/wire"
	"andon/internal/wire/anthropic"
	"andon/internal/wire/gemini"
	"andon/internal/wire/openai"
	"andon/internal/wire/route"
)

// Name is the name that the three wires share.
const Name = "vertex"

// The wires of Vertex AI, one for each format of bodies.
var (
	Gemini    wire.Wire = wrap(gemini.Wire, matchGemini)
	Anthropic wire.Wire = wrap(anthropic.Wire, matchAnthropic)
	OpenAI    wire.Wire = wrap(openai.Wire, matchOpenAI)
)

// api is another wire at the paths of Vertex AI.
type api struct {
	wire.Wire
	traits wire.Traits
	match  func(t target, rawQuery string) (wire.Route, bool)
}

func wrap(inner wire.Wire, match func(target, string) (wire.Route, bool)) *api {
	a := &api{Wire: inner, traits: *inner.Traits(), match: match}
	a.traits.GenAIProvider, a.traits.KeyHeader, a.traits.AzureKeyHeader = "gcp.vertex_ai", "X-Goog-Api-Key", ""
	a.traits.OthersServe, a.traits.VersionInBase = false, false
	return a
}

func (*api) Name() string           { return Name }
func (a *api) Traits() *wire.Traits { return &a.traits }

func (a *api) Match(method, escapedPath, rawQuery string, _ func(string) string) (wire.Route, bool) {
	if t, ok := parse(escapedPath); ok && method == "POST" {
		return a.match(t, rawQuery)
	}
	return wire.Route{}, false
}

// Format returns the wire whose bodies and streams w has. That is w itself, unless it is one of this package's.
func Format(w wire.Wire) wire.Wire {
	if a, ok := w.(*api); ok {
		return a.Wire
	}
	return w
}

// ForPath returns the wire whose errors a client of this path understands, or nil if the path is not one of Vertex AI.
func ForPath(escapedPath string) wire.Wire {
	switch t, ok := parse(escapedPath); {
	case !ok:
		return nil
	case t.collection == anthropicModels:
		return Anthropic
	case strings.HasPrefix(t.rest, "openapi/"):
		return OpenAI
	}
	return Gemini
}

// matchGemini matches the methods of Google's models, and those of models that are deployed to an endpoint.
func matchGemini(t target, rawQuery string) (rt wire.Route, ok bool) {
	segment, method, _ := strings.Cut(t.rest, ":")
	switch method {
	case "generateContent", "streamGenerateContent", "countTokens":
		ok = t.collection == googleModels || t.collection == endpoints
	case "embedContent", "predict": // On an endpoint, predict takes any format that the deployed server defines.
		ok = t.collection == googleModels
	}
	if !ok {
		return rt, false
	}
	if rt, ok = gemini.Wire.Match("POST", "/v1beta/models/"+segment+":"+method, rawQuery, nil); !ok {
		return rt, false
	}
	if rt.ModelPath = t.modelAt(segment); t.collection == endpoints {
		rt.Model = endpoints + rt.Model
	}
	if method == "predict" { // It serves both embeddings and images. A name that shows neither counts as both.
		switch {
		case strings.Contains(rt.Model, "embedding"):
			rt.Op, rt.Features = wire.OpEmbed, correction.Embeddings
		case !strings.Contains(rt.Model, "imagen"):
			rt.Features |= correction.Embeddings
		}
	}
	return rt, true
}

// matchAnthropic matches Claude's messages and its token counting, which names the model in the body.
func matchAnthropic(t target, rawQuery string) (rt wire.Route, ok bool) {
	segment, method, _ := strings.Cut(t.rest, ":")
	model, ok := route.Decode(segment)
	if !ok || t.collection != anthropicModels || strings.ContainsAny(model, ":/") || !isPlainQuery(rawQuery) {
		return rt, false
	}
	if model == "count-tokens" {
		rt, ok = anthropic.Wire.Match("POST", "/v1/messages/count_tokens", "", nil)
		return rt, ok && method == "rawPredict"
	}
	if method != "rawPredict" && method != "streamRawPredict" {
		return rt, false
	}
	rt, ok = anthropic.Wire.Match("POST", "/v1/messages", "", nil)
	rt.Model, rt.ModelIn, rt.ModelPath, rt.Named = model, wire.ModelInPath, t.modelAt(segment), false
	if method == "streamRawPredict" {
		rt.Stream, rt.Features = true, rt.Features|correction.Streaming
	}
	return rt, ok
}

// matchOpenAI matches the chat completions of all publishers' models.
func matchOpenAI(t target, rawQuery string) (wire.Route, bool) {
	if t.collection != endpoints || t.rest != "openapi/chat/completions" || !isPlainQuery(rawQuery) {
		return wire.Route{}, false
	}
	return openai.Wire.Match("POST", "/v1/chat/completions", "", nil)
}

// isPlainQuery reports whether a query has only parameters that clients are known to send. Google's front end has
// others, such as $httpMethod and fields, which change the request or the response.
func isPlainQuery(rawQuery string) bool {
	return route.Params(rawQuery, func(name, value string) bool {
		return name == "key" || name == "access_token" || name == "beta" || name == "alt" && (value == "sse" || value == "json")
	})
}
