package retention

import "andon/internal/control/state"

// retainedAppeals returns the texts and contacts of appeals. Their retention period starts with the
// decision.
func retainedAppeals(s *state.State, yield func(*Retained) bool) bool {
	for _, a := range s.Appeals.All() {
		x := Retained{Class: "incidents", item: a.ID, what: "appeal", since: a.DecidedAt, values: Left(s, a.Words, a.Contact), seq: a.Entry}
		if a.Decision == nil {
			x.since, x.open = a.At, "the appeal is waiting for a decision"
		}
		if len(x.values) > 0 && !yield(&x) {
			return false
		}
	}
	return true
}
