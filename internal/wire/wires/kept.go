package wires

import (
	"strings"

	"andon/internal/wire"
	"andon/internal/wire/gemini/interactions"
	"andon/internal/wire/openai"
)

// Which routes create objects that providers store, or work that continues after the call.

// KeepsAnswers reports whether a route creates answers that the provider stores, which later
// requests can continue by their ids. They may be created after the call.
func KeepsAnswers(rt wire.Route) bool {
	return rt.API == openai.Responses || rt.API == interactions.API
}

// MakesMediaLater reports whether a route for pictures or video responds before they are
// created.
func MakesMediaLater(rt wire.Route, path string) bool {
	return strings.HasPrefix(rt.API, "openai.videos") || strings.HasSuffix(path, ":predictLongRunning")
}

// KeepsPrompt reports whether a call of this route makes the provider store the beginning of
// later prompts.
func KeepsPrompt(rt wire.Route, method string) bool {
	return rt.API == "gemini.cachedContents" && rt.ID == "" && method == "POST"
}

// MakesSandbox reports whether the routes of an API create an environment for code and files.
// The provider reports its status as running as long as it exists, although only calls from a
// model run code in it.
func MakesSandbox(api string) bool {
	return api == "openai.containers" || api == "openai.agents.environments"
}

// FromSandbox reports whether a route returns files that code from a model may have written.
func FromSandbox(rt wire.Route) bool { return strings.HasPrefix(rt.API, "openai.containers") }

// WaitsForCaller reports whether this status of an answer means that it is complete, and that
// another request continues it.
func WaitsForCaller(api, status string) bool {
	return api == interactions.API && (status == "requires_action" || status == "requires_continuation")
}

// OpensUnseen reports whether a route opens sessions in which the client and the provider
// communicate without the gateway: calls over WebRTC and SIP, and secrets that open such
// calls or Gemini's Live sessions.
func OpensUnseen(rt wire.Route) bool {
	return rt.API == "openai.realtime.sessions" || rt.API == "gemini.auth_tokens" && rt.Op == wire.OpRealtime
}

// RepeatsText reports whether a route's streams repeat the text of their deltas in later events.
func RepeatsText(rt wire.Route) bool {
	return rt.API == openai.Responses || rt.API == interactions.API
}

// RepeatsParts reports whether a route's streams repeat each part of a message by itself, after that part's deltas.
func RepeatsParts(rt wire.Route) bool {
	return strings.HasPrefix(rt.API, "openai.") && rt.API != openai.Chat && rt.API != openai.Completions
}
