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

// users names end users as gateways do, so that a user whom another sender names plainly is counted together with
// the gateways' signals.
type users struct {
	key core.Pseudonyms // nil: the control plane does not have the gateways' key, and names stay as they are
}

// users takes the read lock.
func (c *Service) users() users {
	return core.Read(c.Core, func(*state.State) users {
		return users{c.fleet.Pseudonyms()}
	})
}

// pseudonym returns the pseudonym of a user who is given by name or by pseudonym.
func (u users) pseudonym(user string) string {
	if u.key == nil {
		return user
	}
	if user = correction.FoldUser(user); correction.IsPseudonym(user) {
		return user
	}
	return u.key.Of(user)
}

func (u users) pseudonyms(names []string) (out []string) {
	return slicesx.Map(names, u.pseudonym)
}

// newEngine returns an engine for rules whose conditions may name users plainly.
func (u users) newEngine(cfg trigger.Config, rules []trigger.Rule) (*trigger.Engine, error) {
	rename := func(m *trigger.Match) {
		if user, ok := m.Where["user"]; ok {
			m.Where = maps.Clone(m.Where)
			m.Where["user"] = u.pseudonym(user)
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
