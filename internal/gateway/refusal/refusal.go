// Package refusal has the sentences that tell a caller what a correction takes away.
//
// They name no subject of the correction, and quote nothing of the call.
package refusal

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"andon/correction"
)

var titles = map[correction.Action]string{
	correction.ActionStop:      "Model withdrawn",
	correction.ActionBlock:     "Access restricted",
	correction.ActionAllowOnly: "Access restricted",
	correction.ActionProhibit:  "Use prohibited",
	correction.ActionDisable:   "Feature switched off",
	correction.ActionClamp:     "Request parameters limited",
	correction.ActionFilter:    "Content filtered",
	correction.ActionPin:       "Version pinned",
	correction.ActionLimit:     "Rate limited",
}

// stopsSessions reports whether a correction ends sessions of agents, while their model is still served.
func stopsSessions(c *correction.Correction) bool {
	return c.Kind == correction.Stop && c.Level() > 0 && len(c.Scope.Sessions) > 0
}

// Title is the title of a problem; it depends on the sort of correction only.
func Title(top *correction.Correction) string {
	if stopsSessions(top) {
		return "Session stopped"
	}
	return titles[top.Action()]
}

// Detail says what the correction takes away. The API's error adds which correction it is,
// why, and until when.
func Detail(top *correction.Correction) string {
	switch p := &top.Params; top.Action() {
	case correction.ActionStop:
		if top.Level() == 0 {
			return "Changes to this model are frozen for now. It is still served."
		}
		if stopsSessions(top) {
			return "This session, or one that started it, was stopped."
		}
		if top.Level() == 1 {
			return "This model takes no new sessions for now. Those that have begun go on."
		}
		if top.Level() >= 5 {
			return "This model has been withdrawn for good."
		}
		return "This model has been withdrawn for now."
	case correction.ActionBlock, correction.ActionAllowOnly:
		if len(top.Scope.Models)+len(top.Scope.Versions) == 0 { // another model would not help
			return "Access is restricted."
		}
		return "Access to this model is restricted."
	case correction.ActionProhibit:
		if p.Action == "acknowledge" {
			return "This use must be acknowledged first: " + p.UseCase + ". To acknowledge it, send POST /andon/acknowledgements with this API key."
		}
		return "This use is prohibited for now: " + p.UseCase + "."
	case correction.ActionDisable:
		return "Switched off for now: " + strings.Join(p.Disable, ", ") + "."
	case correction.ActionPin:
		return "This model is held at version " + p.Pin + " for now, which cannot serve this request."
	case correction.ActionFilter:
		if p.Filter.Direction == "output" {
			return "A content filter that is in force for now matched the model's answer."
		}
		// An agent sends the whole conversation with each prompt.
		return "A content filter that is in force for now matched this text. If an earlier message has the text, start a new conversation."
	case correction.ActionClamp:
		return "Requests to this model are limited for now: " + bounds(p, slices.Sorted(maps.Keys(p.Clamp))) + "."
	}
	return "The " + Limit(&top.Params) + " is reached."
}

// Limit names the limit of a rate correction, such as "limit of 10 requests in 1m".
func Limit(p *correction.Params) string {
	limit := "limit of " + strconv.FormatInt(*p.Limit, 10) + " " + strings.ReplaceAll(p.Metric, "_", " ")
	if p.Metric == "concurrent" {
		limit += " requests"
	}
	if *p.Limit == 1 {
		limit = strings.TrimSuffix(limit, "s")
	}
	if p.Window > 0 {
		limit += " in " + p.Window.String()
	}
	if p.Per == "user" || p.Per == "key" { // the scope may name the caller's whole org
		limit += " for each " + p.Per
	}
	return limit
}

// BeyondClamps says which clamps of a correction a call exceeds. names may be empty if the
// call is refused for another reason; then all clamps are listed.
func BeyondClamps(c *correction.Correction, names []string) string {
	if len(names) == 0 {
		return Detail(c)
	}
	text := "This request exceeds what is allowed for now: " + bounds(&c.Params, names) + "."
	switch {
	case slices.Contains(names, "context_tokens"): // an agent's instructions and tools alone can be too long
		text += " Shorten the conversation, or start a new one. If that is not enough, use fewer tools or shorter instructions."
	case slices.Contains(names, "messages"):
		text += " Shorten the conversation, or start a new one."
	case slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, "session_") }):
		text += " A new session has a count of its own."
	}
	if slices.Contains(names, "reasoning_tokens") { // any higher effort is refused, since it has no number of tokens
		text += " Lower the reasoning effort to minimal, turn reasoning off, or set a thinking budget within this limit. If your client cannot, use a model without reasoning."
	}
	return text
}

func bounds(p *correction.Params, names []string) string {
	var all []string
	for _, name := range names {
		all = append(all, strings.ReplaceAll(name, "_", " ")+" at most "+strconv.FormatFloat(p.Clamp[name], 'f', -1, 64))
	}
	return strings.Join(all, ", ")
}
