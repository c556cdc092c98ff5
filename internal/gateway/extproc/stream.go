package extproc

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"

	"google.golang.org/grpc"
	"google.golang.org/grpc/peer"

	"andon/internal/gateway/budget"
	"andon/internal/gateway/intake"
	"andon/internal/gateway/upstream"
)

// Stream is one request that Envoy asks about. It is the http.ResponseWriter for the caller's response, and the
// upstream.Transport to the provider.
type Stream struct {
	cfg   *Config
	rpc   grpc.ServerStream
	abort context.CancelFunc // makes reads and writes of rpc fail

	observes      bool
	misconfigured error

	request *http.Request
	target  string // the request's path and query, as Envoy has them
	waiting phase  // the message about the request that Envoy waits to have answered; 0: none
	content []byte // the request's body; in observability mode, its latest part
	unread  []byte // the part of content that the handler has not read
	whole   bool   // no more of the request's body will arrive

	claim         *budget.Claim // nil: the request's body draws on no budget
	claimed       int           // the part of claim that is for content
	messageHeader [5]byte       // gRPC's flag for compression, and the length

	messages chan message  // nil until watch; closed when Envoy has closed the stream
	released chan struct{} // closed when the handler has returned
	onDepart func()

	response
}

var (
	errClosed = errors.New("the stream was closed by Envoy")
	errOrder  = errors.New("a message from Envoy is missing or out of order")
)

// readAhead is how many messages can wait for the handler. It then passes their events on in one message.
const readAhead = 16

func newStream(cfg *Config, rpc grpc.ServerStream) *Stream {
	s := &Stream{cfg: cfg, rpc: rpc, abort: rpc.Context().Value(abortKey{}).(context.CancelFunc), released: make(chan struct{})}
	s.header = http.Header{}
	return s
}

// Observes reports whether Envoy is in observability mode, in which it ignores the handler's decisions.
func (s *Stream) Observes() bool { return s.observes }

// Misconfigured returns what is wrong with Envoy's filter, or nil. The handler then has to refuse the request.
// Some mistakes show only when a read of the request or RoundTrip fails.
func (s *Stream) Misconfigured() error { return s.misconfigured }

// Capabilities implements upstream.Transport.
func (s *Stream) Capabilities() upstream.Capabilities { return upstream.ExtProcCapabilities }

// OnDepart sets the function that a read of the response calls if Envoy has given up the request. Envoy does not say
// whether the caller or the provider has disconnected.
func (s *Stream) OnDepart(f func()) { s.onDepart = f }

// checkFilter returns what the first message of a stream shows to be wrong with the filter's settings.
func checkFilter(first *message) error {
	requestMode, responseMode := buffered, fullDuplex
	if first.observes {
		requestMode, responseMode = streamed, streamed
	}
	switch {
	case first.phase != requestHeaders:
		return errors.New("it does not send the request's headers. Set request_header_mode: SEND")
	case !first.hasModes && !first.observes:
		return errors.New("it does not report its body modes in protocol_config. Use a newer release of Envoy")
	case first.hasModes && (first.requestMode != requestMode || first.responseMode != responseMode):
		return fmt.Errorf("its body modes are %v for requests and %v for responses. Set request_body_mode: %v and response_body_mode: %v",
			first.requestMode, first.responseMode, requestMode, responseMode)
	}
	return nil
}

// readRequest receives the request's headers.
func (s *Stream) readRequest() (*http.Request, error) {
	var first message
	if err := s.rpc.RecvMsg(&first); err != nil {
		return nil, errClosed
	}
	s.observes, s.misconfigured = first.observes, checkFilter(&first)
	if first.phase != requestHeaders {
		first.data = nil
	}
	header, pseudo, err := decodeHeaders(first.data)
	if err != nil {
		return nil, err
	}
	r := http.Request{Method: pseudo.method, Host: pseudo.authority, RequestURI: pseudo.path, Header: header,
		Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Body: requestReader{s}}
	if r.URL, err = url.ParseRequestURI(pseudo.path); err != nil {
		r.URL = &url.URL{Path: pseudo.path} // The handler refuses it, unless it is a valid route after escaping.
	}
	if !first.last {
		r.ContentLength = contentLength(header)
	}
	ctx := s.rpc.Context() // It ends when Envoy resets the stream, for example because the caller has left.
	if from, ok := peer.FromContext(ctx); ok {
		r.RemoteAddr = from.Addr.String()
	}
	if s.observes {
		ctx = context.WithoutCancel(ctx) // The request may be over before the handler has read its messages.
	}
	s.request, s.target, s.waiting, s.whole = r.WithContext(ctx), pseudo.path, requestHeaders, first.last
	return s.request, nil
}

// contentLength returns the announced length of a body, or -1.
func contentLength(h http.Header) int64 {
	n, err := strconv.ParseUint(cmp.Or(h.Get("Content-Length"), "-"), 10, 63)
	if err != nil {
		return -1
	}
	return int64(n)
}

