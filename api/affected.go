package api

import (
	"time"

	"andon/internal/lib/words"
)

// Served is the one count of the requests that an incident has affected: those that were served since the harm began,
// whether or not they caused harm, and those that its own corrections restricted.
type Served struct {
	From  time.Time `json:"from"`
	Until time.Time `json:"until"`

	CountedFrom  time.Time `json:"counted_from,omitzero"`  // set if the counts are of a wider period, because only totals by hour or day remain
	CountedUntil time.Time `json:"counted_until,omitzero"` // the end of that wider period

	Requests      int64       `json:"requests"`
	Orgs          int64       `json:"orgs"`                    // the number of organizations that sent them
	Largest       []ServedOrg `json:"largest,omitempty"`       // the five organizations with the most requests
	Unattributed  int64       `json:"unattributed,omitzero"`   // requests without an organization
	IsIncomplete  bool        `json:"incomplete,omitzero"`     // request records are missing, so the counts are lower bounds
	IsEstimated   bool        `json:"estimated,omitzero"`      // the period or the records are not exact, and nobody has confirmed the counts
	IsOfAllModels bool        `json:"all_models,omitzero"`     // the incident names no model, so all models were counted
	ConfirmedFor  string      `json:"confirmed_for,omitempty"` // the law of the filing in which an operator has confirmed the counts

	Of             string              `json:"of,omitempty"`              // which requests were counted, such as "requests with the incident's prompts"; missing: all that its models answered
	BeganWithFirst bool                `json:"began_with_first,omitzero"` // from is when the first of them was served
	Restricted     *RestrictedRequests `json:"restricted,omitempty"`      // missing: it has no correction, or they could not be counted
}

// ServedOrg counts the requests of one organization.
type ServedOrg struct {
	Org      string `json:"org"`
	Requests int64  `json:"requests"`
}

// RestrictedRequests counts what an incident's own corrections have done. Each request counts once.
type RestrictedRequests struct {
	Refused      int64 `json:"refused"`
	Moved        int64 `json:"moved"`               // served by a fallback or another version, or with changes
	Ended        int64 `json:"ended"`               // while they ran
	IsIncomplete bool  `json:"incomplete,omitzero"` // request records are missing, so the counts are lower bounds
}

// Describe returns a sentence with the counts, or "" if r is nil or says nothing.
func (r *RestrictedRequests) Describe() string {
	if r == nil {
		return ""
	}
	var parts []string
	add := func(verb string, requests int64, noun string) {
		if requests > 0 && r.IsIncomplete {
			verb += " at least"
		}
		if requests > 0 {
			parts = append(parts, verb+" "+words.Plural(requests, noun))
		}
	}
	add("refused", r.Refused, "request")
	add("moved or changed", r.Moved, "request")
	add("ended", r.Ended, "running request")
	if parts == nil {
		return ""
	}
	return "The incident's corrections " + words.And(parts) + "."
}

// IsCounted reports whether the counts say anything. Incomplete records without a request do not. x may be nil.
func (x *Served) IsCounted() bool { return x != nil && (x.Requests > 0 || !x.IsIncomplete) }

// Qualify returns a number of served requests with what is known about its accuracy, such as "at most 18".
func (x *Served) Qualify(count string) string {
	switch {
	case x.CountedFrom.IsZero() && x.IsIncomplete:
		return "at least " + count
	case x.CountedFrom.IsZero():
		return count
	case x.IsIncomplete:
		return "an estimated " + count
	}
	return "at most " + count
}
