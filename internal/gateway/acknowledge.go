package gateway

import (
	"context"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/go-json-experiment/json"

	"andon/correction"
	"andon/internal/gateway/refusal"
	"andon/internal/wire"
	"andon/internal/wire/wires"
	"andon/order"
)

// ownPath is where callers acknowledge uses, if a correction asks them to. It is the only path
// on the callers' listener that does not belong to a provider's API.
const ownPath = "/andon/acknowledgements"

const (
	maxAcknowledgement = 16 << 10 // bytes of a body
	acknowledgeTime    = 10 * time.Second
	acknowledgeMost    = 30 // requests a minute for each caller, GET included
	acknowledgeCallers = 10_000
)

// owed is an acknowledgement that a correction asks the caller for.
type owed struct {
	Correction   string    `json:"correction"`
	UseCase      string    `json:"use_case"`
	By           time.Time `json:"acknowledge_by"`
	Over         bool      `json:"over"` // the deadline has passed: the use is refused until it is acknowledged
	Reason       string    `json:"reason,omitempty"`
	Declared     bool      `json:"declared"` // the key or this request declares the use
	Acknowledged bool      `json:"acknowledged"`
	LegalOrder   string    `json:"legal_order,omitempty"`
}

// own serves ownPath. Unlike calls to models, it waits for the control plane.
func (x *exchange) own(c *call, rl *ruleset, path string) *wire.Problem {
	g, r := x.g, x.r
	x.wr = wires.Guess(path, func(name string) string { return r.Header.Get(name) })
	if rl == nil {
		return &wire.Problem{Status: http.StatusServiceUnavailable, Code: "andon_no_order", Title: "Not ready", Detail: "This gateway is not ready, because it has not received its access policy yet. Send the request again shortly.", Retry: true}
	}
	now, _ := g.clock.Span()
	caller, p := g.identify(r, rl, now, &x.secret)
	if p != nil {
		return p
	}
	if caller.Org == "" && caller.Key == "" {
		return &wire.Problem{Status: http.StatusForbidden, Code: "nobody", Title: "Caller not identified", Detail: "This gateway cannot record your acknowledgement, because it does not identify its callers. Contact the gateway's operator."}
	}
	if wait := g.acknowledging.take(caller.Org+"\x00"+caller.Key, time.Now()); wait > 0 {
		return &wire.Problem{Status: http.StatusTooManyRequests, Code: "too_many", Title: "Too many requests", Detail: "The acknowledgements endpoint accepts at most 30 requests per minute.", Retry: true, RetryAfter: wait}
	}
	c.caller = caller
	x.env.Reset()
	g.describe(&c.req, x, caller)
	switch r.Method {
	case http.MethodGet:
		list := struct {
			Acknowledgements []owed `json:"acknowledgements"`
		}{x.owes(c, rl, now)}
		return x.answerOwn(http.StatusOK, list)
	case http.MethodPost:
		return x.acknowledge(c, rl, now)
	}
	x.w.Header()["Allow"] = []string{"GET, POST"}
	return &wire.Problem{Status: http.StatusMethodNotAllowed, Code: "method_not_allowed", Title: "Method not allowed", Detail: "This endpoint accepts only GET and POST requests."}
}

func (x *exchange) answerOwn(status int, v any) *wire.Problem {
	data, err := json.Marshal(v)
	if err != nil {
		return &wire.Problem{Status: http.StatusInternalServerError, Code: "internal", Title: "Internal error", Detail: "The gateway could not encode its response. Report this error to the gateway's operator."}
	}
	x.w.Header()["Content-Type"] = contentJSON
	x.w.WriteHeader(status)
	x.w.Write(append(data, '\n'))
	x.outcome.end(resultOK)
	return nil
}

// owes lists the acknowledgements that the caller is asked for: those that the policy would
// demand on any model if the caller declared the use.
func (x *exchange) owes(c *call, rl *ruleset, now correction.Span) []owed {
	list := []owed{}
	rl.policy.Each(func(r *correction.Rule) bool {
		cor := r.Correction
		if cor.Params.Action != "acknowledge" || cor.Mode == correction.Shadow {
			return true
		}
		done := c.req.Org != "" && slices.Contains(cor.Acknowledged, c.req.Org) || slices.Contains(cor.Acknowledged, "key:"+c.req.Key)
		if uses := append(slices.Clone(c.req.UseCases), cor.Params.UseCase); !done && !x.reached(c, rl, cor.ID, uses, now) {
			return true
		}
		list = append(list, owed{Correction: cor.ID, UseCase: cor.Params.UseCase, By: cor.Params.AcknowledgeBy.UTC(), Over: now.Late >= cor.Params.AcknowledgeBy.UnixNano(),
			Reason: cor.PublicReason, Acknowledged: done, LegalOrder: cor.LegalOrder, Declared: slices.ContainsFunc(c.req.UseCases, func(u string) bool { return correction.CoversUse(cor.Params.UseCase, u) })})
		return true
	})
	return list
}

