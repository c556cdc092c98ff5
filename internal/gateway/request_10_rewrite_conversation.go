package gateway

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"andon/internal/domain/explain"
	"andon/internal/gateway/job"
	"andon/internal/gateway/ruleset"
	"andon/internal/gateway/upstream"
	"andon/internal/wire"
	"andon/internal/wire/anthropic"
	"andon/internal/wire/conversation"
	"andon/internal/wire/fault"
)

// A provider rejects signed reasoning that a correction or a fallback has made stale. The gateway then sends the
// request again without it. Package conversation knows the formats, and request_11_send_holder.go handles the
// state that cannot be removed.
//
// These attempts belong to the same round. They keep the round's decision and reservations, and a rejected attempt
// reaches no limit, signal or failover.

// maxResends limits the repaired attempts of a round. Each one needs a new objection from the provider.
const maxResends = 3

// carriedState is what a request has learned about the state that it carries from earlier turns.
type carriedState struct {
	sent        conversation.Repair // what the current attempt was sent with; zero: no repair
	planned     conversation.Repair // for the next attempt of this round; zero: there is none
	resends     int                 // repaired attempts in this round
	asksToDrop  bool                // the current attempt asks the provider to drop stale blocks
	holderQueue                     // the search for the model that can read the request
}

var (
	// repairedOnRetry answers a request that the endpoint cannot send again. Clients retry it by themselves.
	repairedOnRetry = reason{status: http.StatusServiceUnavailable, code: explain.CodeRepaired,
		detail: "The provider rejected the signed reasoning of earlier turns. Send the same request again, and the gateway will leave that reasoning out."}

	// streamRejected ends a stream whose request is sent again. No caller sees it.
	streamRejected = reason{code: "stream_rejected"}

	// unreadableByFallback ends a fallback's attempt. The caller learns why the model that it asked for does not serve it.
	unreadableByFallback = reason{status: http.StatusServiceUnavailable, code: explain.CodeHolderUnavailable,
		detail: "The fallback model cannot read the earlier turns of this conversation. Try again later, or start a new conversation."}
)

func (x *exchange) asConversation(body []byte) conversation.Request {
	return conversation.Request{Wire: x.wr, Route: x.rt, Body: body}
}

// carry returns the request's carriedState, which only the few requests that need it have.
func (x *exchange) carry() *carriedState {
	if x.carried == nil {
		x.carried = new(carriedState)
	}
	return x.carried
}

// mayCarryState reports whether the request can have earlier turns that the gateway may act on.
func (x *exchange) mayCarryState() bool {
	return (x.rt.Op == wire.OpGenerate || x.rt.Op == wire.OpCountTokens) && !x.env.Form && !x.rt.Upgrade && !x.g.cfg.Observes()
}

// hashConversation identifies a conversation at one model under some corrections.
func (x *exchange) hashConversation(c *call, corrections []string) uint64 {
	var h xxhash.Digest
	h.ResetWithSeed(x.sessions.conversationHash(c))
	h.WriteString(x.sessions.own)
	h.WriteString(c.model.Version)
	for _, id := range corrections {
		h.WriteString(id)
	}
	return h.Sum64()
}

// hashRepair is the key of a remembered repair. Other corrections can make the removed state valid again.
func (x *exchange) hashRepair(c *call) uint64 {
	return x.hashConversation(c, x.outcome.headers.corrections)
}

// repairBody returns the body for the provider without the state that is known to be stale.
func (x *exchange) repairBody(c *call, body []byte) []byte {
	if x.carried == nil && x.g.repairs.IsEmpty() && c.can.Resend || !x.mayCarryState() {
		return body
	}
	var repair conversation.Repair
	found := false
	if s := x.carried; s != nil {
		s.sent = conversation.Repair{}
		s.asksToDrop = false
		repair = s.planned
		found = repair != conversation.Repair{}
	}
	if !found {
		repair, found = x.g.repairs.Find(x.hashRepair(c))
	}
	q := x.asConversation(body)
	if found && !q.WantsError() {
		if repaired, ok := q.Apply(repair); ok {
			x.carry().sent = repair
			return repaired
		}
	}
	if c.can.Resend || x.rt.API != anthropic.Messages || !x.noteChangedPrompt(c) {
		return body
	}
	body, x.carry().asksToDrop = q.AskToDropStale()
	return body
}

