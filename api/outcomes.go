package api

import "time"

// Outcomes counts what the callers of some requests got in the last five minutes. Requests that their callers canceled
// early are left out.
type Outcomes struct {
	Served  int64 `json:"served"`
	Failed  int64 `json:"failed"`  // the provider failed or rejected them, or left them waiting
	Refused int64 `json:"refused"` // by Andon
}

// Total returns the number of requests.
func (o Outcomes) Total() int64 { return o.Served + o.Failed + o.Refused }

// RecentRequests says what all callers got in the last five minutes. Gateways report every ten seconds.
type RecentRequests struct {
	Outcomes
	Declined int64           `json:"declined,omitzero"`  // number of checked responses in which the model declined; a busy gateway checks only a sample
	Spend    float64         `json:"spend"`              // in US dollars, for the models with a price; 0 if your role may not read traffic
	Unlisted []UnlistedModel `json:"unlisted,omitempty"` // at most 50, the most requested first
	Says     string          `json:"says,omitempty"`     // the requests, errors and spend in one line
}

// UnlistedModel is a model that callers with a valid key have asked for in the last hour, and that no gateway serves.
type UnlistedModel struct {
	Name     string    `json:"name"` // as a caller has written it
	Requests int64     `json:"requests"`
	Orgs     []string  `json:"orgs,omitempty"` // the first three that have asked
	LastAt   time.Time `json:"last_at"`
}

// ModelRoute is a route that the callers of a model use.
type ModelRoute struct {
	API        string `json:"api"`                   // such as openai.chat or openai.responses
	TokenLimit string `json:"token_limit,omitempty"` // for a chat: max_tokens or max_completion_tokens; missing: callers send neither

	UsedAt time.Time `json:"used_at,omitzero"` // when a caller last used it
}
