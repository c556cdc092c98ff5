package gateway

import (
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"andon/correction"
	"andon/internal/gateway/autonomy"
	"andon/internal/gateway/lineage"
)

// Caps count subagents wherever a stop follows them. Besides its own sessions, a call therefore counts in its family,
// and in each session above it that a cap names. Like a stop, these counts span the API keys of one organization.

// relation says how a count is related to a call.
type relation uint8

const (
	ofOwnSession   relation = iota
	ofFamily                // the topmost session with all its subagents
	ofNamedSession          // a session that a cap names, with its subagents
)

// familyFacts has what a call has said about its relatives.
type familyFacts struct {
	hasParent bool   // it names a parent, or the gateway remembers one
	teamName  string // the ID that the same agent has in unrelated sessions; see wires.Lineage
	ownName   uint64 // leads from the call's session ID to its own count, for any API key of its organization
}

// listRelatives appends the IDs of the call's sessions and their known ancestors. A stored response stands for the
// session in which its chain began.
func (se *sessionStage) listRelatives(c *call, ids []string) []string {
	for _, id := range c.req.Sessions {
		root := se.x.g.lineage.FindRoot(c.req.Org, id)
		isUnknownResponse := root == id && id == se.findPreviousResponse()
		if id != se.family.teamName && !isUnknownResponse && !slices.Contains(ids, root) {
			ids = append(ids, root)
		}
	}
	return ids
}

// findPreviousResponse returns the ID of the stored response that the call continues, or "".
func (se *sessionStage) findPreviousResponse() string {
	for _, id := range se.x.env.Session {
		if response, ok := strings.CutPrefix(id, "response:"); ok {
			return response
		}
	}
	return ""
}

// hashRelative hashes a session ID within the caller's organization, or within its API key if it has no organization.
// purpose keeps the different counts of one session apart.
func (se *sessionStage) hashRelative(c *call, purpose, id string) uint64 {
	var h xxhash.Digest
	h.ResetWithSeed(se.x.g.sessions.nameSeed)
	h.WriteString("relative\x00")
	h.WriteString(purpose)
	h.WriteString("\x00")
	h.WriteString(c.req.Org)
	h.WriteString("\x00")
	if c.req.Org == "" {
		h.WriteString(c.req.Key)
	}
	h.WriteString("\x00")
	h.WriteString(id)
	return max(h.Sum64(), 2)
}

// hashRecentRelative names a session with its subagents in the table of recent sessions, which counts by provider.
func (se *sessionStage) hashRecentRelative(c *call, id string) uint64 {
	return se.hashRelative(c, "recent", id) ^ xxhash.Sum64String(se.x.beforeFailover(c).model.Upstream)
}

// countRecentRelatives counts a call for each session above it, for caps that may come later.
func (se *sessionStage) countRecentRelatives(c *call, used autonomy.Use) {
	var space [lineage.MaxSessions]string
	for _, id := range se.listRelatives(c, space[:0]) {
		se.x.g.sessions.recent.Add(se.hashRecentRelative(c, id), se.names.at, used)
	}
}

// addRelatives adds the counts of the call's family and of the sessions that the rules name. It reports false if there
// is no memory for them.
func (se *sessionStage) addRelatives(c *call, jobs []work, rules []*correction.Rule, mono int64) ([]work, bool) {
	se.family.ownName = 0
	if len(c.req.Sessions) == 0 || se.x.probe != nil {
		return jobs, true
	}
	if se.own != "" {
		se.family.ownName = se.hashRelative(c, "own", se.own)
		se.x.g.autonomy.Tie(se.family.ownName, jobs[0].of, mono)
	}
	ids := se.listRelatives(c, nil)
	countsAgents := slices.ContainsFunc(rules, capsAgents)
	jobs, ok := se.addFamilies(c, jobs, ids, countsAgents, mono)
	if ok {
		jobs, ok = se.addNamedSessions(c, jobs, ids, rules, mono)
	}
	if ok && countsAgents && se.family.hasParent {
		// A parent's request that began before its first subagent is in no family yet.
		parents := slices.DeleteFunc(ids, func(id string) bool { return slices.Contains(se.claims, id) })
		jobs, ok = se.addAgentCounts(c, jobs, parents[:min(len(parents), mostSessions)], ofFamily, mono)
	}
	return jobs, ok
}

