package gateway

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/domain/record"
	"andon/internal/gateway/budget"
	"andon/internal/gateway/identity"
	"andon/internal/gateway/lineage"
	"andon/internal/gateway/observe"
	"andon/internal/gateway/refusal"
	"andon/internal/gateway/ruleset"
	"andon/internal/gateway/upstream"
	"andon/internal/wire"
	"andon/internal/wire/hook"
	"andon/order"
)

// hookCheck is one question of a hook, whatever its format was.
type hookCheck struct {
	hook.Check
	name       hook.Name
	caller     *identity.Caller // nil for a probe, and if the gateway had no policy when the check arrived
	users      []string         // further verified IDs of the caller's user
	mayWait    bool             // the sender waits for an operator's decision on a hold
	unreadable *wire.Problem    // why the check is malformed; nil if it is not
	probe      *order.Probe
	claim      *budget.Claim // for its body

	precedesModelCall bool // it is about a prompt, and the agent asks again before it calls a model
}

// hookVerdict is the decision on a check.
type hookVerdict struct {
	refusal   *wire.Problem // nil: the check is allowed
	message   string        // the refusal as one text
	endsRun   bool          // a stop or a block refuses, so the agent's next steps would be refused too
	requestID string
}

// hookStage is the state of one check. A sweep reads check and channel, which never change.
type hookStage struct {
	checkState
	check   *hookCheck
	channel effect.Channel

	response []byte  // the tool calls as a chat completion; nil if there are none
	filtered *reason // why a filter has refused the tool calls
	openHold string  // the ID of a hold that outlives the check
	endsRun  bool
	wasRead  bool // false: the check was refused as too large or malformed

	skippedReviews []*correction.Rule // the filters of tool calls that a precheck leaves to the proxy
}

// decideHook decides and records a check. It writes only Andon's headers to w.
func (g *Gateway) decideHook(w http.ResponseWriter, r *http.Request, check *hookCheck) hookVerdict {
	s := &hookStage{check: check}
	s.claim = check.claim
	chat := newChatRequest(r)
	if check.name == hook.Anthropic { // Its address and headers say nothing about the caller.
		s.channel = effect.ChannelAt(order.NewAnthropicHooks(g.cfg.Hooks.Anthropic.Org))
	} else {
		s.channel = effect.ChannelAt(order.NewAgentHooks(g.cfg.Hooks.Precheck))
		chat.RemoteAddr = r.RemoteAddr
		chat.Header = r.Header.Clone()
	}
	chat.URL = r.URL
	check.name.SetSessionHeaders(chat.Header, &check.Check)
	s.run(g, s, chat, upstream.Capabilities{})
	for header, values := range s.header {
		if strings.HasPrefix(header, "Andon-") {
			w.Header()[header] = values
		}
	}
	verdict := hookVerdict{refusal: s.refusal, requestID: first(s.header["Andon-Request-Id"])}
	if s.refusal != nil {
		verdict.message = s.refusal.Message()
		verdict.endsRun = s.endsRun
	}
	return verdict
}

// prepare implements checkStage.
func (s *hookStage) prepare(c *call) *wire.Problem {
	x, check := s.x, s.check
	x.hook = s
	c.hook = s
	x.tally.unused = true // No model runs.
	x.probe = check.probe
	c.caller = check.caller
	if x.probe != nil && c.caller == nil {
		c.caller = x.probeCaller()
	}
	rl := x.g.findServing()
	if rl == nil || c.caller == nil {
		return x.g.noPolicy()
	}
	x.w.Header()["Andon-Revision"] = rl.Header
	x.body = check.ChatRequest()
	if x.wr.Read(x.rt, x.body, &x.env) != nil {
		return malformedCheck("its prompt is not valid text.")
	}
	s.describe(c)
	c.asked = s.findModel(c)
	c.req.ModelUnknown = c.asked.Name == ""
	session := check.name.FindSession(&check.Check)
	if lineage.Valid(session) { // A check that cannot be read is a gap in this session's transcript.
		x.sessions.recorded = session
	}
	if check.unreadable != nil {
		return check.unreadable
	}
	if session != "" && !lineage.Valid(session) { // No stop could name that session.
		return malformedCheck("the ID of its session has control characters, or more than " + strconv.Itoa(order.MaxSessionID) + " bytes.")
	}
	if c.req.ModelUnknown && check.probe == nil {
		s.noteUnknownModel()
	}
	s.wasRead = true
	x.sessions.noteSessions(c, c.asked)
	if len(check.Calls) > 0 {
		s.response = check.ChatResponse()
		x.answer.commands.Folders = check.Calls[0].Folders
	}
	return nil
}

