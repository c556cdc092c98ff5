package sessions

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/lib/slicesx"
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

// dangerFor is how long a session needs attention after its client has received a dangerous tool call.
const dangerFor = time.Hour

func (n *node) view() api.Agent {
	v := api.Agent{ID: n.ID, Org: n.Org, Key: n.key, Model: n.model, First: n.first, Last: n.last}
	if m := n.match; m != nil {
		v.App = m.app
		v.LastMatch = m.last
		v.Patterns = slices.Clone(m.patterns)
		v.MatchedRules = slices.Clone(m.rules)
	}
	for _, p := range n.parents {
		if !n.knownAs(p) {
			v.Parents = append(v.Parents, p.ID)
		}
	}
	return v
}

// knownAs reports whether a parent is only the id of a subagent without that of its session.
func (n *node) knownAs(p *node) bool { return !p.called && strings.HasSuffix(n.ID, "/"+p.ID) }

// isRoot reports whether a node stands at the top of a tree. A derived session that never continued is no agent.
func (n *node) isRoot() bool {
	switch {
	case len(n.parents) > 0:
		return false
	case n.called || correction.IsDerivedSession(n.ID):
		return n.called
	}
	return slices.ContainsFunc(n.children, func(child *node) bool { return !child.knownAs(n) })
}

func (c *Service) listAgentSessions(cl *core.Call) (api.AgentList, error) {
	q := cl.Query()
	limit := q.Number("limit", 50)
	nodes := c.selectNodes(cl.Op, q.Get("org"), q.Get("key"), q.Get("dangerous") == "true")
	v := api.AgentList{Total: len(nodes)}
	c.mu.Lock()
	agents, counted := summarize(nodes[:min(len(nodes), limit)])
	v.Lost = c.lost
	c.mu.Unlock()
	v.Agents = agents
	v.Unknown = c.unknown(v.Lost)
	if q.Get("brief") != "true" {
		records, err := c.addActivity(cl.R.Context(), v.Agents, counted, timelineQuery{org: q.Get("org"), limit: 1})
		if err != nil {
			return api.AgentList{}, err
		}
		v.Missing = records.Missing
		v.Unknown = append(v.Unknown, counted.listGaps()...)
		if len(v.Agents) == 0 { // No gateway was asked, so Missing names none.
			v.Unknown = append(v.Unknown, c.warnOfDisconnected()...)
		}
		slices.SortStableFunc(v.Agents, func(a, b api.Agent) int { return b.Last.Compare(a.Last) })
	}
	c.addState(cl.Op, v.Agents)
	c.addCases(cl.Op, &v)
	return v, nil
}

// selectNodes returns the top-level sessions, or else the dangerous ones, newest first. org and key may be empty.
func (c *Service) selectNodes(op *state.Operator, org, key string, onlyDangerous bool) []*node {
	since := c.Cfg.Now().Add(-dangerFor)
	candidates := c.graph.nodes
	isWanted := (*node).isRoot
	if onlyDangerous {
		candidates = c.graph.matched
		isWanted = func(n *node) bool { return n.match.last.After(since) }
	}
	nodes := listNewestFirst(&c.mu, candidates, func(n *node) bool {
		return (org == "" || n.Org == org) && (key == "" || n.key == key) && isWanted(n)
	})
	if onlyDangerous {
		return c.dropStopped(op, nodes[:min(len(nodes), maxShown)])
	}
	return nodes
}

// listNewestFirst returns the wanted nodes of a map that lock guards. A stop of a session waits for that lock, so it is
// held for one node at a time, and never while sorting.
func listNewestFirst(lock sync.Locker, nodes map[correction.Session]*node, isWanted func(*node) bool) []*node {
	type datedNode struct {
		node *node
		last time.Time // a copy, because the node can change. Its Session cannot.
	}
	lock.Lock()
	count := len(nodes)
	lock.Unlock()
	found := make([]datedNode, 0, count)
	visitEach(lock, nodes, func(n *node) {
		if isWanted(n) {
			found = append(found, datedNode{n, n.last})
		}
	})
	slices.SortFunc(found, func(a, b datedNode) int {
		return cmp.Or(b.last.Compare(a.last), compareNames(a.node, b.node))
	})
	return slicesx.Map(found, func(x datedNode) *node { return x.node })
}

