package gemini

import (
	"math"
	"strings"

	"andon/correction"
	"andon/internal/wire"
	"andon/internal/wire/scan"
)

// configs is the number of members in a generation's configuration that have two spellings.
const configs = 13

// setting reads one member of a generation's configuration.
func (r *reader) setting(name []byte, seen *[configs]bool) {
	s, e := r.s, r.e
	switch string(name) {
	case "temperature":
		e.ReadTemperature(s)
	case "logprobs":
		if _, _, ok := s.Count(); ok {
			e.Use(correction.Logprobs)
		}
	case "maxOutputTokens", "max_output_tokens":
		r.once(&seen[0])
		v, at, ok := s.Count()
		if !ok {
			e.MaxNull = at
			return
		}
		e.Boundless = v == 0
		e.MaxTokens = max(e.MaxTokens, v)
		e.MaxAt = append(e.MaxAt, at)
	case "candidateCount", "candidate_count":
		r.once(&seen[1])
		e.ReadChoices(s)
	case "thinkingConfig", "thinking_config":
		r.once(&seen[2])
		r.thought = true
		r.thinking()
	case "responseMimeType", "response_mime_type":
		r.once(&seen[3])
		if v, _, _ := s.Text(); v != "" && v != "text/plain" {
			e.WantsJSON = v == "application/json"
			e.Use(correction.StructuredOutput)
		}
	case "responseSchema", "response_schema":
		r.once(&seen[4])
		r.asked(correction.StructuredOutput)
	case "responseJsonSchema", "response_json_schema":
		r.once(&seen[5])
		r.asked(correction.StructuredOutput)
	case "_responseJsonSchema", "_response_json_schema": // a separate member with this name
		r.once(&seen[6])
		r.asked(correction.StructuredOutput)
	case "responseModalities", "response_modalities":
		r.once(&seen[7])
		r.modalities()
	case "responseLogprobs", "response_logprobs":
		r.once(&seen[8])
		if s.Flag() {
			e.Use(correction.Logprobs)
		}
	case "speechConfig", "speech_config":
		r.once(&seen[9])
		r.asked(correction.AudioOutput)
	case "imageConfig", "image_config":
		r.once(&seen[10])
		r.asked(correction.ImageOutput)
	case "responseFormat", "response_format":
		r.once(&seen[11])
		if s.Kind() == '[' {
			s.Elements(r.format)
		} else {
			r.format()
		}
	case "routingConfig", "routing_config":
		r.once(&seen[12])
		r.routing()
	default:
		s.Other(name, configNames)
	}
}

// format reads one format of the answer, which has a member for each kind of output. An unknown
// kind may be any.
func (r *reader) format() {
	s := r.s
	if !s.Object() {
		return
	}
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch string(name) {
		case "text":
			r.textFormat()
		case "image", "video":
			r.asked(correction.ImageOutput)
		case "audio":
			r.asked(correction.AudioOutput)
		default:
			r.asked(correction.StructuredOutput | correction.ImageOutput | correction.AudioOutput)
		}
	}
}

// textFormat reads the format of a text. Its type is an enumeration value; one that is given as a
// number is not decoded here.
func (r *reader) textFormat() {
	s := r.s
	if !s.Object() {
		return
	}
	seen := false
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch string(name) {
		case "mimeType", "mime_type":
			r.once(&seen)
			if s.Kind() != '"' {
				r.asked(correction.StructuredOutput)
				continue
			}
			switch strings.ToUpper(s.Word()) {
			case "", "TEXT_PLAIN", "TEXT/PLAIN", "MIME_TYPE_UNSPECIFIED":
			default:
				r.e.Use(correction.StructuredOutput)
			}
		case "schema":
			r.asked(correction.StructuredOutput)
		default:
			s.Other(name, textNames)
		}
	}
}

// routing reads the model to which Vertex AI is to send the request instead.
func (r *reader) routing() {
	s := r.s
	s.Members(func(name []byte) {
		if n := string(name); n != "manualMode" && n != "manual_mode" {
			s.Other(name, routingNames)
			return
		}
		s.Members(func(name []byte) {
			if n := string(name); n != "modelName" && n != "model_name" {
				s.Other(name, manualNames)
			} else if v, _, _ := s.Text(); v != "" {
				r.e.AddOtherModel(strings.TrimPrefix(v, "models/"))
			}
		})
	})
}

// asked records features that a member requests, unless its value is null.
func (r *reader) asked(f correction.Features) {
	if !r.s.Null() {
		r.s.Skip()
		r.e.Use(f)
	}
}

// modalities reads the kinds of output that are requested. An enumeration value may be given
// as a number, which is not decoded here.
func (r *reader) modalities() {
	s := r.s
	if !s.Array() {
		return
	}
	for s.Element() {
		v := ""
		if s.Kind() == '"' {
			v, _, _ = s.Text()
		} else {
			s.Skip()
		}
		switch strings.ToUpper(v) {
		case "TEXT", "MODALITY_UNSPECIFIED":
		case "AUDIO":
			r.e.Use(correction.AudioOutput)
		case "IMAGE", "VIDEO":
			r.e.Use(correction.ImageOutput)
		default:
			r.e.Use(correction.AudioOutput | correction.ImageOutput)
		}
	}
}

// Thinks reports whether a model thinks by default, by its name: Gemini from 2.5 on, except
// 2.5 Flash-Lite and the models for pictures, sound or embeddings.
func Thinks(model string) bool {
	name := strings.ToLower(model)
	_, version, ok := strings.Cut(name, "gemini-")
	for _, other := range [...]string{"image", "tts", "audio", "live", "embedding", "2.5-flash-lite"} {
		ok = ok && !strings.Contains(name, other)
	}
	return ok && (strings.HasPrefix(version, "2.5") || version != "" && version[0] >= '3' && version[0] <= '9' || strings.HasSuffix(version, "-latest") && version[0] > '9')
}

