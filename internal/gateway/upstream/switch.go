package upstream

import (
	"errors"
	"fmt"
	"io"
	"net/http"
)

// receiveUpgrade is Receive for a request that asks for another protocol. After status 101, the
// response's body is an io.ReadWriteCloser for the new protocol, and the Conn cannot be reused.
func (c *Conn) receiveUpgrade() (*http.Response, error) {
	c.head, c.got = maxHead, false
	c.r.Hold()
	for {
		resp, err := http.ReadResponse(&c.r.Reader, get)
		switch {
		case errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF):
			return nil, errClosed
		case err != nil:
			return nil, fmt.Errorf("cannot read the upstream's response: %w", err)
		case resp.StatusCode == http.StatusSwitchingProtocols:
			c.broken.Store(true)
			c.head, c.resp = -1, resp
			resp.Body = switched{c}
			return resp, nil
		case resp.StatusCode >= 200:
			c.head, c.resp = -1, resp
			return resp, nil
		}
	}
}

var get = &http.Request{Method: http.MethodGet}

// switched is a connection after a change of protocol. It implements io.ReadWriteCloser.
type switched struct{ c *Conn }

func (s switched) Read(p []byte) (int, error)  { return s.c.r.Read(p) }
func (s switched) Write(p []byte) (int, error) { return s.c.net.Write(p) }
func (s switched) Close() error                { return s.c.Close() }