// dropStopped removes the sessions that are stopped.
func (c *Service) dropStopped(op *state.Operator, nodes []*node) (running []*node) {
	c.mu.Lock()
	views := slicesx.Map(nodes, (*node).view)
	c.mu.Unlock()
	c.addState(op, views)
	for i, n := range nodes {
		if !views[i].Stopped {
			running = append(running, n)
		}
	}
	return running
}

// summarize returns a row for each node, which counts all that is below it.
func summarize(nodes []*node) (agents []api.Agent, counted *rows) {
	agents = []api.Agent{}
	counted = &rows{}
	for row, n := range nodes { // first, so that one large tree cannot displace the other rows
		counted.add(n, row, n)
	}
	for row, n := range nodes {
		v := n.view()
		for _, d := range descendants([]*node{n}) {
			counted.add(d, row, n)
			if d.response {
				v.Responses++
			} else {
				v.Started++
			}
		}
		agents = append(agents, v)
	}
	return agents, counted
}

func (c *Service) getAgentSession(cl *core.Call) (api.AgentTree, error) {
	ctx := cl.R.Context()
	q := cl.Query()
	id := cl.R.PathValue("id")
	org := q.Get("org")
	v, counted := c.findTree(id, org)
	if len(v.Sessions) == 0 && (correction.IsDerivedSession(id) || c.Traffic.UsesClickHouse()) {
		if err := c.findRecorded(ctx, id, org); err != nil {
			return api.AgentTree{}, err
		}
		v, counted = c.findTree(id, org)
	}
	if len(v.Sessions) == 0 {
		return api.AgentTree{}, c.newNotFound(id)
	}
	timeline := timelineQuery{org: org, limit: q.Number("limit", 100), onlyMatched: q.Get("matched") == "true", fold: q.Get("fold") == "true"}
	records, err := c.addActivity(ctx, v.Sessions, counted, timeline)
	if err != nil {
		return api.AgentTree{}, err
	}
	v.Timeline = core.ConcealStoredIDs(cl.Op, records.Requests)
	v.TimelineTotal = records.Count
	v.Missing = records.Missing
	v.Unknown = append(v.Unknown, counted.listGaps()...)
	v.Recorded = len(c.ListRecording()) > 0 && c.mayReadTranscripts(cl.Op)
	c.addState(cl.Op, v.Sessions)
	c.addCases(cl.Op, &api.AgentList{Agents: v.Sessions[:min(len(v.Sessions), 1)]})
	return v, nil
}

// mayReadTranscripts reports whether an operator has a role that may read transcripts, or ask for approval to do so.
func (c *Service) mayReadTranscripts(op *state.Operator) bool {
	return op.MayCall(ops.ReadTranscript.Spec) == nil && core.Read(c.Core, func(s *state.State) bool {
		_, err := core.Require(s, op, authority.Question{Act: authority.Transcripts})
		return err == nil
	})
}

