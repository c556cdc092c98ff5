package gateway

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/refusal"
	"andon/internal/gateway/settings"
	"andon/internal/wire"
	"andon/internal/wire/bedrock"
	"andon/internal/wire/wires"
	"andon/order"
)

// withdrawn is the Retry-After of a stopped model whose correction has no end date.
const withdrawn = 5 * time.Minute

// Bounds of the Retry-After header for clients that repeat a refused call even if
// X-Should-Retry says false (wires.Repeats). They wait as long as the header says, and show
// the reason only after the last attempt. Other clients get the same value as in the body.
const (
	longestPause = time.Minute
	hopeless     = time.Second // for a call that should not be repeated
)

// soon is the longest wait for a limit after which clients are told to repeat the call.
const soon = time.Minute

// refuse answers a call that a correction, the on_stale setting or a limit refuses.
func (x *exchange) refuse(c *call, why *reason) {
	p := x.g.problem(c, why)
	if action(p) == order.ActionLimited {
		x.outcome.end(resultLimited)
	} else {
		x.outcome.end(resultRefused)
	}
	x.outcome.kind, x.outcome.headers.fallbackFrom = p.Kind, "" // a fallback may have been tried
	if p.Code == codeQuiet {
		x.outcome.kind = string(why.refused[0].Correction.Kind)
	}
	x.recordProblem(c, action(p), p.Status, p.Corrections, p)
	if x.g.linked != nil && c.caller != nil && (x.g.cfg.Identity.Mode == "header" || c.caller.HasToken) {
		for _, r := range why.refused {
			x.g.linked.Report(c.caller, r.Correction)
		}
	}
	x.fail(p)
}

func action(p *wire.Problem) string {
	if p.Kind == string(correction.Rate) {
		return "limited"
	}
	return "refused"
}

// fail sends the problem as an error of the API that the caller uses.
func (x *exchange) fail(p *wire.Problem) {
	x.preventDuplicate(p)
	x.outcome.endWithError(p)
	if x.outcome.hasResponded() {
		x.failAfterHead(p)
	}
	if len(p.Unnamed) > 0 {
		x.hideQuietHeaders(p)
	}
	p.Status = wires.ChooseStatus(p, x.r.Header.Get("User-Agent"))
	status := p.Status
	if x.wr == bedrock.Wire {
		status = x.setException(p)
	}
	x.beginResponse(status)
	h := x.w.Header()
	p.RequestID, p.API = x.id, x.rt.API
	if rl := x.g.current.Load(); rl != nil && p.Revision == 0 && p.Code != codeQuiet {
		p.Revision = rl.Revision
	}
	wires.ShowLimit(p, h, x.r.Header.Get("User-Agent"), time.Now())
	x.head = x.wr.AppendError(x.head[:0], p)
	h["Content-Type"] = contentJSON
	h["Content-Length"] = []string{strconv.Itoa(len(x.head))}
	h["X-Request-Id"], h["Request-Id"] = []string{x.id}, []string{x.id} // where the SDKs look for the id that they print
	// The SDKs repeat calls after a 429 or 5xx by themselves, unless this header says false.
	h["X-Should-Retry"] = []string{strconv.FormatBool(p.Retry)}
	if p.RetryAfter > 0 {
		pause := p.RetryAfter
		switch {
		case !wires.Repeats(x.wr, x.r.Header.Get("User-Agent")):
		case p.Retry:
			pause = min(pause, longestPause)
		default:
			pause = hopeless
		}
		h["Retry-After"] = []string{strconv.FormatInt(int64((pause+time.Second-1)/time.Second), 10)}
		if !p.Retry && x.wr.Traits().RepeatsAlways {
			// Google's clients for interactions repeat the call four times in any case. If
			// that cannot help, the caller should not wait for it.
			h["Retry-After-Ms"] = []string{"1"}
		}
	}
	if (p.CorrectionID != "" || p.Code == codeQuiet) && wires.IsLiteLLM(x.r.Header) {
		// LiteLLM would refuse all of its callers for this long, also after a lift. The body keeps the real time.
		h["Retry-After"] = []string{"0"}
	}
	if p.Code != codeQuiet {
		x.limits.rateHeaders(h)
	}
	if p.Status == http.StatusUnauthorized {
		h["Www-Authenticate"] = []string{`Bearer realm="andon"`}
	}
	x.w.WriteHeader(status)
	x.w.Write(x.head)
}

