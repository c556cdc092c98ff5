package api

import (
	"slices"
	"time"

	"andon/internal/lib/words"
	"andon/order"
)

// The values of CaseEvidence.Excerpt.
const (
	ExcerptCalls = "calls"
	ExcerptLines = "lines"
)

// CaseEvidence says what you can read about a case before you decide. It has no text of callers or models.
type CaseEvidence struct {
	Excerpt     string `json:"excerpt,omitempty" enum:"calls,lines"` // what POST /cases/{id}/transcript returns; missing: nothing
	Unavailable string `json:"unavailable,omitempty"`                // why you cannot read that excerpt, and how to change that
	Change      string `json:"change,omitempty"`                     // ID of the changed version that opened the case, or of a changed prompt that preceded it
	Impact      bool   `json:"impact,omitzero"`                      // GET /cases/{id}/impact describes its outage
}

// OffersExcerpt reports whether there is evidence, and the operator can ask for its excerpt.
func (e *CaseEvidence) OffersExcerpt() bool {
	return e != nil && e.Excerpt != "" && e.Unavailable == ""
}

// CaseExcerptRead asks for the matched tool calls or the changed lines of a case.
type CaseExcerptRead struct {
	Reason string `json:"reason,omitempty"` // default: the case
}

// ChangedLinesRead asks for the changed lines of a system prompt.
type ChangedLinesRead struct {
	Incident string `json:"incident,omitempty"` // an open incident; needed only if the read has to be approved
	Reason   string `json:"reason,omitempty"`   // default: the change
}

// Excerpt has the tool calls or the lines of a system prompt that gateways have reported, and nothing else of a
// conversation. Its texts come from callers and models, so do not trust them.
type Excerpt struct {
	Calls   []MatchedCall   `json:"calls"` // newest first
	Lines   []ChangedLines  `json:"lines"`
	Missing []MissingRecord `json:"missing"` // what it lacks; a gap without a gateway is the control plane's
}

// MatchedCall is a tool call that a gateway has reported. Identical calls of a session are listed once.
type MatchedCall struct {
	At      time.Time `json:"at"`      // of the first such call
	Request string    `json:"request"` // likewise
	Session string    `json:"session"`
	Org     string    `json:"org,omitempty"`
	Rule    string    `json:"rule,omitempty"` // the built-in rule that it matches; missing: it is part of a loop
	Times   int64     `json:"times"`
	Tool    string    `json:"tool"`
	Text    string    `json:"text"`              // its arguments, or the value of its only argument
	Omitted int       `json:"omitted,omitzero"`  // bytes that were cut from the end of text
	Matched string    `json:"matched,omitempty"` // the part that matches the rule, if text is long
}

// ChangedLines is one edit of a system prompt.
type ChangedLines struct {
	Keys    []string `json:"keys"`           // the API keys whose prompts have exactly this edit; empty for requests without a key
	Orgs    []string `json:"orgs,omitempty"` // the organizations whose requests without an API key have exactly this edit
	Removed []string `json:"removed"`
	Added   []string `json:"added"`
}

// OutageImpact says what the callers of an outage's models got, from shortly before it until shortly after it.
type OutageImpact struct {
	Traffic   Traffic          `json:"traffic"`
	Requests  int64            `json:"requests"`
	Failed    int64            `json:"failed"`
	Customers []OutageCustomer `json:"customers"`          // those with requests that failed or that a fallback served, the most failures first
	Truncated bool             `json:"truncated,omitzero"` // there are more customers than could be counted
}

// DescribeTotals returns a phrase such as "40 of 100 requests failed (40.0%)".
func (i *OutageImpact) DescribeTotals() string {
	return ChangeOutcomes{Requests: i.Requests, Failed: i.Failed}.Describe()
}

// OutageCustomer is one organization's part of an OutageImpact.
type OutageCustomer struct {
	Org      string `json:"org"` // empty for callers without an organization
	Requests int64  `json:"requests"`
	Failed   int64  `json:"failed"`
	Fallback int64  `json:"fallback"` // requests that another model served
}

// ChangeOutcomes counts the requests on one side of a change, without those that Andon refused or sent to a fallback.
type ChangeOutcomes struct {
	Requests int64 `json:"requests"`
	Failed   int64 `json:"failed"`   // includes those that the provider rejected, such as with status 400
	Checked  int64 `json:"checked"`  // responses that Andon checked for a refusal by the model
	Declined int64 `json:"declined"` // checked responses in which the model declined

	Marks Marks `json:"marks,omitempty"` // every mark, as in the quality of models
}

// Describe returns a phrase such as "40 of 100 requests failed (40.0%)", followed by the declined responses if any
// were checked.
func (o ChangeOutcomes) Describe() string {
	if o.Requests == 0 {
		return "No recorded requests"
	}
	share := words.Percent(float64(o.Failed) / float64(o.Requests))
	text := words.Number(o.Failed) + " of " + words.Plural(o.Requests, "request") + " failed (" + share + ")"
	if o.Checked == 0 {
		return text
	}
	share = words.Percent(float64(o.Declined) / float64(o.Checked))
	text += ", " + words.Number(o.Declined) + " of " + words.Plural(o.Checked, "checked response") + " declined (" + share + ")"
	return words.Join(", ", text, o.Marks.Describe())
}

// ListSenders names the API keys and organizations that have made the edit.
func (l ChangedLines) ListSenders() []string {
	senders := slices.Clone(l.Keys)
	for _, org := range l.Orgs {
		senders = append(senders, order.NameSender(org, ""))
	}
	return senders
}
