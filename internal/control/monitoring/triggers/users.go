package triggers

import (
	"maps"
	"slices"

	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/lib/slicesx"
	"andon/trigger"
)

// pseudonymizer names end users as gateways do. A signal from another sender that has a user's plain name is then
// counted together with the gateways' signals for that user.
type pseudonymizer struct {
	key core.Pseudonyms // key is nil if the control plane lacks the gateways' key. Names then stay as they are.
}

// loadPseudonymizer returns a pseudonymizer with the gateways' key. It takes the state's read lock.
func (c *Service) loadPseudonymizer() pseudonymizer {
	return core.Read(c.Core, func(*state.State) pseudonymizer {
		return pseudonymizer{c.registry.Pseudonyms()}
	})
}

// toPseudonym returns the pseudonym of a user who is given by name or by pseudonym.
func (p pseudonymizer) toPseudonym(user string) string {
	if p.key == nil {
		return user
	}
	user = correction.FoldUser(user)
	if correction.IsPseudonym(user) {
		return user
	}
	return p.key.Of(user)
}

func (p pseudonymizer) toPseudonyms(names []string) (out []string) {
	return slicesx.Map(names, p.toPseudonym)
}

// newEngine returns an engine for rules whose conditions may contain the plain names of users.
func (p pseudonymizer) newEngine(cfg trigger.Config, rules []trigger.Rule) (*trigger.Engine, error) {
	rename := func(m *trigger.Match) {
		if user, ok := m.Where["user"]; ok {
			m.Where = maps.Clone(m.Where)
			m.Where["user"] = p.toPseudonym(user)
		}
	}
	rules = slices.Clone(rules)
	for i := range rules {
		r := &rules[i]
		r.Then = slices.Clone(r.Then)
		rename(&r.Match)
		for j := range r.Then {
			rename(&r.Then[j])
		}
	}
	return trigger.New(cfg, rules)
}
