package alerts

import (
	"slices"
	"strings"
	"time"

	"andon/internal/control/state"
	"andon/internal/domain/monitoring/alertevent"
)

// One command can change many models, each with its own entry, as the failover of a whole provider does. A chat gets
// one message for that, which also keeps it below its flood limit.

const (
	batchWait    = time.Second // how long the first alert waits for the others
	maxBatchText = 2000        // bytes; chats cut longer texts
)

// accessBatch has the later alerts of the event access that are sent in the message of an earlier one.
type accessBatch struct {
	alerts []state.Alert
	size   int       // of their texts
	sendAt time.Time // zero until the earlier alert is first in the queue
}

// gatherAccessAlerts moves an operator's further changes of access into the first alert of a chat's queue, and reports
// whether that alert should wait for more. It keeps its place in the ledger, so a crash loses none of them.
func (e *destination) gatherAccessAlerts(now time.Time) bool {
	first := &e.queue[0]
	if !e.IsChat() || first.event != alertevent.Access || first.isMarked || first.attempts > 0 {
		return false
	}
	batch := &first.batch
	if batch.sendAt.IsZero() {
		batch.sendAt = now.Add(batchWait)
	}
	for {
		place := 1 + slices.IndexFunc(e.queue[1:], func(q queued) bool { return q.event == alertevent.Access })
		if place == 0 {
			return now.Before(batch.sendAt)
		}
		next := e.queue[place]
		if next.isMarked || next.what.Data.By != first.what.Data.By || batch.size+len(next.source.Text) > maxBatchText {
			return false
		}
		batch.alerts = append(batch.alerts, *next.source)
		batch.size += len(next.source.Text)
		e.queue = slices.Delete(e.queue, place, place+1)
	}
}

// describe returns one line for each alert, and hides those whose incident has been marked meanwhile.
func (b *accessBatch) describe(s *state.State) string {
	var lines []string
	for _, a := range s.MarkAlerts(slices.Clone(b.alerts)) {
		if a.Marked {
			a.Text = confidentialTitle
		}
		lines = append(lines, a.Text)
	}
	return strings.Join(lines, "\n")
}
