package appeal

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"andon/api"
)

// Outcomes counts the appeals that were decided at or after since. Those of one caller against
// the same corrections count once, with the latest outcome, so that repeating an appeal does not
// discredit a detector.
func (k *Book) Outcomes(since time.Time) api.AppealOutcomes {
	type dispute struct{ corrections, org, key, user, alone string }
	latest := map[dispute]*Appeal{}
	for _, a := range k.list {
		if a.Decision == nil || a.DecidedAt.Before(since) {
			continue
		}
		d := dispute{alone: a.ID}
		if c := a.Call(); c != nil {
			d = dispute{corrections: strings.Join(a.Decision.Corrections, " "), org: c.Org, key: c.Key, user: c.User}
		}
		if other := latest[d]; other == nil || other.decidedIn < a.decidedIn {
			latest[d] = a
		}
	}
	out := api.AppealOutcomes{Waiting: k.waiting, Origins: []api.AppealOriginCounts{}}
	place := map[api.AppealedOrigin]int{}
	for _, a := range latest {
		upheld, overturned := 1, 0
		if a.Status() == Overturned {
			upheld, overturned = 0, 1
		}
		out.Upheld, out.Overturned = out.Upheld+upheld, out.Overturned+overturned
		for _, o := range a.Decision.Origins {
			at, known := place[o]
			if !known {
				at, place[o] = len(out.Origins), len(out.Origins)
				out.Origins = append(out.Origins, api.AppealOriginCounts{AppealedOrigin: o})
			}
			out.Origins[at].Upheld += upheld
			out.Origins[at].Overturned += overturned
		}
	}
	slices.SortFunc(out.Origins, func(a, b api.AppealOriginCounts) int {
		return cmp.Or(b.Overturned-a.Overturned, cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name))
	})
	return out
}
