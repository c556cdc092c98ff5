package alerts

import (
	"cmp"
	"context"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/execution/commandline"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/domain/monitoring/outage"
	"andon/internal/domain/monitoring/triage"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/ledger"
	"andon/order"
)

// This file tells a chat or a pager of one upstream's outages as one problem. A webhook gets every model's alerts.

// toldUpstream is what one destination has heard about an upstream. It is stored with the open alerts.
type toldUpstream struct {
	At     time.Time `json:"at"`     // when it heard of the latest failure; zero once the problem is over
	Keys   []string  `json:"keys"`   // of those alerts
	Case   string    `json:"case"`   // of the latest one
	Models []string  `json:"models"` // those that its advice covered
	Moved  int       `json:"moved"`  // how many models had a failover then

	BackAt time.Time   `json:"back_at"` // It knows of all models that were back by this time.
	Held   []heldAlert `json:"held"`
}

// heldAlert is an end or a return that waits for other models.
type heldAlert struct {
	Entry    uint64 `json:"entry"`
	Key      string `json:"key"`
	IsReturn bool   `json:"return"`
}

// findTold returns what a destination has heard about an upstream, which may be nothing.
func (o *openAlerts) findTold(upstream string) *toldUpstream {
	if o.Upstreams == nil {
		o.Upstreams = map[string]*toldUpstream{}
	}
	if o.Upstreams[upstream] == nil {
		o.Upstreams[upstream] = new(toldUpstream)
	}
	return o.Upstreams[upstream]
}

// findUpstream returns the failing model that an alert is about, with its upstream. That is nil for any other alert.
func (c *Service) findUpstream(q *queued) (model string, u *fleet.Upstream) {
	c.View(func(s *state.State) {
		record := s.FindOutageOfCase(q.caseID)
		model = record.Model
		name := record.Provider
		switch {
		case q.isMarked, record.Figures.Cause == order.CauseWithdrawn:
			return
		case q.checked.Model != "":
			model = q.checked.Model
			name = q.checked.Provider
		case q.event == alertevent.Failover && q.what.Data.Cause == order.CauseFailing:
			model = q.what.Data.Model
			name = c.fleet.ModelNamesLocked().Models[model].Upstream
		}
		if name != "" {
			u = c.fleet.SurveyUpstream(s, nil, name)
		}
	})
	return model, u
}

// selectAlert reports whether a destination gets an alert now. It may reword the alert for all models of an upstream,
// or hold it for releaseHeld.
func (c *Service) selectAlert(e *destination, q *queued) bool {
	if e.Kind == api.AlertWebhook {
		return true
	}
	if q.checked.Model != "" && !e.IsChat() { // The fallback serves the callers, so a test's result wakes nobody.
		return false
	}
	model, u := c.findUpstream(q)
	q.upstream = u
	switch {
	case u == nil:
		return c.wants(e, q)
	case q.checked.IsBack:
		return c.selectReturn(e, q)
	case q.what.Data.Over && (!q.isHandled || isPartlyMoved(e, u)) && e.open.has(q.what.Data.Key) && c.standsForFailure(e, u):
		c.holdAlert(e, q)
		return false
	case q.what.Data.Over && q.caseID != "" && len(u.Outages) == 0 && len(e.open.findTold(u.Name).Models) > 1:
		q.headline = "Resolved: the outage of provider " + u.Name + " is over"
		return c.wants(e, q)
	case q.what.Data.Over, q.isUpdate:
		return c.wants(e, q)
	}
	return c.selectFailure(e, q, model)
}

// selectFailure reports whether an alert about a failing model tells a destination anything new.
func (c *Service) selectFailure(e *destination, q *queued, model string) bool {
	u := q.upstream
	if q.caseID != "" {
		summary, _ := c.summarizeProblem(q.caseID)
		q.headline = e.chooseHeadline(&summary)
		isShared := len(u.ListAffected()) > 1 || len(u.ListModelsToMove()) > 1
		if isShared && summary.Step != nil && summary.Step.Action.Is(words.Failover) { // It names only what is configured.
			q.remark = words.Join("\n", q.remark, "Next step: "+summary.Step.Action.Command())
		}
	}
	told := e.open.findTold(u.Name)
	isFirst := q.what.Timestamp.Sub(told.At) >= triage.SameProblemWindow
	if isFirst || q.event == alertevent.Page || slices.Contains(told.Keys, q.what.Data.Key) { // Rosters group their own pages.
		return c.wants(e, q)
	}
	isHelped := q.event == alertevent.Failover || slices.Contains(u.Moved, model) || slices.Contains(u.Rescued, model)
	isCovered := slices.Contains(told.Models, model) && len(u.Moved) == told.Moved // The earlier advice is still to be followed.
	if isHelped || isCovered {
		return false
	}
	return e.IsChat() || !c.hasWorkingChat()
}

// hasWorkingChat reports whether a chat gets the alerts about cases.
func (c *Service) hasWorkingChat() bool {
	return slices.ContainsFunc(c.listDestinations(), func(e *destination) bool {
		return e.IsChat() && slices.Contains(e.Events, alertevent.Case) && c.viewEndpoint(e).State == Ready
	})
}

