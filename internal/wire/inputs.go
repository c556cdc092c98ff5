package wire

import (
	"bytes"
	"encoding/base64"
	"net/url"
	"strings"
	"unicode/utf8"

	"andon/internal/lib/jsonlimit"
)

// inputText identifies the running text of a message.
var inputText = Name("input")

// CommonInputs gives AppendInputs to the wires that embed it.
type CommonInputs struct{}

// AppendInputs reads the texts of request bodies for several wires, as all of them have the same
// structure of messages, parts and tools in this respect. The names below are all that the
// APIs use for lists of messages, instructions, and the texts in them. A string with any other
// name is a separate text.
//
// Base64 data of a text type is decoded. Prompts given as token numbers cannot be checked, and
// make the body unreadable. So do too many values, which a realtime event or a line of a batch can have.
func (CommonInputs) AppendInputs(dst []Piece, rt Route, body []byte, scratch *[]byte) []Piece {
	if len(bytes.TrimSpace(body)) == 0 {
		return dst
	}
	r := ReadPieces(dst, body, scratch)
	r.generates, r.selfHosted, r.seen = rt.Op == OpGenerate, rt.Servers != 0, rt.Seen
	s := r.S
	s.Loose()                   // where an API refuses this, Read has already returned an error
	isCounted := rt.Seen != nil // Only a caller's request has a history, and it was counted when it arrived.
	if s.Kind() != '{' || !isCounted && jsonlimit.ModelRequest.Check(body) != nil {
		r.Unreadable()
		return r.Done(scratch)
	}
	r.body(0)
	return r.Done(scratch)
}

// inputs is the state for reading request texts.
type inputs struct {
	signature  Region // the last signature whose text was not found yet
	role, kind string // the members "role" and "type" of the element that was read last
	bare       bool   // it is a part without a message around it
	generates  bool   // the route does
	selfHosted bool   // the route is one of a self-hosted server
	seen       Seen
}

// Replacements for data that a provider has signed, if a signed text changes. The
// documentation of each provider says that it accepts these instead.
const (
	Unthought      = `{"type":"text","text":"[removed]"}` // for the reasoning of Anthropic's models
	UnthoughtBlock = `{"text":"[removed]"}`               // the same in Bedrock's Converse API
	uncompacted    = `{"type":"compaction","content":null}`
	unsigned       = `""`
	unverified     = `"skip_thought_signature_validator"` // Gemini refuses a function call without a signature
)

// sign records that the provider has signed the texts since from, in an object of type typ at
// this place.
func (r *PieceReader) sign(from int, typ string, at Region) {
	if r.signature.End == 0 || from == len(r.Dst) {
		return
	}
	signed, instead := r.signature, unsigned
	r.signature = Region{}
	switch typ {
	case "thinking":
		signed, instead = at, Unthought
	case "compaction":
		signed, instead = at, uncompacted
	default:
		for i := from; i < len(r.Dst); i++ {
			if r.Dst[i].Kind == PieceToolArguments {
				instead = unverified
			}
		}
	}
	for i := from; i < len(r.Dst); i++ {
		r.Dst[i].Signed, r.Dst[i].Instead = signed, instead
	}
}

