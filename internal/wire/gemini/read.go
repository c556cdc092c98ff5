package gemini

import (
	"strings"

	"andon/correction"
	"andon/internal/wire"
	"andon/internal/wire/scan"
)

// The members that decisions need, for each level. A name that differs from one of these only
// by case or underscores is an error.
var (
	bodyNames  = scan.NewNames(true, "model", "contents", "tools", "toolConfig", "generationConfig", "systemInstruction", "cachedContent", "store", "labels")
	countNames = scan.NewNames(true, "model", "contents", "tools", "toolConfig", "generationConfig", "systemInstruction", "cachedContent", "store", "labels",
		"generateContentRequest")
	embedNames  = scan.NewNames(true, "model", "content")
	batchNames  = scan.NewNames(true, "model", "requests")
	configNames = scan.NewNames(true, "maxOutputTokens", "candidateCount", "temperature", "thinkingConfig", "responseMimeType", "responseSchema",
		"responseJsonSchema", "responseModalities", "responseLogprobs", "logprobs", "speechConfig", "imageConfig", "responseFormat", "routingConfig")
	textNames     = scan.NewNames(true, "mimeType", "schema")
	routingNames  = scan.NewNames(true, "manualMode")
	manualNames   = scan.NewNames(true, "modelName")
	thinkingNames = scan.NewNames(true, "thinkingBudget", "thinkingLevel")
	contentNames  = scan.NewNames(true, "role", "parts")
	partNames     = scan.NewNames(true, "inlineData", "fileData", "functionCall", "functionResponse", "executableCode", "codeExecutionResult", "toolCall", "toolResponse")
	dataNames     = scan.NewNames(true, "mimeType")
	responseNames = scan.NewNames(true, "parts")
	choiceNames   = scan.NewNames(true, "functionCallingConfig")
	callingNames  = scan.NewNames(true, "mode", "allowedFunctionNames")
	declNames     = scan.NewNames(true, "name")
)

// JSON text before members that are added to the generation's configuration.
const (
	maxKey  = `"maxOutputTokens":`
	tempKey = `"temperature":`
)

// reader is the state for reading one body into an envelope.
type reader struct {
	s  *scan.Scanner
	e  *wire.Envelope
	rt wire.Route

	config   bool   // the body has generationConfig
	thought  bool   // with thinkingConfig in it
	lastType string // type of the last tool, so that each type is only listed once in a row
	members  int    // members of the outermost object, on routes that are not for generation
	nested   bool   // inside the request in a countTokens body
	root     int    // the part that contains the members of the request; -1 for the body itself
	none     bool   // no function may be called
}

func (api) read(rt wire.Route, body []byte, e *wire.Envelope) error {
	e.Reset()
	e.Model, e.Stream = rt.Model, rt.Stream
	s := scan.New(body)
	s.Loose()
	defer s.Free()
	r := reader{s: s, e: e, rt: rt, root: -1}
	if s.Kind() == 'n' {
		s.Fail(scan.CodeType, s.Offset(), "the body must be a JSON object")
	}
	if s.Object() {
		e.Into = wire.Into{At: scan.Span{Start: s.Offset(), End: s.Offset()}, Top: true}
		switch rt.API {
		case Embed:
			r.e.Use(correction.Embeddings)
			r.embed()
		case BatchEmbed:
			r.e.Use(correction.Embeddings)
			r.batch()
		default:
			r.generate(rt.API == CountTokens)
		}
	}
	if err := s.End(); err != nil {
		return wire.BadBody(err)
	}
	if rt.Op == wire.OpGenerate && !r.thought {
		e.Unbudgeted(scan.Span{}, `"thinkingConfig":{"thinkingBudget":`, "}", wire.FitGeminiBudget)
	}
	if rt.Op != wire.OpGenerate {
		e.InsertKey, e.MaxNull, e.TempKey, e.TempAt = "", scan.Span{}, "", scan.Span{}
	} else if !r.config {
		e.Into.Key = `"generationConfig":`
		e.InsertKey, e.TempKey = maxKey, tempKey
	}
	if r.none && e.Features&wire.UnknownTool == correction.FunctionTools || rt.Op != wire.OpGenerate {
		e.Idle()
	}
	e.Settle()
	return nil
}

