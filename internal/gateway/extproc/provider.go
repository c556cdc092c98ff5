package extproc

import (
	"errors"
	"io"
	"net/http"
	"strconv"
	"sync/atomic"

	"andon/internal/gateway/upstream"
)

// providerBody is the provider's response as Envoy passes it on. It implements upstream.Body.
type providerBody struct {
	s           *Stream
	unread      []byte
	err         error // what Read returns after unread
	stopped     atomic.Bool
	interrupted chan struct{} // closed when stopped is set
}

// receive waits for the next message. Its phase is 0 if it says nothing about the response.
func (b *providerBody) receive() (message, error) {
	select {
	case <-b.interrupted:
		return message{}, upstream.ErrInterrupted
	case m, open := <-b.s.messages:
		switch {
		case !open:
			return m, b.s.depart()
		case m.phase == requestTrailers:
			return message{}, b.s.send(encodeAnswer(requestTrailers, nil, nil))
		case m.phase == requestBody && len(m.data) == 0: // Envoy can repeat the end of a request.
			return message{}, nil
		}
		return m, nil
	}
}

// receiveHeaders waits for the response's headers. They stay unanswered until the handler writes.
func (b *providerBody) receiveHeaders() (*http.Response, error) {
	m, err := b.receive()
	for err == nil && m.phase == 0 {
		m, err = b.receive()
	}
	if err != nil {
		return nil, err
	}
	if m.phase == responseBody {
		b.s.misconfigured = errors.New("it does not send the response's headers. Set response_header_mode: SEND")
		b.s.headersSkipped, b.s.answered = true, true
	}
	if m.phase != responseHeaders {
		return nil, errOrder
	}
	header, pseudo, err := decodeHeaders(m.data)
	status, _ := strconv.Atoi(pseudo.status)
	if err != nil || status < 100 || status > 999 {
		return nil, errMalformed
	}
	s := b.s
	s.providerStatus, s.providerHeader = status, header.Clone()
	if m.last {
		s.endedBy, b.err = responseHeaders, io.EOF
	}
	return &http.Response{StatusCode: status, Header: header, ContentLength: contentLength(header), Body: b}, nil
}

// receivePart waits for the next message about the body, and sets unread or err from it.
func (b *providerBody) receivePart() {
	switch m, err := b.receive(); {
	case err != nil:
		b.err = err
	case m.phase == responseBody:
		b.s.bodyBegan.Store(true)
		if b.unread = m.data; m.last {
			b.s.endedBy, b.err = responseBody, io.EOF
		}
	case m.phase == responseTrailers:
		b.s.endedBy, b.err = responseTrailers, io.EOF
	case m.phase != 0:
		b.err = errOrder
	}
}

// Wait implements upstream.Body.
func (b *providerBody) Wait() error {
	for len(b.unread) == 0 && b.err == nil {
		b.receivePart()
	}
	if b.stopped.Load() {
		return upstream.ErrInterrupted
	}
	return nil
}

func (b *providerBody) Read(p []byte) (int, error) {
	if err := b.Wait(); err != nil {
		return 0, err
	}
	for n := 0; ; b.receivePart() {
		copied := copy(p[n:], b.unread)
		if n, b.unread = n+copied, b.unread[copied:]; len(b.unread) > 0 {
			return n, nil
		}
		if b.unread = nil; b.err != nil || len(b.s.messages) == 0 { // An idle stream keeps no message in memory.
			return n, b.err
		}
	}
}

// Buffered implements upstream.Body.
func (b *providerBody) Buffered() bool { return len(b.unread) > 0 || len(b.s.messages) > 0 }

// Interrupt implements upstream.Body.
func (b *providerBody) Interrupt() {
	if !b.stopped.Swap(true) {
		close(b.interrupted)
	}
}

// Close implements upstream.Body. Envoy disconnects from the provider when the caller's response ends.
func (b *providerBody) Close() error {
	b.Interrupt()
	return nil
}

// Release implements upstream.Body.
func (b *providerBody) Release() {}
