package api

// Unmet is an eval that has not passed, or a criterion for lifting that is not met. It holds a restoration
// unless it is overridden.
type Unmet struct {
	Kind       string `json:"kind" enum:"eval,criterion"`
	ID         string `json:"id"`                  // of the eval, or of the decision or correction that has the criterion
	Criterion  int    `json:"criterion,omitzero"`  // its number there, from 1
	Failing    bool   `json:"failing,omitzero"`    // the eval has failed, rather than lacking a current result
	Overridden bool   `json:"overridden,omitzero"` // an override covers it, so it does not hold the restoration
	Says       string `json:"says"`                // the same as text, with the details that you may see

	// Incident is the incident of an eval, if you may read the eval.
	Incident string `json:"incident,omitempty"`

	// Unblock lowers a stop at L4 that keeps the eval from running. It is missing if there is no such stop.
	Unblock *Action `json:"unblock,omitempty"`
}

// AffectedTraffic says how much traffic a correction applies to, or how much a stage of its restoration can expect.
type AffectedTraffic struct {
	Correction string `json:"correction,omitempty"` // its ID; missing: this is about a stage
	Stage      int    `json:"stage,omitzero"`       // from 1
	Requests   *int64 `json:"requests,omitzero"`    // recorded requests in the correction's scope, or those expected within the stage's soak time; missing: unknown
	Recorded   int64  `json:"recorded,omitzero"`    // all requests that the gateways have recorded
	Says       string `json:"says"`                 // the same as text
}

// Announcement tells the readers of notices what has changed when access returns. Customers and the status page
// can receive it, so it must not contain anything confidential.
type Announcement struct {
	NewVersion  string `json:"new_version,omitempty"`  // the version that callers get now; refused unless gateways serve it
	WhatChanged string `json:"what_changed,omitempty"` // one line of at most 500 bytes
}