// describe fills in the request that the policy decides on. A check offers exactly the tools that it calls.
func (s *hookStage) describe(c *call) {
	q := &c.req
	s.x.g.describe(q, s.x, c.caller)
	q.InputTokens = 0 // Those of the agent's request are not known.
	q.Messages = 0
	q.Features = 0
	q.Optional = 0
	for _, user := range s.check.users {
		if !slices.Contains(q.Users, user) {
			s.x.addVerifiedUser(q, user)
		}
	}
	for _, call := range s.check.Calls {
		q.Features |= correction.Tools | correction.FunctionTools
		if s.check.IsMCP || s.check.name.IsMCPTool(call.Name) {
			q.Features |= correction.MCP
		}
		q.Tools = append(q.Tools, call.Name)
		q.ResourceServers = append(q.ResourceServers, call.ListResourceServers()...)
	}
}

// admit implements checkStage. A check counts toward no limit.
func (s *hookStage) admit(c *call, rl *ruleset.Ruleset) (*reason, string) {
	x := s.x
	if len(s.check.Prompts) == 0 {
		return nil, ""
	}
	why, _ := x.prompt.screen(c, rl)
	if why == nil {
		why = x.refuseRedaction(rl, &x.verdict)
	}
	if c.state.Load() != running {
		return nil, "" // It was ended while the filters ran, and is decided again.
	}
	return s.explainFilter(why), ""
}

// allow implements checkStage.
func (s *hookStage) allow(c *call, _ *ruleset.Ruleset) bool {
	x := s.x
	if s.response != nil && s.filtered == nil { // A second round does not replace an operator's decision.
		x.signals.tryAnswer(s.response)
		s.filtered = s.explainFilter(s.screenResponse(c, s.response))
	}
	if s.filtered != nil {
		return x.deny(c, s.filtered, "")
	}
	if !c.state.CompareAndSwap(running, done) {
		return false
	}
	if s.response == nil && !s.isModelCall() {
		x.answer.rememberPrompt(c)
	}
	s.countSkippedReviews(c)
	x.beginResponse(http.StatusOK)
	x.outcome.end(resultOK)
	return true
}

// explainFilter adapts the reason why a filter refuses a check. why may be nil.
func (s *hookStage) explainFilter(why *reason) *reason {
	switch {
	case why == nil:
	case s.openHold != "":
		why.detail = "This is waiting for an operator (" + s.openHold + "). Once it is allowed, you can send it again, unchanged, within 15 minutes."
		why.varies = true
	case why.detail == refusal.ResponseBlocked:
		why.detail = "A content filter blocked this tool call."
	}
	return why
}

// unknownModelName stands for the model in the record, the decision and the hold of a check that names none.
const unknownModelName = order.UnknownModel

// finish reports a check that has ended to the record and to telemetry. It leaves out metrics and signals about
// traffic, because no model was called.
func (s *hookStage) finish(c *call) {
	x := s.x
	if s.isModelCall() && x.outcome.result == resultOK && len(x.outcome.shadows) == 0 {
		return
	}
	if x.outcome.result == resultRejected {
		x.outcome.class = record.Refused // No provider has failed.
	}
	if x.outcome.result == resultOK && len(s.check.Calls) > 0 {
		top := x.findTopSession(c)
		x.countCheckedCalls(c, observe.Session{ID: top, Top: top}, len(s.check.Calls))
	}
	r := x.summarize(c)
	r.Hook = string(s.check.name)
	r.Status = min(r.Status, http.StatusOK) // A refusal is in the body.
	r.Name = cmp.Or(r.Name, unknownModelName)
	if c.asked != nil && x.g.recorder != nil {
		if s.response != nil {
			x.captureTools().Add(s.response)
			x.captureTools().SetFolders(s.check.Calls[0].Folders) // The calls of one check share them.
		}
		x.addToRecord(&r)
		x.signals.noteTraits(c, &r)
	}
	if x.g.cfg.Telemetry.On() {
		x.exportRequest(c, &r)
	}
}
