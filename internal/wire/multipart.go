package wire

import (
	"bytes"
	"mime"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"andon/correction"
	"andon/internal/lib/words"
)

// IsForm reports whether a content type is multipart/form-data. The result for a malformed one
// does not matter, as ReadForm refuses it.
func IsForm(contentType string) bool {
	kind, _, _ := strings.Cut(contentType, ";")
	return strings.EqualFold(strings.TrimSpace(kind), "multipart/form-data")
}

// ReadForm reads the fields that decisions need from a multipart form (RFC 7578): model,
// purpose, stream, n, a realtime session, and the position of the first file. It resets e first,
// which then aliases body; the error is a *Problem.
//
// It accepts only forms that all parsers read in the same way. There is one boundary
// parameter; the body begins with the boundary, and every occurrence of it is a delimiter. The
// lines of a part's header end with CRLF. Each part has one Content-Disposition with one name,
// no Content-Transfer-Encoding, and no parts of its own. A field that decisions need may occur
// once, with exactly this spelling, and without a file name.
func ReadForm(rt Route, contentType string, body []byte, e *Envelope) error {
	e.Reset()
	e.Model, e.Stream, e.Form = rt.Model, rt.Stream, true
	if rt.Body != BodyForm && rt.Body != BodyEither {
		return &Problem{Status: 415, Code: "content_type", Title: "Unsupported content type", Param: "content-type", Detail: "This endpoint does not accept multipart forms. Check the Content-Type header."}
	}
	if rt.Op == OpRealtime && contentType == "application/sdp" {
		return nil // the session was configured when its secret was created
	}
	boundary, p := boundaryOf(contentType)
	if p != nil {
		return p
	}
	f := form{rt: rt, e: e, body: body}
	if p := f.read(boundary); p != nil {
		return p
	}
	if rt.Named && rt.ModelIn == ModelInBody && !f.seen[fieldModel] {
		return MissingModel()
	}
	return nil
}

func boundaryOf(contentType string) (string, *Problem) {
	kind, params, err := mime.ParseMediaType(contentType)
	b := params["boundary"]
	if err != nil || kind != "multipart/form-data" || len(params) != 1 || len(b) == 0 || len(b) > 70 {
		return "", &Problem{Status: 415, Code: "content_type", Title: "Unsupported content type", Param: "content-type",
			Detail: "The Content-Type must be multipart/form-data with one boundary of 1 to 70 characters and no other parameter."}
	}
	for i := range len(b) {
		if c := b[i]; !alnum(c) && strings.IndexByte("'()+_,-./:=?", c) < 0 {
			return "", &Problem{Status: 415, Code: "content_type", Title: "Unsupported content type", Param: "content-type",
				Detail: "The multipart boundary may contain only letters, digits and '()+_,-./:=? (RFC 2046)."}
		}
	}
	return b, nil
}

func alnum(c byte) bool { return c|0x20-'a' <= 25 || c-'0' <= 9 }

// Fields that decisions need.
const (
	fieldModel = iota
	fieldPurpose
	fieldStream
	fieldFile
	fieldSession
	fieldUser
	fieldSafety
	fieldChoices
)

var fields = [...]string{fieldModel: "model", fieldPurpose: "purpose", fieldStream: "stream", fieldFile: "file", fieldSession: "session", fieldUser: "user", fieldSafety: "safety_identifier", fieldChoices: "n"}

// mediumOf says which medium the files of a form are, by the route's operation.
var mediumOf = map[Op]Medium{OpTranscribe: Sound, OpImage: Picture}

type form struct {
	rt   Route
	e    *Envelope
	body []byte
	seen [len(fields)]bool
}

// bad returns the error for an invalid form.
func (f *form) bad(param, detail string) *Problem {
	subject := "The multipart form"
	if param != "" {
		subject = "The form field " + strconv.Quote(words.Clip(param, shortText))
	}
	return &Problem{Status: 400, Code: "invalid_form", Title: "Invalid request body", Param: param, Detail: subject + " is invalid: " + detail + "."}
}

var crlf = []byte("\r\n")

func (f *form) read(boundary string) *Problem {
	b := f.body
	delimiter := []byte("--" + boundary)
	if !bytes.HasPrefix(b, delimiter) {
		return f.bad("", "the form must begin with its boundary")
	}
	for at := len(delimiter); ; {
		rest := b[at:]
		if bytes.HasPrefix(rest, []byte("--")) {
			if rest = rest[2:]; len(rest) > 0 && string(rest) != "\r\n" {
				return f.bad("", "there is extra data after the closing boundary")
			}
			return nil
		}
		if !bytes.HasPrefix(rest, crlf) {
			return f.bad("", "a boundary must be followed by a line break, or by -- at the end of the form")
		}
		at += 2
		n := bytes.Index(b[at:], delimiter)
		if n < 0 {
			return f.bad("", "the form does not end with its boundary")
		}
		end := at + n
		if n < 2 || !bytes.HasSuffix(b[at:end], crlf) {
			return f.bad("", "the boundary may occur only at the beginning of a line")
		}
		if p := f.read1(at, end-2); p != nil {
			return p
		}
		at = end + len(delimiter)
	}
}

