package gateway

import (
	"net/http"

	"andon/internal/wire"
	"andon/internal/wire/wires"
)

// gaveUp ends a request whose handler has panicked with p, and closes the connection to the
// provider. A caller that has received nothing yet gets an error. Otherwise the caller's
// connection has to be broken off: then gaveUp returns what to panic with.
func (x *exchange) gaveUp(c *call, p any) (abort any) {
	if p == http.ErrAbortHandler {
		return p
	}
	x.g.guard.Caught("request", p)
	c.state.CompareAndSwap(running, done)
	if conn := c.conn.Load(); conn != nil {
		conn.Close()
	}
	if x.outcome.hasResponded() {
		return http.ErrAbortHandler
	}
	if x.g.guard.Do("error answer", func() {
		if x.wr == nil {
			x.wr = wires.Guess(x.r.URL.EscapedPath(), x.r.Header.Get)
		}
		x.fail(&wire.Problem{Status: http.StatusInternalServerError, Code: "internal_error", Title: "Internal error",
			Detail: "The gateway could not serve this request because of an internal error. Give the request ID to the gateway's operator, who can find the cause in the log."})
	}) != nil {
		return http.ErrAbortHandler
	}
	return nil
}