// noteChangedPrompt reports whether a correction changes the conversation's prompt, or has changed it at this gateway.
func (x *exchange) noteChangedPrompt(c *call) bool {
	changed := &x.g.changedPrompts
	changesNow := len(x.verdict.Instructions)+len(x.verdict.Strips)+len(x.prompt.redacted) > 0 || x.prompt.thinkingDropped
	if !changesNow && changed.IsEmpty() {
		return false
	}
	key := x.hashConversation(c, nil)
	_, changedBefore := changed.Find(key)
	if changesNow && !changedBefore {
		changed.Store(key, conversation.Repair{})
	}
	return changesNow || changedBefore
}

// addBindingBeta adds the beta that the body needs if repairBody has asked the provider to drop stale blocks.
func (x *exchange) addBindingBeta(req *upstream.Outbound) {
	if x.carried == nil || !x.carried.asksToDrop {
		return
	}
	const header = "Anthropic-Beta"
	betas := x.r.Header[header]
	if !strings.Contains(strings.Join(betas, ","), conversation.BindingBeta) {
		req.AddHeader(header, strings.Join(append(slices.Clip(betas), conversation.BindingBeta), ","))
	}
}

// checkRejection acts on a provider's error that is about the request's state. It returns what plainAnswer.check returns.
func (x *exchange) checkRejection(c *call, status int, body []byte) (why *reason, again bool) {
	if !conversation.MayReject(status) || !x.mayCarryState() || x.isSafetyBlock(body) {
		return nil, false
	}
	why, again = x.answerRejection(c, status, body)
	if why != nil || again {
		x.outcome.fault = fault.None // The error says nothing about the provider's health.
	}
	return why, again
}

// checkRejectedStream is checkRejection for an error event, as some routers send it, while the caller has received
// nothing. It returns streamRejected if another attempt follows.
func (r *relay) checkRejectedStream(event []byte) *reason {
	x := r.x
	hasStarted := x.job.work != nil && x.job.kind != job.Response
	if !x.canRepeat(r.c) || hasStarted || x.tally.usage.Output > 0 {
		return nil
	}
	why, again := x.checkRejection(r.c, http.StatusBadRequest, event)
	if why == nil && !again {
		return nil
	}
	x.tally = tally{unused: true}
	x.job.work = nil
	x.providerID = x.providerID[:0]
	return cmp.Or(why, &streamRejected)
}

// answerRejection chooses between a repair, another model and an error.
func (x *exchange) answerRejection(c *call, status int, body []byte) (why *reason, again bool) {
	rejection := conversation.ReadRejection(status, body)
	// A fallback's provider may have a wording that ReadRejection does not know, so any invalid request gets a second attempt there.
	isInvalid := status == http.StatusBadRequest || status == http.StatusUnprocessableEntity
	isSuspect := c.model.Upstream != c.asked.Upstream && isInvalid && !rejection.Missing
	q := x.asConversation(x.body)
	if (rejection.Signed || isSuspect) && q.WantsError() {
		return nil, false
	}
	if (rejection.Signed || isSuspect && x.canRepeat(c)) && x.planRepair(c, rejection) {
		if !x.canRepeat(c) {
			return &repairedOnRetry, false
		}
		return nil, true
	}
	isMissing := rejection.Missing && x.env.RefersToStored(x.body)
	if !rejection.Signed && !isMissing {
		return nil, false
	}
	return x.leaveUnreadable(c)
}

// planRepair reports whether another attempt can go without state that this attempt had.
func (x *exchange) planRepair(c *call, rejection conversation.Rejection) bool {
	var sent conversation.Repair
	if x.carried != nil {
		sent = x.carried.sent
	}
	repair, changesBody := x.asConversation(x.body).PlanRepair(rejection.After(sent))
	if !changesBody && sent == (conversation.Repair{}) { // After a repair, the original body is a change too.
		return false
	}
	s := x.carry()
	if repair == sent || repair == s.planned || s.resends == maxResends {
		return false
	}
	s.planned = repair
	if rejection.Signed {
		x.g.repairs.Store(x.hashRepair(c), repair)
	}
	return true
}

// resendRepaired makes the further attempts of a round that planRepair asks for. After a new order, it leaves
// the request to be decided again. It returns what forward returns.
func (x *exchange) resendRepaired(c *call, rl *ruleset.Ruleset) bool {
	s := x.carried
	if s == nil || s.planned == (conversation.Repair{}) {
		return false
	}
	served := false
	var tried conversation.Repair
	for !served && s.planned != tried && x.canRepeat(c) && c.state.Load() == running && x.g.current.Load() == rl {
		tried = s.planned
		s.resends++
		x.g.metrics.repairs.Inc()
		x.answer.discard()
		served = x.forward(c, rl)
	}
	s.planned = conversation.Repair{}
	s.resends = 0
	return served
}
