package api

import (
	"slices"

	"andon/internal/lib/words"
)

// DetectorFailure says that the classifier of a filter gave no score for a harmless test text.
type DetectorFailure struct {
	Detector string   `json:"detector"`
	Gateways []string `json:"gateways"` // those whose test has failed

	// RefusesAll is set if the filter would refuse every request that it checks: the test has failed on all gateways,
	// and the filter does not let unchecked texts pass.
	RefusesAll bool `json:"refuses_all,omitzero"`
}

// Refusals says how many recent requests a correction would have refused. A request that a fallback model would have
// served does not count.
type Refusals struct {
	Requests int64 // that it would have refused
	Recorded int64 // all recent requests
	AtLeast  bool  // it may have refused more, because some records cannot tell
}

// CountRefusals returns how many recent requests the correction would have refused. It returns nil if that is unknown.
func (p *Preview) CountRefusals() *Refusals {
	if p.Refused == nil || p.Coverage.Recorded == 0 || p.OtherTraffic != "" || slices.ContainsFunc(p.Warnings, Warning.IsPinUnderStop) {
		return nil
	}
	r := &Refusals{Requests: *p.Refused + valueOrZero(p.Limited), Recorded: p.Coverage.Recorded, AtLeast: p.Partial()}
	matches := p.Prompt.CountedMatches()
	switch {
	case p.DetectorFailure != nil && p.DetectorFailure.RefusesAll:
		r.Requests += valueOrZero(p.Undecided) // Records lack the texts, but a failing classifier refuses any text.
		r.AtLeast = p.Incomplete || p.Coverage.Answered < p.Coverage.Points
	case matches != nil && p.Prompt.Blocks && !matches.Unscoped:
		r.Requests = min(matches.Requests, r.Recorded)
		r.AtLeast = matches.AtLeast
	}
	if r.AtLeast && r.Requests == 0 {
		return nil // A lower bound of 0 would be read as "nobody".
	}
	return r
}

// IsWide reports whether the correction would have refused more than half of the recent requests. r may be nil.
func (r *Refusals) IsWide() bool { return r != nil && 2*r.Requests > r.Recorded }

// Describe returns the counts as a phrase, such as "30 of 40 recent requests (75.0%)".
func (r *Refusals) Describe() string {
	share := words.Percent(float64(r.Requests) / float64(r.Recorded))
	text := words.Number(r.Requests) + " of " + words.Plural(r.Recorded, "recent request") + " (" + share + ")"
	if r.AtLeast && r.Requests < r.Recorded {
		return "at least " + text
	}
	return text
}

// IsPinUnderStop reports whether a warning says that a stop already refuses the requests that a pin applies to.
func (w Warning) IsPinUnderStop() bool { return w.Code == "still_refused" && w.Field == "params.pin" }

func valueOrZero(n *int64) int64 {
	if n == nil {
		return 0
	}
	return *n
}
