package front

import (
	"io"
	"net/http"
	"os"
	"time"
)

// A handler holds memory for a body while it arrives, so a client must not be able to send it forever.
const (
	bodyTimeout = 30 * time.Second // how long a client may send nothing in the middle of a body
	minBodyRate = 2 << 10          // bytes per second that it has to send on average, after bodyTimeout

	// An HTTP/2 body of at most shortBody bytes has one deadline, which costs less than a pacedBody.
	shortBody        = 32 << 10
	shortBodyTimeout = bodyTimeout + shortBody/minBodyRate*time.Second
)

// pace follows how fast a body arrives.
type pace struct {
	began    time.Time // of the first check
	received int64
}

// isTooSlow reports whether the client has fallen behind minBodyRate.
func (p *pace) isTooSlow(now time.Time) bool {
	if p.began.IsZero() {
		p.began = now
	}
	return now.Sub(p.began) > bodyTimeout+time.Duration(p.received/minBodyRate)*time.Second
}

// pacedBody is the body of an HTTP/2 request, whose deadline moves as long as the client sends fast enough.
type pacedBody struct {
	io.ReadCloser
	writer   http.ResponseWriter
	pace     pace
	extended time.Time // when the deadline was last set
	hasEnded bool      // a read has returned an error or the end
}

// Read reads from the body, unless the client is too slow.
func (b *pacedBody) Read(p []byte) (int, error) {
	now := time.Now()
	if b.pace.isTooSlow(now) {
		return 0, os.ErrDeadlineExceeded
	}
	if now.Sub(b.extended) > shortBodyTimeout-bodyTimeout {
		b.extended = now
		http.NewResponseController(b.writer).SetReadDeadline(now.Add(shortBodyTimeout))
	}
	n, err := b.ReadCloser.Read(p)
	b.pace.received += int64(n)
	b.hasEnded = err != nil
	return n, err
}

// discardRest reads what a client still sends after an early error, within the limits of a closing HTTP/1 connection.
// Otherwise net/http resets the stream, and clients such as curl 7.88 report that instead of the error.
func (b *pacedBody) discardRest() {
	began := time.Now()
	for left := lingerBytes; !b.hasEnded && left > 0 && time.Since(began) < lingerTime; left -= shortBody {
		http.NewResponseController(b.writer).SetReadDeadline(time.Now().Add(lingerPause))
		_, err := io.CopyN(io.Discard, b.ReadCloser, shortBody)
		b.hasEnded = err != nil
	}
}
