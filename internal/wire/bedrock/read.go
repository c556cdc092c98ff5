package bedrock

import (
	"andon/correction"
	"andon/internal/wire"
	"andon/internal/wire/anthropic"
	"andon/internal/wire/scan"
)

// The members that decisions need, for each level. A name that differs from one of these only by case is an error.
var (
	bodyNames      = scan.NewNames(false, "messages", "system", "inferenceConfig", "toolConfig", "additionalModelRequestFields", "outputConfig")
	inferenceNames = scan.NewNames(false, "maxTokens", "temperature", "topP")
	outputNames    = scan.NewNames(false, "effort", "textFormat")
	messageNames   = scan.NewNames(false, "role", "content")
	blockNames     = scan.NewNames(false, "text", "image", "document", "video", "audio", "toolUse", "toolResult", "guardContent", "reasoningContent")
	resultNames    = scan.NewNames(false, "content")
	vendorNames    = scan.NewNames(false, "model", "messages", "system", "tools", "tool_choice", "mcp_servers", "thinking", "reasoning_config",
		"context_management", "output_config", "output_format", "metadata", "container", "thread", "fallbacks")
)

// converseReader is the state for reading one Converse request into an envelope.
type converseReader struct {
	s      *scan.Scanner
	e      *wire.Envelope
	rt     wire.Route
	vendor anthropic.Fields

	inference   wire.Into       // where settings are inserted; zero if the request has no inferenceConfig
	bounded     bool            // maxTokens is there, even if it is null
	vendorTools bool            // additionalModelRequestFields offers tools
	turn        wire.TurnBlocks // of the message that is being read
}

func newConverseReader(rt wire.Route, s *scan.Scanner, e *wire.Envelope) converseReader {
	return converseReader{s: s, e: e, rt: rt, vendor: anthropic.NewFields(s, e)}
}

func readConverse(rt wire.Route, body []byte, e *wire.Envelope) error {
	e.Reset()
	s := scan.New(body)
	defer s.Free()
	r := newConverseReader(rt, s, e)
	if s.Kind() == 'n' {
		s.Fail(scan.CodeType, s.Offset(), "the body must be a JSON object")
	}
	r.readRequest()
	if err := s.End(); err != nil {
		return wire.BadBody(err)
	}
	if !r.bounded {
		e.InsertKey = `"maxTokens":`
	}
	if e.TempAt.End == 0 {
		e.TempKey = `"temperature":`
	}
	r.finish()
	return nil
}

// finish records what follows from the whole request.
func (r *converseReader) finish() {
	e := r.e
	e.Model, e.Stream = r.rt.Model, r.rt.Stream
	if e.Parallel = (wire.Fix{}); e.HasTools && !r.vendor.ForbidsParallelCalls() {
		e.Features |= correction.ParallelToolCalls // Converse has no member that forbids them.
	}
	if r.e.UsedTools { // AWS rejects such a conversation without a toolConfig, even if the vendor's fields offer other tools.
		e.Need()
		if r.vendorTools {
			e.Force(e.AddPointer(0, -1, 0, wire.ListDeclarations))
		}
	}
	e.Settle()
}

func (r *converseReader) readRequest() {
	s, e := r.s, r.e
	if !s.Object() {
		return
	}
	e.Into = wire.Into{At: scan.Span{Start: s.Offset(), End: s.Offset()}, Key: `"inferenceConfig":`, Top: true}
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		e.NoteSelector(name)
		switch string(name) {
		case "messages":
			e.ReadTurns(s, messageNames, "assistant", r.readMessageMember)
		case "system":
			r.readSystem()
		case "inferenceConfig":
			r.readInferenceConfig()
		case "toolConfig":
			r.readToolConfig(e.Into.Count)
		case "additionalModelRequestFields":
			r.readVendorFields()
		case "outputConfig":
			r.readOutputConfig()
		case "serviceTier":
			s.Field("type", func() { e.ReadTier(s) })
		case "performanceConfig":
			s.Field("latency", func() { e.ReadTier(s) })
		case "additionalModelResponseFieldPaths", "guardrailConfig", "projectIdentifier", "promptVariables", "requestMetadata":
			s.Skip()
		default:
			e.ReadExtension(s, name, bodyNames)
		}
		e.Into.Count++
	}
	if r.inference.At.End > 0 {
		e.Into = r.inference
	}
}

func (r *converseReader) readInferenceConfig() {
	s, e := r.s, r.e
	if s.Kind() == 'n' {
		r.inference.At = s.Skip()
		return
	}
	if !s.Object() {
		return
	}
	r.inference.At = scan.Span{Start: s.Offset(), End: s.Offset()}
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		r.inference.Count++
		switch string(name) {
		case "maxTokens":
			r.bounded = true
			if at, given := e.ReadOutputLimit(s); !given {
				e.MaxNull = at
			} else if e.Boundless {
				e.MaxTokens = 0
			}
		case "temperature":
			e.ReadTemperature(s)
		case "topP":
			if from := s.NameAt(); !s.Null() {
				if at := s.Skip(); r.rt.Vendor == wire.VendorAnthropic {
					e.Rival(scan.Span{Start: from, End: at.End})
				}
			}
		default:
			s.Other(name, inferenceNames)
		}
	}
}

