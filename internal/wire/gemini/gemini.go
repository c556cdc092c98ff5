// Package gemini is the wire of the Gemini API: generateContent and streamGenerateContent,
// countTokens, embedContent and batchEmbedContents, the model list, and everything else in its
// reference.
//
// It fulfils the contract of wire.Wire. The path names the model; if the body also names one,
// it must be the same. Bodies are the JSON form of protocol buffers, which has two spellings
// for each member (generationConfig, generation_config): both are read, and a body with both
// is refused. Wire has no state and is safe for concurrent use.
package gemini

import (
	"strings"

	"andon/internal/wire"
	"andon/internal/wire/gemini/interactions"
)

// Wire is the Gemini wire.
var Wire wire.Wire = api{}

// The stable names of the routes.
const (
	Generate    = "gemini.generateContent"
	Stream      = "gemini.streamGenerateContent"
	CountTokens = "gemini.countTokens"
	Embed       = "gemini.embedContent"
	BatchEmbed  = "gemini.batchEmbedContents"
	Models      = "gemini.models"
	Batches     = "gemini.batches"
	Decisions   = "gemini.decisions"
)

type api struct{ wire.CommonInputs }

func (api) Name() string { return "gemini" }

var traits = wire.Traits{
	GenAIProvider: "gcp.gemini", GenAIGenerate: "generate_content",
	KeyHeader: "X-Goog-Api-Key", BatchInBody: true, QueryIsForm: true, UploadsByURL: true, RepeatsAlways: true,
}

func (api) Traits() *wire.Traits { return &traits }

// KeptID returns the resource's name, such as batches/b-1: the whole path after the version.
// Interactions have ids.
func (api) KeptID(rt wire.Route, path string) string {
	if rt.API == interactions.API {
		return rt.ID
	}
	_, name, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	name, _, _ = strings.Cut(name, ":")
	return name
}

func (api) KeptPath(path, id, _ string) string {
	if strings.HasSuffix(path, "/interactions") {
		return path + "/" + id
	}
	version, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	return "/" + version + "/" + id
}
