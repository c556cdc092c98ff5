// Package wires has the list of all wires. It finds the wire of a request, also the most
// likely one if the route is unknown.
//
// It has no state and does no I/O. All functions are safe for concurrent use.
package wires

import (
	"slices"
	"strings"

	"andon/internal/wire"
	"andon/internal/wire/anthropic"
	"andon/internal/wire/bedrock"
	"andon/internal/wire/gemini"
	"andon/internal/wire/ollama"
	"andon/internal/wire/openai"
)

// All has the wires that an upstream with the wire "all" serves. Each route belongs to at most one of them. Ollama's own
// API is not among them, because it is served by upstreams with OpenAI's wire.
var All = []wire.Wire{openai.Wire, anthropic.Wire, gemini.Wire}

// Names returns the names of the wires in All, as used in the configuration.
func Names() (names []string) {
	for _, w := range All {
		names = append(names, w.Name())
	}
	return names
}

// ByName returns the wire with that name, or nil.
func ByName(name string) wire.Wire {
	for _, w := range slices.Concat(All, Clouds) {
		if w.Name() == name {
			return w
		}
	}
	return nil
}

// RefusalStatus returns the HTTP status that callers of the wire with that name get for a correction's refusal.
func RefusalStatus(name string, status int) int {
	if name == bedrock.Wire.Name() {
		status, _ = bedrock.Exception(&wire.Problem{Status: status})
	}
	return status
}

// Match returns the wire and route of a request, by its method, its escaped path exactly as
// sent, its raw query, and a function that returns a request header.
func Match(method, escapedPath, rawQuery string, header func(string) string) (w wire.Wire, rt wire.Route, ok bool) {
	for _, w := range All {
		if rt, ok := w.Match(method, escapedPath, rawQuery, header); ok && !namesUnservedCollection(rt) {
			return w, rt, true
		}
	}
	if w, rt, ok = matchCloud(method, escapedPath, rawQuery); ok {
		return w, rt, true
	}
	if rt, ok = openai.MatchServerRoute(method, escapedPath); ok {
		return openai.Wire, rt, true
	}
	if rt, ok = ollama.Wire.Match(method, escapedPath, rawQuery, header); ok {
		return ollama.Wire, rt, true
	}
	return nil, wire.Route{}, false
}

// Guess returns the wire whose error format to use for a request of an unknown route: by its
// path, else by headers that only the clients of one wire send, else OpenAI's. It is never
// nil.
func Guess(escapedPath string, header func(string) string) wire.Wire {
	has := func(name string) bool { return header != nil && header(name) != "" }
	if w := guessCloud(escapedPath, header); w != nil {
		return w
	}
	path := strings.ToLower(escapedPath)
	switch {
	case strings.HasPrefix(path, "/api/") && !strings.HasPrefix(path, "/api/v"):
		return ollama.Wire
	case strings.Contains(path, "/v1beta"), strings.Contains(path, "/v1alpha"), strings.Contains(path, "generatecontent"),
		strings.Contains(path, "tunedmodels"), has("x-goog-api-key"), has("x-goog-api-client"):
		return gemini.Wire
	case strings.Contains(path, "/messages"), strings.Contains(path, "/complete") && !strings.Contains(path, "/completions"),
		has("anthropic-version"), has("anthropic-beta"), has("x-api-key"):
		return anthropic.Wire
	}
	return openai.Wire
}
