package gateway

import (
	"net/http"

	"andon/internal/lib/bus"
	"andon/internal/lib/guard"
	"andon/internal/wire"
	"andon/internal/wire/wires"
)

// guardedBus recovers from panics in the bus's callbacks, so that no message, gap or
// reconnection can end the process.
type guardedBus struct {
	Bus
	guard *guard.Guard
}

func (b guardedBus) Subscribe(subject string, f func(bus.Msg)) (stop func(), err error) {
	return b.Bus.Subscribe(subject, func(m bus.Msg) {
		b.guard.Do("message on "+subject, func() { f(m) })
	})
}

func (b guardedBus) OnGap(f func(cause error)) {
	b.Bus.OnGap(func(cause error) { b.guard.Do("gap on the bus", func() { f(cause) }) })
}

func (b guardedBus) OnReconnect(f func()) {
	b.Bus.OnReconnect(func() { b.guard.Do("reconnection to the bus", f) })
}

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
