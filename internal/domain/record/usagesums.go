package record

import (
	"andon/internal/domain/spend"
	"andon/order"
)

// UsageGroup is one or more requests that count alike in the answer to an order.UsageAsk.
type UsageGroup struct {
	Name      string
	IsUnnamed bool // The requests have several names, and count only in the total.
	Slot      int
	Kind      uint8  // as in Facts
	Latency   uint16 // as in Facts
	Requests  int64
	spend.Charge
}

// UsageSums builds the answer to an order.UsageAsk.
type UsageSums struct {
	usage  order.RecordedUsage
	names  []string
	bySlot map[string][]order.UsageSum // by name
}

// countSlots returns how many time slots an answer has.
func countSlots(ask *order.UsageAsk) int { return min(max(ask.Slots, 1), order.MaxTrafficSlots) }

// CountUsageNames returns how many names can have rows in an answer.
func CountUsageNames(ask *order.UsageAsk) int { return order.MaxUsageRows / countSlots(ask) }

// NewUsageSums returns empty sums. names starts with the one that has the most requests.
func NewUsageSums(ask *order.UsageAsk, names []string) *UsageSums {
	s := &UsageSums{names: names[:min(len(names), CountUsageNames(ask))], bySlot: map[string][]order.UsageSum{}}
	s.usage.Truncated = len(s.names) < len(names)
	for _, name := range s.names {
		s.bySlot[name] = make([]order.UsageSum, countSlots(ask))
	}
	return s
}

// Add counts a group.
func (s *UsageSums) Add(g *UsageGroup) {
	sum := &s.usage.Total
	if slots := s.bySlot[g.Name]; slots != nil && !g.IsUnnamed {
		sum = &slots[min(max(g.Slot, 0), len(slots)-1)]
	}
	if sum.Outcomes == nil {
		sum.Outcomes = make([]int64, kinds)
	}
	if g.Kind < kinds { // A later release may have stored other kinds.
		sum.Outcomes[g.Kind] += g.Requests
	}
	if !g.IsBilled {
		return
	}
	if g.Latency > 0 {
		sum.Latency.AddToBucket(int(g.Latency-1), g.Requests)
	}
	sum.Input += g.Input
	sum.Output += g.Output
	if g.IsPriced {
		sum.Cost += g.Dollars
		sum.Priced += g.Requests
	} else {
		sum.Unpriced += g.Requests
	}
	if g.IsPriced && g.IsEstimated {
		sum.Estimated += g.Requests
	}
}

// Finish returns the answer. Call it once.
func (s *UsageSums) Finish() *order.RecordedUsage {
	for _, name := range s.names {
		for slot, sum := range s.bySlot[name] {
			if sum.Outcomes == nil {
				continue
			}
			sum.Name = valid(name)
			sum.Slot = slot
			s.usage.Rows = append(s.usage.Rows, sum)
			s.usage.Total.Merge(&sum)
		}
	}
	return &s.usage
}