// requestReader reads the request's body. A request that is refused by its headers is never uploaded.
type requestReader struct{ s *Stream }

func (requestReader) Close() error { return nil }

func (r requestReader) Read(p []byte) (int, error) {
	s := r.s
	for len(s.unread) == 0 {
		if s.whole {
			return 0, io.EOF
		}
		if err := s.receiveContent(); err != nil {
			return 0, err
		}
	}
	n := copy(p, s.unread)
	s.unread = s.unread[n:]
	return n, nil
}

// receiveContent answers the request's headers, and receives its body or, in observability mode, the next part of it.
func (s *Stream) receiveContent() error {
	if s.waiting == requestHeaders {
		s.waiting = 0
		if err := s.send(encodeAnswer(requestHeaders, s.removePrivateHeaders(), nil)); err != nil {
			return err
		}
	}
	var m message
	switch err := s.receiveWithinBudget(&m); {
	case errors.Is(err, intake.ErrOverloaded):
		return err
	case err != nil:
		return errClosed
	case m.phase == requestBody: // A buffered body is whole even without end_of_stream, because trailers may follow.
		s.content, s.unread, s.whole, s.waiting = m.data, m.data, m.last || !s.observes, requestBody
	case m.phase == requestTrailers: // Outside observability mode, this means that the body is empty.
		s.whole, s.waiting = true, requestTrailers
	case m.phase != 0:
		if !s.observes {
			s.misconfigured = errors.New("it sent a request to the provider without waiting for a decision. Set request_trailer_mode: SEND")
		}
		return errOrder
	}
	return nil
}

func (s *Stream) removePrivateHeaders() (m mutation) {
	for _, name := range s.cfg.PrivateHeaders(s.request) {
		m.remove(name)
	}
	return m
}

// watch starts the goroutine that receives all further messages.
func (s *Stream) watch() {
	if s.messages != nil {
		return
	}
	s.messages = make(chan message, readAhead)
	go func() {
		defer close(s.messages)
		for m := new(message); s.rpc.RecvMsg(m) == nil; *m = (message{}) {
			select {
			case s.messages <- *m:
			case <-s.released:
				return
			}
		}
	}()
}

// release frees what the stream uses. The goroutine of watch ends when gRPC closes the stream.
func (s *Stream) release() {
	close(s.released)
	s.stopWriteTimer()
}

// RoundTrip implements upstream.Transport. It lets Envoy send the request, and can do so only once. Envoy chooses the
// host and keeps the caller's headers, so req.Header has only the headers to set.
func (s *Stream) RoundTrip(_ context.Context, req *upstream.Outbound) (upstream.Body, *http.Response, error) {
	// The handler stops reading at the announced length, but the end of the body can be a message of its own.
	if n, err := (requestReader{s}).Read(make([]byte, 1)); n > 0 || err != io.EOF || s.misconfigured != nil || s.waiting == 0 {
		return nil, nil, errors.New("the whole request has not been decided, or was sent before")
	}
	answer, err := s.encodeChanges(req)
	if err != nil {
		return nil, nil, err
	}
	body := &providerBody{s: s, interrupted: make(chan struct{})}
	if err := req.Owner.Attach(body, false); err != nil {
		return nil, nil, err
	}
	s.waiting, s.content, s.unread = 0, nil, nil
	if s.send(answer) != nil {
		return nil, nil, s.depart()
	}
	s.releaseContent()
	s.watch()
	resp, err := body.receiveHeaders()
	if err != nil {
		return nil, nil, err
	}
	return body, resp, nil
}

// encodeChanges returns the answer that makes Envoy send req.
func (s *Stream) encodeChanges(req *upstream.Outbound) ([]byte, error) {
	var headers mutation
	if s.waiting == requestHeaders { // The request has no body.
		headers = s.removePrivateHeaders()
	}
	target := string(req.Path)
	if req.Query != "" {
		target += "?" + req.Query
	}
	if target != s.target {
		headers.set(":path", target)
	}
	for _, f := range req.Header {
		headers.set(f.Name, f.Value)
	}
	sameBody := bytes.Equal(req.Body, s.content)
	switch {
	case s.observes:
		return nil, nil
	case s.waiting == requestTrailers && len(headers) > 0, s.waiting != requestBody && !sameBody:
		return nil, errors.New("the request has to be changed, which Envoy cannot do for a request without a body")
	case sameBody:
		return encodeAnswer(s.waiting, headers, nil), nil
	}
	headers.set("content-length", strconv.Itoa(len(req.Body)))
	headers.remove("content-encoding") // The handler has decompressed the body.
	return encodeAnswer(requestBody, headers, appendField(nil, 1, req.Body)), nil
}

// depart tells the handler that Envoy has given up the request.
func (s *Stream) depart() error {
	if s.onDepart != nil {
		s.onDepart()
	}
	return errClosed
}
