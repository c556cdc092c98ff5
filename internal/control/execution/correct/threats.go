package correct

import (
	"cmp"
	"slices"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/execution/propose"
	"andon/internal/lib/slicesx"
	"andon/plan"
	"andon/playbook"
)

// knownThreat is a threat for which corrections can be proposed.
type knownThreat struct {
	propose.Threat
	class     string   // the built-in threat whose proposals apply
	playbooks []string // of the plan
}

// knownThreats returns the built-in threats, followed by those of the active plan. As in a decision, a threat of
// the plan takes the place of a built-in one with the same name. The caller must not hold mu.
func (c *Service) knownThreats() []knownThreat {
	builtIn := propose.Threats()
	all := slicesx.Map(builtIn, func(t propose.Threat) knownThreat { return knownThreat{Threat: t, class: t.Name} })
	p := core.Read(c.Core, func(s *state.State) *plan.Plan {
		return core.Planned(s) // plans are never changed
	})
	if p == nil {
		return all
	}
	for i := range p.Threats {
		t := &p.Threats[i]
		class := slicesx.Find(builtIn, func(b propose.Threat) bool { return b.Name == cmp.Or(t.Class, t.Name) })
		if class.Name == "" {
			class = slicesx.Find(builtIn, func(b propose.Threat) bool { return b.Name == "unknown" })
		}
		all = slices.DeleteFunc(all, func(k knownThreat) bool { return k.Name == t.Name })
		all = append(all, knownThreat{
			Name: t.Name, Title: class.Title + " (" + t.Name + " in the plan)",
			Definition: cmp.Or(t.Description, class.Definition), Helps: class.Helps,
			class:     class.Name,
			playbooks: slicesx.Map(PlaybooksAgainst(p, t), func(b *playbook.Playbook) string { return b.Name }),
		})
	}
	return all
}

// PlaybooksAgainst returns the playbooks against a threat: those that the threat names, then those that name the
// threat.
func PlaybooksAgainst(p *plan.Plan, t *plan.Threat) []*playbook.Playbook {
	var out []*playbook.Playbook
	for _, name := range t.Playbooks {
		if b := p.Playbook(name); b != nil && !slices.Contains(out, b) {
			out = append(out, b)
		}
	}
	for i := range p.Playbooks {
		if b := &p.Playbooks[i]; slices.Contains(b.Threats, t.Name) && !slices.Contains(out, b) {
			out = append(out, b)
		}
	}
	return out
}
