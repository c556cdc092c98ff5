package record

import (
	"slices"
	"time"

	"andon/order"
)

// Rate counts how the calls of one minute ended.
type Rate struct {
	Minute   time.Time
	Outcomes [7]int64 // by Outcome
}

// OutcomeNames are the names of the outcomes.
var OutcomeNames = [7]string{Served: "served", Fallback: "fallback", Refused: "refused", Limited: "limited", Cut: "cut", Broken: "broken", Failed: "failed"}

// Rates returns how the recorded calls of the wanted models ended, for each minute in which
// calls began since the given time.
func (r *Recorder) Rates(since time.Time, wanted func(model string) bool) (out []Rate) {
	if r == nil {
		return nil
	}
	from := since.UnixNano()
	minutes := map[int64]*Rate{}
	for _, s := range r.view() {
		if s.newest() < from {
			continue
		}
		want := make([]bool, len(s.profiles))
		for i, p := range s.profiles {
			isTraffic := p.req.Org != order.EvalOrg && p.hook == ""
			want[i] = isTraffic && (wanted(p.req.Model) || p.req.Derivative != "" && wanted(p.req.Derivative))
		}
		for i := range s.rows {
			x := &s.rows[i]
			if x.at < from || int(x.profile) >= len(want) || !want[x.profile] || int(x.outcome) >= len(OutcomeNames) {
				continue
			}
			at := x.at / int64(time.Minute)
			if minutes[at] == nil {
				minutes[at] = &Rate{Minute: time.Unix(at*60, 0).UTC()}
			}
			counts := &minutes[at].Outcomes
			if counts[x.outcome]++; s.profiles[x.profile].replacesEarlier() && counts[Served] > 0 {
				counts[Served]--
			}
		}
	}
	for _, m := range minutes {
		out = append(out, *m)
	}
	slices.SortFunc(out, func(a, b Rate) int { return a.Minute.Compare(b.Minute) })
	return out
}
