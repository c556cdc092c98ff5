package alerts

import (
	"context"
	"slices"
	"strings"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/domain/monitoring/triage"
)

// This file finds the open alerts that a new or re-enabled chat or pager has missed, such as approval requests. It
// reads the ledger backward, a chunk at a time, so new alerts do not wait. Cases and incidents need no search: see
// sweepProblems.

// backlog is the progress of that search. It starts again after a restart.
type backlog struct {
	unread uint64          // the entries before this one are still to be read
	seen   map[string]bool // the subjects whose latest alert has been read
}

// noteAlert reports whether an alert is the first that the search has seen about its subject.
func (b *backlog) noteAlert(q *queued) bool {
	subject := q.what.Data.Key
	if q.event == alertevent.Page {
		subject = q.caseID
	}
	if !q.canEnd || b.seen[subject] {
		return false
	}
	b.seen[subject] = true
	return true
}

// catchUp queues the missed alerts of one chunk of the ledger. The queue must be empty.
func (c *Service) catchUp(ctx context.Context, e *destination) error {
	if e.backlog.unread == 0 {
		e.backlog = nil
		e.open.IsBehind = false
		e.open.hasChanged = true
		return nil
	}
	from := e.backlog.unread - min(e.backlog.unread, alertChunk)
	chunk, err := c.readEntries(ctx, from, e.backlog.unread)
	if err != nil {
		return err
	}
	for _, x := range slices.Backward(chunk) {
		all, err := c.listDueAlerts(ctx, &x, e)
		if err != nil {
			return err
		}
		for _, q := range slices.Backward(all) {
			if !q.isAboutProblem() && e.backlog.noteAlert(&q) && c.isMissed(e, &q) {
				q.seq = e.read // The cursor must not go back.
				e.queue = slices.Insert(e.queue, 0, q)
			}
		}
	}
	e.backlog.unread = from
	return nil
}

// isMissed reports whether a destination needs the latest alert about a subject.
func (c *Service) isMissed(e *destination, q *queued) bool {
	data := &q.what.Data
	switch {
	case data.Over:
		return e.open.has(data.Key)
	case q.event == alertevent.Page:
		p := c.compareProblem(e, q.caseID)
		k := p.findCase(q.caseID)
		return e.isPager() && !p.told.isLive() && k != nil && k.State == triage.ProblemOpen
	case e.open.has(data.Key), !slices.Contains(alertevent.Resolvable, q.event):
		return false
	}
	return core.Read(c.Core, func(s *state.State) bool { return isStillOpen(s, q, c.EarliestNow()) })
}

// isStillOpen reports whether the subject of an alert without a recorded end still needs attention.
func isStillOpen(s *state.State, q *queued, now time.Time) bool {
	data := &q.what.Data
	if r := s.Correction(data.Correction); r != nil {
		return !r.Status(now).Ended()
	}
	_, subject, _ := strings.Cut(data.Key, ":")
	switch q.event {
	case alertevent.Approval:
		return slices.Contains(s.Open[state.OpenApproval].IDs(), subject)
	case alertevent.Decision:
		return slices.Contains(s.Open[state.OpenDecision].IDs(), subject)
	case alertevent.Gateway:
		for _, troubles := range s.Alert.Troubles {
			if !troubles[subject].IsZero() {
				return true
			}
		}
		return false
	}
	return true
}

// fallBehind notes that a destination has not got the alerts of the entries that it has read.
func (e *destination) fallBehind() {
	e.open.hasChanged = e.open.hasChanged || !e.open.IsBehind
	e.open.IsBehind = true
	e.backlog = &backlog{unread: e.read, seen: map[string]bool{}}
}
