package gateway

import (
	"cmp"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/domain/conduct"
	"andon/internal/domain/record"
	"andon/internal/gateway/observe"
	"andon/order"
)

// The tool calls of agents become signals in two places. Package observe counts them for session.runaway, and package
// conduct gets them from the recorder's worker, once that has checked their arguments.

// findTopSession returns the session that has started the request's own, directly or not, or else the own one.
func (x *exchange) findTopSession(c *call) string {
	own := cmp.Or(x.sessions.own, x.sessions.recorded)
	if own == "" {
		return ""
	}
	return x.g.lineage.FindTop(c.req.Org, own)
}

// describeSession returns the session in which the request's tool calls count.
func (ss *signalStage) describeSession(c *call) observe.Session {
	x := ss.x
	session := observe.Session{
		Top:          x.findTopSession(c),
		Continues:    strings.Clone(first(x.env.Session)),
		Conversation: x.sessions.conversationHash(c),
		Begins:       x.isFirstTurn(),
	}
	isUnknownResponse := x.sessions.own == "" && x.ids.FindSent(strings.TrimPrefix(session.Continues, "response:")) == session.Top
	if !isUnknownResponse && !correction.IsDerivedSession(session.Top) {
		session.ID = session.Top
	}
	return session
}

// isFirstTurn reports whether the request has no earlier turns.
func (x *exchange) isFirstTurn() bool { return len(x.env.Session) == 0 && !x.env.Prior }

// countCheckedCalls counts the tool calls that a check has allowed toward their session's threshold.
func (x *exchange) countCheckedCalls(c *call, session observe.Session, calls int) {
	if calls <= 0 || x.probe != nil {
		return
	}
	x.g.observed.Ended(&observe.Call{
		Model:     c.req.Model,
		Org:       c.req.Org,
		Key:       c.req.Key,
		User:      first(c.req.Users),
		Request:   x.id,
		ToolCalls: int64(calls),
		Session:   session,
		IsCheck:   true,
		AtHook:    x.hook != nil,
	})
}

// describeStep says where the request's tool calls come from. It returns nil for a probe.
func (x *exchange) describeStep(c *call) *conduct.Step {
	if x.probe != nil {
		return nil
	}
	step := &conduct.Step{
		Org:      c.req.Org,
		Key:      c.req.Key,
		User:     first(c.req.Users),
		Model:    c.req.Model,
		Request:  x.id,
		Session:  x.findTopSession(c),
		Sequence: cmp.Or(x.sessions.own, x.sessions.recorded),
		Began:    c.began,
		AtHook:   x.hook != nil,
	}
	step.TokenUser = c.caller.TokenUser()
	switch {
	case step.Sequence != "":
		// All conversations with the same first message share a derived session.
		step.Restarts = correction.IsDerivedSession(step.Sequence) && x.isFirstTurn()
	case step.AtHook:
		step.Sequence = "\x00user " + step.User // No session's ID has a control character.
	case x.rt.Upgrade:
		step.Sequence = "\x00request " + x.id
	}
	return step
}

// watchDelivered has the tool calls in data checked at once, although their request is recorded at another time.
func (x *exchange) watchDelivered(step *conduct.Step, data []byte) {
	if step == nil || x.g.recorder == nil {
		return
	}
	capture := x.newCapture()
	capture.Add(data)
	for _, hit := range x.answer.allowed.Calls {
		capture.SetResult(hit.Call, order.CallAllowed)
	}
	step.Passed = true
	x.g.recorder.CheckWithoutRecord(step, capture)
}

// reportCheckedTools takes a request whose tool calls the recorder's worker has checked.
func (g *Gateway) reportCheckedTools(c *record.Call) {
	g.reportMatchedTools(c)
	if c.Step != nil {
		g.conduct.AddCalls(c.Step, &c.Tools, time.Now())
	}
}

// watchToolItem is watchDelivered for an event that a realtime session has passed on.
func (s *socket) watchToolItem(eventType string, data []byte) {
	if !isToolItem(eventType, data) || s.c.state.Load() != running {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.x.watchDelivered(s.x.describeStep(s.c), data)
}

// watchResponse looks at the tool calls of a response that LiteLLM may deliver. LiteLLM can ask about one stream
// several times, each time with all that has arrived, so only further calls are new.
func (s *guardrailStage) watchResponse(c *call, request *checkedRequest) {
	x := s.x
	calls := s.check.ToolCalls
	if len(calls) == 0 {
		return
	}
	session := request.agentSession
	session.Begins = session.Begins && request.toolCalls == 0
	x.countCheckedCalls(c, session, len(calls)-request.toolCalls)
	unseen := *s.check
	unseen.Texts = nil
	unseen.ToolCalls = calls[min(request.toolCalls, len(calls)):]
	request.toolCalls = max(request.toolCalls, len(calls))
	step := x.describeStep(c)
	if step != nil && len(unseen.ToolCalls) > 0 {
		step.Restarts = session.Begins && correction.IsDerivedSession(step.Sequence)
		x.watchDelivered(step, unseen.ChatResponse())
	}
}
