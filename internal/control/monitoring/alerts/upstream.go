package alerts

import (
	"cmp"
	"slices"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/execution/failovers"
	"andon/internal/control/state"
	"andon/internal/domain/execution/commandline"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/domain/monitoring/outage"
	"andon/internal/domain/monitoring/triage"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/order"
)

// This file tells a chat or a pager of one upstream's outages as one problem, together with those of other accounts at
// its provider. A webhook gets every model's alerts.

// toldReturn is what a chat has heard about the return of an upstream's models.
type toldReturn struct {
	BackAt time.Time `json:"back_at"`       // It knows of all models that were back by this time.
	IsHeld bool      `json:"held,omitzero"` // A message waits for further models.
}

// findUpstreamOfCase returns the upstream whose outage a case is about. It returns "" for a problem of its own.
func findUpstreamOfCase(s *state.State, caseID string) string {
	record := s.FindOutageOfCase(caseID)
	k := s.Book().Case(caseID)
	if k == nil || record.Figures.Cause == order.CauseWithdrawn || triage.IsMarked(s.Book(), k) {
		return ""
	}
	return record.NameProblem()
}

// surveyUpstream returns the state of an upstream's models. The caller holds no lock.
func (c *Service) surveyUpstream(name string) *failovers.Upstream {
	return core.Read(c.Core, func(s *state.State) *failovers.Upstream { return c.Failovers.SurveyProvider(s, nil, name) })
}

// isCoveredByUpstream reports whether an earlier alert about an upstream also stands for the new episode of a case.
func (c *Service) isCoveredByUpstream(e *destination, p *comparison, k *caseProblem) bool {
	u := p.upstream
	if u == nil || p.told.State == "" {
		return false
	}
	switch {
	case p.isHelped(k):
		return true
	case !p.told.isLive(), k.Severity.Worse(p.told.Severity):
		return false
	case k.Began == triage.BeganWorse:
		return true // The upstream's alert already has this severity.
	case k.Episode > 1:
		return p.told.State == triage.ProblemOpen && k.Case != p.told.Case
	case slices.Contains(p.told.Models, k.model) && len(u.Moved) == p.told.Moved:
		return true // The earlier advice is still to be followed.
	}
	first := p.findCase(p.told.Case)
	isRecent := first != nil && k.BeganAt.Sub(first.BeganAt) < triage.SameProblemWindow
	return e.isPager() && isRecent && c.hasWorkingChat()
}

// hasModelLeftBehind reports whether a failover has left out a failing model with too few requests for its own case.
func (p *comparison) hasModelLeftBehind() bool {
	u := p.upstream
	if u == nil || len(u.Moved) == 0 || !p.told.isLive() {
		return false
	}
	isJustServed := func(k caseProblem) bool {
		return k.End == triage.EndServed && p.now.Sub(k.ChangedAt) < triage.SameProblemWindow
	}
	return slices.ContainsFunc(p.cases, isJustServed) && p.hasFailureWithoutCase()
}

// hasFailureWithoutCase reports whether a model of the upstream is failing with too few requests for its own case.
func (p *comparison) hasFailureWithoutCase() bool {
	return slices.ContainsFunc(p.upstream.Failing, func(model string) bool { return !p.upstream.FindOutage(model).IsOpen() })
}

// isHelped reports whether a failover covers the model of one of the upstream's cases, and the case has not relapsed.
func (p *comparison) isHelped(k *caseProblem) bool {
	return k.Episode == 1 && (slices.Contains(p.upstream.Moved, k.model) || slices.Contains(p.upstream.Rescued, k.model))
}

// hasUnhandledModel reports whether the problem includes a failing model about which nobody has done anything.
func (p *comparison) hasUnhandledModel() bool {
	if p.upstream == nil {
		return false
	}
	isUnhandled := func(k caseProblem) bool { return k.State == triage.ProblemOpen && !k.isSilent && !p.isHelped(&k) }
	return slices.ContainsFunc(p.cases, isUnhandled) || p.hasFailureWithoutCase()
}

// addUpstreamAdvice rewords the alert about an outage for all models of its upstream.
func (c *Service) addUpstreamAdvice(e *destination, p *comparison, q *queued) {
	if p.upstream == nil || q.isMarked {
		return
	}
	summary, _ := c.summarizeProblem(q.caseID)
	q.headline = e.chooseHeadline(&summary)
	isShared := len(p.upstream.ListAffected()) > 1 || len(p.upstream.ListModelsToMove()) > 1
	if isShared && summary.Step != nil && summary.Step.Action.Is(words.Failover) { // It names only what is configured.
		advice := words.EndSentence(words.Capital(summary.Step.Says)) // The command need not name the destinations.
		q.remark = words.Join("\n", q.remark, advice, "Next step: "+summary.Step.Action.Command())
	}
}

// hasWorkingChat reports whether a chat gets the alerts about cases.
func (c *Service) hasWorkingChat() bool {
	return slices.ContainsFunc(c.listDestinations(), func(e *destination) bool {
		return e.IsChat() && slices.Contains(e.Events, alertevent.Case) && c.viewEndpoint(e).State == Ready
	})
}

