// Package refusal has the sentences that tell a caller what a correction takes away. They name no subject of the
// correction, and quote nothing of the call.
//
// Other messages quote a caller only through Printable. A Template ends many streams with the same error.
package refusal

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/lib/words"
)

var titles = map[correction.Action]string{
	correction.ActionStop:      "Model withdrawn",
	correction.ActionBlock:     "Access restricted",
	correction.ActionAllowOnly: "Access restricted",
	correction.ActionProhibit:  "Use prohibited",
	correction.ActionDisable:   "Feature disabled",
	correction.ActionClamp:     "Request parameters limited",
	correction.ActionFilter:    "Content filtered",
	correction.ActionPin:       "Version pinned",
	correction.ActionInstruct:  "System prompt required",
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

// ResponseBlocked is the detail of a refusal by a filter that has matched the response.
const ResponseBlocked = "A content filter blocked the model's response."

// Detail says what the correction takes away. The API's error adds which correction it is,
// why, and until when.
func Detail(top *correction.Correction) string {
	switch p := &top.Params; top.Action() {
	case correction.ActionStop:
		if top.Level() == 0 {
			return "Changes to this model, such as fine-tuning, are temporarily frozen. You can still send it regular requests."
		}
		if stopsSessions(top) {
			return "This session, or the session that started it, has been stopped."
		}
		if top.Level() == 1 {
			return "This model is temporarily closed to new sessions. Existing sessions can continue."
		}
		if top.Level() >= 5 {
			return "This model has been permanently withdrawn."
		}
		return "This model has been temporarily withdrawn."
	case correction.ActionBlock, correction.ActionAllowOnly:
		if len(top.Scope.Models)+len(top.Scope.Versions) == 0 { // another model would not help
			return "Your access to this service is restricted."
		}
		return "Your access to this model is restricted."
	case correction.ActionProhibit:
		if p.Action == "acknowledge" {
			return "The use case " + p.UseCase + " requires an acknowledgement before you can continue. Send POST /andon/acknowledgements with this API key."
		}
		return "The use case " + p.UseCase + " is currently prohibited."
	case correction.ActionDisable:
		return describeDisabled(p)
	case correction.ActionInstruct:
		return "This model temporarily needs a change to its system prompt, which this kind of request cannot carry. " +
			"Send a single chat request without a stored prompt or cached content."
	case correction.ActionPin:
		return "This model is temporarily pinned to version " + p.Pin + ", which cannot serve this request."
	case correction.ActionFilter:
		if p.Filter.Direction == "output" {
			return ResponseBlocked
		}
		// An agent sends the whole conversation with each prompt.
		return "A content filter blocked text in this conversation. The text may be in an earlier message."
	case correction.ActionClamp:
		return "Requests to this model are temporarily limited to " + bounds(p, slices.Sorted(maps.Keys(p.Clamp))) + "."
	}
	if top.IsSpendLimit() { // A request needs room for what it may cost.
		return "The " + Limit(&top.Params) + " has been reached, or has too little left for this request."
	}
	return "The " + Limit(&top.Params) + " has been reached."
}

// describeDisabled says which features and tools are disabled.
func describeDisabled(p *correction.Params) string {
	names := p.ListDisabled()
	if len(names) != 1 {
		return "These features are temporarily disabled: " + strings.Join(names, ", ") + "."
	}
	if len(p.DisablePrefixes) == 1 {
		return "Tools whose names start with " + p.DisablePrefixes[0] + " are temporarily disabled."
	}
	if tool, ok := strings.CutPrefix(names[0], "tool:"); ok {
		return "The tool " + tool + " is temporarily disabled."
	}
	return "The feature " + names[0] + " is temporarily disabled."
}

// windowNames are the words for the most common windows of rate limits.
var windowNames = map[time.Duration]string{time.Second: "second", time.Minute: "minute", time.Hour: "hour", 24 * time.Hour: "day"}

// Limit names the limit of a rate correction, such as "limit of 10 requests per minute".
func Limit(p *correction.Params) string {
	limit := "limit of " + strconv.FormatInt(p.Maximum(), 10) + " " + strings.ReplaceAll(p.Metric, "_", " ")
	if p.Metric == "concurrent" {
		limit += " requests"
	}
	if p.Amount != "" {
		limit = "spend limit of " + words.Dollars(p.Amount)
	} else if p.Maximum() == 1 {
		limit = strings.TrimSuffix(limit, "s")
	}
	if p.Window > 0 {
		limit += " per " + cmp.Or(windowNames[time.Duration(p.Window)], p.Window.String())
	}
	switch p.Per { // the scope may name the caller's whole org
	case "user":
		limit += " for each user"
	case "key":
		limit += " for each API key"
	}
	return limit
}

// BeyondClamps says which clamps of a correction a call exceeds. names may be empty if the
// call is refused for another reason; then all clamps are listed.
func BeyondClamps(c *correction.Correction, names []string) string {
	if len(names) == 0 {
		return Detail(c)
	}
	text := "This request exceeds a temporary limit of " + bounds(&c.Params, names) + "."
	switch {
	case slices.Contains(names, "context_tokens"): // an agent's instructions and tools alone can be too long
		text += " Shorten the conversation, or start a new one. If that is not enough, use fewer tools or shorter instructions."
	case slices.Contains(names, "messages"):
		text += " Shorten the conversation, or start a new one."
	case slices.Contains(names, "session_parallel"):
		text += " Your requests can count together even if they belong to different sessions, so wait for one of them to finish."
	case slices.Contains(names, "session_agents"):
		text += " Wait for another request of this session to finish."
	case slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, "session_") }):
		text += " The limit applies to each session separately."
	}
	if slices.Contains(names, "reasoning_tokens") { // any higher effort is refused, since it has no number of tokens
		text += " Lower the reasoning effort to minimal, turn reasoning off, or set a thinking budget within this limit. If your client cannot, use a model without reasoning."
	}
	return text
}

func bounds(p *correction.Params, names []string) string {
	var all []string
	for _, name := range names {
		all = append(all, describeClamp(name, p.Clamp[name]))
	}
	return strings.Join(all, " and ")
}

// describeClamp states one clamp as an amount, such as "500 output tokens".
func describeClamp(name string, bound float64) string {
	amount := strconv.FormatFloat(bound, 'f', -1, 64)
	unit, perSession := strings.CutPrefix(name, "session_")
	switch unit {
	case "temperature":
		return amount + " for temperature"
	case "spend":
		unit = "US dollars"
	case "agents":
		unit = "parallel agents"
	case "parallel":
		unit = "parallel requests"
		perSession = false // Most requests count for their caller.
	}
	if bound == 1 {
		unit = strings.TrimSuffix(unit, "s")
	}
	if perSession {
		unit += " per session"
	}
	return amount + " " + strings.ReplaceAll(unit, "_", " ")
}
