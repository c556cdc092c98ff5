package declinedprompt

import (
	"math"
	"slices"

	"andon/internal/lib/slicesx"
)

const (
	observationTime = 30 * second // A template has this long to reach more of its application's users.
	firstRequests   = 12          // These first requests with a text show whether the model used to answer it.
)

// mayBeTemplate reports whether the holders' text is an application's own, or whether it is too early to tell. It
// sorts the holders.
func (v *division) mayBeTemplate(now int64) bool {
	slices.SortFunc(v.holders, compareOldestFirst)
	if v.wasAnsweredAtFirst() {
		return true
	}
	appearedAt := v.holders[0].At
	isTooEarly := now-appearedAt < observationTime
	senders := countByCaller(v.holders)
	earlier := slices.DeleteFunc(slices.Clone(v.others), func(r *Request) bool { return r.At >= appearedAt })
	shareSince := float64(len(v.holders)) / float64(len(v.holders)+len(v.others)-len(earlier)+1)
	// A text is new if chance cannot explain that all earlier requests lack it.
	isNew := -float64(len(earlier))*math.Log(1-shareSince) >= minEvidence
	if !isNew {
		users := countByCaller(slices.Concat(v.holders, v.others))
		return isTooEarly || 4*len(senders) > len(users)
	}

	// A new template comes from the users whom the application already had.
	earlierUsers := countByCaller(earlier)
	returning := 0
	for caller := range senders {
		if earlierUsers[caller] > 0 {
			returning++
		}
	}
	if 2*returning < len(senders) {
		return false
	}
	hasReplacedOthers := shareSince >= 0.9 && returning >= 2*MinUsers
	return isTooEarly || hasReplacedOthers || 2*returning > len(earlierUsers)
}

// wasAnsweredAtFirst reports whether the model used to answer the text for several users. Then the model or its system
// prompt has changed, and the users have not. The holders must be sorted.
func (v *division) wasAnsweredAtFirst() bool {
	if len(v.holders) < firstRequests {
		return false
	}
	first := v.holders[:firstRequests]
	declined := slicesx.Count(first, func(r *Request) bool { return r.IsDeclined })
	return declined <= 1 && len(countByCaller(first)) >= MinUsers
}
