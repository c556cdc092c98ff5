package gateway

import (
	"slices"

	"andon/correction"
	"andon/internal/gateway/filter"
	"andon/internal/gateway/ruleset"
)

// replaceBody replaces the call's body and parses it.
func (x *exchange) replaceBody(body []byte) error {
	x.body = slices.Clone(body)
	if err := x.wr.Read(x.rt, x.body, &x.env); err != nil {
		return err
	}
	if x.env.Model == "" {
		x.env.Model = x.rt.Model
	}
	return nil
}

// explainHistory completes the reason why a filter refuses a request: it tells the caller if the
// match is in an earlier turn or a tool's definition. Clients send those with every call, so
// rephrasing the message would not help.
func (ps *promptStage) explainHistory(rl *ruleset.Ruleset, rule *correction.Rule, why *reason) *reason {
	x := ps.x
	set := rl.Patterns(rule.Correction)
	if set == nil || why.detail != "" {
		return why
	}
	var scratch []byte
	past, fixed := false, false
	redacts := filter.ActionOf(rule.Filter()) == filter.Redact
	for _, p := range x.wr.AppendInputs(nil, x.rt, x.body, &scratch) {
		sc := set.Scanner()
		_, found := sc.Write(p.Text)
		if !found {
			_, found = sc.End()
		}
		switch {
		case !found:
		case p.Past:
			past = true
		case p.Fixed:
			fixed = true
		case !redacts: // A match that can be redacted is not the cause of the refusal.
			return why
		}
	}
	if fixed {
		why.detail = "A content filter matched a part of this request other than your message, such as a tool's description or an attached file. Remove the matching text from that part."
	} else if past {
		why.detail = "A content filter matched an earlier turn of this conversation, which your client sends again with every request. Remove that turn, or start a new conversation."
	}
	return why
}

// dropRedactedThinking removes signed thinking from the conversation if a filter has redacted it in an earlier
// answer: the provider refuses signed text that was changed.
func (ps *promptStage) dropRedactedThinking() {
	x := ps.x
	if !x.g.compiler.MayHaveRedacted() || x.env.Form {
		return
	}
	before := x.body
	body := x.asConversation(before).DropRedactedThinking(filter.Marker)
	if body == nil {
		return
	}
	if x.replaceBody(body) != nil {
		x.replaceBody(before)
		return
	}
	ps.thinkingDropped = true
}
