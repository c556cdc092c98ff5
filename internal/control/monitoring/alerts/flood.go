package alerts

import (
	"cmp"
	"slices"
	"time"

	"andon/internal/lib/words"
)

const (
	messagesPerMinute = 9 // that a chat gets before the rest are summarized
	namedInSummary    = 5
	maxSummaryLine    = 300 // bytes
)

// floodLimit keeps a chat quiet for a minute once it has had messagesPerMinute messages within one. The zero value is
// ready to use.
type floodLimit struct {
	recent     []time.Time
	quietUntil time.Time
}

// count notes that a message was sent.
func (f *floodLimit) count(now time.Time) {
	f.recent = slices.DeleteFunc(f.recent, func(sent time.Time) bool { return now.Sub(sent) >= time.Minute })
	f.recent = append(f.recent, now)
	if len(f.recent) >= messagesPerMinute {
		f.quietUntil = now.Add(time.Minute)
	}
}

func (f *floodLimit) isQuiet(now time.Time) bool { return now.Before(f.quietUntil) }

// floodSummary counts the alerts that arrived while a chat was quiet.
type floodSummary struct {
	begun int64
	ended int64
	worst []queued // the most severe of those that have not ended, the worst first
}

// add counts a message.
func (s *floodSummary) add(q queued) {
	s.worst = slices.DeleteFunc(s.worst, func(named queued) bool { return named.what.Data.Key == q.what.Data.Key })
	if q.what.Data.Over && !q.isHandled {
		s.ended++
		return
	}
	s.begun++
	s.worst = append(s.worst, q)
	slices.SortStableFunc(s.worst, func(a, b queued) int { return cmp.Compare(a.what.Data.Severity, b.what.Data.Severity) })
	s.worst = s.worst[:min(len(s.worst), namedInSummary)]
}

// summarizeQueue replaces several waiting alerts by one summary. The summary has the place of the first alert in the
// ledger, so a crash before it is sent loses none of them.
func (c *Service) summarizeQueue(e *destination) {
	if len(e.queue) < 2 || c.prepare(e, 0) == nil {
		return
	}
	if e.queue[0].summary == nil {
		first := newMessage(typeSummary, c.Cfg.Now(), alertData{Link: c.Page("")})
		first.seq = e.queue[0].seq
		first.summary = &floodSummary{}
		e.queue = slices.Insert(e.queue, 0, *first)
	}
	for len(e.queue) > 1 {
		q := c.prepare(e, 1)
		if q == nil {
			continue
		}
		e.queue[0].summary.add(*q)
		e.recordOpen(q)
		if e.hasCaseMessage(q) {
			e.board.noteAlert(q.caseID)
		}
		e.queue = slices.Delete(e.queue, 1, 2)
	}
}

// describeSummary returns a summary as it is sent now.
func (c *Service) describeSummary(e *destination, q queued) *queued {
	summary := q.summary
	var counts []string
	if summary.begun > 0 {
		counts = append(counts, words.Plural(summary.begun, "more alert"))
	}
	if summary.ended > 0 {
		counts = append(counts, words.Plural(summary.ended, "resolved problem"))
	}
	q.headline = "Andon has " + words.And(counts) + ", which it summarizes to keep this chat readable."
	q.linkLabel = "See everything that needs attention"
	if len(summary.worst) > 0 {
		q.what.Data.Severity = summary.worst[0].what.Data.Severity
		q.remark = "The most severe:"
	}
	for _, named := range summary.worst {
		named.isMarked = named.isMarked || c.describeCase(e, named).isMarked // It may have been marked meanwhile.
		q.remark += "\n• " + words.Clip(words.EscapeLine(e.formatTitle(&named)), maxSummaryLine)
	}
	return &q
}
