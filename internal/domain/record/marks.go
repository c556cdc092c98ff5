package record

import (
	"andon/internal/domain/monitoring/mark"
	"andon/internal/wire"
)

// isUnchecked reports whether a model has answered a call, but the gateway did not check its response.
func (f found) isUnchecked(p *profile) bool {
	return p.req.Generates && p.wasAnswered(f.x) && f.s.readVerdict(f.x) == mark.Unchecked
}

// matchesMark applies the filter for a mark, and counts the responses that were not checked.
func (w *search) matchesMark(p *profile, f found) bool {
	if w.unchecked == nil {
		return true
	}
	if f.isUnchecked(p) {
		*w.unchecked++
	}
	position := w.q.FindMark().Position()
	return position >= 0 && f.s.readMarks(f.x).At(position) == mark.Present
}

// idFilter selects calls by their own IDs, or by those of their responses.
type idFilter struct {
	calls     map[callID]bool
	responses map[string]bool
}

func newIDFilter(ids []string) *idFilter {
	filter := &idFilter{calls: map[callID]bool{}, responses: map[string]bool{}}
	for _, id := range ids {
		if boot, number := SplitID(id); number != 0 {
			filter.calls[callID{boot, number}] = true
		}
		filter.responses[id] = true // A provider's ID can look like one of Andon's.
	}
	return filter
}

// matches reports true if filter is nil.
func (filter *idFilter) matches(f found) bool {
	if filter == nil {
		return true
	}
	response, _ := wire.SplitResponseID(f.s.providerID(f.x))
	return filter.calls[f.identify()] || filter.responses[string(response)]
}
