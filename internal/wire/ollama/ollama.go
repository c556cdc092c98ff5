// Package ollama is the wire of Ollama's own API: chat, generate, embed and the model list.
//
// Ollama also has OpenAI's API, so its upstreams are configured with wire openai, and this wire reports that name.
// What sets these upstreams apart is Route.Servers. As a result, heartbeats, probes and stored data name no API that
// an earlier release does not know. Wire has no state and is safe for concurrent use.
package ollama

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"andon/correction"
	"andon/internal/wire"
	"andon/internal/wire/openai"
)

// Wire is the wire of Ollama's own API.
var Wire wire.Wire = api{}

// The stable names of the routes.
const (
	Chat     = "ollama.chat"
	Generate = "ollama.generate"
	Embed    = "ollama.embed"
	Show     = "ollama.show"
	Tags     = "ollama.tags"
	Running  = "ollama.ps"
	Version  = "ollama.version"
)

// testedVersion is what /api/version reports: the release of Ollama with which this wire is tested. The gateway
// answers that route itself, because it may stand for several servers.
const testedVersion = "0.24.0"

type api struct{ wire.CommonInputs }

var traits = wire.Traits{GenAIProvider: "ollama", GenAIGenerate: "chat", KeyHeader: "Authorization"}

func (api) Name() string                          { return openai.Wire.Name() }
func (api) Traits() *wire.Traits                  { return &traits }
func (api) KeptID(rt wire.Route, _ string) string { return rt.ID }
func (api) KeptPath(path, id, _ string) string    { return path + "/" + id }

// Match compares the whole path, because no route has an id or reads its query.
func (api) Match(method, path, _ string, _ func(string) string) (rt wire.Route, ok bool) {
	switch path {
	case "/api/chat":
		rt = wire.Route{API: Chat, Op: wire.OpGenerate, Lines: true}
	case "/api/generate":
		rt = wire.Route{API: Generate, Op: wire.OpGenerate, Lines: true}
	case "/api/embed", "/api/embeddings":
		rt = wire.Route{API: Embed, Op: wire.OpEmbed, Features: correction.Embeddings}
	case "/api/show": // Like a token count, it asks about a model without running it, and precedes other requests.
		rt = wire.Route{API: Show, Op: wire.OpCountTokens}
	case "/api/tags":
		rt = wire.Route{API: Tags, Op: wire.OpListModels}
	case "/api/ps":
		rt = wire.Route{API: Running, Op: wire.OpListModels}
	case "/api/version", "/": // The ollama command begins with HEAD /.
		rt = wire.Route{API: Version, Op: wire.OpListModels}
	default:
		return rt, false
	}
	rt.Servers = wire.OnOllama
	if rt.Op == wire.OpListModels {
		return rt, method == "GET" || method == "HEAD"
	}
	rt.Body, rt.ModelIn, rt.Named = wire.BodyJSON, wire.ModelInBody, true
	return rt, method == "POST"
}

// AppendError writes Ollama's error, which is only a message. Andon's members are beside it, where clients ignore them.
func (api) AppendError(dst []byte, p *wire.Problem) []byte {
	dst = wire.AppendString(append(dst, `{"error":`...), p.Message())
	return append(p.AppendMembers(dst, "code", false), '}') // In Ollama's streams, "status" is a text.
}

// AppendStreamEnd writes the error as a line, for which the clients raise an exception.
func (a api) AppendStreamEnd(dst []byte, _ wire.Route, p *wire.Problem) []byte {
	return append(a.AppendError(dst, p), '\n')
}

func (api) AppendAfterEnd(dst []byte, _ wire.Route, _ *wire.Problem) []byte { return dst }

// AppendModels answers the routes that the gateway serves without asking Ollama.
func (api) AppendModels(dst []byte, rt wire.Route, models []wire.ListedModel) []byte {
	switch rt.API {
	case Version:
		return append(dst, `{"version":"`+testedVersion+`"}`...)
	case Running:
		models = nil // The gateway does not know which models are in memory.
	}
	dst = wire.AppendJoined(append(dst, `{"models":[`...), models, appendModel)
	return append(dst, "]}"...)
}

// appendModel uses the digest of the name as the model's digest, because the ollama command crashes without one.
func appendModel(dst []byte, m wire.ListedModel) []byte {
	digest := sha256.Sum256([]byte(m.Name))
	dst = wire.AppendString(append(dst, `{"name":`...), m.Name)
	dst = wire.AppendString(append(dst, `,"model":`...), m.Name)
	dst = hex.AppendEncode(append(dst, `,"digest":"`...), digest[:])
	return append(dst, `","modified_at":"0001-01-01T00:00:00Z","size":0,"details":{}}`...)
}

// DefaultTag is the tag that Ollama assumes for a name without one.
const DefaultTag = ":latest"

// OtherSpelling returns "x:latest" for "x", and the reverse. A name with another tag has none, and is returned as it is.
func OtherSpelling(name string) string {
	if bare, ok := strings.CutSuffix(name, DefaultTag); ok || strings.Contains(name[strings.LastIndexByte(name, '/')+1:], ":") {
		return bare
	}
	return name + DefaultTag
}

// ShortName returns a text that is equal for all names under which Ollama finds one model. Ollama ignores case, and
// fills in its own registry, the namespace "library" and the tag "latest".
func ShortName(name string) string {
	name = strings.ToLower(name)
	if _, rest, ok := strings.Cut(name, "://"); ok {
		name = rest
	}
	name = strings.TrimPrefix(strings.TrimPrefix(name, "registry.ollama.ai/"), "library/")
	return strings.TrimSuffix(strings.TrimSuffix(name, ":local"), DefaultTag)
}
