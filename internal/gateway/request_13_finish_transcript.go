package gateway

import (
	"cmp"
	"net/http"
	"strings"

	"andon/correction"
	"andon/internal/domain/record"
	"andon/internal/gateway/transcript"
	"andon/internal/wire/conversation"
	"andon/internal/wire/hook"
	"andon/internal/wire/step"
	"andon/order"
)

// A request's text goes to the transcripts when it ends. A stream's request goes there with its first event, because
// the stream then frees the body. The response is copied as the provider sent it, before a filter can withhold it.

// recording is the state of a request whose text is recorded. Its methods accept nil.
type recording struct {
	origin   transcript.Origin
	facts    transcript.Facts
	response *transcript.Capture // nil: the current attempt has none
	hasBody  bool                // the store has the request's body
}

// beginRecording sets x.recording if the request's text is to be recorded.
func (x *exchange) beginRecording(c *call) {
	if x.g.transcripts != nil && x.recording == nil && x.isRecordable(c) {
		x.recording = x.newRecording(c)
	}
}

func (x *exchange) isRecordable(c *call) bool {
	isTest := x.probe != nil || order.ReservedOrg(c.req.Org)
	wasRead := c.asked != nil || x.outcome.isRefusal()
	if isTest || !wasRead || x.hook.isModelCall() || !x.generates() || x.env.Form && x.check == nil {
		return false
	}
	if x.g.recordWhen == nil {
		return true
	}
	request := c.req
	if c.asked != nil {
		c.asked.Describe(&request)
	}
	return x.g.recordWhen.Matches(&request)
}

func (x *exchange) newRecording(c *call) *recording {
	r := &recording{
		origin: transcript.Origin{Org: c.req.Org, Key: c.req.Key, Session: cmp.Or(x.sessions.recorded, x.sessions.own)},
		facts:  transcript.Facts{ID: x.id, At: c.began, IsPartial: x.env.Continues},
	}
	for _, user := range c.req.Users {
		r.origin.Users = append(r.origin.Users, x.g.pseudo.Number(correction.FoldUser(user)))
	}
	for _, id := range c.req.Sessions {
		if id != r.origin.Session && !x.namesResponse(c, id) {
			r.origin.Within = append(r.origin.Within, id)
		}
	}
	if c.asked != nil {
		r.facts.Model = c.asked.Name
	}
	switch {
	case x.check == nil:
		r.facts.Path = strings.Clone(x.r.URL.EscapedPath())
	case x.hook != nil:
		r.facts.Hook = string(x.hook.check.name)
		r.facts.IsPartial = x.hook.check.name != hook.Anthropic
		r.facts.IsUnread = !x.hook.wasRead
	case x.guardrail != nil && x.guardrail.earlier != nil:
		r.facts.At = x.guardrail.earlier.began
	}
	return r
}

// namesResponse reports whether one of a request's session IDs is that of a stored response, which it continues.
func (x *exchange) namesResponse(c *call, id string) bool {
	return x.ids.FindSent(conversation.FindPreviousID(&x.env)) == id || x.g.lineage.FindRoot(c.req.Org, id) != id
}

// beginRecordedResponse prepares to copy a provider's response. It first records an earlier one, which the caller
// has not received.
func (x *exchange) beginRecordedResponse(c *call, resp *http.Response) {
	x.beginRecording(c)
	r := x.recording
	if r == nil {
		return
	}
	if r.response.HasEvents() {
		outcome := record.Refused
		if x.place.failed != nil {
			outcome = record.Failed
		}
		x.addToTranscript(outcome)
		r.facts.Attempt++
		r.hasBody = false
	}
	r.response = nil
	if answered(resp) {
		r.response = new(transcript.Capture)
	}
}

func (r *recording) copiesResponse() bool { return r != nil && r.response != nil }

// copyResponse copies a response that is not a stream.
func (r *recording) copyResponse(body []byte, isWhole bool) {
	switch {
	case !r.copiesResponse():
	case isWhole:
		r.response.Add(body)
	default:
		r.response.MarkIncomplete()
	}
}

// copyEvent copies an event of a stream.
func (r *relay) copyEvent(event []byte) {
	if data, ok := r.framer.Data(event, nil); ok {
		r.x.recording.response.Add(data)
	}
}

// recordRunningRequest records the request of a stream that has begun.
func (x *exchange) recordRunningRequest() {
	if r := x.recording; r != nil && !r.hasBody {
		facts := r.facts
		facts.IsRunning = true
		x.g.transcripts.Add(r.origin, facts, x.body, nil)
		r.hasBody = true
	}
}

// recordPausedResponse records a response that waits for an operator, who needs its tool calls to decide. The record of
// the request's end replaces it. A guardrail's check is left out, because that record may not follow.
func (x *exchange) recordPausedResponse(c *call, steps []step.Step) {
	if x.guardrail != nil {
		return
	}
	x.beginRecording(c)
	x.recordRunningRequest()
	if r := x.recording; r != nil {
		facts := r.facts
		facts.IsRunning = true
		x.g.transcripts.Add(r.origin, facts, nil, transcript.CaptureSteps(steps))
	}
}

// finishRecording records a request that has ended.
func (x *exchange) finishRecording(c *call) {
	if x.g.transcripts == nil || x.guardrail != nil && !x.guardrail.hasNewText() {
		return
	}
	x.beginRecording(c)
	r := x.recording
	if r == nil {
		return
	}
	switch {
	case x.hook != nil && x.hook.response != nil:
		r.response = new(transcript.Capture)
		r.response.Add(x.hook.response)
	case x.guardrail != nil && x.guardrail.check.IsResponse():
		r.hasBody = true // An earlier check had the request.
		r.response = new(transcript.Capture)
		r.response.Add(x.guardrail.check.ChatResponse())
	}
	r.facts.Tokens = order.TranscriptTokens{Input: x.tally.usage.Input, Output: x.tally.outputTokens(), Cached: x.tally.usage.Cached}
	x.addToTranscript(x.outcome.class)
}

// hasNewText reports whether a check has text that neither an earlier check nor the proxy records.
func (s *guardrailStage) hasNewText() bool {
	return s.refusal != nil || !s.x.g.cfg.Guardrail.Precheck && (s.earlier == nil || s.check.IsResponse() && !s.earlier.blocked)
}

func (x *exchange) addToTranscript(outcome record.Outcome) {
	r := x.recording
	facts := r.facts
	facts.Outcome = outcome
	body := x.body
	if r.hasBody {
		body = nil
	}
	x.g.transcripts.Add(r.origin, facts, body, r.response)
	r.response = nil
}
