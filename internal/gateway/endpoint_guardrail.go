package gateway

import (
	"cmp"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"time"

	"andon/correction"
	"andon/internal/domain/record"
	"andon/internal/gateway/budget"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/filter"
	"andon/internal/gateway/guardrail"
	"andon/internal/gateway/identity"
	"andon/internal/gateway/intake"
	"andon/internal/gateway/observe"
	"andon/internal/gateway/refusal"
	"andon/internal/gateway/ruleset"
	"andon/internal/gateway/upstream"
	"andon/internal/lib/jsonlimit"
	"andon/internal/wire"
	"andon/internal/wire/openai"
	"andon/order"
)

// LiteLLM's first check of a request is counted and recorded. The checks of its response are decided like a request
// that is already running, and are recorded only if they block it.

// guardrailStage is the state of one check.
type guardrailStage struct {
	checkState
	check   *guardrail.Check
	earlier *checkedRequest // nil: the gateway remembers no earlier check of the request
}

// checkedRequest is what the checks of a response need from earlier checks. It is never changed.
type checkedRequest struct {
	id      string
	began   time.Time
	blocked bool           // its response has been blocked, and the record says so
	model   string         // as the caller named it; empty if it is not known
	asked   *catalog.Model // the model in the record
	called  []string       // the names of the deployment that LiteLLM has called last; only Andon's hook tells them
	req     correction.Request
	session string   // under which the request is recorded
	opening uint64   // the hash of its first message; 0 unless a filter could pause its session
	matched []string // the filters in shadow mode that have reported a match
	counted []ruleMatch
	allowed filter.Allowed // the matches that an operator has let pass

	agentSession observe.Session // in which the tool calls of its response count
	toolCalls    int             // that checks of its response have allowed so far
}

// serveGuardrail answers one check.
func (g *Gateway) serveGuardrail(w http.ResponseWriter, r *http.Request) {
	w.Header()["Content-Type"] = contentJSON
	claim := g.openClaim(r, nil)
	defer claim.Release()
	check, p := g.readCheck(w, r, &claim)
	if g.allowsUnread(p) {
		w.Write(guardrail.Allow())
		return
	}
	if p != nil && p.Code == codeOverloaded { // After status 503, LiteLLM may be set to let the request pass.
		w.Write(guardrail.Block(p.Message()))
		return
	}
	if p != nil {
		w.WriteHeader(p.Status)
		w.Write(openai.Wire.AppendError(nil, p))
		return
	}
	if hasHook := r.Header[guardrail.HookHeader] != nil; hasHook || check.LiteLLMVersion != "" {
		g.agent.NoteLiteLLMHook(hasHook) // Other clients, such as curl, show nothing about LiteLLM.
	}
	s := &guardrailStage{check: check}
	s.claim = &claim
	// A request check always counts, because a client can repeat its call ID.
	if check.IsResponse() || check.IsRepeated() && !g.cfg.Guardrail.Precheck {
		s.earlier, _ = g.checked.Get(check, time.Now())
	}
	if s.earlier == nil || !g.cfg.Guardrail.Precheck { // Otherwise the proxy checks the response.
		can := upstream.GuardrailCapabilities
		if g.cfg.Guardrail.Precheck { // The proxy does both.
			can.Rewrite = true
			can.Reroute = true
		}
		// The check's own address and headers are LiteLLM's, and say nothing about the caller.
		s.run(g, s, newChatRequest(r), can)
		w.Header()["Andon-Request-Id"] = s.header["Andon-Request-Id"]
	}
	if s.refusal != nil {
		w.Write(guardrail.Block(s.refusal.Message()))
	} else {
		w.Write(guardrail.Allow())
	}
}

// readCheck authenticates LiteLLM and reads its check.
func (g *Gateway) readCheck(w http.ResponseWriter, r *http.Request, claim *budget.Claim) (*guardrail.Check, *wire.Problem) {
	given, wanted := sha256.Sum256([]byte(r.Header.Get("X-Api-Key"))), sha256.Sum256([]byte(g.cfg.Guardrail.Key))
	switch {
	case g.cfg.Guardrail.Key == "":
		return nil, &wire.Problem{Status: http.StatusNotFound, Code: "unknown_route", Title: "Guardrail turned off",
			Detail: "This gateway does not answer guardrail checks. Set gateway.guardrail.key, and restart the gateway."}
	case subtle.ConstantTimeCompare(given[:], wanted[:]) != 1:
		if r.Header["X-Api-Key"] != nil {
			g.warn(&g.wrongGuardrailKey, r, func() string {
				return "guardrail checks arrive with a wrong key. If they come from LiteLLM, its requests fail until its api_key matches gateway.guardrail.key"
			})
		}
		return nil, badKey("The x-api-key header does not match gateway.guardrail.key. Set the guardrail's api_key in LiteLLM to that key.")
	case r.Method != http.MethodPost:
		w.Header().Set("Allow", http.MethodPost)
		return nil, &wire.Problem{Status: http.StatusMethodNotAllowed, Code: "unknown_route", Title: "Wrong method", Detail: "Send guardrail checks with POST."}
	}
	body, err := g.readCheckBody(w, r, claim)
	if errors.Is(err, intake.ErrOverloaded) {
		return nil, overloaded()
	}
	if errors.Is(err, intake.ErrTooLarge) {
		return nil, tooLarge("exceeds " + strconv.FormatInt(int64(g.cfg.MaxBody), 10) + " bytes. Raise gateway.max_body, because a check has each text twice.")
	} else if err != nil {
		return nil, brokenBody()
	}
	err = jsonlimit.Document.Check(body)
	if err != nil {
		return nil, tooManyValues(err)
	}
	check, err := guardrail.Read(body)
	if err != nil {
		return nil, &wire.Problem{Status: http.StatusBadRequest, Code: "invalid_request", Title: "Invalid guardrail check",
			Detail: "The check cannot be read, because " + err.Error() + ". In LiteLLM, use the guardrail that this command prints: andon config litellm-hook"}
	}
	return check, nil
}

