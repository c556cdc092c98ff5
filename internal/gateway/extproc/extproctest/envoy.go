// Package extproctest plays Envoy's part of the ext_proc protocol in tests. It shares no code with package extproc.
package extproctest

import (
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
)

// RawCodec lets gRPC send a []byte and receive a *[]byte.
type RawCodec struct{}

// Name implements gRPC's encoding.Codec.
func (RawCodec) Name() string { return "proto" }

// Marshal implements gRPC's encoding.Codec.
func (RawCodec) Marshal(v any) ([]byte, error) { return v.([]byte), nil }

// Unmarshal implements gRPC's encoding.Codec.
func (RawCodec) Unmarshal(data []byte, v any) error {
	*v.(*[]byte) = data
	return nil
}

// Field encodes a string or a message. Encoded fields can be joined with +.
func Field(number protowire.Number, value string) string {
	return string(protowire.AppendString(protowire.AppendTag(nil, number, protowire.BytesType), value))
}

func number(field protowire.Number, value uint64) string {
	return string(protowire.AppendVarint(protowire.AppendTag(nil, field, protowire.VarintType), value))
}

func flag(field protowire.Number, set bool) string {
	if !set {
		return ""
	}
	return number(field, 1)
}

// Modes encodes the protocol_config of a stream's first message.
func Modes(request, response uint64) string { return Field(11, number(1, request)+number(2, response)) }

// Additions to a stream's first message, and messages without content.
var (
	Enforcing        = Modes(2, 4)
	Observing        = Modes(1, 1) + flag(10, true)
	RequestTrailers  = Field(6, "")
	ResponseTrailers = Field(7, "")
)

func headers(last bool, pairs []string) string {
	var list strings.Builder
	for i := 0; i < len(pairs); i += 2 {
		list.WriteString(Field(1, Field(1, pairs[i])+Field(3, pairs[i+1])))
	}
	return Field(1, list.String()) + flag(3, last)
}

// RequestHeaders encodes a message with pairs of names and values. last means that there is no body.
func RequestHeaders(last bool, pairs ...string) string { return Field(2, headers(last, pairs)) }

// ResponseHeaders is RequestHeaders for the provider's response.
func ResponseHeaders(last bool, pairs ...string) string { return Field(3, headers(last, pairs)) }

// RequestBody encodes a message with a part of the request's body.
func RequestBody(data string, last bool) string { return Field(4, Field(1, data)+flag(2, last)) }

// ResponseBody is RequestBody for the provider's response.
func ResponseBody(data string, last bool) string { return Field(5, Field(1, data)+flag(2, last)) }

// Values returns the values of a field in an encoded message. A number is returned in decimal digits.
func Values(message string, field protowire.Number) (values []string) {
	for b := []byte(message); len(b) > 0; {
		n, kind, size := protowire.ConsumeField(b)
		_, _, tagSize := protowire.ConsumeTag(b)
		if text, _ := protowire.ConsumeString(b[tagSize:]); n == field && kind == protowire.BytesType {
			values = append(values, text)
		} else if value, _ := protowire.ConsumeVarint(b[tagSize:]); n == field {
			values = append(values, fmt.Sprint(value))
		}
		b = b[size:]
	}
	return values
}

// Find follows a path of fields, and returns the value at its end or "".
func Find(message string, path ...protowire.Number) string {
	for _, field := range path {
		message = strings.Join(Values(message, field), "")
	}
	return message
}

// An Answer is a ProcessingResponse, or the end of the gRPC stream.
type Answer struct {
	Kind    string // the field's name, such as immediate_response, or the gRPC status, such as OK
	Status  string // of an immediate response
	Set     map[string]string
	Removed []string
	Body    string
	Last    bool
}

var kinds = []string{1: "request_headers", "response_headers", "request_body", "response_body", "request_trailers", "response_trailers", "immediate_response"}

// DecodeAnswer reads a ProcessingResponse.
func DecodeAnswer(message string) Answer {
	field, _, _ := protowire.ConsumeTag([]byte(message))
	a, content := Answer{Kind: kinds[field], Set: map[string]string{}}, Find(message, field)
	if a.Kind == "immediate_response" {
		a.Status, a.Body = Find(content, 1, 1), Find(content, 3)
	} else {
		content = Find(content, 1)
		a.Body, a.Last = Find(content, 3, 1)+Find(content, 3, 3, 1), Find(content, 3, 3, 2) == "1"
	}
	for _, option := range Values(Find(content, 2), 1) {
		a.Set[Find(option, 1, 1)] += Find(option, 1, 3)
	}
	a.Removed = Values(Find(content, 2), 2)
	return a
}

// Stream is the gRPC stream of one request.
type Stream struct {
	grpc.ClientStream
	t testing.TB
}

// Dialer is the test's network.
type Dialer interface {
	DialContext(ctx context.Context, protocol, address string) (net.Conn, error)
}

// Open connects to an ext_proc server and sends the first messages of a request.
func Open(t testing.TB, network Dialer, address string, messages ...string) *Stream {
	t.Helper()
	dial := func(ctx context.Context, address string) (net.Conn, error) {
		return network.DialContext(ctx, "tcp", address)
	}
	conn, err := grpc.NewClient("passthrough:///"+address, grpc.WithContextDialer(dial),
		grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithStaticStreamWindowSize(64<<10))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(func() {
		cancel()
		conn.Close()
	})
	rpc, err := conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true, ClientStreams: true},
		"/envoy.service.ext_proc.v3.ExternalProcessor/Process", grpc.ForceCodec(RawCodec{}))
	if err != nil {
		t.Fatal(err)
	}
	s := &Stream{rpc, t}
	s.Send(messages...)
	return s
}

// Send sends messages. If that fails, Expect reports the stream's status.
func (s *Stream) Send(messages ...string) {
	for _, m := range messages {
		s.SendMsg([]byte(m))
	}
}

// Expect receives one answer for each of the kinds, and returns the last.
func (s *Stream) Expect(kinds ...string) (a Answer) {
	s.t.Helper()
	for _, kind := range kinds {
		var data []byte
		switch err := s.RecvMsg(&data); err {
		case nil:
			a = DecodeAnswer(string(data))
		case io.EOF:
			a = Answer{Kind: "OK"}
		default:
			a = Answer{Kind: status.Code(err).String(), Body: err.Error()}
		}
		if a.Kind != kind {
			s.t.Fatalf("got %+v, want %s", a, kind)
		}
	}
	return a
}
