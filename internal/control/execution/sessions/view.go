package sessions

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func (c *Service) viewRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ListAgentSessions, c.listAgentSessions),
		core.Handle(ops.GetAgentSession, c.getAgentSession),
	}
}

// maxShown is the largest number of sessions in a tree.
const maxShown = 1000

func (n *node) view() api.Agent {
	v := api.Agent{ID: n.ID, Org: n.Org, Key: n.key, Model: n.model, First: n.first, Last: n.last}
	for _, p := range n.parents {
		if !n.knownAs(p) {
			v.Parents = append(v.Parents, p.ID)
		}
	}
	return v
}

// knownAs reports whether a parent is only the id of a subagent without that of its session.
func (n *node) knownAs(p *node) bool { return !p.called && strings.HasSuffix(n.ID, "/"+p.ID) }

// isRoot reports whether a node stands at the top of a tree.
func (n *node) isRoot() bool {
	return len(n.parents) == 0 && (n.called || slices.ContainsFunc(n.children, func(child *node) bool { return !child.knownAs(n) }))
}

// count adds what is below a node to its view.
func (n *node) count(v *api.Agent) {
	for _, d := range descendants([]*node{n}) {
		if d.response {
			v.Responses++
		} else {
			v.Started++
		}
	}
}

func (c *Service) listAgentSessions(cl *core.Call) (api.AgentList, error) {
	q := cl.Query()
	org := q.Get("org")
	key := q.Get("key")
	v := api.AgentList{Agents: []api.Agent{}}
	c.mu.Lock()
	var roots []*node
	for _, n := range c.graph.nodes {
		if (org == "" || n.Org == org) && (key == "" || n.key == key) && n.isRoot() {
			roots = append(roots, n)
		}
	}
	slices.SortFunc(roots, newer)
	for _, n := range roots[:min(len(roots), q.Number("limit", 50))] {
		one := n.view()
		n.count(&one)
		v.Agents = append(v.Agents, one)
	}
	v.Total = len(roots)
	v.Lost = c.lost
	c.mu.Unlock()
	v.Unknown = c.unknown(v.Lost)
	return v, nil
}

func (c *Service) getAgentSession(cl *core.Call) (api.AgentTree, error) {
	scope := correction.Scope{Sessions: []string{cl.R.PathValue("id")}}
	if org := cl.Query().Get("org"); org != "" {
		scope.Orgs = []string{org}
	}
	c.mu.Lock()
	v := tree(c.graph.named(&scope))
	lost := c.lost
	c.mu.Unlock()
	if len(v.Sessions) == 0 {
		p := api.NewProblem("not_found", "No gateway has reported the agent session "+strconv.Quote(api.Short(scope.Sessions[0]))+" in the last 7 days.")
		p.Hint = "andon callers sessions list"
		return api.AgentTree{}, p
	}
	by := core.Read(c.Core, func(s *state.State) map[correction.Session][]string {
		return reaching(s, v.Sessions, c.EarliestNow())
	})
	for i := range v.Sessions {
		s := &v.Sessions[i]
		s.Corrections = by[correction.Session{Org: s.Org, ID: s.ID}]
	}
	v.Unknown = c.unknown(lost)
	return v, nil
}

// reaching returns the ids of the corrections in force that reach sessions by their ids.
func reaching(s *state.State, shown []api.Agent, now time.Time) map[correction.Session][]string {
	by := map[correction.Session][]string{}
	for _, r := range s.Unended {
		if r.Scope.Sessions == nil || !r.Status(now).EnforcedOrSuspended() {
			continue
		}
		add := func(one correction.Session) {
			if !effect.ExceptsOrg(r.Except, one.Org) && r.Status(now, one.Org).Enforced() && !slices.Contains(by[one], r.ID) {
				by[one] = append(by[one], r.ID)
			}
		}
		for _, one := range r.Reached {
			add(one)
		}
		for _, one := range shown {
			if slices.Contains(r.Scope.Sessions, one.ID) && effect.AffectsOrg(&correction.Correction{Scope: r.Scope}, one.Org, s.OrgOfKey) {
				add(correction.Session{Org: one.Org, ID: one.ID})
			}
		}
	}
	return by
}