// selectReturn reports whether a chat hears now that a model is back. It then hears that of all such models.
func (c *Service) selectReturn(e *destination, q *queued) bool {
	u := q.upstream
	told := e.open.findTold(u.Name)
	switch {
	case !q.what.Timestamp.After(told.BackAt):
		return false
	case len(u.Back) == 0: // The failover has ended, or the provider has failed again.
		return !q.wasHeld
	case u.AwaitsReturns(c.Cfg.Now()):
		c.holdAlert(e, q)
		return false
	case len(u.Moved) == 1:
		return true
	}
	for _, found := range u.Back { // The message belongs to a case, and preferably to the one that the chat knows.
		if found.Case != "" && (q.caseID == "" || found.Case == told.Case) {
			q.caseID = found.Case
			q.canEnd = true
			q.what.Data.Key = nameCaseKey(found.Case)
			q.what.Data.Link = c.Page(found.Case)
		}
	}
	summary, _ := c.SummarizeCase(q.caseID)
	q.what.Data.Severity = cmp.Or(summary.Severity, q.what.Data.Severity)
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

// standsForFailure reports whether an open alert also stands for a model that still fails, because that model
// has no open alert of its own.
func (c *Service) standsForFailure(e *destination, u *fleet.Upstream) bool {
	lacksCase := func(model string) bool { return !u.FindOutage(model).IsOpen() }
	if isPartlyMoved(e, u) && slices.ContainsFunc(u.Failing, lacksCase) {
		return true
	}
	return slices.ContainsFunc(u.Outages, func(record outage.Record) bool {
		getsRequests := slices.Contains(slices.Concat(u.Failing, u.Rescued, u.Served), record.Model)
		isDismissed := record.Case != "" && core.Read(c.Core, func(s *state.State) bool { return !s.Book().Case(record.Case).IsOpen() })
		return getsRequests && !isDismissed && !e.open.has(nameCaseKey(record.Case))
	})
}

// isPartlyMoved reports whether a page must stay open although someone has failed over, because callers of another
// model still get errors. That model will not page again.
func isPartlyMoved(e *destination, u *fleet.Upstream) bool {
	return !e.IsChat() && len(u.Moved) > 0 && len(u.Failing) > 0
}

// holdAlert stores an alert until releaseHeld queues it again.
func (c *Service) holdAlert(e *destination, q *queued) {
	told := e.open.findTold(q.upstream.Name)
	told.Held = slicesx.AppendUnique(told.Held, heldAlert{Entry: *q.what.Data.Entry, Key: q.what.Data.Key, IsReturn: q.checked.IsBack})
	c.saveOpenAlerts(e)
}

// recordUpstream notes what an accepted alert has told a destination about its upstream.
func (o *openAlerts) recordUpstream(q *queued) {
	u := q.upstream
	if u == nil || q.what.Data.Over {
		return
	}
	told := o.findTold(u.Name)
	if q.checked.IsBack {
		for _, found := range u.Back {
			told.BackAt = timex.Later(told.BackAt, found.At)
		}
	}
	if q.isUpdate {
		return
	}
	key := q.what.Data.Key
	told.At = q.what.Timestamp
	told.Keys = slicesx.AppendUnique(told.Keys, key)
	told.Held = slices.DeleteFunc(told.Held, func(h heldAlert) bool { return h.Key == key && !h.IsReturn }) // It has relapsed.
	if q.caseID != "" {
		told.Case = q.caseID
		told.Models = u.ListModelsToMove()
		told.Moved = len(u.Moved)
	}
}

// releaseHeld queues one held alert that need not wait any longer, and forgets the problems that are over. The queue
// must be empty.
func (c *Service) releaseHeld(ctx context.Context, e *destination) error {
	for name, told := range e.open.Upstreams {
		if told.At.IsZero() && len(told.Held) == 0 {
			continue
		}
		c.saveCursor(e) // After a crash, the alerts that were left out must not look new.
		u := core.Read(c.Core, func(s *state.State) *fleet.Upstream { return c.fleet.SurveyUpstream(s, nil, name) })
		for i, held := range told.Held {
			if held.IsReturn && u.AwaitsReturns(c.Cfg.Now()) || !held.IsReturn && c.standsForFailure(e, u) {
				continue
			}
			if err := c.requeue(ctx, e, held); err != nil {
				return err
			}
			told.Held = slices.Delete(told.Held, i, i+1) // The file keeps it until the destination has accepted it.
			return nil
		}
		if len(told.Held) == 0 && len(u.Outages) == 0 && !slices.ContainsFunc(told.Keys, e.open.has) {
			*told = toldUpstream{BackAt: told.BackAt}
			c.saveOpenAlerts(e)
		}
	}
	return nil
}

// requeue reads a held alert from the audit log again.
func (c *Service) requeue(ctx context.Context, e *destination, held heldAlert) error {
	if held.Entry >= e.read { // A restored backup lacks the entry.
		return nil
	}
	var entry ledger.Entry
	err := c.Cfg.Log.Read(ctx, held.Entry, held.Entry+1, func(x ledger.Entry) error {
		entry = x
		return nil
	})
	if err != nil {
		return err
	}
	all, err := c.listEntryAlerts(ctx, &entry, e)
	for _, q := range all {
		if q.what.Data.Key == held.Key {
			q.seq = e.read // The cursor must not go back.
			q.wasHeld = true
			e.queue = append(e.queue, q)
		}
	}
	return err
}

// summarizeProblem is SummarizeCase for people, to whom the case of an outage stands for all models of its upstream.
func (c *Service) summarizeProblem(caseID string) (triage.Summary, bool) {
	summary, found := c.SummarizeCase(caseID)
	model, u := c.findUpstream(&queued{caseID: caseID, isMarked: summary.Marked})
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
