package retention

import (
	"cmp"

	"andon/internal/control/state"
)

// retainedNotices returns the texts that operators have typed into notices. Their retention period starts when
// the notice was released or its incident was closed, whichever is later.
func retainedNotices(s *state.State, yield func(*Retained) bool) bool {
	for _, n := range s.Notices.All() {
		x := Retained{Class: "incidents", item: n.ID, what: "text of a notice", since: n.WrittenAt, values: Left(s, n.Commitment),
			incident: cmp.Or(n.Incident, s.Book().IncidentOf(n.Thread))}
		if len(x.values) == 0 {
			continue
		}
		if n.Released() {
			x.since = n.ReleasedAt
		}
		if ended(s, &x); n.Waits() || s.Notices.Unsettled[n.ID] != nil {
			x.open, x.openIn = "notice "+n.ID+" has not been delivered yet", ""
		}
		if !yield(&x) {
			return false
		}
	}
	return true
}
