package record

import "slices"

// ResponseBlocked is the Code of a call that replaces the earlier record with the same ID and start. LiteLLM's guardrail
// records a request as served when it allows it, because it never learns when a response has ended. Rows cannot be
// changed, so a response that it blocks later gets a second row. Listings show only the second row, previews replay only
// the first, and counts over time move the call from one outcome to the other.
const ResponseBlocked = "response_blocked"

func (p *profile) replacesEarlier() bool { return p.code == ResponseBlocked }

// callID identifies a call across restarts.
type callID struct {
	boot   string
	number uint64
}

// replacedCalls is the set of calls that have a second row.
type replacedCalls map[callID]bool

// collect adds the calls whose second row is in one of the segments.
func (set *replacedCalls) collect(segments ...segment) {
	for i := range segments {
		s := &segments[i]
		if !slices.ContainsFunc(s.profiles, (*profile).replacesEarlier) {
			continue
		}
		if *set == nil {
			*set = replacedCalls{}
		}
		for j := range s.rows {
			if x := &s.rows[j]; s.profiles[x.profile].replacesEarlier() {
				(*set)[callID{s.boot, x.call >> 16}] = true
			}
		}
	}
}

// hides reports whether a row has been replaced by a later one.
func (set replacedCalls) hides(s *segment, x *row) bool {
	return set != nil && !s.profiles[x.profile].replacesEarlier() && set[callID{s.boot, x.call >> 16}]
}

// uncountServed takes back one served call of a model, if the slot of that time still has one.
func (s *series) uncountServed(model string, at int64) {
	served := kindOf(Served, false)
	for _, slot := range slices.Backward(s.slots) {
		if slot.at > at {
			continue
		}
		i := slices.IndexFunc(slot.models, func(c cell) bool { return c.model == model })
		if i >= 0 && at < slot.at+s.width && slot.models[i].n[served] > 0 {
			slot.models[i].n[served]--
		}
		return
	}
}
