package outage

import (
	"slices"
	"time"
)

// OmitOneCallersFailovers returns the history without the failures that one caller has brought along from models that
// serve other callers. A fallback may have no other traffic, so only those models can show that the prompts are at fault.
// findWorking returns the history of a model, or nil if that model has an outage. The result is only for reading.
func (h *History) OmitOneCallersFailovers(from, until time.Time, findWorking func(model string) *History) *History {
	callers := sum(h.between(from, until)).failedCallers
	if !callers.isSet || callers.several {
		return h
	}
	servesOthers := map[string]bool{}
	rest := *h
	rest.slots = slices.Clone(h.slots)
	for i := range rest.slots {
		s := &rest.slots[i]
		for model, count := range s.failedAsFallback {
			if _, isKnown := servesOthers[model]; !isKnown {
				first := findWorking(model)
				servesOthers[model] = first != nil && first.hasServedOthers(callers, from, until)
			}
			if servesOthers[model] {
				s.failed -= count
			}
		}
	}
	return &rest
}

// hasServedOthers reports whether the model has served anyone but the given caller in a period.
func (h *History) hasServedOthers(caller distinct, from, until time.Time) bool {
	caller.merge(sum(h.between(from.Add(-reportPeriod), until)).servedCallers)
	return caller.several
}
