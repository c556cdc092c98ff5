package casework

import (
	"iter"
	"slices"

	"andon/control/state"
	"andon/incident"
)

// places returns the places of incidents in the list of all, the newest first; with onlyOpen, of those
// that are not closed. The caller holds mu.
func (c *Service) places(onlyOpen bool) iter.Seq[int] {
	if onlyOpen {
		return slices.Values(c.open.Of(c.State, openPlaces))
	}
	return func(yield func(int) bool) {
		for i := len(c.State.Book().Incidents()) - 1; i >= 0 && yield(i); i-- {
		}
	}
}

func openPlaces(s *state.State) (out []int) {
	for i, in := range slices.Backward(s.Book().Incidents()) {
		if in.Status != incident.StatusClosed {
			out = append(out, i)
		}
	}
	return out
}
