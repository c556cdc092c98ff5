package legalorder

import (
	"fmt"
	"slices"

	"andon/api"
	"andon/internal/lib/words"
)

// How far something can be enforced.
const (
	Fully   = "fully"
	Partly  = "partly"
	Not     = "not"
	Unknown = "unknown" // there is no traffic to judge by
)

// consequences says what happens to requests with an unknown value, by api.DimensionView.Rule.
var consequences = map[string]string{
	"excluded": "those requests are not restricted", "spared": "those requests are not restricted",
	"included": "those requests are restricted too, although the legal order may not cover them", "refused": "those requests are refused, although the legal order may not cover them",
	"not spared": "those requests are restricted, although the legal order may exempt them",
	"depends":    "the rest of the scope expression decides whether those requests are restricted", "counted by key": "those requests are counted per API key",
}

// Assess says what of an order can be enforced, from the preview of its correction. It never
// answers Fully without recorded requests, or while a gateway has not answered.
func Assess(t *api.LegalOrderTerms, p *api.Preview) api.Feasibility {
	cov := &p.Coverage
	f := api.Feasibility{Enforceable: Fully, Recorded: cov.Recorded, Conditions: []api.Condition{}, Gaps: []string{}}
	if p.Reached != nil {
		f.Reached = *p.Reached
	}
	gap := func(level, text string) {
		rank := []string{Fully, Unknown, Partly, Not}
		if f.Gaps = append(f.Gaps, text); slices.Index(rank, level) > slices.Index(rank, f.Enforceable) {
			f.Enforceable = level
		}
	}
	for _, d := range cov.Dimensions {
		c := api.Condition{DimensionView: d, Enforceable: Fully}
		if d.Unknown > 0 {
			if c.Enforceable = Partly; d.Unknown >= cov.Recorded {
				c.Enforceable = Not
			}
			gap(c.Enforceable, fmt.Sprintf("the value of %s is unknown for %d of %s, so %s", d.Dimension, d.Unknown, words.Plural(cov.Recorded, "recorded request"), consequences[d.Rule]))
		}
		f.Conditions = append(f.Conditions, c)
	}
	for _, demand := range t.Beyond {
		gap(Partly, "gateways cannot enforce this requirement because requests do not carry the information: "+demand)
	}
	for _, w := range p.Warnings {
		if slices.Contains([]string{"not_enforced", "unknown_detector", "claimed_user"}, w.Code) {
			gap(Partly, w.Detail)
		}
	}
	if cov.Answered < cov.Points {
		gap(Unknown, fmt.Sprintf("%d of %s did not respond, so Andon cannot tell whether they can identify the affected callers", cov.Points-cov.Answered, words.Plural(int64(cov.Points), "gateway")))
	}
	if cov.Recorded == 0 {
		gap(Unknown, "no requests are recorded, so Andon cannot tell whether gateways can identify the affected callers")
	}
	return f
}
