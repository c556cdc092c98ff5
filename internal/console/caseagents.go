package console

import (
	"slices"

	"andon/api"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/order"
)

func newCaseAgentRow(a api.CaseAgent) agentRow {
	row := newAgentRow(*a.Session())
	row.Finding = a.Finding
	return row
}

// AgentRows returns the agent sessions that the case is about.
func (d *caseData) AgentRows() []agentRow { return slicesx.Map(d.Agents, newCaseAgentRow) }

// readHeldCalls reads the tool calls of the case's agents that wait for a decision. A gateway keeps the arguments of
// those in memory, so the page can show them without transcripts. The page also works without them.
func (d *caseData) readHeldCalls(v *visit) {
	if len(d.Agents) == 0 {
		return
	}
	list, err := v.fetchHolds()
	if err != nil {
		return
	}
	held := slicesx.Filter(list.Holds, func(h order.Hold) bool {
		isSender := func(a api.CaseAgent) bool { return a.ID == h.Session && a.Org == h.Org }
		return h.Tool != "" && !h.Paused && slices.ContainsFunc(d.Agents, isSender)
	})
	d.Held = v.newHeldRows(held[:min(len(held), heldOnApprovals)], incidentForm{})
}

// ClosingResult returns the result that the form for closing the case preselects, if Andon recommends one.
func (d *caseData) ClosingResult() string {
	if d.Step != nil && d.Step.Action.Is(words.CloseCase) && d.Step.Action.Has("result") {
		return d.Step.Action.Get("result")
	}
	return ""
}