// problem describes for the caller why its call was refused or ended.
func (g *Gateway) problem(c *call, why *reason) *wire.Problem {
	defer c.explained.Store(why) // Last, because describeQuietly comes back here with a part of the reason.
	if slices.ContainsFunc(why.refused, isQuiet) {
		return g.describeQuietly(c, why)
	}
	offer := &g.catalog().Settings
	p := &wire.Problem{Status: why.status, Code: why.code, Detail: why.detail, RequestID: c.id, NoticeURL: offer.NoticeURL}
	p.ErrorEventOnly = wires.StopsAtFailedResponse(c.userAgent)
	if rl := why.ruleset; rl != nil {
		p.Revision = rl.Revision
	} else if rl := g.current.Load(); rl != nil {
		p.Revision = rl.Revision
	}
	if len(why.refused) == 0 {
		p.Title = titleOf(p.Status)
		if why == &shuttingDown {
			p.Title, p.RetryAfter, p.Retry = "Gateway shutting down", time.Second, true
		} else if why == &noRoom {
			p = overloaded()
			p.RequestID = c.id
			p.ErrorEventOnly = wires.StopsAtFailedResponse(c.userAgent)
		} else if why == &answerStalled {
			p.Title, p.Retry = "Upstream failed", true
		} else if why == &repairedOnRetry {
			p.Title, p.Retry = "Retry needed", true
		} else if p.Status == http.StatusServiceUnavailable {
			p.RetryAfter, p.Retry = 30*time.Second, false
		}
		return p
	}
	named := why.named(c)
	top := named.Correction
	now := time.Now()
	p.Code, p.Title = cmp.Or(why.code, "andon_correction"), refusal.Title(top)
	p.Status, p.AppealURL = top.Status(), strings.ReplaceAll(offer.AppealURL, settings.RequestMark, c.id)
	p.CorrectionID, p.Kind, p.Scope, p.Reason = top.ID, string(top.Kind), refusal.Scope(top, c.listModels()), top.PublicReason
	p.Unscoped = top.Scope.All
	p.Varies = why.varies || top.Params.Filter != nil && top.Params.Filter.Direction != "input"
	if top.LegalOrder != "" {
		p.Reason = strings.TrimSpace(top.LegalOrder + ". " + p.Reason)
	}
	p.ReviewBy, p.Reversible = top.ReviewBy, top.Level() < 6
	p.Corrections = append(make([]string, 0, len(why.refused)), top.ID) // first, so that the record shows which one the caller was told
	for _, r := range why.refused {
		if r != named {
			p.Corrections = append(p.Corrections, r.Correction.ID)
		}
	}
	span, _ := g.clock.Span()
	p.Fallback = c.offered(why, span, nil)
	switch p.Status {
	case http.StatusServiceUnavailable:
		p.RetryAfter = withdrawn
		if left := top.ExpiresAt.Sub(now); !top.ExpiresAt.IsZero() && left > 0 {
			p.RetryAfter = left
		}
	case http.StatusTooManyRequests:
		p.RetryAfter = c.retryAfter
		p.Retry = p.RetryAfter > 0 && p.RetryAfter <= soon
		renewsAt := correction.FindMonthEnd(time.Unix(0, span.Early))
		if top.IsBudget() && p.RetryAfter > soon && (top.ExpiresAt.IsZero() || top.ExpiresAt.After(renewsAt)) {
			p.RenewsAt = renewsAt
		}
	}
	if why.lacksFile {
		p.Retry = true
		p.RetryAfter = time.Second
	}
	if why.cause == outcomes.CauseClassifierFailed { // The status stays as it was released, so only the headers make SDKs retry.
		p.Retry = true
		p.RetryAfter = retryReviewAfter
	}
	if why.code == codeReviewFailed {
		askToRetryReview(p)
	}
	switch p.Detail = why.detail; {
	case p.Detail != "":
	case c.isPinnedToForeignVersion(top):
		p.Detail = refusal.ForeignPin
	case why.clamp != "":
		p.Detail = refusal.BeyondClamps(top, []string{why.clamp})
	case len(top.Params.Clamp) > 0:
		names := top.Exceeded(&c.req, false)
		if p.Detail = refusal.BeyondClamps(top, names); slices.Contains(names, "context_tokens") {
			p.Detail += " This request has about " + strconv.FormatInt(c.req.InputTokens, 10) + " tokens, including instructions and tool definitions."
		}
	default:
		p.Detail = refusal.Detail(top)
	}
	isOtherRestriction := func(r *correction.Rule) bool { return r.Correction.Kind != top.Kind && !r.Correction.IsFailover() }
	if !why.alone && slices.ContainsFunc(why.refused, isOtherRestriction) {
		p.Detail += " Another restriction also blocks this request." // a blocked user should not wait for a stop to end
	}
	if c.missesChatFallback(why) {
		p.Detail += " The fallback model serves only Chat Completions, so it cannot take this request."
	}
	if why.isFallbackFull {
		p.Detail += " The fallback model is at capacity, so try again later."
		p.Varies = true
	}
	switch {
	case named.IsCap():
		p.Detail += " This limit applies while access is being restored in stages, and may end sooner."
	case len(top.Returned) > 0:
		p.Detail += " Access has been restored for some requests, but not for this one." // the order does not say whether it goes on
	case len(why.refused) == 1 && top.ExpiresAt.After(now): // else the call may be refused after that time, too
		p.EndsAt = top.ExpiresAt
	}
	return p
}