// read1 reads the part from at to end.
func (f *form) read1(at, end int) *Problem {
	head, _, found := bytes.Cut(f.body[at:end], []byte("\r\n\r\n"))
	if !found {
		return f.bad("", "a part has no empty line between its header and its content")
	}
	start := at + len(head) + 4
	var name, disposition, kind string
	var file, typed bool
	for line := range bytes.SplitSeq(head, crlf) {
		key, value, ok := strings.Cut(string(line), ":")
		if !ok || key == "" || strings.IndexFunc(key, func(r rune) bool { return r > 0x7e || !alnum(byte(r)) && r != '-' }) >= 0 {
			return f.bad("", "a line in the header of a part is malformed, or continues the line before")
		}
		for i := range len(value) {
			if c := value[i]; c < ' ' && c != '\t' || c == 0x7f {
				return f.bad("", "the header of a part has a control character")
			}
		}
		value = strings.Trim(value, " \t")
		switch strings.ToLower(key) {
		case "content-disposition":
			if disposition != "" {
				return f.bad("", "a part has two Content-Disposition headers")
			}
			disposition = value
			var ok bool
			if name, file, ok = dispositionOf(value); !ok {
				return f.bad("", `a part's Content-Disposition must be form-data with a plain name="…" and an optional filename`)
			}
		case "content-type":
			if typed {
				return f.bad("", "a part has two Content-Type headers")
			}
			if kind, typed = value, true; strings.HasPrefix(strings.ToLower(kind), "multipart/") {
				return f.bad("", "nested multipart content is not supported")
			}
		case "content-transfer-encoding":
			return f.bad("", "Content-Transfer-Encoding is not supported, so send each part unencoded")
		case "content-length":
		default:
			return f.bad("", "a part may have only the headers Content-Disposition, Content-Type and Content-Length")
		}
	}
	if disposition == "" {
		return f.bad("", "a part has no Content-Disposition")
	}
	return f.field(name, kind, file, Region{Start: start, End: end})
}

// field handles one part.
func (f *form) field(name, kind string, file bool, at Region) *Problem {
	if strings.EqualFold(name, "_charset_") {
		return f.bad(name, "a form cannot declare its own charset, so send UTF-8 without this field")
	}
	base, _, _ := strings.Cut(name, "[")
	which := slices.IndexFunc(fields[:], func(known string) bool { return strings.EqualFold(base, known) })
	if which >= 0 && name != fields[which] {
		return f.bad(fields[which], "the field name must be spelled exactly, in the same case and without an index")
	}
	f.noteContent(which, base, file, at)
	if which < 0 {
		return f.readFallbackField(base, kind, at)
	}
	if f.seen[which] {
		return f.bad(name, "the field may appear only once")
	}
	f.seen[which] = true
	switch {
	case which == fieldFile:
		return nil
	case file:
		return f.bad(name, "the value must be text, not a file")
	case which == fieldSession:
		return f.session(at)
	}
	text := f.body[at.Start:at.End]
	if p := f.checkText(name, kind, text); p != nil {
		return p
	}
	return f.set(which, string(text), at)
}

// noteContent records the file that a part brings and the features that it uses. which is -1
// for a part that is not among fields; base is its name without an index.
func (f *form) noteContent(which int, base string, file bool, at Region) {
	if which == fieldFile && !f.seen[which] || file && f.e.FileAt.End == 0 {
		f.e.FileAt = at
	}
	if f.rt.Op == OpImage && (file || strings.EqualFold(base, "input_reference")) {
		f.e.Use(correction.ImageInput)
	}
	if f.rt.Op == OpImage && strings.EqualFold(base, "complexity") && at.End > at.Start {
		f.e.Use(correction.ReasoningEffort)
		f.e.Effort = true
	}
	if f.rt.Op == OpTranscribe && strings.EqualFold(base, "include") && bytes.Contains(f.body[at.Start:at.End], []byte("logprobs")) {
		f.e.Use(correction.Logprobs)
	}
	if file || which == fieldFile {
		f.e.BringFile(mediumOf[f.rt.Op], f.body[at.Start:at.End], &OpenAIRates)
	}
}

