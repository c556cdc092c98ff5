package casework

import (
	"iter"
	"slices"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
)

// places returns the places of incidents in the list of all, the newest first; with onlyOpen, of those
// that are not closed. The caller holds mu.
func (c *Service) places(s *state.State, onlyOpen bool) iter.Seq[int] {
	if onlyOpen {
		return slices.Values(c.open.Of(s, openPlaces))
	}
	return countDown(s.Book().CountIncidents())
}

func pageIncidents(q core.Query, b *incident.Book) (core.Page, error) {
	return q.Page(b.CountIncidents(), func(i int) string { return b.IncidentAt(i).ID })
}

// casePlaces is places for triage cases. Open ones are new or assessed.
func (c *Service) casePlaces(s *state.State, onlyOpen bool) iter.Seq[int] {
	if onlyOpen {
		places := s.Book().OpenCasePositions()
		slices.Reverse(places)
		return slices.Values(places)
	}
	return countDown(s.Book().CountCases())
}

// countDown returns the numbers below n, the largest first.
func countDown(n int) iter.Seq[int] {
	return func(yield func(int) bool) {
		for i := n - 1; i >= 0; i-- {
			if !yield(i) {
				return
			}
		}
	}
}

func openPlaces(s *state.State) (out []int) {
	for _, in := range slices.Backward(s.Book().Unclosed()) {
		out = append(out, in.Position())
	}
	return out
}
