package gateway

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"andon/internal/domain/explain"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/head"
	"andon/internal/gateway/ruleset"
	"andon/internal/gateway/upstream"
	"andon/internal/wire"
)

// Reasons that are the provider's fault, not a correction's.
var (
	answerLate = reason{status: http.StatusGatewayTimeout, code: explain.CodeTimeout,
		detail: "The provider accepted the request but did not respond in time."}
	answerStalled = reason{status: http.StatusGatewayTimeout, code: explain.CodeStalled,
		detail: "The provider has stopped making progress, and a fallback now serves this model's requests. Send the request again."}
	answerUnreadable = reason{status: http.StatusBadGateway, code: "upstream_unreadable",
		detail: "The provider's response was withheld, because it is not valid for this API and the active content filters cannot check it."}
)

// upstream reports whether the provider has failed.
func (why *reason) upstream() bool { return strings.HasPrefix(why.code, "upstream_") }

// failUpstream answers a call whose provider has failed.
func (x *exchange) failUpstream(c *call, why *reason) {
	c.state.CompareAndSwap(running, done)
	x.outcome.end(resultProviderFailed)
	x.g.log.Warn("upstream failed", "request", x.id, "upstream", c.model.Upstream, "error", why.detail)
	p := x.g.problem(c, why)
	p.Title, p.Retry = "Upstream failed", why.status >= http.StatusInternalServerError
	x.fail(p)
}

// answerFailure answers with p, which says how the provider has failed, unless the call was ended before.
// It returns what forward returns.
func (x *exchange) answerFailure(c *call, p *wire.Problem) bool {
	if x.usesFailover(c) && x.failOverProblem(c, p) || !c.state.CompareAndSwap(running, done) {
		return false
	}
	x.failWithProblem(p)
	return true
}

// failWithProblem ends a request with p, which says how the provider has failed.
func (x *exchange) failWithProblem(p *wire.Problem) {
	if p.Code == codeKeyRefused {
		x.outcome.end(resultKeyRefused)
	} else {
		x.outcome.end(resultProviderFailed)
	}
	x.fail(p)
}

// retryableFailure describes a failure of the provider after which the caller should send the request again.
func retryableFailure(code, detail string) *wire.Problem {
	return &wire.Problem{Status: http.StatusBadGateway, Code: code, Title: "Upstream failed", Detail: detail, Retry: true}
}

// errMoved reports that a new order came into force while the gateway connected to the
// provider, which may take seconds. Nothing was sent, and the call is decided again.
var errMoved = errors.New("the policy changed after the request was admitted")

// providerStage sends the request through its transport. It is the upstream.Owner of the request.
type providerStage struct {
	x         *exchange
	transport upstream.Transport
	decidedBy *ruleset.Ruleset // the ruleset that allowed the current attempt
	response  head.Response    // memory for the response
	timer     *time.Timer      // ends the call unless content arrives within answer_within; nil: it has
	output    outputAttempt

	key      *catalog.Key // of the current attempt; nil: the gateway has sent none
	otherKey *catalog.Key // replaces a key that the provider has rejected; nil: the request was not repeated for that

	cloudSecrets  []string // the short-lived credentials of the current attempt
	hasErrorEvent bool     // the stream has had an event that may quote a credential or an ID

	claude              *movedClaude // nil: the current attempt is not for Claude's messages at a fallback
	resendsWithoutFlags bool         // The provider has rejected beta flags of that attempt.
	flagResends         int          // attempts so far for that reason

	hasAwaitedBudget bool // so the policy may have changed since the decision

	waited       time.Duration // for content, once that has arrived
	longestPause time.Duration // after that
	tokenLimit   string        // the caller's name for the output limit of a chat, if the provider got that name
}

func (p *providerStage) emptied() providerStage {
	p.response.Reset()
	return providerStage{response: p.response}
}

// roundTrip sends req, which rl has allowed, and frees it. It returns when the response's headers have arrived.
func (p *providerStage) roundTrip(ctx context.Context, rl *ruleset.Ruleset, req *upstream.Outbound) (upstream.Body, *http.Response, error) {
	defer req.Free()
	p.decidedBy = rl
	req.Owner, req.Response = p, &p.response
	body, resp, err := p.transport.RoundTrip(ctx, req)
	p.cloudSecrets = req.ListCloudSecrets()
	if err == nil {
		p.output.status = resp.StatusCode
		body = p.claude.convertHead(body, resp, p.x.id)
	}
	return body, resp, err
}

// Cancelable implements upstream.Owner.
func (p *providerStage) Cancelable(ctx context.Context) (context.Context, func()) {
	return p.x.call.wait(ctx)
}

// Attach implements upstream.Owner.
func (p *providerStage) Attach(body upstream.Body, waited bool) error {
	if !p.x.job.hold(p.x.call, body) {
		return errCut
	}
	if (waited || p.hasAwaitedBudget) && p.x.g.current.Load() != p.decidedBy {
		return errMoved
	}
	p.x.call.sent = true
	return nil
}

