package console

import (
	"net/url"

	"andon/api"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops/kinds"
)

func newCaseAgentRow(a api.CaseAgent) agentRow {
	row := newAgentRow(*a.Session())
	row.Finding = a.Finding
	return row
}

// AgentRows returns the agent sessions that the case is about.
func (d *caseData) AgentRows() []agentRow { return slicesx.Map(d.Agents, newCaseAgentRow) }

// suggestForAgents returns the next step of an open case about agents. It returns nil if the reader cannot take it.
func (d *caseData) suggestForAgents() *nextStep {
	if d.Step == nil || d.Step.Who != "" {
		return nil
	}
	newest := d.Agents[0]
	step := &nextStep{Says: d.Step.Says}
	switch action := d.Step.Action; {
	case action.Is(words.Stop):
		step.Button = "Stop this agent"
		step.Path = newCaseAgentRow(newest).StopLink()
	case action.Is(words.CloseCase):
		step.Button = "Close the case"
		step.Path = kinds.TriageCase.Link(d.ID) + "?do=close#do-close"
	default:
		step.Button = "View agent sessions"
		step.Path = "/agents?" + url.Values{"org": {newest.Org}, "key": {newest.Key}}.Encode()
	}
	return step
}

// ClosingResult returns the result that the form for closing the case suggests.
func (d *caseData) ClosingResult() string {
	if len(d.Agents) > 0 && d.Agents[0].Stopped {
		return "true_positive"
	}
	return "false_positive"
}

// StopLink returns the address that confirms a stop of the item's agent, or "" if that is not its action.
func (t item) StopLink() string {
	if t.Agent == nil || !t.Yours || !t.Action.Is(words.Stop) {
		return ""
	}
	return newCaseAgentRow(*t.Agent).StopLink()
}
