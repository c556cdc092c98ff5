package record

import "andon/internal/domain/monitoring/declined"

// isUnchecked reports whether a model could have declined a call, but the gateway did not check its response.
func (f found) isUnchecked(p *profile) bool {
	return p.req.Generates && p.wasAnswered(f.x) && f.s.readVerdict(f.x) == declined.Unchecked
}

// matchesDeclined applies the filter for declined requests, and counts the responses that were not checked.
func (w *search) matchesDeclined(p *profile, f found) bool {
	if !w.q.Declined {
		return true
	}
	if f.isUnchecked(p) {
		*w.unchecked++
	}
	return f.s.readVerdict(f.x) == declined.Declined
}