// findTree returns the sessions with an ID, and all that they started. org may be empty.
func (c *Service) findTree(id, org string) (api.AgentTree, *rows) {
	scope := correction.Scope{Sessions: []string{id}}
	if org != "" {
		scope.Orgs = []string{org}
	}
	c.mu.Lock()
	v, counted := tree(c.graph.named(&scope))
	lost := c.lost
	c.mu.Unlock()
	v.Unknown = c.unknown(lost)
	return v, counted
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
func tree(roots []*node) (v api.AgentTree, counted *rows) {
	type place struct {
		*node
		depth int
		row   int   // of the nearest listed session, which is the node itself once it is listed; -1: none
		top   *node // that session
	}
	counted = &rows{}
	var stack []place
	seen := map[*node]bool{}
	for _, n := range roots {
		stack = append(stack, place{node: n, row: -1})
		seen[n] = true
	}
	for len(stack) > 0 {
		p := stack[len(stack)-1]
		stack = stack[:len(stack)-1]
		switch {
		case p.response && p.row >= 0:
			v.Sessions[p.row].Responses++
		case len(v.Sessions) >= maxShown:
			v.More++
		default:
			one := p.view()
			one.Depth = p.depth
			if p.row >= 0 {
				v.Sessions[p.row].Started++
			}
			p = place{node: p.node, depth: p.depth + 1, row: len(v.Sessions), top: p.node}
			v.Sessions = append(v.Sessions, one)
		}
		if p.row >= 0 {
			counted.add(p.node, p.row, p.top)
		}
		for _, child := range slices.Backward(p.children) {
			if !seen[child] {
				stack = append(stack, place{child, p.depth, p.row, p.top})
				seen[child] = true
			}
		}
	}
	for row, s := range slices.Backward(v.Sessions) { // those further down count, too
		if above := findRowAbove(v.Sessions, row); above >= 0 {
			v.Sessions[above].Started += s.Started
			v.Sessions[above].Responses += s.Responses
		}
	}
	return v, counted
}

// unknown says what the graph lacks. The caller must not hold the lock of Core.
func (c *Service) unknown(lost int64) (out []string) {
	if lost > 0 {
		out = append(out, fmt.Sprintf("Some agent sessions may be missing, because gateways dropped %d session reports from full buffers. Each session is reported again with its next request.", lost))
	}
	return out
}

func (c *Service) warnOfDisconnected() []string {
	names := c.ListDisconnected()
	if len(names) == 0 {
		return nil
	}
	return []string{"Agent sessions may be missing, because these gateways are disconnected: " + words.Few(names, 5) + "."}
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

// FindNamesakes returns a finding for the sessions of a new correction that several organizations have.
func (c *Service) FindNamesakes(cor correction.Correction) []api.Warning {
	c.Reach(&cor)
	return slicesx.Filter(orgWarnings(&cor), func(w api.Warning) bool { return w.Code == api.MistakeSharedSession })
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
	for _, id := range cor.Scope.Sessions {
		switch in := slices.Sorted(slices.Values(orgs[id])); {
		case len(out) >= 5:
		case len(in) == 0:
			out = append(out, warnOfUnknown(cor, id))
		case len(in) > 1:
			warn(api.MistakeSharedSession, fmt.Sprintf("%d organizations have an agent session named %q (%s), so this correction covers all of them. %s", len(in), api.Short(id), strings.Join(slicesx.Map(in[:min(len(in), 5)], nameOrg), ", "), narrower(cor, id, cmp.Or(in...))))
		}
	}
	return out
}

func nameOrg(org string) string { return cmp.Or(org, "a caller without an organization") }

// narrower says how a correction reaches a session in one org only: for a plain stop, with the whole command.
func narrower(cor *correction.Correction, id, org string) string {
	if org == "" { // callers without an org cannot be named
		return "To affect fewer callers, add --user NAME, or --key ID if the caller has an API key."
	}
	if !isPlainStop(cor) || !reflect.DeepEqual(cor.Scope, correction.Scope{Sessions: []string{id}}) {
		return "Add --org " + org + " to restrict only that organization's session."
	}
	return "To stop the session only for " + org + ", run: " + words.Stop.With(slices.Concat(words.Flag("session", id), words.Flag("org", org), []string{"--preview"})...).Command()
}

// appliesToAnyOrg reports whether a correction names neither an organization nor an API key, which belongs to one.
func appliesToAnyOrg(cor *correction.Correction) bool {
	return len(cor.Scope.Orgs)+len(cor.Scope.Keys) == 0
}

// isPlainStop reports whether a correction is an enforced stop at the default level, without exceptions.
func isPlainStop(cor *correction.Correction) bool {
	return cor.Kind == correction.Stop && cor.Params.Level == "L3" && cor.Mode != correction.Shadow && cor.Except == nil
}
