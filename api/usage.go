package api

import "time"

// Usage adds up the requests that gateways have recorded.
type Usage struct {
	Rows      []UsageRow      `json:"rows"`                  // the busiest name first, then by time; only names and slots that had requests; at most 2,000
	Total     UsageRow        `json:"total"`                 // of all matching requests, even if rows is truncated
	Truncated bool            `json:"truncated,omitzero"`    // there were too many rows, so names with few requests are missing or undercounted
	Since     time.Time       `json:"since,omitzero"`        // from this time on, the figures include all requests of the gateways that answered; missing: none answered
	From      time.Time       `json:"from,omitzero"`         // with slot: start of the first slot
	Until     time.Time       `json:"until"`                 // time of the query; with slot: end of the last slot, which is not over yet
	Slot      int             `json:"slot_seconds,omitzero"` // length of each slot
	Lost      int64           `json:"lost,omitzero"`         // number of requests that gateways could not record, since their start
	Missing   []MissingRecord `json:"missing"`               // gateways whose requests are missing, wholly or until a time
}

// UsageRow is the usage of one organization, API key or model in one time slot.
type UsageRow struct {
	Name         string           `json:"name,omitempty"` // with by: the organization, API key ID or requested model; missing: the requests had none
	At           time.Time        `json:"at,omitzero"`    // with slot: start of the slot
	Requests     int64            `json:"requests"`
	Failed       int64            `json:"failed"`             // requests with the outcome failed, which excludes refusals
	Outcomes     map[string]int64 `json:"outcomes,omitempty"` // number of requests by outcome
	InputTokens  int64            `json:"input_tokens"`
	OutputTokens int64            `json:"output_tokens"`
	Cost         *float64         `json:"cost,omitempty"`     // US dollars at the current prices; missing: no request has a known cost
	Estimated    int64            `json:"estimated,omitzero"` // requests whose tokens and cost are estimates, because the provider reported no usage
	Unpriced     int64            `json:"unpriced,omitzero"`  // requests that cost leaves out, because their price is unknown
	P50MS        int64            `json:"p50_ms,omitzero"`    // median duration of served requests, within about 5%; missing: none was served
	P95MS        int64            `json:"p95_ms,omitzero"`    // 95th percentile of the same durations
}
