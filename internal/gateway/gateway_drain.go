package gateway

import (
	"context"
	"net/http"
	"time"

	"andon/internal/domain/explain"
)

// shuttingDown ends the requests that still run when the drain is over.
var shuttingDown = reason{status: http.StatusServiceUnavailable, code: explain.CodeShuttingDown,
	detail: "The gateway shut down before this request was complete."}

// lastWords is how long callers have to receive that error before their connections are closed.
const lastWords = 2 * time.Second

// jobGrace is how much of lastWords a provider has to say which job it has started. The caller must get its error in
// the rest of that time, because SDKs repeat a request whose connection closes.
const jobGrace = lastWords / 4

// Drain takes the gateway out of service without failing requests. Call it before Stop.
//
// First /readyz fails, and responses ask their clients to close their connections. The gateway accepts connections
// for ShutdownDelay longer, so that load balancers can notice. Requests then have DrainTimeout to finish, and those
// that still run end with an error. Corrections apply throughout. If ctx ends, Drain skips to that error.
//
// If no load balancer is known, Drain returns as soon as no request and no session review runs.
func (g *Gateway) Drain(ctx context.Context) {
	delay, total := g.cfg.ShutdownDelay, g.cfg.ShutdownDelay+g.cfg.DrainTimeout
	balanced := g.cfg.Balanced || g.readiness.IsWatched(time.Now())
	g.draining.Store(true)
	g.callers.Drain()
	g.log.Info("draining", "load_balancer", balanced, "requests", g.live.len(), "at_most", total.String())

	ctx, cancel := context.WithTimeout(ctx, total)
	defer cancel()
	quiet := func() bool { return g.callers.Quiet() && g.live.len() == 0 }
	waitUntil(ctx, delay, func() bool { return !balanced && quiet() })
	g.callers.StopAccepting()
	if g.envoy.server != nil {
		g.envoy.server.StopAccepting()
	}
	waitUntil(ctx, total, func() bool { return quiet() && !g.hits.Reviews.HasOpen() })

	g.endRunningCalls()
	ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), lastWords)
	defer cancel()
	waitUntil(ctx, lastWords, quiet)
	g.callers.Shutdown(ctx) // Its only error is that ctx has ended.
	if g.envoy.server != nil {
		g.envoy.server.Shutdown(ctx)
	}
}

// waitUntil returns when done reports true, the limit has passed or ctx ends.
func waitUntil(ctx context.Context, limit time.Duration, done func() bool) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for ctx.Err() == nil && !done() {
		time.Sleep(5 * time.Millisecond)
	}
}

// endRunningCalls ends all calls because the gateway shuts down. A call that registers later finds g.drained set.
func (g *Gateway) endRunningCalls() {
	g.drained.Store(true)
	var ended []waker
	g.live.all(func(c *call) {
		if w, ok := c.mark(cut, &shuttingDown); ok {
			ended = append(ended, w)
			if conn := c.starts.Load(); conn != nil {
				time.AfterFunc(jobGrace, conn.Interrupt)
			}
		}
	})
	if len(ended) > 0 {
		wakeAll(ended)
		g.log.Warn("ended requests that were still running at shutdown; raise gateway.drain_timeout to give them more time", "requests", len(ended))
		time.AfterFunc(patience, func() { g.guard.Do("closing of calls that were ended", g.force) })
	}
}
