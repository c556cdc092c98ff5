package casework

import (
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/defaultcase"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// shownAgentSignals is how many of a shared case's newest signals in the ledger name its sessions.
const shownAgentSignals = 10

// listAgents returns the agent sessions that a case is about, newest first. Only the signal log has their IDs, so the
// list lacks those that were erased or have expired. The caller holds no lock.
func (c *Service) listAgents(op *state.Operator, caseID string) (agents []api.CaseAgent, isShared bool) {
	return c.listLatestAgents(op, caseID, shownAgentSignals)
}

// listLatestAgents is listAgents for a number of signals. If op is nil, Andon itself reads, and needs no findings.
func (c *Service) listLatestAgents(op *state.Operator, caseID string, limit int) (agents []api.CaseAgent, isShared bool) {
	var originals []string
	showsFinding := map[string]bool{} // by the ID of the original signal
	c.View(func(s *state.State) {
		b := s.Book()
		k := b.Case(caseID)
		if op != nil && !b.SeesCase(s.ReaderOf(op), k) || !defaultcase.IsAgentGroup(k.Key.Group) {
			return
		}
		isShared = defaultcase.IsSharedGroup(k.Key.Group)
		for _, id := range slices.Backward(k.Signals) {
			x := b.Signal(id)
			if len(originals) < limit && defaultcase.IsCopy(x.By, x.Dedup) && x.Group == k.Key.Group {
				originals = append(originals, x.Dedup)
				showsFinding[x.Dedup] = isShared && op != nil && b.SeesSignal(s.ReaderOf(op), x)
			}
		}
	})
	for _, id := range originals {
		about, err := c.Inbox.store.FindSubject(id)
		if err != nil && c.Complaints.First("session of a case") {
			c.Log.Warn("cannot read which agent session a case is about", "case", caseID, "error", err)
		}
		if len(about.Sessions) == 0 {
			continue
		}
		agent := api.CaseAgent{ID: about.Sessions[0], Org: pickOnly(about.Orgs), Key: pickOnly(about.Keys)}
		if op != nil && op.MayCall(ops.ListRequests.Spec) == nil {
			agent.User = pickOnly(about.Users)
		}
		if showsFinding[id] {
			agent.Finding = defaultcase.DescribeFinding(about.Type, about.Data)
		}
		agents = append(agents, agent)
		if !isShared {
			break
		}
	}
	if agents == nil {
		return nil, isShared
	}
	return c.Sessions.DescribeForCase(op, agents), isShared
}

// addAgents adds the sessions of a case about agents, and reports whether several share it. The caller holds no lock.
func (c *Service) addAgents(op *state.Operator, v *api.TriageCase) (isShared bool) {
	if v.Key == nil || !defaultcase.IsAgentGroup(v.Key.Group) {
		return false
	}
	v.Agents, isShared = c.listAgents(op, v.ID)
	isAloneSoFar := len(v.Agents) == 1 && v.Count <= shownAgentSignals
	return isShared && !isAloneSoFar
}

// suggestForAgents returns the next step of an open case.
func suggestForAgents(s *state.State, caseID string, agents []api.CaseAgent, isShared bool) (next api.Step) {
	newest := &agents[0]
	observing, allObserve := s.CountObserving()
	switch {
	case isShared:
		next.Says = "several agent sessions share this case, so review them and stop those that should not continue"
		next.Action = words.ListAgents.With()
		if newest.Key != "" {
			next.Action = words.ListAgents.New().Select("key", newest.Key)
		} else if newest.Org != "" {
			next.Action = words.ListAgents.New().Select("org", newest.Org)
		}
	case newest.Stopped:
		next.Says = "the agent is stopped, so close the case once you have checked what it did"
		if observing > 0 {
			next.Says = "gateways in observe mode do not enforce the stop, so check that the agent has ended before you close the case"
		}
		next.Action = words.CloseCase.On(caseID).Operand("result", "true_positive")
	default:
		next.Says = "if the agent should not continue, stop it"
		if allObserve {
			next.Says = "if the agent should not continue, end it where it runs, because a stop has no effect in observe mode"
		}
		next.Action = newest.Session().StopAction()
	}
	return next
}

// findAgentStop returns the ID of the newest stop that names a stopped agent's session. It returns "" if a wider
// correction has stopped the agent.
func findAgentStop(s *state.State, agent *api.CaseAgent) (id string) {
	covers := func(values []string, value string) bool { return len(values) == 0 || slices.Contains(values, value) }
	for _, r := range s.Unended {
		isOwn := slices.Contains(r.Scope.Sessions, agent.ID) && covers(r.Scope.Orgs, agent.Org) && covers(r.Scope.Keys, agent.Key)
		if r.Kind == correction.Stop && isOwn && state.Number(r.ID, "c-") > state.Number(id, "c-") {
			id = r.ID
		}
	}
	return id
}