// prepare implements checkStage.
func (s *guardrailStage) prepare(c *call) *wire.Problem {
	x, from := s.x, &s.check.Caller
	x.guardrail = s
	c.caller = &identity.Caller{Org: from.Org(), Key: from.Key(), User: from.User, IsSigned: true}
	if x.g.findServing() == nil {
		return x.g.noPolicy()
	}
	if order.ReservedOrg(from.Org()) {
		return &wire.Problem{Status: http.StatusForbidden, Code: "reserved_org", Title: "Reserved organization",
			Detail: "The organization name " + from.Org() + " is reserved for the gateway's own test requests. Use another ID in LiteLLM."}
	}
	x.body = s.check.ChatRequest()
	if p := x.understand(); p != nil {
		return p
	}
	x.g.describe(&c.req, x, c.caller)
	// Filters cannot read a form either. After a precheck, the proxy sees the input itself.
	x.env.Form = s.check.Unreadable && !x.g.cfg.Guardrail.Precheck
	c.req.InputTokens, c.req.Messages = 0, 0 // Those of the real request are not known.
	if e := s.earlier; e != nil {
		x.id = e.id
		c.id = e.id
		x.signals.matched = e.matched
		x.signals.counted = e.counted
		x.w.Header()["Andon-Request-Id"] = []string{e.id}
		if s.check.IsResponse() { // Another call to a deployment is decided like a new request instead.
			c.req = e.req
			c.req.Live = true
			x.sessions.recorded = e.session
		}
	}
	p := s.findModels(c)
	if p == nil && s.earlier == nil {
		x.sessions.noteSessions(c, c.asked)
	}
	return p
}

// findModels sets the models whose corrections apply to the check.
func (s *guardrailStage) findModels(c *call) *wire.Problem {
	x, k := s.x, s.x.catalog
	name := s.check.Model
	deployed := k.FindAll(s.check.OtherModels)
	if s.earlier != nil && s.check.IsResponse() {
		name = s.earlier.model
		deployed = k.FindAll(s.earlier.called)
	}
	named := k.FindOnAnyAPI(s.check.Model)
	c.asked = cmp.Or(k.FindOnAnyAPI(name), k.Resolve(name))
	switch {
	case c.asked != nil:
	case len(deployed) > 0:
		c.asked = deployed[0]
	case s.check.IsResponse() || name == "":
		c.asked = k.NewUnconfigured("", nil)
		if !x.g.cfg.Guardrail.Precheck && named == nil {
			c.others = slices.Clip(k.Models) // Any of them may have answered.
		}
	case x.g.cfg.Observes():
		c.asked = k.NewUnconfigured(x.noteUnknown(record.UnknownModel, name), nil)
	default:
		p := unknownModel(name)
		p.Detail = "The model " + strconv.Quote(refusal.Printable(name)) + " is not in Andon's configuration. Ask the gateway's operator to add it as a model or an alias."
		return p
	}
	if name != s.check.Model && named != nil { // LiteLLM may have used a fallback of its own.
		c.others = append(c.others, named)
	}
	for _, m := range deployed {
		if m != c.asked {
			c.others = append(c.others, m)
		}
	}
	return nil
}

// counts reports whether the call is counted against limits, also those in shadow mode. s is nil for a request
// that is not from LiteLLM.
func (s *guardrailStage) counts() bool {
	return s == nil || s.earlier == nil && !s.check.IsRepeated() && !s.x.g.cfg.Guardrail.Precheck
}

// isRecorded reports whether the call goes into the record, the metrics and the signals of traffic.
func (s *guardrailStage) isRecorded() bool {
	return s.counts() || s.earlier == nil && s.refusal != nil
}