// checkText refuses a value that is not short plain text. kind is its content type.
func (f *form) checkText(name, kind string, text []byte) *Problem {
	if kind = strings.ToLower(strings.ReplaceAll(kind, " ", "")); kind != "" && kind != "text/plain" && kind != "text/plain;charset=utf-8" {
		return f.bad(name, "the value must be plain text in UTF-8")
	}
	if len(text) > 512 || !utf8.Valid(text) || bytes.IndexFunc(text, func(r rune) bool { return r < ' ' || r == 0x7f }) >= 0 {
		return f.bad(name, "the value must be at most 512 bytes of UTF-8 without control characters")
	}
	return nil
}

// set checks the value of a text field and puts it in the envelope.
func (f *form) set(which int, v string, at Region) *Problem {
	name := fields[which]
	switch which {
	case fieldModel:
		switch {
		case f.rt.Deployed: // the deployment counts, not this name
			f.e.ModelAt, f.e.Misnamed = at, v != f.rt.Model
		case v == "" || strings.TrimSpace(v) != v:
			return f.bad(name, "the model name must not be empty or surrounded by spaces")
		case f.rt.ModelIn == ModelInBody:
			f.e.Model, f.e.ModelAt = v, at
		}
	case fieldPurpose:
		f.e.Purpose = v
	case fieldStream:
		if v != "true" && v != "false" {
			return f.bad(name, "the value must be true or false")
		}
		f.e.Stream = f.e.Stream || v == "true" && f.rt.SSE
	case fieldChoices:
		if f.rt.Op != OpImage || v == "" {
			break
		}
		n, err := strconv.ParseUint(v, 10, 31)
		if err != nil {
			return f.bad(name, "the value must be a whole number, such as 1")
		}
		f.e.Choices, f.e.ChoicesAt = max(int64(n), 1), append(f.e.ChoicesAt, at)
	case fieldUser, fieldSafety:
		if v != "" && f.rt.ModelIn != ModelNowhere {
			f.e.Users = append(f.e.Users, v)
		}
	}
	return nil
}

// session reads the configuration of a realtime session, which is JSON.
func (f *form) session(at Region) *Problem {
	if f.rt.Op != OpRealtime {
		return nil
	}
	var e Envelope
	rt, text := f.rt, f.body[at.Start:at.End]
	rt.Body, rt.ModelIn = BodyJSON, ModelInBody
	if err := ReadAccount(rt, text, &e); err != nil {
		p := AsProblem(err)
		p.Param, p.Detail = "session", `The form field "session" cannot be used. `+p.Detail
		return p
	}
	f.e.Model, f.e.Others = e.Model, append(f.e.Others, e.Others...)
	// The text between the quotes, if nothing in it is escaped.
	if in := (Region{Start: e.ModelAt.Start + 1, End: e.ModelAt.End - 1}); e.Model != "" && string(text[in.Start:in.End]) == e.Model {
		f.e.ModelAt = Region{Start: at.Start + in.Start, End: at.Start + in.End}
	}
	return nil
}

// dispositionOf parses a Content-Disposition. A name must not have quotes, escapes, percent
// signs or control characters, since parsers decode these differently.
func dispositionOf(v string) (name string, file, ok bool) {
	rest, ok := strings.CutPrefix(v, "form-data")
	if !ok {
		return "", false, false
	}
	named := false
	for rest != "" {
		if rest, ok = strings.CutPrefix(rest, ";"); !ok {
			return "", false, false
		}
		rest = strings.TrimLeft(rest, " \t")
		key, after, ok := strings.Cut(rest, "=")
		if !ok {
			return "", false, false
		}
		var value string
		if value, rest, ok = parameter(after); !ok {
			return "", false, false
		}
		switch key {
		case "name":
			if named || value == "" || len(value) > 256 || strings.ContainsAny(value, `"\%`) {
				return "", false, false
			}
			for i := range len(value) {
				if c := value[i]; c <= ' ' || c > 0x7e {
					return "", false, false
				}
			}
			name, named = value, true
		case "filename":
			if file {
				return "", false, false
			}
			file = true
		case "filename*":
			file = true
		default:
			return "", false, false
		}
	}
	return name, file, named
}

// parameter reads a parameter's value, quoted or not, up to the next semicolon. It refuses \",
// which some parsers read as a quote inside and others as the end.
func parameter(s string) (value, rest string, ok bool) {
	if !strings.HasPrefix(s, `"`) {
		i := strings.IndexByte(s, ';')
		if i < 0 {
			i = len(s)
		}
		return s[:i], s[i:], i > 0 && !strings.ContainsAny(s[:i], " \t\"\\")
	}
	value, rest, ok = strings.Cut(s[1:], `"`)
	escapes := len(value) - len(strings.TrimRight(value, `\`))
	return value, rest, ok && escapes%2 == 0
}