// body reads a request body, or a member that has the same structure: of a realtime session's
// event, of a run's thread, or of a request that counts tokens.
func (r *PieceReader) body(depth int) {
	s := r.S
	s.Object()
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		ch := Channel{Group: Name(name), Text: inputText}
		from := len(r.Dst)
		if r.selfHosted && r.serverMember(name, ch) {
			continue
		}
		switch string(name) {
		case "session", "response", "thread", "item", "generateContentRequest", "generate_content_request":
			switch {
			case s.Kind() != '{':
				r.Walk(PieceOther, Channel{}, Fixed)
			case string(name) == "item":
				r.input(ch, false)
				r.markItem(from)
			case depth > 0:
				r.Walk(PieceOther, Channel{}, Fixed)
			default:
				r.body(depth + 1)
			}
		case "type", "event_id", "previous_item_id", "item_id", "response_id":
			if s.Kind() == '"' {
				s.Skip()
			} else {
				r.Walk(PieceOther, Channel{}, Fixed)
			}
		case "messages", "contents", "requests", "prompt", "input", "texts", "items", "events", "instances", "additional_messages":
			if s.Kind() == '[' {
				r.messages(ch, r.generates && string(name) == "input")
			} else {
				r.input(ch, false)
				r.MarkSpeaker(from, ByUser)
			}
		case "system", "instructions", "systemInstruction", "system_instruction":
			r.ReadPart(ch.Group, func() bool { r.input(ch, false); return true })
			r.MarkSpeaker(from, BySystem)
		case "content", "suffix", "prediction":
			r.ReadPart(ch.Group, func() bool { r.input(ch, false); return true })
		case "safeguards": // Claude Code repeats the working folder here, so a filter must be able to redact it as in the system prompt.
			r.Walk(PieceOther, Channel{}, 0)
		case "chat_template_kwargs", "documents", "extra_body":
			r.Walk(PieceOther, Channel{}, Fixed|Every)
		case "model", "user", "safety_identifier", "prompt_cache_key", "previous_response_id", "previous_interaction_id", "user_profile_id", "fallback_credit_token",
			"continuationToken", "continuation_token", "cachedContent", "cached_content", "serviceTier", "service_tier":
			s.Skip()
		case "tools", "functions":
			r.ReadPart(ch.Group, func() bool { r.Walk(PieceOther, Channel{}, Fixed|Every|Schema); return true })
			r.MarkSpeaker(from, ByTools)
		case "response_format", "text", "output_format", "output_config", "generationConfig", "generation_config", "mcp_servers":
			r.ReadPart(ch.Group, func() bool { r.Walk(PieceOther, Channel{}, Fixed|Every|Schema); return true })
		default:
			r.Walk(PieceOther, Channel{}, Fixed)
		}
	}
}

// serverMember reads a member that has its own meaning on the routes of self-hosted servers, and reports whether name
// is one. Ollama's "context" has token numbers, which make the body unreadable.
func (r *PieceReader) serverMember(name []byte, ch Channel) bool {
	switch string(name) {
	case "query", "queries", "documents", "text_1", "text_2", "data_1", "data_2", "items", "inputs", "content", "context":
		if r.S.Kind() == '[' {
			r.messages(ch, false)
		} else {
			from := len(r.Dst)
			r.input(ch, false)
			r.MarkSpeaker(from, ByUser)
		}
	case "images":
		r.S.Skip()
	default:
		return false
	}
	return true
}

// messages reads a list of messages or of prompts, each of which is a running text. Parts that
// follow each other in it without a message around them are one message; with texts, strings
// are such parts, too.
func (r *PieceReader) messages(list Channel, texts bool) {
	s := r.S
	s.Array()
	from, past := len(r.Dst), len(r.Dst)
	conversation := r.BeginConversation()
	var open Channel // of the last element
	parts := false   // that element is a part
	for n := uint32(0); s.Element(); n++ {
		kind := s.Kind()
		if kind == 0 || kind == '[' {
			r.Unreadable()
		}
		ch, first := Channel{Group: list.Group + Nth(n), Text: inputText}, len(r.Dst)
		r.role, r.kind, r.bare = "", "", false
		r.ReadPart(list.Group+1, func() bool {
			r.bare = kind == '"' && texts
			r.input(ch, false)
			return !r.bare
		})
		conversation.AddMessage(r.role, r.kind)
		if isByModel(r.role, r.kind) {
			past = len(r.Dst)
		}
		r.signature = Region{}
		if parts && r.bare {
			for i := first; i < len(r.Dst); i++ {
				if r.Dst[i].Channel == ch {
					r.Dst[i].Channel = open
				}
			}
			continue
		}
		if n > 0 {
			r.End(open) // filters keep only so many texts open
		}
		open, parts = ch, r.bare
	}
	for i := from; i < past; i++ {
		r.Dst[i].Past = true
	}
}