// recordBlockedResponse corrects the record of an allowed request if this check has blocked its response, or a call
// to a deployment.
func (s *guardrailStage) recordBlockedResponse(c *call) {
	if s.earlier == nil || s.earlier.blocked || s.refusal == nil || c.asked == nil {
		return
	}
	remembered := *s.earlier
	if s.check.IsRepeated() { // The record stays with the model that the caller has asked for.
		c.asked = remembered.asked
		c.model = remembered.asked
		c.req = remembered.req
	}
	r := s.x.summarize(c)
	remembered.blocked = true
	s.x.g.checked.Put(s.check, &remembered, time.Now())
	r.Request.Live, r.Outcome, r.Code = false, record.Cut, record.ResponseBlocked
	r.At, r.Took = remembered.began, time.Since(remembered.began)
	s.x.addToRecord(&r)
}

// admit implements checkStage. A precheck runs only the filters that would make the proxy refuse the request.
func (s *guardrailStage) admit(c *call, rl *ruleset.Ruleset) (*reason, string) {
	if s.counts() {
		return s.x.admitCall(c, rl)
	}
	if s.check.IsResponse() {
		return nil, ""
	}
	if !s.x.g.cfg.Guardrail.Precheck {
		return s.admitRepeated(c, rl)
	}
	v := &s.x.verdict
	v.Filters = slices.DeleteFunc(v.Filters, func(r *correction.Rule) bool { return r.Filter().Action != "block" && r.Filter().Action != "cut" })
	return s.x.prompt.screen(c, rl)
}

// allow implements checkStage. It also remembers the request for the checks of its response.
func (s *guardrailStage) allow(c *call, rl *ruleset.Ruleset) bool {
	x := s.x
	remembered := checkedRequest{id: x.id, began: c.began, model: s.check.Model, asked: c.asked, req: c.req, session: x.sessions.recorded}
	if e := s.earlier; e != nil {
		remembered = *e
		x.answer.allowed = filter.Allowed{Text: e.allowed.Text, Calls: slices.Clip(e.allowed.Calls)}
	}
	if !s.check.IsResponse() {
		remembered.agentSession = x.signals.describeSession(c)
		remembered.called = append([]string{s.check.Model}, s.check.OtherModels...)
		if rl.CanPause() {
			remembered.opening, _ = x.env.HashOpening()
		}
	}
	if s.check.IsResponse() && !x.g.cfg.Guardrail.Precheck {
		response := s.check.ChatResponse()
		x.signals.observeAnswer(http.StatusOK, response)
		if why := s.screenResponse(c, response); why != nil {
			x.captureBlockedTools(response)
			return x.deny(c, why, "")
		}
	}
	if !c.state.CompareAndSwap(running, done) {
		return false
	}
	if s.counts() {
		x.signals.tapPrompt(c)
		if !s.check.IsResponse() {
			x.answer.rememberPrompt(c)
			x.countCheckedOutput(c)
		}
	}
	if s.check.IsResponse() && !x.g.cfg.Guardrail.Precheck {
		s.watchResponse(c, &remembered)
	}
	remembered.matched, remembered.allowed = slices.Clip(x.signals.matched), x.answer.allowed
	remembered.counted = slices.Clip(x.signals.counted)
	x.g.checked.Put(s.check, &remembered, time.Now())
	x.noteSent(c)
	x.beginResponse(http.StatusOK)
	x.outcome.end(resultOK)
	return true
}

// Andon's hook sends a check before each call to one of LiteLLM's deployments. If that is the first check of a request,
// it counts like any other. Otherwise the request has been counted and recorded already. The call can still be refused,
// but it passes only the filters and limits that the request has not met yet, such as those of a fallback model.

// admitRepeated replaces filters and limits for another call of a request that an earlier check has allowed.
func (s *guardrailStage) admitRepeated(c *call, rl *ruleset.Ruleset) (*reason, string) {
	x := s.x
	passed := s.findPassedRules(c, rl)
	if !s.check.Unreadable { // Otherwise the filters have seen only a part of the input.
		x.verdict.Filters = removeRules(x.verdict.Filters, passed.Filters)
	}
	x.verdict.Limits = removeRules(x.verdict.Limits, passed.Limits)
	return x.admitCall(c, rl)
}

// findPassedRules returns the rules that apply to the request with the models for which it has been allowed.
// The hook lists these models, so the result does not depend on which gateway has answered the earlier checks.
func (s *guardrailStage) findPassedRules(c *call, rl *ruleset.Ruleset) (passed correction.Verdict) {
	k := s.x.catalog
	names := s.check.AllowedModels
	models := k.FindAll(names)
	if slices.Contains(names, "") { // A check without a model is decided for all of them.
		models = slices.Clone(k.Models)
	}
	if first := k.Resolve(names[0]); first != nil {
		models = append(models, first)
	} else {
		models = append(models, k.NewUnconfigured("", nil))
	}
	now, _ := s.x.g.clock.Span()
	var verdict correction.Verdict
	for _, m := range models {
		request := c.req
		m.Describe(&request)
		rl.Policy.Decide(&request, now, &verdict)
		passed.Join(&verdict)
	}
	return passed
}

func removeRules(rules, removed []*correction.Rule) []*correction.Rule {
	return slices.DeleteFunc(rules, func(r *correction.Rule) bool {
		return slices.ContainsFunc(removed, func(other *correction.Rule) bool { return other.Correction.ID == r.Correction.ID })
	})
}
