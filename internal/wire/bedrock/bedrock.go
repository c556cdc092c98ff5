// Package bedrock is the wire of Amazon Bedrock's runtime API: Converse, InvokeModel and CountTokens.
//
// Converse has one format for all models, which this package reads. InvokeModel passes the vendor's own format
// through, so its bodies go to the readers of Anthropic and OpenAI. Errors have the form for which AWS's SDKs raise
// their typed exceptions. Wire has no state and is safe for concurrent use.
package bedrock

import (
	"strings"

	"andon/internal/wire"
	"andon/internal/wire/route"
)

// Wire is the Bedrock wire.
var Wire wire.Wire = api{}

// The stable names of the routes. A route and its streaming form share a name.
const (
	Converse    = "bedrock.converse"
	Invoke      = "bedrock.invoke"
	CountTokens = "bedrock.count_tokens"
)

type api struct{}

var traits = wire.Traits{GenAIProvider: "aws.bedrock", GenAIGenerate: "chat", KeyHeader: "Authorization", SplitsTokens: true}

func (api) Name() string                          { return "bedrock" }
func (api) Traits() *wire.Traits                  { return &traits }
func (api) KeptID(rt wire.Route, _ string) string { return rt.ID }
func (api) KeptPath(path, id, _ string) string    { return path + "/" + id }

// AppendModels appends nothing, because the runtime API has no list of models.
func (api) AppendModels(dst []byte, _ wire.Route, _ []wire.ListedModel) []byte { return dst }

// root begins the path of every route.
const root = "/model/"

// betaQuery is the only query that a route takes. Anthropic's Go client leaves it on the requests of its beta API.
const betaQuery = "beta=true"

// Match finds the route of POST /model/{id}/{action}. Clients disagree on whether to escape the slash in an ARN, so
// the ID is everything up to the last segment.
func (api) Match(method, path, rawQuery string, _ func(string) string) (rt wire.Route, ok bool) {
	last := strings.LastIndexByte(path, '/')
	if method != "POST" || !strings.HasPrefix(path, root) || last < len(root) || rawQuery != "" && rawQuery != betaQuery {
		return rt, false
	}
	switch path[last+1:] {
	case "converse":
		rt = wire.Route{API: Converse, Op: wire.OpGenerate}
	case "converse-stream":
		rt = wire.Route{API: Converse, Op: wire.OpGenerate, Stream: true}
	case "invoke":
		rt = wire.Route{API: Invoke, Op: wire.OpGenerate}
	case "invoke-with-response-stream":
		rt = wire.Route{API: Invoke, Op: wire.OpGenerate, Stream: true}
	case "count-tokens":
		rt = wire.Route{API: CountTokens, Op: wire.OpCountTokens}
	default:
		return rt, false
	}
	if rt.Model, ok = route.Decode(path[len(root):last]); !ok || IsChosenByAWS(rt.Model) {
		return wire.Route{}, false
	}
	rt.Frames, rt.Body, rt.ModelIn = true, wire.BodyJSON, wire.ModelInPath
	rt.ModelPath = wire.Region{Start: len(root), End: last}
	SetVendor(&rt, rt.Model)
	return rt, true
}

// IsChosenByAWS reports whether a decoded ID names a prompt router or a stored prompt. AWS chooses the model for
// these, so Andon could not tell which corrections apply.
func IsChosenByAWS(id string) bool {
	return strings.HasPrefix(id, "arn:") &&
		(strings.Contains(id, ":prompt/") || strings.Contains(id, ":prompt-router/") || strings.Contains(id, ":default-prompt-router/"))
}
