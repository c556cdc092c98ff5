// Package openai is the wire of the OpenAI API, as the official SDKs and compatible servers
// use it: chat completions, responses, legacy completions, embeddings, the model list, and
// everything else in its reference, below the roots of OpenAI itself, of Azure and of Gemini's
// compatible API.
//
// As wire.Wire requires, it matches exactly the routes of its table, reads the same values
// from a body as the provider, and writes errors for which the SDKs raise their typed
// exceptions. Wire has no state and is safe for concurrent use.
package openai

import (
	"strings"

	"andon/internal/wire"
)

// Wire is the OpenAI wire.
var Wire wire.Wire = api{}

// The stable names of the routes.
const (
	Chat            = "openai.chat"
	Responses       = "openai.responses"
	ResponsesSocket = "openai.responses.socket"
	Completions     = "openai.completions"
	Embeddings      = "openai.embeddings"
	Models          = "openai.models"
	InputTokens     = "openai.responses.input_tokens"
	Compact         = "openai.responses.compact"
	Decisions       = "openai.decisions"
	Search          = "openai.search"
)

type api struct{ wire.CommonInputs }

func (api) Name() string { return "openai" }

var traits = wire.Traits{
	GenAIProvider: "openai", GenAIGenerate: "chat",
	KeyHeader: "Authorization", AzureKeyHeader: "Api-Key",
	OthersServe: true, VersionInBase: true, BatchNamesModels: true,
	RateHeaders: map[string]wire.RateHeaders{
		"requests": ratesOf("Requests"), "total_tokens": ratesOf("Tokens"),
		"input_tokens": ratesOf("Tokens"), "uncached_input_tokens": ratesOf("Tokens"), "output_tokens": ratesOf("Tokens"),
	},
}

func ratesOf(what string) wire.RateHeaders {
	return wire.RateHeaders{Limit: "X-Ratelimit-Limit-" + what, Remaining: "X-Ratelimit-Remaining-" + what, Reset: "X-Ratelimit-Reset-" + what}
}

func (api) Traits() *wire.Traits { return &traits }

func (api) KeptID(rt wire.Route, _ string) string { return rt.ID }

// KeptPath handles runs that create their own thread: they are found below that thread.
func (api) KeptPath(path, id, thread string) string {
	if thread != "" && strings.HasSuffix(path, "/threads/runs") {
		return strings.TrimSuffix(path, "runs") + thread + "/runs/" + id
	}
	return path + "/" + id
}
