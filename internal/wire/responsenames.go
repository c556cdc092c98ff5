package wire

import (
	"bytes"
	"net/http"
	"strings"
	"sync"

	"andon/internal/wire/scan"
)

// This file is the one reader of the names of models in responses. It does not depend on the route, so a new route
// cannot be forgotten.

// MaxResponseID is the length of the longest response ID that is recorded.
const MaxResponseID = 512

// maxResponseModel limits the name of the model in a response.
const maxResponseModel = 256

// ReadServedHeader returns the model that a response's headers name, or "". Azure repeats the deployment in the body.
func ReadServedHeader(header http.Header) string {
	if values := header["X-Ms-Served-Model"]; len(values) > 0 && len(values[0]) <= maxResponseModel {
		return values[0]
	}
	return ""
}

// ResponseNames is what a response says about its origin. The strings can refer to the response's memory.
type ResponseNames struct {
	ID     string
	models [maxResponseNames]string
	count  int

	// HasTooMany says that further models were left out.
	HasTooMany bool
}

// maxResponseNames limits the different models of one call of Read.
const maxResponseNames = 16

// ListModels returns the different names of models, in their order.
func (n *ResponseNames) ListModels() []string { return n.models[:n.count] }

func (n *ResponseNames) addModel(name string) {
	if name == "" || len(name) > maxResponseModel || strings.IndexByte(name, 0) >= 0 {
		return
	}
	for _, known := range n.ListModels() {
		if known == name {
			return
		}
	}
	if n.count == maxResponseNames {
		n.HasTooMany = true
		return
	}
	n.models[n.count] = name
	n.count++
}

func (n *ResponseNames) setID(id string) {
	if n.ID == "" && len(id) <= MaxResponseID && strings.IndexByte(id, 0) < 0 {
		n.ID = id
	}
}

// ReadFirst is Read for a caller that needs only the ID and the first model, which are normally at the start.
func (n *ResponseNames) ReadFirst(data []byte) { n.read(data, true) }

// Read adds the ID and every model from a response, from the data of an event, from the lines of a batch's results, or
// from a stream that was read whole. data may be only the start of a response, or the end of one of Gemini's. Names
// that the model or the caller has written, as in a tool call or in metadata, do not count.
func (n *ResponseNames) Read(data []byte) { n.read(data, false) }

func (n *ResponseNames) read(data []byte, stopsEarly bool) {
	r := nameReaders.Get().(*nameReader)
	*r = nameReader{ResponseNames: *n, s: scan.New(data), stopsEarly: stopsEarly}
	r.readAll(data)
	*n = r.ResponseNames
	r.s.Free()
	*r = nameReader{} // Its strings can refer to the response.
	nameReaders.Put(r)
}

// nameReaders are reused, because their recursion keeps them off the stack and every response needs one.
var nameReaders = sync.Pool{New: func() any { return new(nameReader) }}

func (r *nameReader) readAll(data []byte) {
	for rest := data; len(rest) > 0 && !r.isDone(); {
		rest = bytes.TrimLeft(bytes.TrimPrefix(rest, []byte("data:")), " \t\r")
		if len(rest) > 0 && (rest[0] == '{' || rest[0] == '[') {
			r.s.Reset(rest)
			r.readDocument()
			if r.s.Err() == nil {
				rest = rest[r.s.Offset():]
			}
		}
		if !r.isDone() {
			_, rest, _ = bytes.Cut(rest, []byte("\n"))
		}
	}
	if r.count == 0 { // Gemini puts both at the end, so data may begin anywhere.
		r.setID(readLastMember(r.s, data, `"responseId":`))
		r.addModel(readLastMember(r.s, data, `"modelVersion":`))
	}
}

func readLastMember(s *scan.Scanner, data []byte, name string) string {
	at := bytes.LastIndex(data, []byte(name))
	if at < 0 {
		return ""
	}
	s.Reset(data[at+len(name):])
	return strings.Clone(s.Word())
}

type nameReader struct {
	ResponseNames
	s          *scan.Scanner
	stopsEarly bool
}

func (r *nameReader) isDone() bool { return r.stopsEarly && r.ID != "" && r.count > 0 }

func (r *nameReader) readDocument() {
	if r.s.Kind() == '[' {
		r.s.Elements(r.readResponse)
	} else {
		r.readResponse()
	}
}

// readResponse reads a response, or an event or a line of results that wraps one.
func (r *nameReader) readResponse() {
	if r.s.Kind() != '{' {
		r.skip()
		return
	}
	r.s.Object()
	for !r.isDone() {
		name, ok := r.s.Member()
		if !ok {
			return
		}
		switch string(name) {
		case "id", "responseId":
			r.setID(r.readWord())
		case "model", "modelVersion":
			r.addModel(r.readWord())
		case "response", "message", "interaction", "session", "body", "result", "usage":
			r.readResponse()
		case "iterations": // Anthropic lists the models that have worked on a response, such as an advisor.
			r.s.Elements(func() { r.s.Field("model", func() { r.addModel(r.readWord()) }) })
		case "content":
			r.s.Elements(r.readBlock)
		case "content_block":
			r.readBlock()
		default:
			r.skip()
		}
	}
}

// readBlock reads the model that takes over in one of Anthropic's fallback blocks.
func (r *nameReader) readBlock() {
	r.s.Members(func(name []byte) {
		if string(name) == "to" {
			r.s.Field("model", func() { r.addModel(r.readWord()) })
		} else {
			r.skip()
		}
	})
}

// readWord returns a string that stays valid while the scanner reads further documents.
func (r *nameReader) readWord() string {
	start := r.s.Offset()
	word := r.s.Word()
	if bytes.IndexByte(r.s.Bytes(scan.Span{Start: start, End: r.s.Offset()}), '\\') >= 0 {
		return strings.Clone(word)
	}
	return word
}

// skip does not validate a value, so that half of an emoji in a text cannot hide the name that follows.
func (r *nameReader) skip() {
	if at, ok := r.s.Extent(); ok {
		r.s.SkipKnown(at)
	} else {
		r.s.Skip()
	}
}

// JoinResponseID appends a response's ID to a buffer. If the response names its model, a zero byte and that name follow.
func JoinResponseID(to []byte, id, model string) []byte {
	to = append(to, id...)
	if model == "" {
		return to
	}
	return append(append(to, 0), model...)
}

// SplitResponseID returns the two parts that JoinResponseID has appended.
func SplitResponseID(both []byte) (id, model []byte) {
	id, model, _ = bytes.Cut(both, []byte{0})
	return id, model
}

// NamesModel reports whether a successful response on the route may name a model that has produced it.
func (rt Route) NamesModel(contentType string) bool {
	if rt.Answers || rt.Upgrade {
		return false
	}
	switch rt.Op {
	case OpCountTokens, OpListModels, OpGetModel, OpFile, OpStored, OpAccount, OpBatch, OpFineTune, OpRealtime:
		return false
	case OpGenerate, OpEmbed, OpModerate: // Some servers give JSON another type.
		return true
	}
	return strings.Contains(contentType, "json") // Audio and pictures must not wait for their end.
}
