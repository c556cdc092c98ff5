// Package anthropic is the wire of the Anthropic API: messages, token counting, the model
// list, batches, files, agents, and everything else in its reference.
//
// As wire.Wire requires, it matches exactly the routes of its table, reads the same values
// from a body as the provider, and writes errors for which the SDKs raise their typed
// exceptions. Wire has no state and is safe for concurrent use.
package anthropic

import "andon/internal/wire"

// Wire is the Anthropic wire.
var Wire wire.Wire = api{}

// The stable names of the routes.
const (
	Messages    = "anthropic.messages"
	CountTokens = "anthropic.count_tokens"
	Models      = "anthropic.models"
	Batches     = "anthropic.batches"
)

type api struct{ wire.CommonInputs }

func (api) Name() string { return "anthropic" }

var traits = wire.Traits{
	GenAIProvider: "anthropic", GenAIGenerate: "chat",
	KeyHeader:     "X-Api-Key",
	VersionHeader: "Anthropic-Version", Version: "2023-06-01", BetaHeader: "Anthropic-Beta",
	BatchInBody: true, BatchNamesModels: true, SplitsTokens: true,
	RateHeaders: map[string]wire.RateHeaders{
		"requests": ratesOf("Requests"), "total_tokens": ratesOf("Tokens"),
		"input_tokens": ratesOf("Input-Tokens"), "uncached_input_tokens": ratesOf("Input-Tokens"), "output_tokens": ratesOf("Output-Tokens"),
	},
	RateResetAt: true,
}

func ratesOf(what string) wire.RateHeaders {
	prefix := "Anthropic-Ratelimit-" + what + "-"
	return wire.RateHeaders{Limit: prefix + "Limit", Remaining: prefix + "Remaining", Reset: prefix + "Reset"}
}

func (api) Traits() *wire.Traits { return &traits }

func (api) KeptID(rt wire.Route, _ string) string { return rt.ID }

func (api) KeptPath(path, id, _ string) string { return path + "/" + id }
