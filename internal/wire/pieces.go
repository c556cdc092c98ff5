package wire

import (
	"bytes"
	"slices"
	"strings"
	"unsafe"

	"andon/correction"
	"andon/internal/wire/scan"
)

// PieceKind is the kind of a piece.
type PieceKind uint8

// The kinds of pieces. The last three have no text to check.
const (
	PieceOther         PieceKind = iota + 1 // titles, quotations, results of tools, and anything unknown
	PieceText                               // the model's answer
	PieceReasoning                          // its reasoning
	PieceRefusal                            // its explanation for a refusal
	PieceToolArguments                      // arguments of a tool call, including code and queries
	PieceToolName                           // the name of a called tool; Tool has its features
	PieceTool                               // a tool call or its result: Text is its type, Tool its features
	PieceEnd                                // Channel is complete
	PieceUnreadable                         // the data is not in a form that the wire can read, so it cannot be checked
)

// Channel identifies a running text of a stream or a body, which several pieces continue.
// Group is the choice, block, output item, candidate or message that it belongs to; Text
// identifies one of its texts. If Text is 0, the piece is a complete text of its own. In a
// PieceEnd it then means all texts of the group.
type Channel struct{ Group, Text uint32 }

// EveryGroup is the Group of a PieceEnd that ends all texts.
const EveryGroup = 1<<32 - 1

// Besides marks groups of texts that only repeat another text, such as its tokens with their
// probabilities.
const Besides = 1 << 31

// Piece is a text in an answer or a request, or a part of one.
type Piece struct {
	Kind    PieceKind
	Fixed   bool                // must not be changed: JSON in a string, the name of a member, tokens that repeat a text
	Coded   bool                // is or may be JSON in a string: to check it, decode its escapes as well
	Spelled bool                // repeats another text token by token, possibly with alternatives
	Channel Channel             // the running text that it continues
	At      Region              // the JSON string in the data, quotes included; zero if it is not a whole string
	Text    []byte              // decoded; aliases the data or scratch
	Past    bool                // of a request: it is in an earlier turn, which is sent again with every call
	Signed  Region              // data that has to change together with the text, as the provider has signed it; zero: none
	Instead string              // JSON text that then replaces Signed
	Tool    correction.Features // of PieceTool and PieceToolName: features of the tool

	Speaker   Speaker // of a request: from whom it comes
	IsHistory bool    // of a request: it is before the newest turn. Unlike Past, that ignores a prefilled response

	Namespace   string // of PieceToolName: the namespace of the called tool, if it is in one
	IsNamespace bool   // of PieceToolName: Text is that namespace, and another piece has the name
}

// Whole reports whether the piece is a complete text of its own.
func (p *Piece) Whole() bool { return p.Channel.Text == 0 }

// Texts reads the texts in answers and requests.
type Texts interface {
	// AppendPieces appends all texts that a model produced in the data of one stream event, or
	// in a whole plain answer, in order. It also appends the tool calls that the data begins
	// or continues, and the ends of running texts. A string at a place that the wire does not
	// know is also a piece. It leaves out ids, types, roles, signatures, encrypted and Base64
	// data, and repetitions of the request.
	//
	// Data that is not strict JSON gives a single PieceUnreadable. scratch is memory for texts
	// with escapes; they are valid until its next use.
	AppendPieces(dst []Piece, rt Route, data []byte, scratch *[]byte) []Piece

	// AppendInputs appends the texts of a request body: the running text of each message, in
	// order, so that a phrase is found even if it is spread over several parts; and all other
	// strings separately, except names, ids and types.
	AppendInputs(dst []Piece, rt Route, body []byte, scratch *[]byte) []Piece
}

// AllTools has all features that are tools.
const AllTools = correction.Tools | correction.FunctionTools | correction.WebSearch | correction.CodeExecution |
	correction.ComputerUse | correction.FileSearch | correction.MCP

// Mode controls how Walk reads a value.
type Mode uint8

// The modes; they can be combined.
const (
	Running Mode = 1 << iota // strings continue the text at the same place; else each is complete
	Fixed                    // strings must not be changed
	Every                    // no string is left out because of its name, and the names of members are pieces as well
	Schema                   // the keywords of JSON Schema are left out, as names and as strings
	Coded                    // strings are JSON, or may be
	within                   // inside a schema, where a name like that of a credential does not mean one
)

// PieceReader reads pieces. The packages of the wires use it.
type PieceReader struct {
	S       *scan.Scanner
	Dst     []Piece
	from    int
	scratch []byte
	inputs
}