// addFamilies adds the families of the sessions with these IDs. A family begins with its first subagent.
func (se *sessionStage) addFamilies(c *call, jobs []work, ids []string, countsAgents bool, mono int64) ([]work, bool) {
	g := se.x.g
	var members []autonomy.Member
	if previous := se.findPreviousResponse(); previous != "" {
		members = append(members, autonomy.Member{Name: se.hashRelative(c, "family", previous)})
	}
	for _, id := range ids {
		members = append(members, autonomy.Member{Name: se.hashRelative(c, "family", id), Own: se.findOwnCount(c, id)})
	}
	families, ok := g.autonomy.JoinFamilies(members, se.family.hasParent && len(ids) > 1, mono)
	for _, f := range families {
		for _, id := range ids {
			g.sessions.recent.Raise(f.Of, se.hashRecentRelative(c, id), mono)
		}
		w := work{of: f.Of, relation: ofFamily, names: f.Names, agents: true}
		if f.HasNews || countsAgents { // The gateways count agents under the origin, so they have to agree on it.
			se.share(w, autonomy.Use{})
		}
		jobs = append(jobs, w)
	}
	return jobs, ok
}

// findOwnCount returns what a session has used by itself, preferably under the caller's API key, or nil.
func (se *sessionStage) findOwnCount(c *call, id string) *autonomy.Session {
	table := &se.x.g.autonomy
	if own := table.Get(se.claimHash(c, "", id)); own != nil {
		return own
	}
	return table.Get(se.hashRelative(c, "own", id))
}

// addNamedSessions adds the sessions that the rules name, and to which the call belongs.
func (se *sessionStage) addNamedSessions(c *call, jobs []work, ids []string, rules []*correction.Rule, mono int64) ([]work, bool) {
	g := se.x.g
	for _, r := range rules {
		named := r.Correction.Scope.Sessions
		for _, id := range named {
			// If the rule names one session, the call belongs to it, even if only the control plane knows how.
			belongs := len(named) == 1 || slices.Contains(ids, id) || slices.Contains(c.req.Sessions, id)
			if !belongs || slices.ContainsFunc(jobs, func(w work) bool { return w.named == id }) {
				continue
			}
			name := se.hashRelative(c, "named", id)
			session := g.autonomy.Find(name, mono)
			if session == nil {
				return nil, false
			}
			g.sessions.recent.Raise(session, se.hashRecentRelative(c, id), mono)
			jobs = append(jobs, work{of: session, relation: ofNamedSession, named: id, names: []uint64{name}, agents: true})
		}
	}
	return jobs, true
}

// setJudges tells each part of a call which clamps apply to its count.
func (se *sessionStage) setJudges(jobs []work) {
	if !slices.ContainsFunc(jobs, func(w work) bool { return w.relation != ofOwnSession }) {
		return
	}
	hasNamedCount := func(r *correction.Rule) bool {
		return slices.ContainsFunc(jobs, func(w work) bool { return w.isNamedBy(r) })
	}
	// The subagents of Claude Code and Codex also send the ID of their topmost session, and share its count.
	var widerIDs []string
	for _, id := range se.claims {
		if se.family.hasParent && id != se.own {
			widerIDs = append(widerIDs, strings.Clone(id))
		}
	}
	for i := range jobs {
		w := &jobs[i]
		w.judges = func(r *correction.Rule, clamp string) bool {
			switch {
			case clamp == autonomy.Parallel:
				return w.relation == ofOwnSession
			case w.relation == ofNamedSession:
				return w.isNamedBy(r)
			case !hasNamedCount(r):
				return true
			case w.relation == ofFamily:
				return false
			}
			isNamed := func(id string) bool { return slices.Contains(r.Correction.Scope.Sessions, id) }
			return len(widerIDs) == 0 || slices.ContainsFunc(widerIDs, isNamed)
		}
	}
}

func (w *work) isNamedBy(r *correction.Rule) bool {
	return w.relation == ofNamedSession && slices.Contains(r.Correction.Scope.Sessions, w.named)
}

// addResponseToFamilies lets a call that names only this stored response find the family on any gateway.
func (se *sessionStage) addResponseToFamilies(id string) {
	x := se.x
	if x.call.req.Features&correction.StoredConversations == 0 {
		return
	}
	for _, w := range slices.Backward(se.work) {
		if w.relation == ofFamily && !w.parallel {
			name := se.hashRelative(x.call, "family", id)
			x.g.autonomy.Tie(name, w.of, x.g.clock.Mono())
			se.share(w, autonomy.Use{}, name)
			return
		}
	}
}
