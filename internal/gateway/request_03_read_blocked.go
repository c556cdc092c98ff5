package gateway

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"io"
	"net/http"
	"slices"
	"time"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/domain/record"
	"andon/internal/gateway/encoded"
	"andon/internal/gateway/observe"
	"andon/internal/wire"
)

// A caller who is blocked whatever it asks for is refused before a large body is buffered. Its small requests are read
// as usual, because their records then have all details.

// The model of an unread request is looked for in so many bytes, and for so long.
const (
	peekBytes   = 16 << 10
	peekTimeout = 100 * time.Millisecond
)

// WantsLargeBody implements intake.Gate. If the caller is blocked outright, it sets x.blocked.
func (x *exchange) WantsLargeBody() bool {
	if x.g.cfg.Observes() || x.probe != nil || x.isBehindEnvoy() {
		return true
	}
	var request correction.Request
	x.g.describeCaller(&request, x, x.call.caller)
	rl := x.g.current.Load()
	now, _ := x.g.clock.Span()
	rl.Policy.Decide(&request, now, &x.verdict)
	blocks := slices.DeleteFunc(slices.Clone(x.verdict.Refused), effect.MayDependOnBody)
	if len(blocks) > 0 {
		x.blocked = &reason{ruleset: rl, refused: blocks, alone: true}
	}
	return x.blocked == nil
}

// unreadBody ends the reading of a request for which x.blocked is set. The caller gets that refusal instead.
func unreadBody() *wire.Problem { return &wire.Problem{Status: http.StatusForbidden} }

// refuseUnread refuses a request for x.blocked. If the model's name is at hand, the refusal and its records also have
// that model and its other corrections.
func (x *exchange) refuseUnread(c *call) {
	name := cmp.Or(x.peekModel(), x.rt.Model)
	x.body = nil
	x.env.Reset()
	x.g.describe(&c.req, x, c.caller)
	why := x.blocked
	if m := x.findModel(name); m != nil && x.reaches(m) {
		c.asked = m
		c.model = m
		m.Describe(&c.req)
		now, _ := x.g.clock.Span()
		why.ruleset.Policy.Decide(&c.req, now, &x.verdict)
		if !x.verdict.Allowed() { // The block may have expired just now.
			why = &reason{ruleset: why.ruleset, refused: slices.Clone(x.verdict.Refused)}
		}
	}
	x.refuse(c, why)
}

// isRefusedUnread reports whether a block or an overload has refused the request before its model was known.
func (x *exchange) isRefusedUnread(c *call) bool {
	return c.asked == nil && (x.blocked != nil || x.outcome.code == codeOverloaded)
}

// reportUnread counts such a request, one with a revoked or expired API key, and any other that the gateway has failed before it knew the model.
func (x *exchange) reportUnread(c *call) {
	hasFailed := x.outcome.result == resultRejected && x.describeRefusal(c, outcomes.Refused).Intent == outcomes.Unintended
	if !x.isRefusedUnread(c) && !hasFailed && !x.hasFormerKey {
		return
	}
	facts := outcomes.Facts{Result: outcomes.Refused, Error: x.describeError(c, x.outcome.status), Refusal: x.describeRefusal(c, outcomes.Refused)}
	x.g.observed.Ended(&observe.Call{Org: c.req.Org, Key: c.req.Key, User: first(c.req.Users), Request: x.id, Outcome: outcomeNames[record.Refused], Facts: facts})
}

// peekModel returns the model that the first bytes of a JSON body name, or "". x.body has what was read so far.
func (x *exchange) peekModel() string {
	if x.rt.ModelIn != wire.ModelInBody {
		return ""
	}
	start := io.Reader(bytes.NewReader(x.body))
	isOnItsWay := len(x.body) == 0 && x.r.Header["Expect"] == nil && !encoded.Compresses(x.r.Header["Content-Encoding"])
	if isOnItsWay && x.call.client.SetReadDeadline(time.Now().Add(peekTimeout)) == nil {
		start = x.r.Body
	}
	decoder := jsontext.NewDecoder(io.LimitReader(start, peekBytes))
	token, err := decoder.ReadToken()
	if err != nil || token.Kind() != '{' {
		return ""
	}
	for {
		token, err = decoder.ReadToken()
		if err == nil && token.String() == "model" {
			break
		}
		if err != nil || decoder.SkipValue() != nil {
			return ""
		}
	}
	token, err = decoder.ReadToken()
	if err != nil {
		return ""
	}
	return token.String()
}
