package alerts

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/domain/monitoring/triage"
	"andon/internal/lib/slicesx"
)

// This file brings chats and pagers into line with cases and incidents. A sweep of the state queues a check for each
// one that a destination knows differently. The message is chosen when it is sent, so it is never out of date.

// sweepPace is how often all problems are checked while the ledger does not grow.
const sweepPace = 5 * time.Second

// isPager reports whether the destination keeps pages open until Andon resolves them.
func (r *receiver) isPager() bool { return r.Kind == api.AlertPagerDuty }

// followsProblems reports whether the destination is told of states instead of every event.
func (r *receiver) followsProblems() bool { return r.isPager() || r.IsChat() }

// subject is a case or an incident that may need a message.
type subject struct {
	event string // alertevent.Case or alertevent.Incident
	id    string
	entry uint64 // The case's episode or the incident's state began with this entry. It is 0 if that is long past.
	at    time.Time
}

// sweepProblems queues a check of each case and incident that may need a message. What has happened since the last
// sweep takes its place among the ledger's news, and everything else goes to the end of the queue.
func (c *Service) sweepProblems(e *destination) {
	if e.sweptSize == e.read && time.Since(e.sweptAt) < sweepPace {
		return
	}
	e.sweptSize = e.read
	e.sweptAt = time.Now()
	maps.DeleteFunc(e.refusedChecks, func(_ string, at time.Time) bool { return time.Since(at) >= alertRest })
	for _, x := range core.Read(c.Core, e.listSubjects) {
		check := c.newCheck(e, x)
		place := slices.IndexFunc(e.queue, func(q queued) bool { return q.what.Data.Entry != nil && *q.what.Data.Entry >= check.seq })
		if place < 0 {
			place = len(e.queue)
		}
		if place >= Queue {
			e.unswept = check.seq
			return
		}
		if check.isRecent || c.needsCheck(e, check) {
			e.queue = slices.Insert(e.queue, place, check)
		}
	}
	e.unswept = e.read
	c.queueHeldReturns(e)
}

// listSubjects returns what a sweep looks at: recent changes in their order, then cases by severity, then incidents.
func (e *destination) listSubjects(s *state.State) (subjects []subject) {
	told := e.open.Problems
	problems := slices.Concat(listProblems(s), s.Triage().ListEndedSince(s.Book(), e.unswept))
	slices.SortStableFunc(problems, func(a, b triage.Problem) int { return cmp.Compare(a.Severity, b.Severity) })
	isListed := map[string]bool{}
	for _, p := range problems {
		isListed[p.Case] = true
		known := told[nameCaseKey(p.Case)]
		if known.Episodes[p.Case] != p.Episode || known.State != p.State || p.Incident != "" {
			subjects = append(subjects, subject{alertevent.Case, p.Case, p.BeganEntry, p.BeganAt})
		}
	}
	for _, id := range e.open.listOpenSubjects(s) {
		in := s.Book().Incident(id)
		switch {
		case in != nil:
			subjects = append(subjects, subject{alertevent.Incident, id, in.LastTransition.Seq, in.LastTransition.At})
		case told[nameIncidentKey(id)].State != "": // A restored backup lacks the incident.
			subjects = append(subjects, subject{event: alertevent.Incident, id: id})
		case !isListed[id]:
			subjects = append(subjects, subject{event: alertevent.Case, id: id})
		}
	}
	subjects = slices.DeleteFunc(subjects, func(x subject) bool { return x.entry >= e.read }) // Earlier news comes first.
	slices.SortStableFunc(subjects, func(a, b subject) int { return cmp.Compare(e.findPosition(a), e.findPosition(b)) })
	return subjects
}

