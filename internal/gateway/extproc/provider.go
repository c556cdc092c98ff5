package extproc

import (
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

// receive waits for the next message about the response.
func (b *providerBody) receive() (message, error) {
	for s := b.s; ; {
		select {
		case <-b.interrupted:
			return message{}, upstream.ErrInterrupted
		case m, open := <-s.messages:
			switch {
			case !open:
				return m, s.depart()
			case m.phase == requestTrailers:
				s.send(encodeAnswer(requestTrailers, nil, nil)) // If this fails, the channel closes.
			case m.phase == 0, m.phase == requestBody && len(m.data) == 0: // Envoy can repeat the end of a request.
			default:
				return m, nil
			}
		}
	}
}

// receiveHeaders waits for the response's headers. They stay unanswered until the handler writes.
func (b *providerBody) receiveHeaders() (*http.Response, error) {
	m, err := b.receive()
	if err != nil {
		return nil, err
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

// Wait implements upstream.Body.
func (b *providerBody) Wait() error {
	for len(b.unread) == 0 && b.err == nil {
		m, err := b.receive()
		switch {
		case err != nil:
			b.err = err
		case m.phase == responseBody:
			b.s.bodyBegan.Store(true)
			if b.unread = m.data; m.last {
				b.s.endedBy, b.err = responseBody, io.EOF
			}
		case m.phase == responseTrailers:
			b.s.endedBy, b.err = responseTrailers, io.EOF
		default:
			b.err = errOrder
		}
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
	n := copy(p, b.unread)
	if b.unread = b.unread[n:]; len(b.unread) > 0 {
		return n, nil
	}
	b.unread = nil // An idle stream keeps no message in memory.
	return n, b.err
}

// Buffered implements upstream.Body.
func (b *providerBody) Buffered() bool { return len(b.unread) > 0 }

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