// tree lists sessions with their descendants, each below its parent. Responses are only counted.
func tree(roots []*node) (v api.AgentTree) {
	type place struct {
		*node
		depth, above int // above: index of the session that it is shown below; -1: none
	}
	var stack []place
	seen := map[*node]bool{}
	for _, n := range roots {
		stack, seen[n] = append(stack, place{n, 0, -1}), true
	}
	for len(stack) > 0 {
		p := stack[len(stack)-1]
		stack = stack[:len(stack)-1]
		switch {
		case p.response && p.above >= 0:
			v.Sessions[p.above].Responses++
		case len(v.Sessions) >= maxShown:
			v.More++
		default:
			one := p.view()
			if one.Depth = p.depth; p.above >= 0 {
				v.Sessions[p.above].Started++
			}
			v.Sessions, p.above, p.depth = append(v.Sessions, one), len(v.Sessions), p.depth+1
		}
		for _, child := range slices.Backward(p.children) {
			if !seen[child] {
				stack, seen[child] = append(stack, place{child, p.depth, p.above}), true
			}
		}
	}
	for i, s := range slices.Backward(v.Sessions) { // those further down count, too
		for above := i - 1; above >= 0 && s.Depth > 0; above-- {
			if v.Sessions[above].Depth < s.Depth {
				v.Sessions[above].Started += s.Started
				v.Sessions[above].Responses += s.Responses
				break
			}
		}
	}
	return v
}

// unknown says what the graph lacks. The caller must not hold the lock of Core.
func (c *Service) unknown(lost int64) (out []string) {
	if lost > 0 {
		out = append(out, fmt.Sprintf("Some agent sessions may be missing, because gateways dropped %d session reports from full buffers. Each session is reported again with its next request.", lost))
	}
	var older []string
	c.View(func(s *state.State) {
		for name, p := range s.Points {
			if !slices.Contains(p.Features, correction.NeedsSessions) {
				older = append(older, name)
			}
		}
	})
	if slices.Sort(older); older != nil {
		out = append(out, "Agent sessions on "+strings.Join(older, ", ")+" are missing, because older versions of Andon do not report them. Upgrade those gateways.")
	}
	return out
}

// Warnings says what may be a mistake about the sessions of a correction, after Reach. The caller
// must not hold the lock of Core.
func (c *Service) Warnings(cor *correction.Correction) (out []api.Warning) {
	if len(cor.Scope.Sessions) == 0 {
		return nil
	}
	out = orgWarnings(cor)
	c.mu.Lock()
	lost := c.lost
	c.mu.Unlock()
	for _, what := range c.unknown(lost) {
		out = append(out, api.Warning{Code: "unreported_sessions", Field: "scope.sessions", Detail: what})
	}
	return out
}

// orgWarnings names the sessions of a correction that no org has, or that it reaches in more than one.
func orgWarnings(cor *correction.Correction) (out []api.Warning) {
	warn := func(code, detail string) {
		out = append(out, api.Warning{Code: code, Field: "scope.sessions", Detail: detail})
	}
	orgs := map[string][]string{}
	for _, s := range cor.Reached {
		orgs[s.ID] = append(orgs[s.ID], s.Org)
	}
	anyOrg := len(cor.Scope.Orgs)+len(cor.Scope.Keys) == 0 // a key belongs to one org
	for _, id := range cor.Scope.Sessions {
		switch in := slices.Sorted(slices.Values(orgs[id])); {
		case len(out) >= 5:
		case len(in) == 0 && anyOrg:
			warn("unknown_session", fmt.Sprintf("No gateway has reported the agent session %q. The correction will apply if any organization uses that ID later. To restrict only one organization, add --org NAME. To check the ID, run: andon callers sessions list", api.Short(id)))
		case len(in) == 0:
			warn("unknown_session", fmt.Sprintf("No gateway has reported the agent session %q. The correction will apply if that session appears later. To check the ID, run: andon callers sessions list", api.Short(id)))
		case len(in) > 1:
			warn("shared_session", fmt.Sprintf("%d organizations have an agent session named %q (%s), and the correction applies to all of them. %s", len(in), api.Short(id), strings.Join(in[:min(len(in), 5)], ", "), narrower(cor, id, in[0])))
		case anyOrg:
			warn("session_without_org", fmt.Sprintf("The correction names no organization, so it applies to every organization that uses the session ID %q, now or later. So far, only %s has used it. %s", api.Short(id), in[0], narrower(cor, id, in[0])))
		}
	}
	return out
}

// narrower says how a correction reaches a session in one org only: for a plain stop, with the whole command.
func narrower(cor *correction.Correction, id, org string) string {
	if org == "" { // callers without an org cannot be named
		return "To affect fewer callers, add --key ID."
	}
	plain := cor.Kind == correction.Stop && cor.Params.Level == "L3" && cor.Mode != correction.Shadow && cor.Except == nil
	if !plain || !reflect.DeepEqual(cor.Scope, correction.Scope{Sessions: []string{id}}) {
		return "Add --org " + org + " to restrict only that organization's session."
	}
	return "To stop the session only for " + org + ", run: " + words.Stop.With(slices.Concat(words.Flag("session", id), words.Flag("org", org), []string{"--preview"})...).Command()
}
