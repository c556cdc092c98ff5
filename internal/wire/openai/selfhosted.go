package openai

import (
	"strings"

	"andon/correction"
	"andon/internal/wire"
	"andon/internal/wire/scan"
)

// serverRoute is a route that llama.cpp, vLLM or SGLang have beside OpenAI's API. None of them generates text.
type serverRoute struct {
	api     string
	op      wire.Op
	servers wire.ServerSet
	path    string // the one path that all these servers have for it
}

const (
	onPython = wire.OnVLLM | wire.OnSGLang
	onAll    = wire.OnLlamaCpp | onPython
)

var rerank = serverRoute{"openai.rerank", wire.OpModerate, onAll, "/v1/rerank"}

// serverRoutes has these routes by the caller's path, which may also have /v1 in front.
var serverRoutes = map[string]serverRoute{
	"/rerank":             rerank,
	"/reranking":          rerank,
	"/v2/rerank":          rerank,
	"/score":              {"openai.score", wire.OpModerate, onPython, "/v1/score"},
	"/generative_scoring": {"openai.generative_scoring", wire.OpModerate, wire.OnVLLM, "/generative_scoring"},
	"/classify":           {"openai.classify", wire.OpModerate, onPython, ""},
	"/pooling":            {"openai.pooling", wire.OpEmbed, wire.OnVLLM, "/pooling"},
	"/v2/embed":           {"openai.embed", wire.OpEmbed, wire.OnVLLM, "/v2/embed"},
	"/tokenize":           {"openai.tokenize", wire.OpCountTokens, onAll, "/tokenize"},
	"/detokenize":         {"openai.detokenize", wire.OpCountTokens, onAll, "/detokenize"},
	"/apply-template":     {"openai.apply_template", wire.OpCountTokens, wire.OnLlamaCpp, "/apply-template"},
}

// MatchServerRoute returns the route of a self-hosted server for a method and an escaped path.
func MatchServerRoute(method, path string) (rt wire.Route, ok bool) {
	found, ok := serverRoutes[strings.TrimPrefix(path, "/v1")]
	if !ok || method != "POST" {
		return rt, false
	}
	rt = wire.Route{API: found.api, Op: found.op, Servers: found.servers, Body: wire.BodyJSON, ModelIn: wire.ModelInBody}
	if rt.Op == wire.OpEmbed {
		rt.Features = correction.Embeddings
	}
	return rt, true
}

// ServerPath returns the path below a self-hosted server's root at which it has the route that a caller asked for.
// servers are those that the upstream may be. A path that is the same for callers and servers is returned as it is.
func ServerPath(path string, servers wire.ServerSet) string {
	switch found, ok := serverRoutes[strings.TrimPrefix(path, "/v1")]; {
	case !ok:
	case found.path != "":
		return found.path
	case servers == wire.OnVLLM:
		return "/classify"
	case servers == wire.OnSGLang: // Its /classify is a native route with another body.
		return "/v1/classify"
	}
	return path
}

// isServerOperation reports whether the id of a stored chat completion is really one of vLLM's operations. A request
// for a stored object names no model, so a POST to /v1/chat/completions/batch would generate without any correction.
func isServerOperation(rt *wire.Route) bool {
	return rt.Object == "completion" && (rt.ID == "batch" || rt.ID == "render" || rt.ID == "derender")
}

var serverNames = scan.NewNames(false, "model", "user", "lora_path")

// readServerBody reads the body of any serverRoute. The model may be missing, because most servers run only one.
func readServerBody(body []byte, e *wire.Envelope) error {
	e.Reset()
	s := scan.New(body)
	defer s.Free()
	if s.Kind() == 'n' {
		s.Fail(scan.CodeType, s.Offset(), "the body must be a JSON object")
	}
	if s.Object() {
		for name, ok := s.Member(); ok; name, ok = s.Member() {
			readServerMember(s, name, e)
		}
	}
	if err := s.End(); err != nil {
		return wire.BadBody(err)
	}
	e.Settle()
	return nil
}

func readServerMember(s *scan.Scanner, name []byte, e *wire.Envelope) {
	switch string(name) {
	case "model":
		e.Model, e.ModelAt, _ = s.Text()
	case "user":
		if user, _, _ := s.Text(); user != "" {
			e.Users = append(e.Users, user)
		}
	case "lora_path":
		e.ReadModelNames(s)
	case "images":
		s.Elements(func() { e.Use(correction.ImageInput); s.Skip() })
	case "label_token_ids": // The scores are the probabilities of these tokens.
		s.Elements(func() { e.Use(correction.Logprobs); s.Skip() })
	default:
		if s.Distinct(name, serverNames) {
			e.ReadParts(s, nil)
		}
	}
}
