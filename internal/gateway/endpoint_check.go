package gateway

import (
	"net/http"
	"net/url"

	"andon/internal/gateway/budget"
	"andon/internal/gateway/intake"
	"andon/internal/gateway/ruleset"
	"andon/internal/gateway/upstream"
	"andon/internal/wire"
	"andon/internal/wire/openai"
)

// LiteLLM's guardrail and the hooks of agents only ask whether something may go on. Such a check goes through the same
// rounds as a chat request, but its stage takes the place of the provider.

// checkStage is what a kind of check does in place of a request's stages.
type checkStage interface {
	// prepare describes the call and sets c.asked, as exchange.prepare does for a request to the proxy.
	prepare(c *call) *wire.Problem
	// admit runs the input filters and the limits that apply. It returns what admitCall returns.
	admit(c *call, rl *ruleset.Ruleset) (why *reason, fallback string)
	// allow runs the output filters, and lets the check pass. It returns what forward returns.
	allow(c *call, rl *ruleset.Ruleset) bool
}

// checkState is the state that every check has.
type checkState struct {
	x       *exchange
	claim   *budget.Claim  // for the body of the check; run takes it over
	header  unsentResponse // what the stages have told the caller in headers
	refusal *wire.Problem  // set when the check ends; nil: it is allowed
}

// readCheckBody reads a check of at most gateway.max_body bytes. It also claims room for the texts that are decoded
// from it, and for the chat request that stands for it. Its errors are those of package intake.
func (g *Gateway) readCheckBody(w http.ResponseWriter, r *http.Request, claim *budget.Claim) ([]byte, error) {
	body, err := intake.Read(w, r, claim, nil, int(g.cfg.MaxBody))
	if err != nil {
		return nil, err
	}
	claim.Admit()
	if !claim.Grow(r.Context(), 2*len(body)) {
		return nil, intake.ErrOverloaded
	}
	return body, nil
}

// allowsUnread reports whether a check passes although p has kept it from being read. Unlike a request, a check needs
// no memory to pass, so an overload refuses none in observe mode. p may be nil.
func (g *Gateway) allowsUnread(p *wire.Problem) bool {
	return p != nil && p.Code == codeOverloaded && g.cfg.Observes()
}

var chatURL = &url.URL{Path: "/v1/chat/completions"}

// newChatRequest returns a request that stands for a check. It has neither an address nor headers.
func newChatRequest(check *http.Request) *http.Request {
	chat := &http.Request{Method: http.MethodPost, URL: chatURL, Header: http.Header{}}
	return chat.WithContext(check.Context())
}

// run decides a check, and sets k.refusal unless it is allowed. It does so also after a panic.
func (k *checkState) run(g *Gateway, stage checkStage, r *http.Request, can upstream.Capabilities) {
	k.refusal = &wire.Problem{Detail: undecided.detail}
	k.header = unsentResponse{}
	x := g.beginExchange(k.header, r, can)
	k.x = x
	x.check = stage
	if k.claim != nil {
		x.claim = *k.claim
		*k.claim = budget.Claim{}
	}
	defer x.end()
	x.wr = openai.Wire
	x.rt, _ = x.wr.Match(http.MethodPost, chatURL.Path, "", r.Header.Get)
	c := x.call
	c.wire = x.wr
	c.route = x.rt
	c.client = *http.NewResponseController(x.w)
	if p := stage.prepare(c); p != nil {
		x.fail(p)
	} else {
		x.run(c, c.asked)
	}
	if x.outcome.result == resultOK || x.outcome.problem != nil {
		k.refusal = x.outcome.problem
	}
	if k.refusal == nil {
		k.rememberPrompt(c)
	}
}

// screenResponse runs the output filters on a chat completion, and returns why it is refused, or nil.
func (k *checkState) screenResponse(c *call, response []byte) *reason {
	x := k.x
	k.recallPrompt(c)
	_, why, _ := x.answer.screenPlain(c, response)
	if why != nil {
		return why
	}
	if why := x.refuseRedaction(x.answer.again(c)); why != nil {
		return why
	}
	return x.answer.reviewPlain(c, response)
}

// unsentResponse takes the error that the stages write for a caller, and keeps only its headers.
type unsentResponse http.Header

func (u unsentResponse) Header() http.Header       { return http.Header(u) }
func (unsentResponse) Write(p []byte) (int, error) { return len(p), nil }
func (unsentResponse) WriteHeader(int)             {}
