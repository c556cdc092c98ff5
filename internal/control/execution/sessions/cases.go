package sessions

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/defaultcase"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
)

// findTop returns the session at the top of a session's first parents, or else the session itself. A gateway knows
// only the parents that it has seen itself.
func (c *Service) findTop(org, id string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := c.graph.nodes[correction.Session{Org: org, ID: id}]
	for range maxClimb {
		if n == nil {
			break
		}
		if !n.response {
			id = n.ID
		}
		i := slices.IndexFunc(n.parents, func(parent *node) bool { return !n.knownAs(parent) })
		if i < 0 {
			break
		}
		n = n.parents[i]
	}
	return id
}

// NameCaseGroup returns the group of the case that a session shares with its top session and all their subagents.
func (c *Service) NameCaseGroup(org, id string) string {
	name := "agent session\x00" + org + "\x00" + c.findTop(org, id)
	if c.Cfg.Pseudonyms != nil {
		return defaultcase.NameSessionGroup(c.Cfg.Pseudonyms.Of(name))
	}
	digest := sha256.Sum256([]byte(name))
	return defaultcase.NameSessionGroup(hex.EncodeToString(digest[:8]))
}

// DescribeForCase returns the distinct top sessions of some sessions, and says which of them are stopped. The caller
// must not hold the lock of Core.
func (c *Service) DescribeForCase(op *state.Operator, sessions []api.CaseAgent) []api.CaseAgent {
	var tops []api.Agent
	findings := map[correction.Session][]string{}
	users := map[correction.Session]string{}
	for _, s := range sessions {
		top := api.Agent{ID: c.findTop(s.Org, s.ID), Org: s.Org, Key: s.Key}
		if !slices.ContainsFunc(tops, func(a api.Agent) bool { return a.ID == top.ID && a.Org == top.Org }) {
			tops = append(tops, top)
		}
		name := correction.Session{Org: top.Org, ID: top.ID}
		users[name] = cmp.Or(users[name], s.User)
		if !slices.Contains(findings[name], s.Finding) {
			findings[name] = append(findings[name], s.Finding)
		}
	}
	c.addState(op, tops)
	return slicesx.Map(tops, func(a api.Agent) api.CaseAgent {
		name := correction.Session{Org: a.Org, ID: a.ID}
		finding := words.Join(", and ", findings[name]...)
		return api.CaseAgent{ID: a.ID, Org: a.Org, Key: a.Key, Stopped: a.Stopped, Finding: finding, App: a.App, User: users[name]}
	})
}

// addCases says which cases cover the sessions of a list, and whether every dangerous call gets one.
func (c *Service) addCases(op *state.Operator, list *api.AgentList) {
	groups := slicesx.Map(list.Agents, func(a api.Agent) string { return c.NameCaseGroup(a.Org, a.ID) })
	c.View(func(s *state.State) {
		b := s.Book()
		for i := range list.Agents {
			a := &list.Agents[i]
			k := b.Collecting(incident.Key{Group: groups[i]})
			if b.SeesCase(s.ReaderOf(op), k) && (b.Active(k) || !k.ClosedAt.Before(a.LastMatch)) {
				a.Case = k.ID
			}
		}
		list.OpensCases = opensCases(&c.Cfg, s)
	})
}

func opensCases(cfg *core.Config, s *state.State) bool {
	return len(s.Points) > 0 && !cfg.NoDefaultCases
}

// FindStops returns the newest stop or block of each agent, or nil for an agent that has none. Unlike CaseAgent.Stopped,
// it also counts corrections in observe mode, and those of a whole organization. The caller holds the lock of Core.
func (c *Service) FindStops(s *state.State, agents []api.CaseAgent) []*state.Record {
	now := c.EarliestNow()
	shown := slicesx.Map(agents, func(a api.CaseAgent) api.Agent { return *a.Session() })
	corrections := reaching(s, shown, now)
	stops := listCallerStops(s, now)
	return slicesx.Map(shown, func(a api.Agent) (newest *state.Record) {
		a.Corrections = corrections[correction.Session{Org: a.Org, ID: a.ID}]
		for _, r := range stops {
			stopsOrg := r.Scope.HasOnly(correction.DimOrgs) && slices.Contains(r.Scope.Orgs, a.Org)
			if (stopsOrg || refusesSession(&r.Correction, &a)) && (newest == nil || r.Position() > newest.Position()) {
				newest = r
			}
		}
		return newest
	})
}

// FindLastActivity returns when one of some agents, or a direct subagent, was last seen. It is zero if none is known.
func (c *Service) FindLastActivity(agents []api.CaseAgent) (last time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, a := range agents {
		n := c.graph.nodes[correction.Session{Org: a.Org, ID: a.ID}]
		if n == nil {
			continue
		}
		last = timex.Later(last, n.last)
		for _, child := range n.children {
			last = timex.Later(last, child.last)
		}
	}
	return last
}