// IsRecoveryAnnounced reports whether any destination gets the alert that a provider is back. A pager does not, because
// that news must wake nobody. The caller holds the state's lock.
func (c *Service) IsRecoveryAnnounced(s *state.State) bool {
	return slices.ContainsFunc(c.listDestinations(), func(e *destination) bool {
		return !e.isPager() && slices.Contains(e.Events, alertevent.Case) && s.Alert.Off[e.Name] != e.digest
	})
}

// selectReturn reports whether a chat hears now that a model is back. It then hears that of all such models.
func (c *Service) selectReturn(e *destination, q *queued) bool {
	if q.isMarked || q.checked.Provider == "" {
		return true
	}
	u := c.surveyUpstream(q.checked.Provider)
	q.checked.Provider = u.Name // What the chat has heard is stored under this name, for all accounts together.
	told := e.open.Returns[u.Name]
	isKnown := func(found outage.Recovery) bool { return !found.At.After(told.BackAt) }
	switch {
	case q.wasHeld && slicesx.Count(u.Back, isKnown) == len(u.Back):
		e.open.recordReturn(u.Name, toldReturn{BackAt: told.BackAt})
		return false
	case !q.what.Timestamp.After(told.BackAt):
		return false
	case len(u.Back) == 0: // The failover has ended, or the provider has failed again.
		return true
	case u.AwaitsReturns(c.Cfg.Now()):
		e.open.recordReturn(u.Name, toldReturn{BackAt: told.BackAt, IsHeld: true})
		return false
	}
	for _, found := range u.Back {
		q.backAt = timex.Later(q.backAt, found.At)
	}
	if len(u.Moved) == 1 && !q.wasHeld {
		return true
	}
	knownCase := e.open.Problems[nameUpstreamProblem(u.Name)].Case
	for _, found := range u.Back { // The message belongs to a case, and preferably to the one that the chat knows.
		if found.Case != "" && (q.caseID == "" || found.Case == knownCase) {
			q.caseID = found.Case
			q.what.Data.Key = nameCaseKey(found.Case)
			q.what.Data.Link = c.Page(found.Case)
		}
	}
	summary, _ := c.SummarizeCase(q.caseID)
	q.what.Data.Severity = cmp.Or(summary.Severity, q.what.Data.Severity)
	q.isMarked = summary.Marked
	step := u.SuggestLift()
	q.headline = u.DescribeReturn()
	q.remark = words.Capital(step.Says) + ".\nNext step: " + step.Action.Command()
	q.linkLabel = triage.LabelAction(step.Action)
	return true
}

// nameCaseKey returns the key of the alerts about a case.
func nameCaseKey(caseID string) string {
	return keyOf(&state.Alert{Event: alertevent.Case, Key: caseID}, 0)
}

// nameUpstreamProblem returns the ID of the problem that an upstream's outages are.
func nameUpstreamProblem(upstream string) string { return "upstream:" + upstream }

// queueHeldReturns queues the messages about models that are back and need not wait for others any longer.
func (c *Service) queueHeldReturns(e *destination) {
	for name, told := range e.open.Returns {
		if told.IsHeld && len(e.queue) == 0 && !c.surveyUpstream(name).AwaitsReturns(c.Cfg.Now()) {
			q := newMessage(nameType(alertevent.Case, false), c.Cfg.Now(), alertData{Key: nameCaseKey(""), Link: c.Page("")})
			q.seq = e.read // The cursor must not go back.
			q.event = alertevent.Case
			q.checked = outage.Checked{Provider: name, IsBack: true}
			q.wasHeld = true
			e.queue = append(e.queue, *q)
		}
	}
}

// summarizeProblem is SummarizeCase for people, to whom the case of an outage stands for all models of its upstream.
func (c *Service) summarizeProblem(caseID string) (triage.Summary, bool) {
	summary, found := c.SummarizeCase(caseID)
	var model string
	var u *failovers.Upstream
	c.View(func(s *state.State) {
		if name := findUpstreamOfCase(s, caseID); name != "" {
			model = s.FindOutageOfCase(caseID).Model
			u = c.Failovers.SurveyProvider(s, nil, name)
		}
	})
	if u == nil || len(u.Outages) == 0 {
		return summary, found
	}
	if !u.FindOutage(model).IsOpen() { // The model has recovered before the others.
		next, _ := c.SummarizeCase(u.Outages[0].Case)
		if next.Marked || !next.Open {
			return summary, found
		}
		model = u.Outages[0].Model
		next.Open = summary.Open
		next.New = summary.New
		summary = next
	}
	if len(u.ListAffected()) > 1 {
		summary.Headline = u.DescribeFailure()
		if slices.ContainsFunc(u.Back, func(r outage.Recovery) bool { return r.Model == model }) {
			summary.Headline = u.DescribeReturn()
		}
		summary.AnonymousHeadline = summary.Headline // It names only configured models.
	}
	return summary, found
}

// readUpstreamFailover returns the failover of an upstream that a case recommends, if it does.
func readUpstreamFailover(summary *triage.Summary) (commandline.UpstreamFailover, bool) {
	if summary.Marked || summary.Step == nil {
		return commandline.UpstreamFailover{}, false
	}
	return commandline.ReadUpstreamFailover(summary.Step.Action)
}
