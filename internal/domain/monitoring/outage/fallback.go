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

// HasServedAnyoneBut reports whether the model has served another caller than the named one in a period.
func (h *History) HasServedAnyoneBut(caller string, from, until time.Time) bool {
	var only distinct
	only.add(caller)
	return h.hasServedOthers(only, from, until)
}

// hasServedOthers reports whether the model has served anyone but the given caller in a period.
func (h *History) hasServedOthers(caller distinct, from, until time.Time) bool {
	caller.merge(sum(h.between(from.Add(-ReportPeriod), until)).servedCallers)
	return caller.several
}

// TypeFallbackJudged is the ledger entry for a change in whether an automatic failover helps.
const TypeFallbackJudged = "outage.fallback_judged"

// FallbackJudged is the body of TypeFallbackJudged.
type FallbackJudged struct {
	Model   string `json:"model"`
	Case    string `json:"case,omitempty"`    // of the model's outage
	Failure string `json:"failure,omitempty"` // how the fallback fails, as a clause; empty if it serves again
}

// Describe returns the text of the entry.
func (b FallbackJudged) Describe() string {
	if b.Failure == "" {
		return "the fallback of " + b.Model + " serves its requests again"
	}
	return "the automatic failover of " + b.Model + " is not helping: " + b.Failure
}