// input reads a message, a part of it, or a value inside. fixed means that its strings must
// not be changed.
func (r *PieceReader) input(ch Channel, fixed bool) {
	switch s := r.S; s.Kind() {
	case '"':
		mode := Running
		if fixed {
			mode |= Fixed
		}
		r.String(PieceText, ch, mode)
	case '[':
		s.Array()
		for s.Element() {
			r.input(ch, fixed)
			r.signature = Region{}
		}
	case '{':
		r.inputObject(ch, fixed)
	default:
		s.Skip()
	}
}

// inputFacts is what the members of an object say about it. They can come in any order.
type inputFacts struct {
	kind, role    string
	data, media   string // data is Base64 or text, depending on other members
	sealed, sound bool
	text          bool // it has a member of that name
	result        bool // the object is the result of a tool, which is often JSON
}

// part reports whether the object is a part of a message, and not a message, step or item.
func (o *inputFacts) part() bool {
	switch strings.TrimPrefix(o.kind, "input_") {
	case "text", "image", "image_url", "audio", "video", "document", "file":
		return o.role == ""
	case "":
		return o.role == "" && (o.text || o.data != "")
	}
	return false
}

func (r *PieceReader) inputObject(ch Channel, fixed bool) {
	s := r.S
	start, from := s.Offset(), len(r.Dst)
	var o inputFacts
	s.Object()
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		r.inputMember(&o, name, ch, fixed)
	}
	if o.result {
		r.Encoded(from)
	}
	r.sign(from, o.kind, Region{Start: start, End: s.Offset()})
	r.role, r.kind, r.bare = o.role, o.kind, o.part()
	if o.data == "" || o.sound {
		return
	}
	r.encoded(ch, o.data)
	if !o.sealed && (o.media == "" || textual(o.media)) {
		r.plain(ch, o.data)
	}
}

// inputMember reads the value of one member of an object.
func (r *PieceReader) inputMember(o *inputFacts, name []byte, ch Channel, fixed bool) {
	s := r.S
	kind := s.Kind()
	switch string(name) {
	case "text", "content", "parts", "thinking", "reasoning", "reasoning_content", "refusal", "transcript", "output", "summary", "source":
		o.text = o.text || string(name) == "text"
		r.input(ch, fixed)
	case "response": // of a function; its members can have any name
		r.Walk(PieceOther, Channel{}, Every|Coded)
	case "variables":
		r.variables(ch)
	case "arguments", "args", "input", "action", "operation":
		switch {
		case kind != '"':
			r.called(string(name) == "action" || string(name) == "operation")
		case string(name) == "arguments":
			r.String(PieceToolArguments, Channel{}, Coded)
		default:
			r.String(PieceToolArguments, Channel{}, 0)
		}
	case "type":
		typ := r.Token()
		o.kind = typ
		o.result = o.result || strings.HasSuffix(typ, "tool_result") || typ == "function_result" || strings.HasSuffix(typ, "_call_output") || typ == "mcp_call"
		o.sealed = Sealed(typ) || o.sealed
		o.sound = o.sound || o.sealed && typ != "base64"
	case "format":
		o.sealed, o.sound = true, true
		s.Skip()
	case "mime_type", "mimeType", "media_type":
		o.media = r.Token()
	default:
		switch {
		case r.selfHosted && string(name) == "images":
			s.Skip()
		case kind == '"':
			r.inputString(o, name, ch)
		case kind == '{' && string(name) == "result":
			r.Walk(PieceOther, Channel{}, Every|Coded)
		default:
			r.input(ch, fixed)
		}
	}
}

// inputString reads a member whose name has a meaning only if its value is a string.
func (r *PieceReader) inputString(o *inputFacts, name []byte, ch Channel) {
	switch string(name) {
	case "data":
		o.data = r.Token()
	case "file_data", "url", "image_url", "file_url":
		r.url(ch)
	case "role":
		o.role = r.Token()
		o.result = o.result || o.role == "tool" || o.role == "function"
	case "signature", "thoughtSignature", "thought_signature":
		if at := r.S.Skip(); at.End-at.Start > 2 {
			r.signature = at
		}
	case "id", "call_id", "item_id", "tool_call_id", "tool_use_id", "file_id",
		"encrypted_content", "encrypted_index", "fingerprint", "detail", "ttl", "status", "custom_id", "model":
		r.S.Skip()
	default:
		r.String(PieceOther, Channel{}, Fixed)
	}
}

