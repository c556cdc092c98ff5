package retention

import (
	"strconv"

	"andon/internal/control/state"
)

// retainedBundles returns the keys to the contents of peer bundles. Their retention period starts when their incident
// or case is closed.
func retainedBundles(s *state.State, yield func(*Retained) bool) bool {
	for _, f := range s.Bundles.Files {
		x := Retained{Class: "incidents", item: "bundle-" + strconv.FormatUint(f.Entry, 10), what: "peer bundle", incident: f.Incident, since: f.At, values: Left(s, f.Key), seq: f.Entry}
		if len(x.values) == 0 {
			continue
		}
		if f.Case != "" {
			followCase(s, &x, s.Book().Case(f.Case))
		} else {
			ended(s, &x)
		}
		if !yield(&x) {
			return false
		}
	}
	return true
}