// reached reports whether a correction asks the caller for an acknowledgement, or refuses it
// without one, on any model of this gateway.
func (x *exchange) reached(c *call, rl *ruleset, id string, uses []string, now correction.Span) bool {
	is := func(r *correction.Rule) bool { return r.Correction.ID == id }
	q := c.req
	q.UseCases, q.ClaimedUses = uses, q.ClaimedUses+len(uses)-len(q.UseCases)
	for _, m := range x.catalog.Models {
		m.Describe(&q)
		rl.policy.Decide(&q, now, &x.verdict)
		if slices.ContainsFunc(x.verdict.Acknowledge, is) || slices.ContainsFunc(x.verdict.Refused, is) {
			return true
		}
	}
	return false
}

// acknowledge sends the caller's statement to the control plane, and answers when it is in the
// ledger.
func (x *exchange) acknowledge(c *call, rl *ruleset, now correction.Span) *wire.Problem {
	g := x.g
	bad := func(detail string) *wire.Problem {
		return &wire.Problem{Status: http.StatusBadRequest, Code: "invalid_request", Title: "Invalid request", Detail: detail}
	}
	if len(x.r.Header["Content-Encoding"]) > 0 {
		return bad("This endpoint does not accept compressed requests. Send the body without Content-Encoding.")
	}
	data, err := io.ReadAll(io.LimitReader(x.r.Body, maxAcknowledgement+1))
	if err != nil {
		return bad("The request body was incomplete. Send the request again.")
	}
	if len(data) > maxAcknowledgement {
		return &wire.Problem{Status: http.StatusRequestEntityTooLarge, Code: "body_too_large", Title: "Body too large", Detail: "The request body is larger than 16 KiB. Send a shorter statement."}
	}
	var b struct {
		Correction string `json:"correction"`
		Statement  string `json:"statement"`
	}
	if err := json.Unmarshal(data, &b, json.RejectUnknownMembers(true)); err != nil {
		return bad(`The request body must be a JSON object with exactly these fields: {"correction": "c-5", "statement": "…"}.`)
	}
	if strings.TrimSpace(b.Statement) == "" || len(b.Statement) > correction.MaxReasonBytes {
		return bad("The \"statement\" field must describe what you acknowledge, in 1 to 4096 bytes.")
	}
	if !slices.ContainsFunc(x.owes(c, rl, now), func(o owed) bool { return o.Correction == b.Correction }) {
		return &wire.Problem{Status: http.StatusNotFound, Code: "not_found", Title: "Not found", Detail: "You have not been asked to acknowledge " + refusal.Printable(b.Correction) + ". Send GET " + ownPath + " to list the restrictions that need your acknowledgement."}
	}
	unavailable := &wire.Problem{Status: http.StatusServiceUnavailable, Code: "andon_unavailable", Title: "Not available now", Retry: true, RetryAfter: 5 * time.Second,
		Detail: "The gateway could not confirm that your acknowledgement was recorded. Send GET " + ownPath + " later to check."}
	if g.cfg.Bus == nil {
		return unavailable
	}
	ask, err := json.Marshal(order.Acknowledge{Gateway: g.cfg.Name, Correction: b.Correction, Org: c.caller.Org, Key: c.caller.Key, Statement: b.Statement})
	if err != nil {
		return unavailable
	}
	ctx, cancel := context.WithTimeout(x.r.Context(), acknowledgeTime)
	defer cancel()
	answer, err := g.cfg.Bus.Request(ctx, order.SubjectAcknowledge, ask)
	var receipt order.Receipt
	if err == nil {
		err = json.Unmarshal(answer, &receipt)
	}
	switch {
	case err != nil:
		g.log.Warn("the control plane did not confirm that it recorded a caller's acknowledgement", "request", x.id, "error", err)
		return unavailable
	case receipt.Code == "ledger_full" || receipt.Code == "ledger_unavailable" || receipt.Code == "unavailable":
		return unavailable
	case receipt.Code != "" || receipt.ID == "":
		return &wire.Problem{Status: http.StatusConflict, Code: "not_acknowledged", Title: "Not acknowledged", Detail: "Your acknowledgement was not recorded. " + refusal.Printable(receipt.Detail)}
	}
	x.w.Header()["Location"] = []string{ownPath}
	return x.answerOwn(http.StatusCreated, receipt)
}

// turns limits how many requests each caller can send in a minute.
type turns struct {
	mu    sync.Mutex
	until time.Time // end of the minute
	used  map[string]int
}

// take counts a request, and returns how long the caller has to wait; 0: the request is
// served.
func (t *turns) take(who string, now time.Time) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.used == nil || !now.Before(t.until) {
		t.used, t.until = map[string]int{}, now.Add(time.Minute)
	}
	if t.used[who] >= acknowledgeMost || t.used[who] == 0 && len(t.used) >= acknowledgeCallers {
		return t.until.Sub(now)
	}
	t.used[who]++
	return 0
}
