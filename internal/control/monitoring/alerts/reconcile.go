package alerts

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/go-json-experiment/json"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/triage"
	"andon/internal/lib/slicesx"
	"andon/ledger"
)

// This file brings chats and pagers into line with the problems. Their queues hold no message about a case's state,
// but only a request to check it. The message is chosen when it is sent, so it is never out of date.

// sweepPace is how often all problems are checked while the ledger does not grow.
const sweepPace = 5 * time.Second

// isPager reports whether the destination keeps pages open until Andon resolves them.
func (r *receiver) isPager() bool { return r.Kind == api.AlertPagerDuty }

// followsProblems reports whether the destination is told of states instead of every event.
func (r *receiver) followsProblems() bool { return r.isPager() || r.IsChat() }

// followsCases reports whether the destination has subscribed to cases.
func (r *receiver) followsCases() bool { return slices.Contains(r.Events, alertevent.Case) }

// replaceStateAlerts removes those of an entry's alerts that only repeat a case's state. An alert that begins an
// episode becomes a check, so that it keeps its place among the other alerts.
func (e *destination) replaceStateAlerts(x *ledger.Entry, all []queued) (kept []queued) {
	if !e.followsProblems() {
		return all
	}
	for _, q := range all {
		isAboutCase := q.caseID != "" && (q.event == alertevent.Case || e.isPager())
		switch {
		case isAboutCase && q.what.Data.Over:
			continue
		case isAboutCase && q.event == alertevent.Case:
			q.isCheck = !q.isUpdate && !hasReason(x, triage.WhyReminder, triage.WhyOverdue)
		case q.event == alertevent.Incident && e.followsCases() && beginsEpisode(x):
			continue
		}
		kept = append(kept, q)
	}
	return kept
}

// isFromLedger reports whether a check replaces the alert with which an episode began.
func (q *queued) isFromLedger() bool { return q.what.Data.Entry != nil && !q.onlyGrowth }

// beginsEpisode reports whether an entry's alert about an incident says that one of its cases is worse or has recurred.
func beginsEpisode(x *ledger.Entry) bool {
	return x.Type == new(incident.SignalReceived).Type() || x.Type == new(incident.SignalRepeated).Type() || hasReason(x, triage.WhyAgain)
}

// hasReason reports whether an entry records an alert about a case for one of some reasons.
func hasReason(x *ledger.Entry, reasons ...string) bool {
	var told triage.Told
	return x.Type == told.Kind() && json.Unmarshal(x.Body, &told) == nil && slicesx.Overlap(told.Why, reasons)
}

// sweepProblems queues a check of each problem that the destination knows differently, and forgets those that are over.
func (c *Service) sweepProblems(e *destination) {
	if e.sweptSize == e.read && time.Since(e.sweptAt) < sweepPace {
		return
	}
	ids, isCurrent := c.listCasesToCheck(e)
	if !isCurrent {
		return
	}
	e.sweptSize = e.read
	e.sweptAt = time.Now()
	maps.DeleteFunc(e.refusedChecks, func(_ string, at time.Time) bool { return time.Since(at) >= alertRest })
	for _, id := range ids {
		if len(e.queue) >= Queue {
			return
		}
		isQueued := slices.ContainsFunc(e.queue, func(q queued) bool { return q.isCheck && q.caseID == id })
		if isQueued || !e.refusedChecks[id].IsZero() {
			continue
		}
		check := c.newCaseAlert(e, id)
		check.isCheck = true
		p := c.compareProblem(e, id)
		if c.reconcileProblem(e, p, check) != nil {
			e.queue = append(e.queue, check)
		} else if len(e.queue) == 0 && p.canBeForgotten(e) {
			e.open.recordProblem(p.id, toldProblem{})
		}
	}
	c.queueHeldReturns(e)
}

// listCasesToCheck returns the cases that may need a message, the most severe first. isCurrent is false if the
// destination has not read the whole ledger, whose alerts come first.
func (c *Service) listCasesToCheck(e *destination) (ids []string, isCurrent bool) {
	var live []triage.Problem
	c.View(func(s *state.State) {
		isCurrent = e.read >= s.Size
		live = listProblems(s)
	})
	slices.SortStableFunc(live, func(a, b triage.Problem) int { return cmp.Compare(a.Severity, b.Severity) })
	isLive := map[string]bool{}
	for _, p := range live {
		isLive[p.Case] = true
		told := e.open.Problems[nameCaseKey(p.Case)]
		if told.Episodes[p.Case] != p.Episode || told.State != p.State || told.Incident != p.Incident {
			ids = append(ids, p.Case)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(e.open.Problems)) {
		if caseID := e.open.Problems[id].Case; caseID != "" && !isLive[caseID] {
			ids = append(ids, caseID)
		}
	}
	return slices.AppendSeq(ids, maps.Values(e.open.Unconfirmed)), isCurrent
}

// newCaseAlert returns an alert about a case that comes from no ledger entry.
func (c *Service) newCaseAlert(e *destination, caseID string) queued {
	q := newMessage(nameType(alertevent.Case, false), c.Cfg.Now(), alertData{By: core.System, Key: nameCaseKey(caseID)})
	q.seq = e.read // The cursor must not go back.
	q.event = alertevent.Case
	q.caseID = caseID
	return *q
}

// chooseMessage returns what a destination gets now for an item of its queue, or nil if it gets nothing.
func (c *Service) chooseMessage(e *destination, q queued) *queued {
	switch {
	case q.summary != nil:
		return c.describeSummary(e, q)
	case !e.followsProblems():
		return c.describeCase(e, q)
	case q.isCheck:
		return c.reconcileProblem(e, c.compareProblem(e, q.caseID), q)
	case e.isPager():
		return c.choosePagerEvent(e, q)
	}
	return c.chooseChatEvent(e, q)
}

// reconcileProblem returns the next message that brings a destination into line with a problem, or nil if it is in line.
func (c *Service) reconcileProblem(e *destination, p *comparison, check queued) *queued {
	var message *queued
	switch {
	case e.isPager():
		message = c.reconcilePager(e, p, check)
	case e.followsCases():
		message = c.reconcileChat(e, p, check)
	}
	return e.attachProblem(message, p.id, p.told)
}

// attachProblem arranges that told is recorded once the destination has accepted a message, or at once if that is nil.
func (e *destination) attachProblem(message *queued, id string, told toldProblem) *queued {
	if message == nil {
		e.open.recordProblem(id, told)
		return nil
	}
	message.problemID = id
	message.told = told
	return message
}