// once reports an error if a member is given in both of its spellings.
func (r *reader) once(seen *bool) {
	if *seen {
		r.s.Fail(scan.CodeDuplicate, r.s.NameAt(), "a field appears in both camelCase and snake_case, so remove one of the two")
	}
	*seen = true
}

// generate reads a GenerateContentRequest, or the request of countTokens, which may contain
// one.
func (r *reader) generate(counting bool) {
	s := r.s
	var config, cached, inner, choice, system bool
	names := bodyNames
	if counting {
		names = countNames
	}
	for index := 0; ; index++ {
		name, ok := s.Member()
		if !ok {
			if !r.nested && !r.config {
				r.e.Into.Count = index
			}
			return
		}
		switch string(name) {
		case "model":
			r.sameModel()
		case "contents":
			r.e.ReadTurns(s, contentNames, "model", r.message)
		case "tools":
			r.tools(index)
		case "toolConfig", "tool_config":
			r.once(&choice)
			r.toolConfig(index)
		case "systemInstruction", "system_instruction":
			r.once(&system)
			r.instruction()
		case "generationConfig", "generation_config":
			r.once(&config)
			r.generationConfig()
		case "cachedContent", "cached_content":
			r.once(&cached)
			if v, _, _ := s.Text(); v != "" {
				r.e.Stored = true
				r.e.Use(wire.StoredPrompt | correction.StoredConversations)
			}
		case "store":
			s.Kind()
			from := s.Offset()
			if s.Flag() {
				r.e.Features |= correction.StoredConversations
				r.e.Store = wire.Fix{At: scan.Span{Start: from, End: s.Offset()}, Text: "false"}
			}
		case "serviceTier", "service_tier":
			r.e.ReadTier(s)
		case "labels": // for Vertex AI
			r.e.ReadLabels(s)
		case "generateContentRequest", "generate_content_request":
			if !counting {
				s.Skip()
				continue
			}
			r.once(&inner)
			if s.Object() {
				r.nested, r.root = true, r.e.AddPlace(-1, 0)
				r.generate(false)
				r.nested, r.root = false, -1
			}
		default:
			if !r.e.ReadRouterMember(s, name) {
				s.Other(name, names)
			}
		}
	}
}

// sameModel reads the model in the body, which must be that of the path.
func (r *reader) sameModel() {
	v, at, ok := r.s.Text()
	if !ok {
		return
	}
	if strings.TrimPrefix(v, "models/") != r.rt.Model {
		r.s.Fail("model_mismatch", at.Start, "the model in the body must match the model in the URL")
	}
	r.e.ModelToo = append(r.e.ModelToo, at)
}

func (r *reader) generationConfig() {
	s, e := r.s, r.e
	r.config = true
	if s.Kind() == 'n' {
		// A configuration that is null is replaced by a new one.
		at := s.Skip()
		e.Into, e.InsertKey, e.TempKey = wire.Into{At: at}, maxKey, tempKey
		return
	}
	if !s.Object() {
		return
	}
	open := s.Offset()
	members := 0
	var seen [configs]bool
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		members++
		r.setting(name, &seen)
	}
	e.Into = wire.Into{At: scan.Span{Start: open, End: open}, Count: members}
	if len(e.MaxAt) == 0 && e.MaxNull.End == 0 {
		e.InsertKey = maxKey
	}
	if e.TempAt.End == 0 {
		e.TempKey = tempKey
	}
}

// embed reads an EmbedContentRequest.
func (r *reader) embed() {
	s := r.s
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch string(name) {
		case "model":
			r.sameModel()
		case "content":
			s.Kind()
			from := s.Offset()
			r.content()
			if r.e.First == nil && s.Err() == nil {
				r.e.First = s.Bytes(scan.Span{Start: from, End: s.Offset()})
			}
		default:
			s.Other(name, embedNames)
		}
	}
}

func (r *reader) batch() {
	s := r.s
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch string(name) {
		case "model":
			r.sameModel()
		case "requests":
			if s.Array() {
				for s.Element() {
					if s.Object() {
						r.embed()
					}
				}
			}
		default:
			s.Other(name, batchNames)
		}
	}
}
