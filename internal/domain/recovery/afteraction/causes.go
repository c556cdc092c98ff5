package afteraction

import (
	"slices"

	"andon/internal/lib/slicesx"
)

// Choice is one possible answer to a question.
type Choice struct{ Name, Says string }

// Choices are the answers to one question.
type Choices []Choice

// Names returns the names, as requests give them.
func (cs Choices) Names() (names []string) {
	return slicesx.Map(cs, func(c Choice) string { return c.Name })
}

// Says returns the words for a name, or the name if it is unknown.
func (cs Choices) Says(name string) string {
	if i := slices.IndexFunc(cs, func(c Choice) bool { return c.Name == name }); i >= 0 {
		return cs[i].Says
	}
	return name
}

// Origins answer "where did it come from?". Only a person can.
var Origins = Choices{
	{"provider_change", "a change by the provider"}, {"own_change", "a change that we made"}, {"misuse", "misuse"}, {"planted_text", "prompt injection or other planted text"},
	{"always_there", "a flaw that had always been there"}, {"capacity", "lack of capacity"}, {"slip", "an operator's mistake"},
}

// The answers to "what let it through?", besides Ineffective and TooWide.
const (
	NoSignal       = "no_signal"
	Unread         = "unread"
	NoTrigger      = "no_trigger"
	NoPlaybook     = "no_playbook"
	NobodyReached  = "nobody_reached"
	SlowApproval   = "slow_approval"
	FallbackFailed = "fallback_failed"
	RestoredEarly  = "restored_early"
	NoCause        = "none"
)

// LetThrough answer "what let it through?". They are drafted from the ledger.
var LetThrough = Choices{
	{NoSignal, "no signal reported the problem"}, {Unread, "a signal was not read in time"}, {NoTrigger, "no trigger fired"}, {NoPlaybook, "no playbook was used"},
	{Ineffective, "a correction was ineffective"}, {TooWide, "a correction was too broad"}, {NobodyReached, "a contact could not be reached"},
	{SlowApproval, "an approval was slow"}, {FallbackFailed, "the fallback model failed"}, {RestoredEarly, "access was restored too early"},
	{NoCause, "none, because the response worked as planned"},
}

// The decisions on disclosure.
const (
	Public   = "public"
	Limited  = "limited"
	Deferred = "deferred"
	Withheld = "withheld"
)

// Disclosures are the decisions on disclosure.
var Disclosures = Choices{
	{Public, "disclose the incident publicly"}, {Limited, "disclose the incident only to customers, partners, peers or authorities"},
	{Deferred, "decide later"}, {Withheld, "do not disclose the incident"},
}

// Hazards are the questions about a text that is to be disclosed.
var Hazards = Choices{
	{"teaches_attack", "Does the text teach a reader how to repeat the attack, or how to evade its detection?"},
	{"still_open", "Can the weakness still be exploited, here or at another provider?"},
	{"identifies", "Does the text identify a person or a customer?"},
}
