package gateway

import (
	"bytes"
	"io"
	"time"

	"andon/internal/gateway/estimate"
	"andon/internal/gateway/job"
	"andon/internal/wire"
	"andon/internal/wire/wires"
)

// tally is what a request has used at its provider, as far as the response has arrived.
type tally struct {
	usage   wire.Usage    // as the provider reports it
	text    estimate.Text // that the reported usage does not include
	assumed int64         // output tokens of a response that the gateway has not seen
	events  int64         // of a stream
	parsed  wire.Outcome  // the IDs and tool calls in the response

	unused      bool // the provider refused the call before a model ran, so it counts in no limit
	finished    bool // the stream has said why its answer ended, and its usage is still to come
	billedLater bool // the bill of a background response has the reservations; see openBill
}

// reset forgets the response of an earlier attempt.
func (t *tally) reset() { *t = tally{unused: t.unused} }

func (t *tally) outputTokens() int64 {
	return wire.Sum(t.usage.Output, max(t.text.Tokens(), t.assumed))
}
func (t *tally) toolCalls() int64 { return max(t.parsed.ToolCalls, t.usage.Tools) }

// fetchesOutput reports whether a request only reads, cancels or deletes stored output, whose usage was counted when
// it was made.
func (x *exchange) fetchesOutput() bool { return x.rt.Op == wire.OpStored && x.rt.Answers }

// estimateInput returns the input tokens to count because the provider has reported none, or 0.
func (x *exchange) estimateInput(c *call) int64 {
	if x.tally.usage.Input > 0 || !c.sent || !x.generates() || x.tally.unused {
		return 0
	}
	if _, billed := x.billedUsage(); !billed {
		return 0
	}
	return c.req.InputTokens
}

// assumeUnseenOutput sets the output of a request whose client has left before the response arrived, or whose
// response found no room in the budget. The provider may still finish and bill it.
func (x *exchange) assumeUnseenOutput() {
	c, t := x.call, &x.tally
	isUnseen := c.state.Load() == gone || x.late == &noRoom
	if !isUnseen || !c.sent || !x.generates() || x.timing.First > 0 || t.outputTokens() > 0 {
		return
	}
	if x.job.kind == job.Background && x.job.work == nil { // It runs to its end, and its ID is unknown.
		_, t.assumed = x.limits.estimateWith("output_tokens", x.limits.findOutputCap())
		return
	}
	_, output := x.limits.estimateWith("output_tokens", x.limits.guessOutput())
	t.assumed = min(output, smallBound)
}

// wasCutAtProvider reports whether the gateway has ended the current attempt after sending it, although the provider
// had not failed.
func (x *exchange) wasCutAtProvider() bool {
	c := x.call
	return c.state.Load() == cut && c.sent && c.conn.Load() != nil && c.why.Load() != &answerLate && !x.tally.unused
}

// meter counts the tokens of one event and, if r.calls is set, the tool calls that begin in it. It reports whether
// the event holds only the usage. text is the result of searchable. Only a notable event can have usage.
// runData is as for observe.
func (r *relay) meter(event, text, runData []byte, notable bool) (alone bool) {
	x := r.x
	t := &x.tally
	mayHaveUsage := notable && (x.rt.Lines || x.rt.Frames || bytes.Contains(event, []byte("usage")))
	if !r.calls && !mayHaveUsage && t.text.AddSimilarEvent(text) { // true of nearly all events
		t.events++
		return false
	}
	isInRun := runData != nil
	data, ok := runData, isInRun
	if !isInRun {
		data, ok = r.framer.Data(event, x.scratch[:0])
	}
	if !ok {
		return false
	}
	outputBefore := t.usage.Output
	reported := !isInRun && (r.calls || mayHaveUsage) && x.wr.Usage(x.rt, data, &t.usage)
	alone = reported && (bytes.Contains(data, []byte(`"choices":[]`)) || bytes.Contains(data, []byte(`"choices": []`)))
	if !alone {
		t.events++
		if r.calls {
			x.sessions.follow(data)
		}
	}
	hasNewText := t.usage.Output == outputBefore && (t.text.AddSimilarEvent(text) || t.text.AddEvent(x.wr, x.rt, text, data))
	if reported && t.usage.Output > 0 && !hasNewText {
		t.text.Clear()
	}
	if r.metered {
		r.chooseUsageWait(hasNewText)
	}
	return alone
}

// How long the gateway reads on after a client has left a stream whose usage counts under a correction. Hidden
// reasoning shows only in the usage, which follows the answer. More text ends the wait at once.
const (
	usageWaitAfterText   = 100 * time.Millisecond // the text may have been the answer's last
	usageWaitAfterAnswer = 2 * time.Second
)

// chooseUsageWait sets how long to wait for the usage if the client leaves after the current event. The answer may be
// complete if the event has no text, or says why the answer has ended.
func (r *relay) chooseUsageWait(hasNewText bool) {
	t := &r.x.tally
	wait := usageWaitAfterAnswer
	switch {
	case t.billedLater, !t.text.HasText() && (t.usage.Output > 0 || !r.x.hasFinishReason()):
		wait = 0
	case hasNewText && !r.x.hasFinishReason():
		wait = usageWaitAfterText
	case r.x.hasFinishReason() && !t.finished:
		t.finished = true
		r.x.limits.holdUntilUsage()
	}
	if int64(wait) != r.c.usageWait.Load() {
		r.c.usageWait.Store(int64(wait))
	}
}

// hasFinishReason reports whether the stream has said why its answer ended. APIs that repeat their text say so only
// together with the usage, and report a status from the start.
func (x *exchange) hasFinishReason() bool {
	return x.tally.parsed.Status != "" && !wires.RepeatsText(x.rt)
}

// wakeAfterUsageWait interrupts the stream of a client that has left, when the usage has had its time to arrive.
func (c *call) wakeAfterUsageWait(w waker) {
	if c.usageWait.Load() == 0 {
		w.wake()
		return
	}
	time.AfterFunc(usageWaitAfterText, func() {
		rest := time.Duration(c.usageWait.Load()) - usageWaitAfterText // The answer may have ended meanwhile.
		time.AfterFunc(rest, w.wake)
	})
}

// awaitUsage reads the stream of a client that has left, until the usage arrives, the answer goes on, or
// wakeAfterUsageWait interrupts it. err is the error of the last read.
func (r *relay) awaitUsage(err error) {
	x := r.x
	delivered := x.tally.text.Tokens()
	for err == nil && r.c.usageWait.Load() > 0 {
		var n int
		n, err = r.read()
		if err != nil && err != io.EOF {
			return
		}
		end := r.held + n
		err = r.hold(r.meterEvents(end), end, err)
		if x.tally.text.Tokens() > delivered && !x.hasFinishReason() {
			return
		}
	}
}

// meterEvents counts the events that are complete in the first size bytes of x.buf, and returns where they end.
func (r *relay) meterEvents(size int) (end int) {
	buf := r.x.buf
	for at := r.held; at < size; {
		n := r.framer.Frame(buf[at:size])
		if n == 0 {
			break
		}
		at += n
		event := buf[end:at]
		end = at
		if r.framer.Check(event) == nil {
			r.meter(event, r.searchable(event), nil, true)
		}
	}
	return end
}
