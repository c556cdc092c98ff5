package extproc

import (
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
)

// The messages of envoy.service.ext_proc.v3 are read and written here by their field numbers, because Envoy's
// generated packages would add a dozen packages to every build, and decode much that the gateway does not use.

// phase says which part of a request or response a message has. It is the field's number in ProcessingRequest.
// The answer's number in ProcessingResponse is one less.
type phase protowire.Number

const (
	requestHeaders   phase = 2
	responseHeaders  phase = 3
	requestBody      phase = 4
	responseBody     phase = 5
	requestTrailers  phase = 6
	responseTrailers phase = 7
)

// bodyMode is ProcessingMode.BodySendMode.
type bodyMode uint32

const (
	streamed   bodyMode = 1
	buffered   bodyMode = 2
	fullDuplex bodyMode = 4
)

func (m bodyMode) String() string {
	if names := [...]string{"NONE", "STREAMED", "BUFFERED", "BUFFERED_PARTIAL", "FULL_DUPLEX_STREAMED", "GRPC"}; m < bodyMode(len(names)) {
		return names[m]
	}
	return strconv.Itoa(int(m))
}

// message is a ProcessingRequest.
type message struct {
	data  []byte // a part of a body, or an encoded HeaderMap
	phase phase  // 0: the message has only fields that this package does not know
	last  bool   // end_of_stream

	observes                  bool // observability_mode
	hasModes                  bool // It has a protocol_config, as the first message does.
	requestMode, responseMode bodyMode
}

var errMalformed = errors.New("a message is not valid for Envoy's ext_proc protocol")

// fields reads the fields of an encoded message one by one.
type fields struct {
	rest   []byte
	failed *bool // set if the message is malformed

	number protowire.Number
	bytes  []byte // of a string or a message
	value  uint64 // of an integer, a boolean or an enum
}

func (f *fields) next() bool {
	if len(f.rest) == 0 {
		return false
	}
	number, kind, tagSize := protowire.ConsumeTag(f.rest)
	size := tagSize
	f.number, f.bytes, f.value = number, nil, 0
	switch {
	case tagSize < 0:
	case kind == protowire.BytesType:
		f.bytes, size = protowire.ConsumeBytes(f.rest[tagSize:])
	case kind == protowire.VarintType:
		f.value, size = protowire.ConsumeVarint(f.rest[tagSize:])
	default:
		size = protowire.ConsumeFieldValue(number, kind, f.rest[tagSize:])
	}
	if size < 0 {
		*f.failed = true
		return false
	}
	f.rest = f.rest[tagSize+size:]
	return true
}

// inner returns the fields of the current field's message.
func (f *fields) inner() fields { return fields{rest: f.bytes, failed: f.failed} }

// decode reads a ProcessingRequest. The message then refers to data.
func (m *message) decode(data []byte) error {
	const observabilityMode, protocolConfig = 10, 11
	failed := false
	for f := (fields{rest: data, failed: &failed}); f.next(); {
		switch p := phase(f.number); {
		case p >= requestHeaders && p <= responseTrailers:
			m.phase = p
			endOfStream := protowire.Number(2) // in HttpBody
			if p <= responseHeaders {
				endOfStream = 3 // in HttpHeaders
			}
			for part := f.inner(); part.next(); {
				if part.number == 1 {
					m.data = part.bytes
				} else if part.number == endOfStream {
					m.last = part.value != 0
				}
			}
		case f.number == observabilityMode:
			m.observes = f.value != 0
		case f.number == protocolConfig:
			m.hasModes = true
			for config := f.inner(); config.next(); {
				if config.number == 1 {
					m.requestMode = bodyMode(config.value)
				} else if config.number == 2 {
					m.responseMode = bodyMode(config.value)
				}
			}
		}
	}
	if failed {
		return errMalformed
	}
	return nil
}

// pseudoHeaders are the headers of HTTP/2 whose names begin with a colon. Envoy uses them for HTTP/1.1 too.
type pseudoHeaders struct{ method, path, authority, status string }

