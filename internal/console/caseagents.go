package console

import (
	"andon/api"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

func newCaseAgentRow(a api.CaseAgent) agentRow {
	row := newAgentRow(*a.Session())
	row.Finding = a.Finding
	return row
}

// AgentRows returns the agent sessions that the case is about.
func (d *caseData) AgentRows() []agentRow { return slicesx.Map(d.Agents, newCaseAgentRow) }

// ClosingResult returns the result that the form for closing the case preselects.
func (d *caseData) ClosingResult() string {
	if d.Step != nil && d.Step.Action.Is(words.CloseCase) && d.Step.Action.Has("result") {
		return d.Step.Action.Get("result")
	}
	return "false_positive"
}
