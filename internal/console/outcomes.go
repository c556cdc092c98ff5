package console

import (
	"andon/api"
	"andon/order"
)

// outcomeGroup is a set of outcomes that charts show in one color.
type outcomeGroup struct {
	label, class string
	outcomes     []string
}

var (
	servedGroup   = outcomeGroup{"Served", "served", []string{order.OutcomeServed, order.OutcomeClientGone}}
	modifiedGroup = outcomeGroup{"Modified", "changed", []string{order.OutcomeChanged, order.OutcomeFallback}}
	refusedGroup  = outcomeGroup{"Refused", "refused", []string{order.OutcomeRefused, order.OutcomeCut}}
	failedGroup   = outcomeGroup{"Failed", "failed", []string{order.OutcomeFailed}}
	everyOutcome  = outcomeGroup{outcomes: order.Outcomes}

	// outcomeGroups lists the parts of a bar from the top.
	outcomeGroups = []outcomeGroup{servedGroup, modifiedGroup, refusedGroup, failedGroup}
)

// count returns the group's requests for all models of t.
func (g outcomeGroup) count(t *api.Traffic) (n int64) {
	for i := range t.Models {
		n += t.Models[i].Sum(g.outcomes...)
	}
	return n
}

// countBySlot is count for each time slot.
func (g outcomeGroup) countBySlot(t *api.Traffic) []float64 {
	sums := make([]float64, t.Slots())
	for i := range t.Models {
		for _, outcome := range g.outcomes {
			counts := *t.Models[i].Of(outcome)
			for slot := range min(len(sums), len(counts)) {
				sums[slot] += float64(counts[slot])
			}
		}
	}
	return sums
}