func (r *converseReader) readOutputConfig() {
	s, e := r.s, r.e
	readMembers(s, func(name []byte) {
		switch string(name) {
		case "effort":
			if _, _, ok := s.Text(); ok {
				e.Use(correction.ReasoningEffort)
				e.Effort = e.Effort || r.rt.Vendor != wire.VendorAnthropic // Claude only reasons with "thinking".
			}
		case "textFormat":
			s.Skip()
			e.Use(correction.StructuredOutput)
		default:
			s.Other(name, outputNames)
		}
	})
}

// readMembers reads an object or null, and calls read for each member that is not null.
func readMembers(s *scan.Scanner, read func(name []byte)) {
	if !s.Object() {
		return
	}
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		if !s.Null() {
			read(name)
		}
	}
}

// readVendorFields reads additionalModelRequestFields, which AWS passes to the model. It goes by the form of each
// field and not by the vendor, because an ARN does not show the vendor. A second output limit or temperature counts
// as an extension, so a clamp lowers it and still sets the one in inferenceConfig.
func (r *converseReader) readVendorFields() {
	s, e := r.s, r.e
	if !s.Object() {
		return
	}
	object := e.BeginNested()
	for index := 0; ; index++ {
		name, ok := s.Member()
		if !ok {
			break
		}
		switch string(name) {
		case "thinking", "reasoning_config": // Bedrock takes both names for Claude's setting. Other models take a word.
			if s.Kind() == '{' {
				r.vendor.Read([]byte("thinking"), index)
			} else {
				e.ReadExtension(s, []byte("reasoning"), vendorNames)
			}
		case "tool_choice":
			if s.Kind() == '"' {
				e.Use(correction.Tools)
				s.Skip()
			} else {
				r.vendor.Read(name, index)
			}
		case "tools", "mcp_servers":
			r.vendorTools = true
			r.vendor.Read(name, index)
		case "context_management", "output_config", "output_format", "metadata", "container", "thread", "fallbacks":
			r.vendor.Read(name, index)
		case "system", "messages", "preamble", "prompt", "chat_template": // These may replace the system prompt.
			s.Skip()
			e.Use(correction.SystemPrompt | wire.Media)
			e.OwnTemplate = true
		case "model":
			e.ReadModelNames(s)
		default:
			e.ReadExtension(s, name, vendorNames)
		}
	}
	e.EndNested(object)
}

func (r *converseReader) readSystem() {
	s := r.s
	s.Kind()
	from := s.Offset()
	if r.readBlocks() > 0 {
		r.e.Use(correction.SystemPrompt)
		r.e.Instructed(scan.Span{Start: from, End: s.Offset()})
	}
}

func (r *converseReader) readMessageMember(name []byte) bool {
	if string(name) != "content" {
		return false
	}
	r.turn = wire.TurnBlocks{}
	r.readBlocks()
	r.e.EndTurn(r.turn)
	return true
}

// readBlocks reads a list of content blocks, and returns their number.
func (r *converseReader) readBlocks() (n int) {
	if !r.s.Array() {
		return 0
	}
	for ; r.s.Element(); n++ {
		readMembers(r.s, func(kind []byte) { r.readBlock(kind, n) })
	}
	return n
}

// readBlock reads the content of block number index. A block is an object with one member, which names its kind.
func (r *converseReader) readBlock(kind []byte, index int) {
	s, e := r.s, r.e
	switch string(kind) {
	case "text", "json", "cachePoint", "citationsContent", "searchResult":
		s.Skip()
	case "reasoningContent":
		r.turn.BeginsWithReasoning = r.turn.BeginsWithReasoning || index == 0
		s.Skip()
	case "image":
		r.readMedium(wire.Picture, correction.ImageInput)
	case "video":
		r.readMedium(wire.Film, correction.ImageInput)
	case "audio":
		r.readMedium(wire.Sound, correction.AudioInput)
	case "document":
		r.readMedium(wire.Document, correction.FileInput)
	case "guardContent":
		readMembers(s, func(kind []byte) { r.readBlock(kind, index) })
	case "toolUse":
		r.e.UsedTools = true
		r.turn.HasCalls = true
		s.Skip()
	case "toolResult":
		r.e.UsedTools = true
		r.turn.HasResults = true
		s.StrictField("content", resultNames, func() { r.readBlocks() })
	case "toolAddition", "toolRemoval": // AWS rejects such a block if the tool that it names is gone.
		e.Keep()
		s.Skip()
	default:
		s.Other(kind, blockNames)
		e.Use(wire.Media)
	}
}

// readMedium reads a picture, a video, a sound or a document. A document that is given as text counts by its length.
func (r *converseReader) readMedium(medium wire.Medium, feature correction.Features) {
	s := r.s
	var given wire.Given
	s.Field("source", func() { s.Field("bytes", func() { given.Read(nil, s) }) })
	r.e.Use(feature)
	r.e.Bring(medium, &given, &wire.AnthropicRates)
}