// listOpenSubjects returns the IDs of the cases and incidents of which a destination may have heard, and of the
// incidents that need an alert.
func (o *openAlerts) listOpenSubjects(s *state.State) []string {
	ids := slices.Collect(maps.Values(o.Unconfirmed))
	for _, key := range slices.Concat(o.Keys, slices.Collect(maps.Keys(o.Problems))) {
		if id, isIncident := strings.CutPrefix(key, nameIncidentKey("")); isIncident {
			ids = append(ids, id)
		} else if caseID := o.Problems[key].Case; caseID != "" {
			ids = append(ids, caseID)
		}
	}
	for _, in := range s.Book().Unclosed() {
		if in.NeedsAlert() {
			ids = append(ids, in.ID)
		}
	}
	return slicesx.SortUnique(ids)
}

// findPosition returns where in the ledger the check of a subject belongs. The cursor must not go back, so that is
// the end unless the subject has changed since the last sweep.
func (e *destination) findPosition(x subject) uint64 {
	if x.entry > 0 && x.entry >= e.unswept {
		return x.entry
	}
	return e.read
}

// newCheck returns the item of a queue that stands for whatever the destination has yet to hear about a subject.
func (c *Service) newCheck(e *destination, x subject) queued {
	key := keyOf(&state.Alert{Event: x.event, Key: x.id}, 0)
	q := newMessage(nameType(x.event, false), c.Cfg.Now(), alertData{By: core.System, Key: key})
	q.event = x.event
	q.isCheck = true
	q.seq = e.findPosition(x)
	q.isRecent = q.seq < e.read
	if q.isRecent {
		q.what.Timestamp = x.at.UTC()
	}
	if x.event == alertevent.Case {
		q.caseID = x.id
	} else {
		q.incidentID = x.id
	}
	return *q
}

// needsCheck reports whether a check would send a message, and is neither queued already nor resting after a refusal.
func (c *Service) needsCheck(e *destination, check queued) bool {
	key := check.what.Data.Key
	return e.findCheck(key) == nil && e.refusedChecks[key].IsZero() && c.chooseMessage(e, check) != nil
}

// findCheck returns the first queued check with a key, or nil.
func (e *destination) findCheck(key string) *queued {
	return slicesx.FindPointer(e.queue, func(q *queued) bool { return q.isCheck && q.what.Data.Key == key })
}

// maxTriggerWait is the longest that triggers hold back the alert about a case, for example while the disk hangs.
const maxTriggerWait = 2 * time.Second

// awaitTriggers lets the triggers count a new case's signals first, because they may open an incident whose page
// replaces the case's. It reports whether it has waited, after which the queue has to be filled again.
func (c *Service) awaitTriggers(ctx context.Context, e *destination) bool {
	first := &e.queue[0]
	if !first.isRecent || first.caseID == "" || first.wasCounted {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, maxTriggerWait)
	defer cancel()
	c.AwaitTriggers(ctx)
	for i := range e.queue {
		e.queue[i].wasCounted = true
	}
	return true
}

// chooseMessage returns what a destination gets now for an item of its queue, or nil if it gets nothing.
func (c *Service) chooseMessage(e *destination, q queued) *queued {
	switch {
	case q.summary != nil:
		return c.describeSummary(e, q)
	case !e.followsProblems():
		return c.describeCase(e, q)
	case q.isCheck && q.event == alertevent.Incident:
		return c.reconcileIncident(e, q)
	case q.isCheck:
		return c.reconcileProblem(e, q)
	case e.isPager():
		return c.choosePagerEvent(e, q)
	}
	return c.chooseChatEvent(e, q)
}

// reconcileProblem returns the next message that brings a destination into line with the problem of a case. It returns
// nil if the destination is in line, and then forgets a problem that is over.
func (c *Service) reconcileProblem(e *destination, check queued) *queued {
	p := c.compareProblem(e, check.caseID)
	var message *queued
	if e.isPager() {
		message = c.reconcilePager(e, p, check)
	} else {
		message = c.reconcileChat(e, p, check)
	}
	if message == nil && len(e.queue) == 0 && p.canBeForgotten(e) {
		p.told = toldProblem{}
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
