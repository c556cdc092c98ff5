package api

import "time"

// CustomerUsage lists everyone who used a model in a period. The control plane keeps these totals, so they include the
// requests of gateways that have left.
type CustomerUsage struct {
	Since         time.Time `json:"since"`                   // earlier than requested if the total of an hour or a day has earlier requests too
	Until         time.Time `json:"until"`                   // likewise, it can be later
	CompleteSince time.Time `json:"complete_since,omitzero"` // when the totals begin, if that is after since

	Customers []CustomerTotal `json:"customers"` // all of them, the most requests first
	Missing   []MissingRecord `json:"missing"`
}

// CustomerTotal counts the requests of an organization, or of one of its API keys.
type CustomerTotal struct {
	Org      string   `json:"org"`                // empty for unidentified callers
	Key      string   `json:"key,omitempty"`      // only in the list of one organization
	Keys     int      `json:"keys"`               // the number of API keys
	Requests int64    `json:"requests"`           // including those that were refused
	Served   int64    `json:"served"`             // requests that the model answered, also as a fallback
	Versions []string `json:"versions,omitempty"` // the served versions
}
