package casework

import (
	"slices"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/plan"
)

// threatOf returns the class of the threat that a case's signals indicate by the plan in force; ""
// if that is none or several.
func threatOf(s *state.State, k *incident.Case) string {
	p, class := core.Planned(s), ""
	if p == nil {
		return ""
	}
	for _, id := range k.Signals {
		x := s.Book().Signal(id)
		for i := range p.Threats {
			t := &p.Threats[i]
			if t.Class == "" || !slices.Contains(x.Subject.Threats, t.Name) && !slices.ContainsFunc(t.Indicators, func(i plan.Indicator) bool {
				return i.Signal == x.Type && (i.Source == "" || i.Source == x.Source)
			}) {
				continue
			}
			if class != "" && class != t.Class {
				return ""
			}
			class = t.Class
		}
	}
	return class
}