// decodeHeaders reads a HeaderMap.
func decodeHeaders(data []byte) (h http.Header, pseudo pseudoHeaders, err error) {
	h, failed := make(http.Header, 12), false
	for list := (fields{rest: data, failed: &failed}); list.next(); {
		var name, value string
		for f := list.inner(); list.number == 1 && f.next(); {
			if f.number == 1 {
				name = string(f.bytes)
			} else if f.number <= 3 && len(f.bytes) > 0 { // value or raw_value
				value = string(f.bytes)
			}
		}
		switch {
		case name == ":method":
			pseudo.method = value
		case name == ":path":
			pseudo.path = value
		case name == ":authority":
			pseudo.authority = value
		case name == ":status":
			pseudo.status = value
		case name != "" && name[0] != ':':
			h.Add(name, value)
		}
	}
	if failed {
		err = errMalformed
	}
	return h, pseudo, err
}

// appendField appends a string or a message that consists of the given parts.
func appendField(b []byte, number protowire.Number, parts ...[]byte) []byte {
	size := 0
	for _, p := range parts {
		size += len(p)
	}
	b = protowire.AppendVarint(protowire.AppendTag(slices.Grow(b, size+8), number, protowire.BytesType), uint64(size))
	for _, p := range parts {
		b = append(b, p...)
	}
	return b
}

func appendNumber(b []byte, number protowire.Number, value uint64) []byte {
	return protowire.AppendVarint(protowire.AppendTag(b, number, protowire.VarintType), value)
}

// mutation is an encoded HeaderMutation.
type mutation []byte

// lineBreaks replaces what Envoy rejects in a header's value.
var lineBreaks = strings.NewReplacer("\r", " ", "\n", " ", "\x00", " ")

// set replaces all values of a header.
func (m *mutation) set(name string, values ...string) {
	var buffer [256]byte
	for i, value := range values {
		header := appendField(appendField(buffer[:0], 1, []byte(strings.ToLower(name))), 3, []byte(lineBreaks.Replace(value)))
		// Envoy's ext_proc filter reads the older field append, and other programs read append_action.
		action := []byte{3 << 3, 2} // append_action: OVERWRITE_IF_EXISTS_OR_ADD
		if i > 0 {
			action = []byte{2<<3 | 2, 2, 1 << 3, 1} // append: true
		}
		*m = appendField(*m, 1, appendField(header[len(header):], 1, header), action)
	}
}

func (m *mutation) remove(name string) { *m = appendField(*m, 2, []byte(strings.ToLower(name))) }

// encodeAnswer returns a ProcessingResponse that lets a phase continue. body is an encoded BodyMutation, or nil.
func encodeAnswer(to phase, headers mutation, body []byte) []byte {
	var common []byte // a CommonResponse
	if len(headers) > 0 {
		common = appendField(common, 2, headers)
	}
	if body != nil {
		common = appendField(common, 3, body)
	}
	if len(common) > 0 {
		common = appendField(nil, 1, common)
	}
	return appendField(nil, protowire.Number(to-1), common)
}

// encodeChunk returns a ProcessingResponse with a StreamedBodyResponse.
func encodeChunk(data []byte, last bool) []byte {
	// The chunk is the last field at every level, so that the message can be written in one pass.
	path := [...]protowire.Number{protowire.Number(responseBody - 1), 1, 3, 3} // response_body.response.body_mutation.streamed_response
	var sizes [len(path)]int
	size := 2 + 1 + protowire.SizeBytes(len(data))
	for i := len(path) - 1; i >= 0; i-- {
		sizes[i], size = size, 1+protowire.SizeBytes(size)
	}
	b := make([]byte, 0, size)
	for i, number := range path {
		b = protowire.AppendVarint(protowire.AppendTag(b, number, protowire.BytesType), uint64(sizes[i]))
	}
	b = appendNumber(b, 2, protowire.EncodeBool(last))
	return protowire.AppendBytes(protowire.AppendTag(b, 1, protowire.BytesType), data)
}

// encodeImmediate returns a ProcessingResponse with an ImmediateResponse, which replaces the provider's response.
func encodeImmediate(status int, header http.Header, body []byte) []byte {
	var headers mutation
	for name, values := range header {
		if name != "Content-Length" {
			headers.set(name, values...)
		}
	}
	b := appendField(nil, 1, appendNumber(nil, 1, uint64(status)))
	b = appendField(appendField(b, 2, headers), 3, body)
	return appendField(nil, 7, appendField(b, 5, []byte("andon"))) // Envoy logs this as the response's details.
}

// codec lets gRPC receive a *message, and send a ProcessingResponse that is already encoded.
type codec struct{}

func (codec) Name() string                       { return "proto" }
func (codec) Marshal(v any) ([]byte, error)      { return v.([]byte), nil }
func (codec) Unmarshal(data []byte, v any) error { return v.(*message).decode(data) }