// thinking reads whether the model thinks, and how much: a number of tokens, where -1 lets the
// model choose and 0 is off, or a level.
func (r *reader) thinking() {
	s, e := r.s, r.e
	if s.Kind() == 'n' {
		e.Unbudgeted(s.Skip(), `{"thinkingBudget":`, "}", wire.FitGeminiBudget)
		return
	}
	if !s.Object() {
		return
	}
	var budget, level bool
	off, open, after := false, s.Offset(), ""
	defer func() {
		if !budget && !level {
			e.Unbudgeted(scan.Span{Start: open, End: open}, `"thinkingBudget":`, after, wire.FitGeminiBudget)
		}
	}()
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		after = ","
		switch string(name) {
		case "thinkingBudget", "thinking_budget":
			r.once(&budget)
			v, at, ok := s.Int()
			switch {
			case !ok:
				e.Unbudgeted(at, "", "", wire.FitGeminiBudget)
			case v < -1:
				s.Fail(scan.CodeValue, at.Start, `"thinkingBudget" must be 0 or more, or -1 to let the model decide`)
			case v < 0:
				e.AddBudgetOf(math.MaxInt64, at, wire.FitGeminiBudget)
			default:
				e.AddBudgetOf(v, at, wire.FitGeminiBudget)
				off = v == 0
			}
		case "thinkingLevel", "thinking_level":
			had := s.Kind() != 'n'
			r.once(&level)
			s.Skip()
			level = had
			e.Effort = e.Effort || had
		default:
			s.Other(name, thinkingNames)
		}
	}
	if !off || level {
		e.Use(correction.ReasoningEffort)
	}
}

// instruction reads the system instruction.
func (r *reader) instruction() {
	s := r.s
	if s.Null() {
		return
	}
	r.e.Use(correction.SystemPrompt)
	s.Kind()
	from := s.Offset()
	r.content()
	r.e.Instructed(scan.Span{Start: from, End: s.Offset()})
}

// message reads a member of a content.
func (r *reader) message(name []byte) bool {
	if string(name) != "parts" {
		return false
	}
	r.parts()
	return true
}

// content reads one content.
func (r *reader) content() {
	s := r.s
	if s.Kind() != '{' {
		s.Skip()
		return
	}
	s.Object()
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		if string(name) == "role" {
			s.Skip()
		} else if !r.message(name) {
			s.Other(name, contentNames)
		}
	}
}

// parts reads the parts of a content. The API also accepts a single part.
func (r *reader) parts() {
	s := r.s
	if s.Kind() != '[' {
		r.part()
		return
	}
	s.Array()
	for s.Element() {
		r.part()
	}
}

// part reads one part. The arguments and the result of a tool call are text; the API accepts
// them even if the tool is no longer offered.
func (r *reader) part() {
	s := r.s
	if s.Kind() != '{' {
		s.Skip()
		return
	}
	var seen [8]bool
	s.Object()
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch string(name) {
		case "inlineData", "inline_data":
			r.once(&seen[0])
			r.data()
		case "fileData", "file_data":
			r.once(&seen[1])
			r.data()
		case "functionResponse", "function_response":
			r.once(&seen[2])
			r.response()
		case "functionCall", "function_call":
			r.once(&seen[3])
			s.Skip()
		case "executableCode", "executable_code":
			r.once(&seen[4])
			s.Skip()
		case "codeExecutionResult", "code_execution_result":
			r.once(&seen[5])
			s.Skip()
		case "toolCall", "tool_call":
			r.once(&seen[6])
			s.Skip()
		case "toolResponse", "tool_response":
			r.once(&seen[7])
			s.Skip()
		default:
			s.Other(name, partNames)
		}
	}
}

// data reads the type of data that is given inline or by a URI.
func (r *reader) data() {
	s := r.s
	if !s.Object() {
		return
	}
	mime, seen := "", false
	var given wire.Given
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch string(name) {
		case "mimeType", "mime_type":
			r.once(&seen)
			mime, _, _ = s.Text()
		default:
			s.Distinct(name, dataNames)
			given.Read(name, s)
		}
	}
	f := brings(mime)
	r.e.Use(f)
	r.e.Bring(medium(f, mime), &given, &wire.GeminiRates)
}

// brings returns the feature for a MIME type. An unspecific type may be anything.
func brings(mime string) correction.Features {
	top, _, _ := strings.Cut(mime, "/")
	switch {
	case strings.EqualFold(top, "image"), strings.EqualFold(top, "video"):
		return correction.ImageInput
	case strings.EqualFold(top, "audio"):
		return correction.AudioInput
	case strings.EqualFold(top, "text"), strings.EqualFold(top, "application") && !strings.EqualFold(mime, "application/octet-stream"):
		return correction.FileInput
	}
	return wire.Media
}

// medium returns the medium whose rates apply to a MIME type; 0 if it may be anything.
func medium(f correction.Features, mime string) wire.Medium {
	switch f {
	case correction.AudioInput:
		return wire.Sound
	case correction.FileInput:
		return wire.Document
	case correction.ImageInput:
		if len(mime) > 5 && strings.EqualFold(mime[:5], "video") {
			return wire.Film
		}
		return wire.Picture
	}
	return 0
}

// response reads the result of a function, which may have parts.
func (r *reader) response() {
	s := r.s
	s.StrictField("parts", responseNames, func() { r.parts() })
}