// listModels returns the models that a refusal may name: those in the request, and a fallback that has taken it over.
func (c *call) listModels() (models []effect.Model) {
	for _, m := range slices.Concat([]*catalog.Model{c.asked, c.model}, c.others, c.choices) {
		if m != nil {
			models = append(models, m.Facts())
		}
	}
	return models
}

// isPinnedToForeignVersion reports whether a pin covers other models too, and the call's model lacks its version.
func (c *call) isPinnedToForeignVersion(pin *correction.Correction) bool {
	return pin.Params.Pin != "" && len(pin.Scope.Models) != 1 && (c.model == nil || !c.model.HasVersion(pin.Params.Pin))
}

// titleOf returns the title of a problem that no correction has caused.
func titleOf(status int) string {
	switch status {
	case http.StatusBadRequest:
		return "Invalid request"
	case http.StatusUnauthorized:
		return "Invalid API key"
	case http.StatusInternalServerError:
		return "Internal error"
	case http.StatusServiceUnavailable:
		return "Model not available"
	}
	return "Upstream failed"
}

// named returns the rule that a refusal describes: the most severe, unless that alone would let a
// fallback answer, and another with the same status does not.
func (r *reason) named(c *call) *correction.Rule {
	first := r.refused[0]
	if first.Correction.IsFailover() && !r.alone && c.model != nil { // A blocked caller must not be told to retry.
		for _, rule := range r.refused {
			if !isQuiet(rule) && c.model.FallbackFor(rule) == "" {
				return rule
			}
		}
	}
	if len(first.Correction.Covers) > 0 && !r.alone { // Under a pin, only the block keeps its callers from the model.
		for _, rule := range r.refused {
			if rule.Correction.Kind == correction.Access && !isQuiet(rule) {
				return rule
			}
		}
	}
	if len(r.refused) == 1 || r.alone || r.detail != "" || r.clamp != "" || c.model == nil {
		return first
	}
	for _, rule := range r.refused {
		if rule.Correction.Status() == first.Correction.Status() && c.model.FallbackFor(rule) == "" {
			return rule
		}
	}
	return first
}

// setException adds the headers from which AWS's SDKs read an error, and returns the status that goes with them.
func (x *exchange) setException(p *wire.Problem) (status int) {
	status, name := bedrock.Exception(p)
	h := x.w.Header()
	h["X-Amzn-Errortype"], h["X-Amzn-Requestid"] = []string{name}, []string{x.id}
	p.Resource = x.rt.Model
	return status
}