// annotate begins an attempt at a provider: it notes what was decided in the outcome, and records it.
func (x *exchange) annotate(c *call, rl *ruleset.Ruleset, from string) {
	x.rewrite.prepare(c.model)
	x.w.Header()["Andon-Revision"] = rl.Header
	h := outcomeHeaders{fallbackFrom: from, model: c.model.Name, corrections: x.rewrite.changed()}
	testsCurrent := x.probe != nil && x.probe.Evaluation != nil && x.probe.Evaluation.Version == ""
	if len(x.verdict.Pins) > 0 || testsCurrent { // An eval must notice a deployment during its run.
		h.version = c.model.Version
	}
	for _, r := range x.verdict.Acknowledge {
		h.acknowledge = append(h.acknowledge, r.Correction.ID+"; by="+r.Correction.Params.AcknowledgeBy.UTC().Format(time.RFC3339))
	}
	x.outcome.beginAttempt(h)
	if from != "" {
		x.recordDecision(c, "fallback", h.corrections)
	} else if len(h.corrections) > 0 {
		x.recordDecision(c, "clamped", h.corrections)
	}
}

// forward sends the call to its provider and passes the answer to the caller. It reports false
// if the caller has received nothing: the call was ended, has to be sent again in another form,
// or its answer is withheld (x.late).
func (x *exchange) forward(c *call, rl *ruleset.Ruleset) bool {
	x.provider.key = nil
	x.provider.claude = nil
	x.beginOutput(c)
	defer x.endOutput()
	if x.rt.Upgrade {
		return x.realtime(c, rl)
	}
	body, err := x.rewrite.outgoing(c)
	x.tally.unused = err != nil
	if err != nil {
		return x.deny(c, x.rewrite.unfit(rl, err), "")
	}
	body = x.repairBody(c, x.removeProviderChoice(c, body))
	body, unconvertible := x.convertBody(c, body)
	if unconvertible != nil {
		return x.refuseUnsent(c, unconvertible)
	}
	body, misplaced := x.cleanBody(c, body)
	if misplaced != nil {
		return x.refuseUnsent(c, misplaced)
	}
	if saved := x.carried.findRejection(c.model); saved != nil {
		return x.plain(c, savedBody{bytes.NewReader(saved.body)}, saved.head)
	}
	if x.lacksCompaction(c, body) {
		saved := x.carried.rejection
		return x.plain(c, savedBody{bytes.NewReader(saved.body)}, saved.head)
	}
	body = x.renameLimit(c, body)
	if !x.claimOutgoing(body) {
		return x.refuseOutgoing(c)
	}
	x.beginSealing(c)
	x.rewrite.noteSent(c)
	x.noteSent(c)
	x.beginContentWait(c)
	if !x.g.cfg.Observes() {
		x.provider.startResponseTimer(c)
		x.beginProviderKeepAlives(c)
	}
	defer x.provider.stopResponseTimer()
	if w, ok := x.w.(interface{ OnDepart(func()) }); ok {
		w.OnDepart(c.depart)
		defer w.OnDepart(nil)
	} else {
		defer context.AfterFunc(x.r.Context(), c.depart)()
	}
	var req *upstream.Outbound
	if x.isBehindEnvoy() {
		req = x.newOutboundForEnvoy(c, body)
	} else {
		req = x.newOutbound(c, body)
	}
	x.addBindingBeta(req)
	conn, resp, err := x.provider.roundTrip(x.r.Context(), rl, req)
	if err != nil {
		if errors.Is(err, errMoved) || c.state.Load() != running {
			return false
		}
		return x.answerUnreachable(c, err, "The provider may have received the request, but the gateway got no valid response.")
	}
	x.limits.pricing.noteResponseHeaders(resp)
	if x.unknown.isUnread() {
		return x.relayUnread(c, conn, resp)
	}
	if x.redirects(resp) {
		conn.Close()
		if x.job.timer != nil {
			x.job.timer.Stop()
		}
		return x.answerFailure(c, x.redirected(c, resp))
	}
	x.clearMisconfigured(c, resp)
	if answered(resp) && x.r.Method == http.MethodPost && !x.webPage(resp) { // Some providers list their models without checking the key.
		x.noteKeyAccepted(c)
	}
	if x.job.detached {
		defer x.job.timer.Stop()
		if x.streams(resp) {
			c.hold(conn)
		}
	}
	x.beginNames(c, resp)
	if x.streams(resp) {
		return x.stream(c, conn, resp)
	}
	return x.plain(c, conn, resp)
}

// noteSent notes the time at which the gateway lets the request go to its provider.
func (x *exchange) noteSent(c *call) { x.timing.Sent = c.measureAge() }
