package gateway

import (
	"bytes"
	"strings"

	"andon/correction"
	"andon/internal/domain/calledtools"
	"andon/internal/domain/execution/ready"
	"andon/internal/domain/record"
	"andon/internal/gateway/filter"
	"andon/internal/wire"
	"andon/order"
)

// A request's record lists the tools that its response called. The response is copied from its first tool call on,
// before any filter can withhold it, and the recorder reads that copy after the request has ended.

// recordsTools reports whether the response's tool calls go into the record.
func (x *exchange) recordsTools() bool { return x.g.recorder != nil && x.generates() }

// captureTools returns the copy of the response's tool calls, which it creates on first use.
func (x *exchange) captureTools() *calledtools.Capture {
	if x.tools == nil {
		x.tools = x.newCapture()
	}
	return x.tools
}

// newCapture returns an empty copy of tool calls, which counts toward the caller's share of their memory.
func (x *exchange) newCapture() *calledtools.Capture {
	capture := calledtools.NewCapture(&x.g.toolBudget)
	if x.call != nil {
		capture.SetCaller(calledtools.Caller{Org: x.call.req.Org, Key: x.call.req.Key})
	}
	return capture
}

// dropTools forgets the tool calls of a response that is not recorded.
func (x *exchange) dropTools() {
	x.tools.Release()
	x.tools = nil
}

// asksForApproval reports whether a response asks its client to approve a call to an MCP server, which limits do not
// count as a tool call yet.
func (c *call) asksForApproval(data []byte) bool {
	return c.req.Features&correction.MCP != 0 && bytes.Contains(data, []byte(`"mcp_approval_request"`))
}

// captureToolEvent copies an event of a stream if a tool call has begun. meter has looked for one, unless the request
// offers no tools. Such a stream is searched only while filters read it anyway.
func (r *relay) captureToolEvent(event, text []byte) {
	x := r.x
	hasBegun := x.tools != nil || x.tally.parsed.ToolCalls > 0 || r.c.asksForApproval(text) || r.filtered && !r.calls && filter.MayCall(text)
	if !hasBegun || !x.recordsTools() {
		return
	}
	if data, ok := r.framer.Data(event, nil); ok {
		x.captureTools().Add(data)
	}
}

// captureTools copies a response that is not a stream, if it calls a tool.
func (a *plainAnswer) captureTools() {
	x := a.x
	if !x.recordsTools() || !answered(a.resp) {
		return
	}
	if !a.whole {
		if a.c.offersTools() {
			x.captureTools().MarkUnread()
		}
		return
	}
	if !calledtools.MayBeginCall(a.body) {
		return
	}
	var outcome wire.Outcome
	x.wr.Outcome(x.rt, a.body, &outcome)
	if outcome.ToolCalls > 0 || a.c.asksForApproval(a.body) {
		x.captureTools().Add(a.body)
	}
}

// captureBlockedTools copies a response that LiteLLM's guardrail has blocked. One that it allows gets no record.
func (x *exchange) captureBlockedTools(response []byte) {
	if x.g.recorder != nil && calledtools.MayBeginCall(response) {
		x.captureTools().Add(response)
		x.captureTools().MarkLastRefused() // LiteLLM may have streamed the earlier calls.
	}
}

// captureToolItem copies an event of a realtime session that completes a tool call.
func (s *socket) captureToolItem(eventType string, data []byte) {
	if s.x.g.recorder != nil && isToolItem(eventType, data) {
		s.x.captureTools().Add(data)
	}
}

func isToolItem(eventType string, data []byte) bool {
	return eventType == "response.output_item.done" && bytes.Contains(data, []byte(`_call"`))
}

// noteToolResult keeps for the record what Andon did about the tool call that a filter has matched. hit may be nil.
func (x *exchange) noteToolResult(hit *filter.Hit, result string) {
	if hit != nil && hit.Call != nil && x.g.recorder != nil {
		x.captureTools().SetResult(hit.Call, result)
	}
}

// noteToolResults completes what the record says about the tool calls of a request that has ended. A stream that was
// cut may have delivered the calls before the one that matched.
func (x *exchange) noteToolResults(outcome record.Outcome) {
	switch outcome {
	case record.Refused, record.Limited:
		x.tools.MarkRefused()
	case record.Cut:
		hit := x.answer.hit
		x.noteToolResult(hit, order.CallRefused)
		if hit != nil && hit.Call == nil && hit.Kind == wire.PieceToolArguments { // A pattern has matched while the call arrived.
			x.tools.MarkLastRefused()
		}
	}
}

// addToRecord hands a request that has ended to the recorder, together with its tool calls.
func (x *exchange) addToRecord(r *record.Call) {
	if x.tools == nil {
		x.g.recorder.Add(r)
		return
	}
	r.Reviewed = len(x.answer.allowed.Calls) > 0
	x.noteToolResults(r.Outcome)
	if !x.rt.Upgrade { // The calls of a realtime session were watched as they came.
		r.Step = x.describeStep(x.call)
	}
	if r.Step != nil {
		r.Step.Passed = wasDelivered(r.Outcome)
	}
	x.g.recorder.AddWithTools(r, x.tools)
	x.tools = nil
}

// wasDelivered reports whether the client of a request with this outcome may have run its tool calls.
func wasDelivered(outcome record.Outcome) bool {
	return outcome == record.Served || outcome == record.Fallback || outcome == record.Broken
}

// reportMatchedTools tells the control plane that a session's client has received a dangerous tool call, which no
// operator had allowed.
func (g *Gateway) reportMatchedTools(c *record.Call) {
	if c.Session == "" || c.Reviewed || !wasDelivered(c.Outcome) {
		return
	}
	q := &c.Request
	link := order.SessionLink{Org: q.Org, ID: c.Session, Key: q.Key, Model: c.Name, App: strings.Clone(record.FindApplication(q.Attributes))}
	for _, tool := range c.Tools.Calls {
		for _, name := range tool.Rules {
			link.Rule = name
			link.Matched = ready.FindRule(name).Set // This process has found the rule.
			g.lineage.Note(link, c.At)
		}
	}
}