// called reads the arguments of a tool call. All strings can be changed, except the type of an
// action that the provider defines.
func (r *PieceReader) called(typed bool) {
	s := r.S
	if !typed || s.Kind() != '{' {
		r.Walk(PieceToolArguments, Channel{}, Every)
		return
	}
	s.Object()
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		mode := Every
		if string(name) == "type" {
			mode |= Fixed
		}
		r.key(PieceToolArguments, name)
		r.Walk(PieceToolArguments, Channel{}, mode)
	}
}

// textual reports whether a media type is text.
func textual(media string) bool {
	media = strings.ToLower(media)
	return strings.HasPrefix(media, "text/") || strings.Contains(media, "json")
}

// variables reads the variables for a stored prompt. The prompt defines their names.
func (r *PieceReader) variables(ch Channel) {
	s := r.S
	if s.Kind() != '{' {
		r.input(ch, true)
		return
	}
	s.Object()
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		r.key(PieceOther, name)
		if !r.String(PieceOther, Channel{}, 0) {
			r.input(Channel{Group: ch.Group + Name(name), Text: inputText}, false)
		}
	}
}

// url reads a URL. If it contains a text, it adds that text.
func (r *PieceReader) url(ch Channel) {
	u := r.Token()
	media, rest, ok := dataURL(u)
	if !ok {
		r.plain(Channel{}, u)
		r.encoded(ch, u) // some providers accept the data of a file here
		return
	}
	r.encoded(ch, rest)
	if textual(media) || !strings.Contains(strings.ToLower(media), ";base64") {
		r.plain(ch, rest)
		if text, err := url.PathUnescape(rest); err == nil && text != rest {
			r.plain(ch, text)
		}
	}
}

// plain adds a text that cannot be changed, as it is not a whole JSON string.
func (r *PieceReader) plain(ch Channel, text string) {
	r.Dst = append(r.Dst, Piece{Kind: PieceOther, Fixed: true, Channel: Channel{Group: ch.Group}, Text: []byte(text)})
}

var standard = strings.NewReplacer("-", "+", "_", "/", "\n", "", "\r", "")

// encoded decodes Base64 and adds the result with plain, if it is a text.
func (r *PieceReader) encoded(ch Channel, text string) {
	const some = 64 // characters that suffice to recognise most pictures, sounds and archives
	if b, ok := decoded(text[:min(len(text), some)]); !ok || !beginsText(b) {
		return
	}
	if b, ok := decoded(text); ok && len(b) > 0 && utf8.Valid(b) {
		r.plain(ch, string(b))
	}
}

// DecodeText reads a string in Base64, and adds its content as a piece if that is a text.
func (r *PieceReader) DecodeText(ch Channel) { r.encoded(ch, r.Token()) }

func decoded(text string) ([]byte, bool) {
	text = strings.TrimRight(standard.Replace(text), "=")
	if len(text)%4 == 1 {
		text = text[:len(text)-1] // cut in the middle of a group
	}
	b, err := base64.RawStdEncoding.DecodeString(text)
	return b, err == nil
}

// beginsText reports whether b may be the beginning of a UTF-8 text.
func beginsText(b []byte) bool {
	for cut := 0; cut < utf8.UTFMax && cut <= len(b); cut++ {
		if utf8.Valid(b[:len(b)-cut]) {
			return true
		}
	}
	return false
}

// dataURL splits a data URL. ok is false for any other URL.
func dataURL(s string) (media, rest string, ok bool) {
	if len(s) < 5 || !strings.EqualFold(s[:5], "data:") {
		return "", "", false
	}
	media, rest, ok = strings.Cut(s[5:], ",")
	return media, rest, ok
}