// ReadPieces begins to read data. Call Done at the end.
func ReadPieces(dst []Piece, data []byte, scratch *[]byte) PieceReader {
	return PieceReader{S: scan.New(data), Dst: dst, from: len(dst), scratch: (*scratch)[:0]}
}

// Done returns the pieces, or a single PieceUnreadable if the data could not be read.
func (r *PieceReader) Done(scratch *[]byte) []Piece {
	if r.S.End() != nil {
		r.Dst = append(r.Dst[:r.from], Piece{Kind: PieceUnreadable, Fixed: true})
	}
	for i := r.from; i < len(r.Dst); i++ {
		if r.Dst[i].Kind == 0 {
			r.Dst[i].Kind = PieceOther
		}
	}
	*scratch = r.scratch
	r.S.Free()
	return r.Dst
}

// Unreadable records that the data contains something that cannot be checked.
func (r *PieceReader) Unreadable() {
	r.S.Fail(scan.CodeType, r.S.Offset(), "the content filter cannot check this value")
}

// Token reads a string that is not a piece; "" if the value is not a string. The result
// aliases the data or scratch.
func (r *PieceReader) Token() string {
	if r.S.Kind() != '"' {
		r.S.Skip()
		return ""
	}
	b := r.decode(r.S.Skip())
	return unsafe.String(unsafe.SliceData(b), len(b))
}

func (r *PieceReader) decode(at Region) []byte {
	if at.End-at.Start < 2 {
		return nil
	}
	quoted := r.S.Bytes(at)
	if inside := quoted[1 : len(quoted)-1]; bytes.IndexByte(inside, '\\') < 0 {
		return inside
	}
	n := len(r.scratch)
	r.scratch = scan.AppendText(r.scratch, quoted)
	return r.scratch[n:len(r.scratch):len(r.scratch)]
}

// Index reads a number for a group or a part of one; 0 if the value is not a number.
func (r *PieceReader) Index() uint32 { return uint32(r.S.Number()) &^ Besides }

// String reads a string into a piece, unless it is empty. If the value is not a string, it
// reads nothing and returns false.
func (r *PieceReader) String(kind PieceKind, ch Channel, mode Mode) bool {
	if r.S.Kind() != '"' {
		return false
	}
	at := r.S.Skip()
	if text := r.decode(at); len(text) > 0 {
		r.Dst = append(r.Dst, Piece{Kind: kind, Fixed: mode&Fixed != 0, Coded: mode&Coded != 0, Channel: ch, At: at, Text: text})
	}
	return true
}

// Tool appends a tool call of this type.
func (r *PieceReader) Tool(typ string, f correction.Features) {
	text := unsafe.Slice(unsafe.StringData(typ), len(typ)) // pieces are read-only
	r.Dst = append(r.Dst, Piece{Kind: PieceTool, Fixed: true, Text: text, Tool: f | correction.Tools})
}

// End appends the end of a channel.
func (r *PieceReader) End(ch Channel) { r.Dst = append(r.Dst, Piece{Kind: PieceEnd, Channel: ch}) }

// Name returns a channel's Text for a name.
func Name[T string | []byte](s T) uint32 {
	h := uint32(2166136261)
	for i := range len(s) {
		h = (h ^ uint32(s[i])) * 16777619
	}
	return h
}

// Nth returns a number to add to a channel, to distinguish channels with the same name.
func Nth(n uint32) uint32 { return (n + 1) * 0x9E3779B1 }

// Walk reads any value, and every string in it becomes a piece. The Group of a complete piece
// identifies its place, for callers that only find out later that it belongs to a running
// text.
func (r *PieceReader) Walk(kind PieceKind, ch Channel, mode Mode) {
	r.walk(kind, ch, mode)
}

// walk also returns what the list around an object has to know about it.
func (r *PieceReader) walk(kind PieceKind, ch Channel, mode Mode) listItem {
	s := r.S
	switch s.Kind() {
	case '"':
		if mode&Running == 0 {
			ch.Text = 0
		}
		from := len(r.Dst)
		if r.String(kind, ch, mode); mode&Schema != 0 && len(r.Dst) > from && schemaWord(r.Dst[from].Text) {
			r.Dst = r.Dst[:from]
		}
	case '[':
		r.walkList(kind, ch, mode, false)
	case '{':
		if mode&Every == 0 {
			return r.walkObject(kind, ch, mode)
		}
		return r.walkEvery(kind, ch, mode)
	default:
		s.Skip()
	}
	return listItem{}
}

