package gateway

import (
	"bytes"
	"strings"
	"time"

	"andon/internal/gateway/failover"
)

// This file implements an upstream's answer_within. Only content, an error or the end of the response stops its timer.
// Until then the caller gets nothing of the response, so that the fallback can still serve the request.

// startResponseTimer starts the timeout within which the provider has to send content. After it,
// the call is ended, and the model's fallback serves it if there is one. Calls that start background
// jobs have a timeout of their own, beginTime.
func (p *providerStage) startResponseTimer(c *call) {
	p.stopResponseTimer()
	if within := c.model.Endpoint.AnswerWithin; within > 0 && !c.model.IsAccount {
		p.timer = time.AfterFunc(within, c.timeOut)
	}
}

// stopResponseTimer cancels that timeout, because the provider has begun to answer or the call has ended.
func (p *providerStage) stopResponseTimer() {
	if p.timer != nil {
		p.timer.Stop()
		p.timer = nil
	}
}

// timeOut ends a call whose provider has sent no content.
func (c *call) timeOut() {
	if w, ok := c.mark(cut, &answerLate); ok {
		w.wake()
	}
}

// awaitContent holds a stream back while the timer runs, and reports false if the call has ended meanwhile. A
// background response may be queued for long and must not start twice, so its first bytes stop the timer.
func (r *relay) awaitContent() bool {
	x := r.x
	if x.provider.timer == nil || !x.runsModel() || x.rt.Answers || x.job.detached {
		return true
	}
	opening := failover.AwaitContent(r.conn, x.wr, x.rt, len(x.body), x.tryCoverOpening)
	r.conn = opening
	x.provider.stopResponseTimer()
	if opening.Flooded {
		r.c.timeOut()
	}
	return r.c.state.Load() == running
}

// isPadding reports whether some bytes of a response are only the white space with which providers such as DeepSeek
// and OpenRouter keep a connection open before their JSON.
func (a *plainAnswer) isPadding(data []byte) bool {
	isJSON := a.x.generates() || strings.HasPrefix(a.resp.Header.Get("Content-Type"), "application/json")
	return len(data) == 0 || isJSON && len(bytes.TrimSpace(data)) == 0
}
