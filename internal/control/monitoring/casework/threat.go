package casework

import (
	"slices"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/triage"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/plan"
	"andon/trigger"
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
				return i.Matches(x.Type, x.Source)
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

// proposeByThreat returns the plan's threat that an incident fits, and the action that applies the first of its
// playbooks whose variables the incident supplies. The action is nil if there is no such threat or playbook.
func proposeByThreat(s *state.State, in *incident.Incident) (threat string, action *words.Action) {
	p := core.Planned(s)
	if p == nil {
		return "", nil
	}
	about := in.Subject
	about.Threats = slices.Clone(about.Threats)
	var kinds []triage.Kind
	for _, x := range s.Book().Family(in.ID) {
		for _, id := range x.Cases {
			for _, id := range s.Book().Case(id).Signals {
				signal := s.Book().Signal(id)
				kinds = slicesx.AppendUnique(kinds, triage.Kind{Source: signal.Source, Type: signal.Type})
				about.Threats = slicesx.AppendUnique(about.Threats, signal.Subject.Threats...)
			}
		}
	}
	t := triage.FindThreat(p, about, kinds, in.Severity)
	if t == nil {
		return "", nil
	}
	who := trigger.Subject{
		Model:   pickOnly(about.Models),
		Org:     pickOnly(about.Orgs),
		User:    pickOnly(about.Users),
		Key:     pickOnly(about.Keys),
		Session: pickOnly(about.Sessions),
	}
	names := slices.Clone(t.Playbooks)
	for i := range p.Playbooks {
		if slices.Contains(p.Playbooks[i].Threats, t.Name) {
			names = slicesx.AppendUnique(names, p.Playbooks[i].Name)
		}
	}
	for _, name := range names {
		if action := p.TriggerAction(name, who); action != nil {
			return t.Name, action
		}
	}
	return "", nil
}

// pickOnly returns the only value of a list, or "".
func pickOnly(values []string) string {
	if len(values) != 1 {
		return ""
	}
	return values[0]
}
