package api

import (
	"math"
	"strconv"

	"andon/internal/lib/words"
)

// WarningCommonText is the code of the warning that a filter leaves out common text, which PromptOptions can include.
const WarningCommonText = "common_text"

// PromptOptions say how Andon takes the fingerprint for a filter of similar prompts. They are not stored.
type PromptOptions struct {
	Text   string `json:"text,omitempty"`  // the prompt to match, instead of params.filter.like; at most 64 KiB
	Common bool   `json:"common,omitzero"` // also match variants of text that is common for the API key

	AsPreviewed bool `json:"as_previewed,omitzero"` // in a preview: match what your last preview of this filter matched, as creating it does for ten minutes
}

// CommonText is a part of a prompt that many prompts of one application share. It can be the application's own
// template, or an attack that users pass around.
type CommonText struct {
	Key       string  `json:"key,omitempty"` // the application's API key
	Org       string  `json:"org,omitempty"`
	Share     float64 `json:"share"`              // of a sample of the application's recent prompts
	Included  bool    `json:"included,omitzero"`  // the search or the filter matches the text
	Suggested bool    `json:"suggested,omitzero"` // most other callers have not sent the text, so Andon suggests including it
	Callers   int64   `json:"callers,omitzero"`   // of a search: the callers who are related only by this text

	Senders  int64 `json:"senders,omitzero"`  // the application's recent users who sent the text
	Users    int64 `json:"users,omitzero"`    // all its recent users
	Minority bool  `json:"minority,omitzero"` // at most half of at least ten users sent the text, so it is included without asking
}

// DescribeSenders says who sent the text, such as "5 of its 50 recent users".
func (t *CommonText) DescribeSenders() string {
	return words.Number(t.Senders) + " of its " + words.Plural(t.Users, "recent user")
}

// DescribeShare says how common the text is, such as "in 25% of the prompts of API key k-2".
func (t *CommonText) DescribeShare() string {
	application := "this application"
	switch {
	case t.Key != "":
		application = "API key " + t.Key
	case t.Org != "":
		application = "organization " + Short(t.Org)
	}
	return "in " + strconv.Itoa(int(math.Round(100*t.Share))) + "% of the prompts of " + application
}

// DescribeSearch says what a search for related callers did about the text.
func (t *CommonText) DescribeSearch() string {
	if t.Minority {
		return "The shared text is " + t.DescribeShare() + ", but only " + t.DescribeSenders() + " sent it, so the result includes them."
	}
	if t.Included {
		return "The result includes the callers who sent text that is " + t.DescribeShare() + "."
	}
	return words.Plural(t.Callers, "more caller") + " sent a similar prompt. Andon left them out, because the shared text is " +
		t.DescribeShare() + ", so it may be the application's own template."
}

// PromptPreview says what a filter of similar prompts would match.
type PromptPreview struct {
	Exact       bool `json:"exact,omitzero"`        // it matches only identical prompts
	Blocks      bool `json:"blocks,omitzero"`       // it refuses what it matches, instead of holding or rerouting it
	FromRequest bool `json:"from_request,omitzero"` // its prompts are those of named requests, and not the latest of some callers

	Matches       *PromptMatches `json:"matches,omitempty"`        // missing: they were not counted
	Common        *CommonText    `json:"common,omitempty"`         // text about which the operator can decide
	CommonMatches *PromptMatches `json:"common_matches,omitempty"` // what would match with that text, unless it is included
}

// OffersCommon reports whether the filter leaves out common text that the operator can include. p may be nil.
func (p *PromptPreview) OffersCommon() bool { return p != nil && p.Common != nil && !p.Common.Included }

// CountedMatches returns Matches. p may be nil.
func (p *PromptPreview) CountedMatches() *PromptMatches {
	if p == nil {
		return nil
	}
	return p.Matches
}

// PromptMatches counts the recent requests whose stored fingerprints match a filter.
type PromptMatches struct {
	Requests int64 `json:"requests"`
	Users    int64 `json:"users"`
	Keys     int64 `json:"keys"`              // API keys, or other callers, whose matching requests name no user
	AtLeast  bool  `json:"at_least,omitzero"` // a gateway is missing, has skipped prompts, or counts only callers
	Unscoped bool  `json:"unscoped,omitzero"` // the counts ignore the conditions of the scope other than organizations and API keys
}

// Describe returns the counts as a sentence, such as "15 recent requests from 5 users match."
func (m *PromptMatches) Describe() string {
	if m.Requests == 0 && m.AtLeast {
		return "No recent request matches, but some could not be compared."
	}
	if m.Requests == 0 {
		return "No recent request matches."
	}
	var callers []string
	if m.Users > 0 {
		callers = append(callers, words.Plural(m.Users, "user"))
	}
	if m.Keys > 0 {
		callers = append(callers, words.Plural(m.Keys, "API key"))
	}
	text := words.Plural(m.Requests, "recent request") + " from " + words.And(callers) + " match"
	if m.Requests == 1 {
		text += "es"
	}
	if m.AtLeast {
		text = "At least " + text
	}
	if m.Unscoped {
		return text + ", but the filter's scope may cover fewer."
	}
	return text + "."
}
