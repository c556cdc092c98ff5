package triage

import (
	"slices"

	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/plan"
)

// FindThreat returns the one threat of a plan that an incident with these kinds of signals fits best. It returns nil
// if none fits, or if several fit equally well.
func FindThreat(p *plan.Plan, about incident.Subject, kinds []Kind, severity incident.Severity) *plan.Threat {
	evidence := caseState{subject: about, kinds: kinds}
	var fitting []*plan.Threat
	for i := range p.Threats {
		if evidence.indicatesThreat(&p.Threats[i]) {
			fitting = append(fitting, &p.Threats[i])
		}
	}
	isNamed := func(t *plan.Threat) bool { return slices.Contains(about.Threats, t.Name) }
	namesSource := func(t *plan.Threat) bool {
		return slices.ContainsFunc(t.Indicators, func(in plan.Indicator) bool {
			return slices.Contains(kinds, Kind{Source: in.Source, Type: in.Signal})
		})
	}
	hasSeverity := func(t *plan.Threat) bool { return t.Severity == slices.Index(incident.Severities, severity)+1 }
	countsType := func(t *plan.Threat) bool {
		return slices.ContainsFunc(t.Triggers, func(name string) bool {
			counting := p.Trigger(name)
			return counting != nil && slices.ContainsFunc(kinds, func(k Kind) bool { return k.Type == counting.Signal })
		})
	}
	for _, isPreferred := range []func(*plan.Threat) bool{isNamed, namesSource, hasSeverity, countsType} {
		if preferred := slicesx.Filter(fitting, isPreferred); len(preferred) > 0 {
			fitting = preferred
		}
	}
	if len(fitting) != 1 {
		return nil
	}
	return fitting[0]
}