// member returns the channel of a member of an object in ch.
func (ch Channel) member(name []byte, mode Mode) Channel {
	n := Name(name)
	ch.Text += n
	if mode&Running == 0 {
		ch.Group += n
	}
	return ch
}

// walkEvery reads an object whose members can have any name, so that the names are text, too.
func (r *PieceReader) walkEvery(kind PieceKind, ch Channel, mode Mode) (e listItem) {
	s := r.S
	s.Object()
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		inner := ch.member(name, mode)
		if mode&Schema != 0 && mode&within == 0 && secret(name) {
			s.Skip()
			continue
		}
		if mode&Schema == 0 || !schemaWord(name) {
			r.key(kind, name)
		}
		e.note(r, name)
		from, typed := len(r.Dst), string(name) == "type"
		if mode&within != 0 || describes(name) {
			r.walk(kind, inner, mode|within)
		} else {
			r.walk(kind, inner, mode)
		}
		if typed && len(r.Dst) == from+1 {
			e.typ = unsafe.String(unsafe.SliceData(r.Dst[from].Text), len(r.Dst[from].Text))
		}
	}
	return e
}

// walkObject reads an object whose members the provider has named.
func (r *PieceReader) walkObject(kind PieceKind, ch Channel, mode Mode) (e listItem) {
	s := r.S
	s.Object()
	var data, dataEnd int // range of the pieces from the member "data"
	sealed := false
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		inner := ch.member(name, mode)
		e.note(r, name)
		switch k := s.Kind(); {
		case string(name) == "index" && k == 0:
			e.index, e.indexed = r.Index(), true
		case k == '[' && string(name) == "parts":
			r.walkList(kind, inner, mode, true)
		case k == '[' && (string(name) == "content" || string(name) == "thinking") && mode&Running != 0:
			r.Content(kind, inner, mode)
		case k == '{' && string(name) == "env": // environment variables of a command, whose names the model chooses
			r.walk(kind, inner, mode|Every)
		case k != '"':
			r.walk(kind, inner, mode)
		case string(name) == "type":
			e.typ = r.Token()
			sealed = sealed || Sealed(e.typ)
		case strings.HasPrefix(string(name), "mime") || string(name) == "media_type":
			sealed = sealed || !strings.HasPrefix(r.Token(), "text/")
		case string(name) == "data":
			data = len(r.Dst)
			r.walk(kind, inner, mode)
			dataEnd = len(r.Dst)
		case Unsaid(name):
			s.Skip()
		default:
			r.walk(kind, inner, mode)
		}
	}
	if sealed {
		r.Dst = slices.Delete(r.Dst, data, dataEnd)
	}
	return e
}

// schemaWord reports whether a text is a keyword of JSON Schema, or of the tool lists around
// it, which occur in every request with tools.
func schemaWord(text []byte) bool {
	switch string(text) {
	case "type", "properties", "items", "required", "description", "name", "parameters", "function", "strict", "enum", "title", "default", "anyOf", "allOf", "oneOf",
		"additionalProperties", "format", "json_schema", "json_object", "schema", "input_schema", "inputSchema", "minimum", "maximum", "minLength", "maxLength", "minItems", "maxItems", "pattern",
		"const", "$defs", "$ref", "$schema", "definitions", "nullable", "cache_control", "ephemeral", "ttl", "functionDeclarations", "function_declarations",
		"responseSchema", "response_schema", "responseJsonSchema", "responseMimeType", "response_mime_type", "application/json", "propertyOrdering",
		"object", "string", "number", "integer", "boolean", "null", "array", "custom", "text", "OBJECT", "STRING", "NUMBER", "INTEGER", "BOOLEAN", "ARRAY", "verbosity", "low", "medium", "high",
		"toolSpec", "systemTool", "cachePoint", "json", "textFormat", "structure", "jsonSchema":
		return true
	}
	return false
}

// secret reports whether a member of a tool contains a credential. The model does not see it,
// and it must not be sent to a classifier.
func secret(name []byte) bool {
	switch string(name) {
	case "authorization", "authorization_token", "headers", "http_headers", "httpHeaders":
		return true
	}
	return false
}

// describes reports whether a member of a tool has the schema of its arguments.
func describes(name []byte) bool {
	switch string(name) {
	case "parameters", "input_schema", "inputSchema", "parametersJsonSchema", "parameters_json_schema", "properties", "schema", "json_schema",
		"responseSchema", "response_schema", "responseJsonSchema", "response_json_schema", "_responseJsonSchema", "_response_json_schema", "response":
		return true
	}
	return false
}

