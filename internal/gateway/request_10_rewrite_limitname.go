package gateway

import (
	"slices"
	"strconv"

	"andon/internal/wire/jsonedit"
	"andon/internal/wire/openai"
)

// A caller chooses the name of a chat's output limit for the model that it asks for, and a fallback may take only the
// other name. The gateway learns that from the fallback's first rejection, as it does for clamps (see usesOldBound).

const (
	oldLimitName = "max_tokens"
	newLimitName = "max_completion_tokens"
)

// findLimitName returns the name under which a chat limits its output, or "" for any other request.
func (x *exchange) findLimitName() string {
	switch {
	case x.rt.API != openai.Chat || x.env.MaxTokens == 0:
		return ""
	case x.env.Unbounded:
		return newLimitName
	}
	return oldLimitName
}

// renameLimit returns the body for the provider. For a fallback, the output limit gets the name that it is known to take.
func (x *exchange) renameLimit(c *call, body []byte) []byte {
	given := x.findLimitName()
	x.provider.tokenLimit = given
	if c.move == nil || given == "" {
		return body
	}
	_, isKnown := x.g.bounds.Load(c.model)
	needed := newLimitName
	if x.g.usesOldBound(c.model) {
		needed = oldLimitName
	}
	value := jsonedit.ReadMember(body, given)
	if !isKnown || needed == given || len(value) == 0 {
		return body
	}
	x.provider.tokenLimit = "" // The result must not teach either model the other one's name.
	member := []byte(strconv.Quote(needed) + ":" + string(value))
	rest := jsonedit.RemoveMember(jsonedit.RemoveMember(slices.Clone(body), given), needed)
	return jsonedit.AppendItem(rest, member)
}

// learnLimitName reports whether a fallback has rejected the name of the caller's output limit, so that the request has
// to be repeated with the other one. A request is repeated once.
func (x *exchange) learnLimitName(c *call) bool {
	sent := x.provider.tokenLimit
	if c.move == nil || sent == "" || !x.tally.unused || x.rewrite.rebounded || x.outcome.detail == nil {
		return false
	}
	if x.outcome.detail.Option != sent || !x.outcome.detail.IsUnknownOption {
		return false
	}
	x.rewrite.rebounded = true
	x.g.bounds.Store(c.model, sent == newLimitName)
	return true
}
