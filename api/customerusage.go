package api

import (
	"strings"
	"time"

	"andon/internal/lib/words"
)

// CustomerUsage lists everyone who used a model in a period. The control plane keeps these totals, so they include the
// requests of gateways that have left.
type CustomerUsage struct {
	Since         time.Time `json:"since"`                   // earlier than requested if the total of an hour or a day has earlier requests too
	Until         time.Time `json:"until"`                   // likewise, it can be later
	CompleteSince time.Time `json:"complete_since,omitzero"` // when the totals begin, if that is after since

	Customers []CustomerTotal `json:"customers"` // all of them, the most expensive first
	Total     CustomerTotal   `json:"total"`     // their sum
	Days      []DayTotal      `json:"days"`      // the days in UTC that have requests, oldest first
	Missing   []MissingRecord `json:"missing"`
}

// CustomerTotal counts the requests of an organization, an API key or a model, or of a combination of these.
type CustomerTotal struct {
	Org      string   `json:"org"`                // empty for unidentified callers, and if the rows are only by model
	Key      string   `json:"key,omitempty"`      // if the rows are by API key
	Model    string   `json:"model,omitempty"`    // if the rows are by model
	Keys     int      `json:"keys"`               // the number of API keys
	Requests int64    `json:"requests"`           // including those that were refused
	Served   int64    `json:"served"`             // requests that the model answered, also as a fallback
	Versions []string `json:"versions,omitempty"` // the served versions

	InputTokens  int64    `json:"input_tokens"`
	OutputTokens int64    `json:"output_tokens"`
	Cost         *float64 `json:"cost,omitempty"` // US dollars, at the prices of that time; missing: no request has a known cost
	Estimated    int64    `json:"estimated"`      // requests whose cost is an estimate, because they had no reported usage or no price
	Unpriced     int64    `json:"unpriced"`       // requests that cost leaves out, because they have no price or were counted before release 0.8
}

// DayTotal is the sum of one day in UTC.
type DayTotal struct {
	Day      time.Time `json:"day"`
	Requests int64     `json:"requests"`
	Tokens   int64     `json:"tokens"`
	Cost     float64   `json:"cost"` // US dollars, without the requests whose cost is unknown
}

// DescribeCosts says what the cost of a row or of the total lacks, and what is only estimated. It may return "".
func (t *CustomerTotal) DescribeCosts() string {
	var sentences []string
	if t.Estimated > 0 {
		sentences = append(sentences, "The cost of "+words.Plural(t.Estimated, "request")+" is an estimate, because the provider reported no usage or the model got its price later.")
	}
	if t.Unpriced > 0 {
		sentences = append(sentences, "The cost of "+words.Plural(t.Unpriced, "request")+" is unknown, because the model has no price or an earlier release counted them.")
	}
	return strings.Join(sentences, " ")
}