// key makes the name that was just read a piece.
func (r *PieceReader) key(kind PieceKind, name []byte) {
	if len(name) == 0 {
		return
	}
	// The scanner's name is only valid until its object ends, so take the bytes of the body.
	at := r.S.NameAt()
	text := r.S.Bytes(Region{Start: at, End: r.S.Offset()})
	end := bytes.LastIndexByte(text, '"') + 1
	r.Dst = append(r.Dst, Piece{Kind: kind, Fixed: true, At: Region{Start: at, End: at + end}, Text: r.decode(Region{Start: at, End: at + end})})
}

// Shift moves the pieces since from to another channel or place, by adding to their channel.
func (r *PieceReader) Shift(from int, by Channel) {
	for i := from; i < len(r.Dst); i++ {
		p := &r.Dst[i]
		switch {
		case p.Kind == PieceTool:
		case p.Channel.Text != 0:
			p.Channel.Text += by.Text
			p.Channel.Group += by.Group
		default:
			p.Channel.Group += by.Text
		}
	}
}

// Encoded records that the pieces since from are JSON, or may be.
func (r *PieceReader) Encoded(from int) {
	for i := from; i < len(r.Dst); i++ {
		r.Dst[i].Coded = true
	}
}

// Sort sets the kind of those pieces since from that have none yet.
func (r *PieceReader) Sort(from int, kind PieceKind, fixed bool) {
	for i := from; i < len(r.Dst); i++ {
		if p := &r.Dst[i]; p.Kind == 0 {
			p.Kind, p.Fixed = kind, p.Fixed || fixed
		}
	}
}

// Tokens reads the tokens of a text with their probabilities: a list, or an object with lists.
// The chosen tokens become one piece, beside the running text or complete; each alternative is
// a complete piece.
func (r *PieceReader) Tokens(ch Channel) {
	s := r.S
	switch s.Kind() {
	case '{':
		s.Object()
		for name, ok := s.Member(); ok; name, ok = s.Member() {
			inner := ch
			if ch.Text != 0 {
				inner.Text += Name(name)
			}
			if string(name) == "topCandidates" || string(name) == "top_logprobs" {
				r.alternatives()
			} else {
				r.Tokens(inner)
			}
		}
	case '[':
		s.Array()
		var text []byte
		for s.Element() {
			switch s.Kind() {
			case '"':
				text = append(text, r.Token()...)
			case '{':
				s.Object()
				for name, ok := s.Member(); ok; name, ok = s.Member() {
					if string(name) == "token" {
						text = append(text, r.Token()...)
					} else {
						r.alternatives()
					}
				}
			default:
				s.Skip()
			}
		}
		if len(text) > 0 {
			ch.Group |= Besides
			r.Dst = append(r.Dst, Piece{Kind: PieceOther, Fixed: true, Spelled: true, Channel: ch, Text: text})
		}
	default:
		s.Skip()
	}
}

func (r *PieceReader) alternatives() {
	from := len(r.Dst)
	r.Walk(PieceOther, Channel{}, Fixed|Every)
	for i := from; i < len(r.Dst); i++ {
		r.Dst[i].Spelled = true
	}
}

// Sealed reports whether data of this type cannot be read as text.
func Sealed(typ string) bool {
	switch typ {
	case "base64", "redacted_thinking", "input_audio", "audio":
		return true
	}
	return false
}

// Unsaid reports whether a string with this name is not text of a model: an id, a type, a
// signature, or encrypted or Base64 data. The list is fixed.
func Unsaid(name []byte) bool {
	switch string(name) {
	case "id", "type", "role", "object", "model", "status", "phase",
		"signature", "thoughtSignature", "thought_signature", "encrypted_content", "encrypted_index", "encrypted_stdout", "fingerprint",
		"call_id", "item_id", "tool_use_id", "tool_call_id", "tool_id", "caller_id", "response_id", "responseId", "container_id", "file_id",
		"approval_request_id", "previous_response_id", "request_id", "message_id", "assistant_id", "thread_id", "run_id", "event_id", "custom_id",
		"modelVersion", "model_version", "createTime", "create_time", "created_at", "expires_at", "page_age", "retrieved_at",
		"finish_reason", "finishReason", "stop_reason", "native_finish_reason", "system_fingerprint", "service_tier", "serviceTier", "provider",
		"obfuscation", "b64_json", "partial_image_b64", "format", "outcome", "detail", "quality", "background", "size",
		"trafficType", "modality", "probability", "severity", "category", "blockReason":
		return true
	}
	return false
}
