package gateway

import (
	"context"
	"net/http"
	"runtime"
	"strings"
	"time"

	"andon/internal/wire"
	"andon/internal/wire/wires"
	"andon/order"
)

// Proxies and clients close a response that stays silent for long. So once the provider has begun to answer, the
// gateway fills silences with bytes that clients ignore. These bytes are constants, and never the provider's.
//
// One goroutine finds the silent calls, and a short-lived one writes each keep-alive under call.out, which is possible
// while call.silent is set. The first keep-alive may have to send the response's head. That changes the exchange, so
// until the head is sent, call.silent is set only while the call's own goroutine waits.
//
// After the head, the status cannot change and no fallback can answer. A stream ends with its error event as usual,
// and any other response with failAfterHead. For keep-alives before the provider's head, see earlyStream.

// keepAlive is what an exchange needs to send keep-alives.
type keepAlive struct {
	text string         // "": the response gets none
	head *http.Response // the provider's
}

// checksPerInterval is how often calls are checked within one interval of gateway.keep_alive.
const checksPerInterval = 4

// Keep-alives also reset the caller's own timeout, so they stop when the provider has been silent for this long.
// A healthy model can be silent for five minutes while it writes a tool call.
const (
	maxKeptSilence         = 10 * time.Minute
	maxKeptSilenceInOutage = time.Minute
)

// deservesKeepAlives reports whether the call may still get a response. A call that waits for an operator always does,
// because it is not waiting for its provider.
func (c *call) deservesKeepAlives() bool {
	if c.hasOutage.Load() {
		return c.measureSilence() < maxKeptSilenceInOutage
	}
	return c.measureSilence() < maxKeptSilence
}

// sendKeepAlives runs until ctx ends.
func (g *Gateway) sendKeepAlives(ctx context.Context) {
	t := time.NewTicker(g.cfg.KeepAlive / checksPerInterval)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
			g.checkSilences()
		}
	}
}

// checkSilences starts a keep-alive for each call that was silent for checksPerInterval checks.
func (g *Gateway) checkSilences() {
	for i := range g.live.shards {
		g.live.each(i, func(c *call) {
			if !c.out.TryLock() {
				return // Something is being written.
			}
			defer c.out.Unlock()
			if c.silent == nil {
				return
			}
			if c.silentChecks++; c.silentChecks >= checksPerInterval {
				c.silentChecks = 0
				go g.guard.Do("keep-alive", c.writeKeepAlive)
			}
		})
		runtime.Gosched() // The writers finish first, so that thousands of them never exist at once.
	}
}

func (c *call) writeKeepAlive() {
	c.out.Lock()
	defer c.out.Unlock()
	x := c.silent
	if x == nil || x.keepAlive.text == "" || c.state.Load() != running || !c.deservesKeepAlives() {
		return
	}
	x.sendHead(c, x.keepAlive.head, -1)
	x.deadline(c)
	if _, err := x.w.Write([]byte(x.keepAlive.text)); err != nil || c.client.Flush() != nil {
		c.depart()
	}
}

// chooseKeepAlive decides which keep-alives the response can take.
func (x *exchange) chooseKeepAlive(c *call, resp *http.Response, stream bool) {
	x.keepAlive = keepAlive{head: resp}
	switch {
	case x.g.cfg.KeepAlive == 0 || !c.can.EndStreams:
	case stream:
		x.keepAlive.text = wires.KeepAlive(x.wr, x.rt, nil)
	case resp.StatusCode != http.StatusOK || !x.runsModel() || resp.Header["Content-Encoding"] != nil:
	case x.generates() && !x.env.Unreadable || strings.HasPrefix(resp.Header.Get("Content-Type"), "application/json"):
		x.keepAlive.text = wires.JSONKeepAlive
	}
}

// beginWait allows keep-alives while the call's goroutine waits. It must not change the exchange before endWait.
// Early keep-alives take their place, because a fallback can still answer after those.
func (x *exchange) beginWait(c *call) {
	if !x.hasEarlyKeepAlives() {
		x.allowKeepAlives(c)
	}
}

// allowKeepAlives lets a keep-alive send the provider's head, until endWait. While answer_within runs, the provider has
// not begun to answer, and the fallback may still be needed.
func (x *exchange) allowKeepAlives(c *call) {
	if x.keepAlive.text != "" && x.provider.timer == nil {
		c.out.Lock()
		c.silent = x
		c.out.Unlock()
	}
}

// endWait ends what beginWait began. If the head has been sent, keep-alives go on until stopKeepAlives.
func (x *exchange) endWait(c *call) {
	c.out.Lock()
	defer c.out.Unlock()
	if !x.outcome.hasResponded() {
		c.silent = nil
	}
}

// stopKeepAlives gives the response back to the call's goroutine alone.
func (c *call) stopKeepAlives() {
	c.out.Lock()
	defer c.out.Unlock()
	c.silent = nil
}

// canRepeat reports whether the call can be sent again in another form. After a keep-alive it cannot.
func (x *exchange) canRepeat(c *call) bool { return c.canSend() && !x.outcome.hasResponded() }

// cutUnanswered ends a call for good whose caller has received nothing of the provider's response.
func (x *exchange) cutUnanswered(c *call, why *reason) {
	if why.upstream() {
		x.failUpstream(c, why)
		return
	}
	p := x.g.ended(c, why)
	x.outcome.end(resultCut)
	x.recordProblem(c, order.ActionCut, p.Status, p.Corrections, p)
	x.fail(p)
}

// failAfterHead ends an unstreamed response whose status 200 went out with a keep-alive. SDKs would take a complete
// body for a result, so the error is followed by a broken connection. It does not return.
func (x *exchange) failAfterHead(p *wire.Problem) {
	c := x.call
	c.stopKeepAlives()
	p.RequestID, p.API = x.id, x.rt.API
	x.deadline(c)
	x.w.Write(x.wr.AppendError(nil, p))
	c.client.Flush()
	time.Sleep(afterEnd) // Some clients drop what they have not read when a response breaks off.
	panic(http.ErrAbortHandler)
}
