package overview

import (
	"slices"
	"strconv"

	"andon/api"
	"andon/internal/control/monitoring/reports"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// cases returns the new cases, and the assessed ones whose problem is not over or whose model is not back in use.
func (m *maker) cases() (out []api.WaitingItem, err error) {
	fresh, err := read(m, ops.Call(ops.ListCases).With("status", "new").With("exercise", "false").With("order", "urgent"))
	if err != nil {
		return nil, err
	}
	assessed, err := read(m, ops.Call(ops.ListCases).With("status", "triaged").With("exercise", "false").With("limit", "500"))
	for _, k := range assessed.Cases {
		isStopped := k.Outage != nil && k.Outage.State == api.OutageStopped
		needsCorrection := k.Step != nil && k.Step.Action.Is(words.Block, words.Filter)
		if k.Problem.IsOngoing() || needsCorrection || k.Worse || k.Outage.IsFailing() || isStopped || k.Outage.IsBack() {
			out = append(out, m.newCaseItem(&k))
		}
	}
	for _, k := range fresh.Cases {
		out = append(out, m.newCaseItem(&k))
	}
	return out, err
}

// newCaseItem returns the item of a case, with the case's own headline, severity and action.
func (m *maker) newCaseItem(k *api.TriageCase) api.WaitingItem {
	item := api.WaitingItem{
		Kind:     problem.Case.Name,
		ID:       k.ID,
		Case:     k.ID,
		Title:    k.Title,
		Summary:  k.Title,
		Severity: string(k.Severity),
		Since:    k.OpenedAt,
		Step:     k.Step,
		Says:     words.Join(" ", "New", string(k.Severity), "case", k.ID) + ": " + quoteHeadline(k),
		Yours:    m.me.ID != "" && k.Owner == m.me.ID || k.Owner == "" && m.acts(),
	}
	if k.Step != nil {
		item.Action = k.Step.Action
	}
	item.Route = findCaseRoute(k.ID, item.Action)
	addCaseState(&item, k)
	isToldByOutageOrAgent := k.Problem.IsOver() && (k.Outage != nil || item.Agent != nil && item.Agent.Stopped)
	if k.Problem != nil && !isToldByOutageOrAgent {
		item.Details = words.Join(". ", item.Details, k.Problem.Says)
	}
	m.noteOutage(&item, k.Outage)
	if isHarming(k) {
		item.Late = true
		m.noteHarm(&item)
	}
	if d := k.Detection; d != nil && k.LookedAt.IsZero() {
		item.Due = d.Due
		item.Late = item.Late || d.Breached
		deadline := "The plan requires you to assess threat " + d.Threat + " within " + d.Within.String() + " of its first signal"
		item.Details = words.Join(". ", item.Details, deadline)
	}
	if k.Outage == nil {
		item.Effect = words.Join(". ", item.Says, item.Details)
	}
	return item
}

// quoteHeadline returns a case's headline, in quotes unless Andon has worded it.
func quoteHeadline(k *api.TriageCase) string {
	if k.Key != nil && k.Key.BuiltIn || reports.IsFormTitle(k.Title) {
		return k.Title
	}
	return strconv.Quote(k.Title)
}

// addCaseState adds what has become of a case since it was opened.
func addCaseState(item *api.WaitingItem, k *api.TriageCase) {
	switch {
	case k.Outage.IsFailing():
		item.Kind = problem.Outage.Name
		item.ID = k.Outage.Model
		item.Late = true
		item.Says = k.Outage.Says + " (case " + k.ID + ")"
		item.Details = k.Outage.Says
	case k.Outage != nil:
		item.Says = "Case " + k.ID + ": " + k.Outage.Says
		item.Details = k.Outage.Says
		item.Since = timex.Later(item.Since, k.Outage.BackAt) // The age belongs to the headline.
	case k.Worse && k.Status == incident.CaseTriaged:
		item.Late = true
		item.Says = "Case " + k.ID + " has received a more severe signal since it was assessed: " + quoteHeadline(k)
		item.Details = "The case has received a more severe signal since it was assessed"
	case k.Status == incident.CaseTriaged:
		item.Says = "Case " + k.ID + " is not over yet: " + quoteHeadline(k)
	}
	if len(k.Agents) == 0 || item.Action.Is(words.ListAgents) {
		return
	}
	item.Agent = &k.Agents[0]
	state := " is not stopped"
	if item.Agent.Stopped {
		state = " is stopped"
	}
	item.Details = words.Join(". ", item.Details, "Agent session "+words.QuoteInput(words.Shorten(item.Agent.ID, 40))+state)
}

// isHarming reports whether the harm of a case is probably still going on. Anyone can send a report, so what Andon has
// not seen itself counts only if it is severe.
func isHarming(k *api.TriageCase) bool {
	switch {
	case k.Outage != nil:
		return k.Outage.State == api.OutageFailing
	case k.MatchingRequests.IsHarming() && k.Step != nil && k.Step.Action.Is(words.Block, words.Filter):
		return true
	case k.Quiet, k.Problem.IsOver():
		return false
	case len(k.Agents) > 0:
		return slices.ContainsFunc(k.Agents, func(a api.CaseAgent) bool { return !a.Stopped })
	case k.Key != nil && k.Key.BuiltIn:
		return k.Severity.Worse(incident.Sev4)
	}
	return k.Severity.Worse(incident.Sev3)
}

// findCaseRoute returns the request that carries out a case's action, or else the one that assesses the case.
func findCaseRoute(id string, action *api.Action) string {
	switch {
	case action.Is(words.Lift):
		return ops.LiftCorrection.Spec.RequestLine(action.ID)
	case action.Is(words.OpenIncident):
		return ops.OpenIncident.Spec.RequestLine()
	case action.Is(words.Failover, words.Stop, words.Block, words.Filter):
		return ops.CreateCorrection.Spec.RequestLine()
	case action.Is(words.Rollback):
		return ops.CreateRollback.Spec.RequestLine()
	case action.Is(words.CloseCase):
		return ops.CloseCase.Spec.RequestLine(id)
	case action.Is(words.ListAgents):
		return ops.ListAgentSessions.Spec.RequestLine()
	}
	return ops.AssessCase.Spec.RequestLine(id)
}
