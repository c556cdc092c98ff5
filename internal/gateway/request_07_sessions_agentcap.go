package gateway

import (
	"cmp"
	"strconv"

	"andon/correction"
	"andon/internal/gateway/autonomy"
)

// The clamp session_agents counts the requests of one session and its subagents that run at the same time.

func capsAgents(r *correction.Rule) bool {
	_, isCapped := r.Correction.Params.Clamp[autonomy.Agents]
	return isCapped
}

// countAgents chooses where a call counts under session_agents. It reports false if there is no memory for that.
//
// A session ID that the caller sends gets a count of its own, because the sessions in jobs are also joined by their
// first message, which many sessions of one application have in common.
func (se *sessionStage) countAgents(c *call, jobs []work, mono int64) ([]work, bool) {
	if len(se.claims) == 0 {
		for i := range jobs {
			jobs[i].agents = !jobs[i].parallel
		}
		return jobs, true
	}
	return se.addAgentCounts(c, jobs, se.claims, ofOwnSession, mono)
}

// addAgentCounts adds a count of the caller's running calls for each session ID.
func (se *sessionStage) addAgentCounts(c *call, jobs []work, ids []string, related relation, mono int64) ([]work, bool) {
	caller := "agents " + strconv.FormatUint(se.callerHash(c), 16)
	for _, id := range ids {
		claim := se.claimHash(c, caller, id)
		session := se.x.g.autonomy.Find(claim, mono)
		if session == nil {
			return nil, false
		}
		jobs = append(jobs, work{of: session, parallel: true, agents: true, claim: claim, relation: related})
	}
	return jobs, true
}

// nameAgentSlot returns the hash under which all gateways count a part of a call under session_agents, or 0 if other
// calls cannot belong to it yet.
func (se *sessionStage) nameAgentSlot(w work) uint64 {
	switch {
	case !w.agents:
		return 0
	case w.claim != 0:
		return w.claim
	case w.relation != ofOwnSession:
		return w.names[0]
	case len(se.x.env.Session) > 0:
		return cmp.Or(w.of.Origin(), se.names.list()[0])
	case se.names.begins:
		return 0
	}
	return se.names.last()
}
