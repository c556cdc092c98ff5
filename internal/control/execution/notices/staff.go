package notices

import (
	"context"
	"errors"
	"strings"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/execution/notice/thread"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/store"
	"andon/ledger"
)

// Messages to single members of the staff: pages of triage, and reminders of promised updates. Each
// has a thread of its own, named by these prefixes.
const (
	pageThread    = "page:"
	promiseThread = "promise:"

	commanderAfter = 15 * time.Minute // from the reminder of the sender to that of the commander
)

// marks are positions in the ledger, stored in a file.
type marks struct {
	Since   uint64    `json:"since"` // what is older than this entry causes no notice: an earlier release wrote it
	SinceAt time.Time `json:"since_at"`
	Pages   uint64    `json:"pages"` // the first entry that may have a page that was not passed on
	saved   uint64
}

const (
	folder    = "notices"
	marksFile = folder + "/marks.json"
)

// readMarks reads the marks. Without them, notices begin now.
func (c *Service) readMarks() error {
	c.watch = watch{looked: map[string]sign{}, heard: map[string]*heard{}}
	err := store.ReadJSON(c.Cfg.Store, marksFile, &c.marks)
	if store.IsUnavailable(err) {
		return err
	}
	size := core.Read(c.Core, func(s *state.State) uint64 { return s.Size })
	if c.marks.saved = c.marks.Pages; err == nil && c.marks.Pages <= size {
		return nil
	}
	if !errors.Is(err, store.ErrNotFound) {
		c.complain("cannot read which events were already checked for notices, so only new events will cause notices", err)
	}
	c.marks = marks{Since: size, SinceAt: core.Read(c.Core, c.RecordTime), Pages: size}
	c.saveMarks()
	return nil
}

func (c *Service) saveMarks() {
	err := store.WriteJSON(c.Cfg.Store, marksFile, &c.marks)
	c.complain("cannot save which on-call pages were already sent", err)
	c.marks.saved = c.marks.Pages
}

// pages passes reminders and the pages of triage on to the channels of those whom they address, and ends
// pages. While notices are paused it only ends them.
func (c *Service) pages(ctx context.Context, paused bool) error {
	const chunk, saveEvery = 1000, 10_000 // entries
	for {
		until := core.Read(c.Core, func(s *state.State) uint64 {
			return min(s.Size, c.marks.Pages+chunk)
		})
		if c.marks.Pages >= until {
			return nil
		}
		var found []ledger.Entry
		err := c.Cfg.Log.Read(ctx, c.marks.Pages, until, func(e ledger.Entry) error {
			found = append(found, e)
			return nil
		})
		if err != nil {
			return err
		}
		paged := false
		for _, e := range found {
			if !paused {
				reminded, err := c.passReminderOn(ctx, e)
				if paged = paged || reminded; err != nil {
					return err
				}
			}
			for _, a := range c.pagesOf(e) {
				if paged = true; a.Over {
					err = c.end(ctx, pageThread+a.Key, "Resolved: "+a.Text, "")
				} else if !paused {
					err = c.passOn(ctx, &a, e.Seq)
				}
				if err != nil {
					return err
				}
			}
		}
		if c.marks.Pages = until; paged || until >= c.marks.saved+saveEvery {
			c.saveMarks()
		}
	}
}

func (c *Service) pagesOf(e ledger.Entry) (out []state.Alert) {
	return core.Read(c.Core, func(s *state.State) (out []state.Alert) {
		if !strings.HasPrefix(e.Type, "paging.") && len(s.Triage().ListPageEnds(e.Seq)) == 0 {
			return nil
		}
		return slicesx.Filter(s.Alerts(e), func(a state.Alert) bool { return a.Event == alertevent.Page })
	})
}

// passOn sends a page to its person, once.
func (c *Service) passOn(ctx context.Context, a *state.Alert, entry uint64) error {
	t, err := c.topic(pageThread + a.Key)
	if err != nil || len(t.notices) > 0 || !t.dir.sendable(a.Page.Person) {
		return err
	}
	d, err := c.toPerson(t, a.Page.Person, a.Text)
	if err != nil {
		return err
	}
	subject, _, _ := strings.Cut(a.Text, "\n")
	d.Subject = thread.Shorten(subject, notice.MaxSubject, true)
	d.Case, d.Text = a.About, d.Text+"\n\n"+c.alerts.LinkTo(a, entry)
	if a.About == "" { // the summary of a night has no end
		d.Kind = notice.Update
		return errors.Join(c.publish(ctx, core.System, []*draft{d}), c.write(ctx, core.System, c.over(t.Thread)...))
	}
	return c.publish(ctx, core.System, []*draft{d})
}

// toPerson returns a message to an operator. It has no recipient if the plan has no channel for them.
func (c *Service) toPerson(t *topic, person, text string) (*draft, error) {
	var to []thread.Party
	if t.dir.sendable(person) {
		to = []thread.Party{{Contact: person, Audience: notice.Staff, Thread: t.Thread}}
	}
	d, err := c.newDraft(t, notice.Staff, notice.First, to, nil)
	if err == nil {
		d.Subject, d.Text = thread.Shorten(text, notice.MaxSubject, true), thread.Shorten(text, notice.MaxText/2, false)
		for _, p := range to {
			d.To = append(d.To, p.Contact)
		}
	}
	return d, err
}

// end sends the last message of a page or of a reminder, if its thread is open.
func (c *Service) end(ctx context.Context, name, text, reminds string) error {
	if len(c.over(name)) == 0 {
		return nil
	}
	t, err := c.topic(name)
	if err != nil {
		return err
	}
	to := slicesx.Map(t.told.Open(), func(h *thread.Heard) thread.Party { return h.Party })
	if latest := t.notices[len(t.notices)-1]; latest.Kind != notice.Last { // else a crash came before the thread was closed
		t.Incident, t.Exercise = latest.Incident, latest.Exercise
		d, err := c.newDraft(t, notice.Staff, notice.Last, to, nil)
		if err != nil {
			return err
		}
		d.Subject, d.Text, d.Case, d.Reminds = text, text, latest.Case, reminds
		d.label(t)
		if err := c.publish(ctx, core.System, []*draft{d}); err != nil {
			return err
		}
	}
	return c.write(ctx, core.System, c.over(name)...)
}

// overdue reports whether the update that a notice promised is missing.
func overdue(s *state.State, n *notice.Notice, now time.Time) bool {
	in := s.Book().Root(n.Incident)
	return !n.Followed && now.After(n.NextUpdate) && now.Sub(n.NextUpdate) < listedFor && (in == nil || in.ClosedAt.IsZero())
}

// remind tells the sender of a notice, and later the commander, that the promised update is overdue.
func (c *Service) remind(ctx context.Context) (err error) {
	whom, kept, now := map[*notice.Notice]string{}, []string{}, c.EarliestNow()
	c.View(func(s *state.State) {
		for _, n := range s.Notices.Promised {
			switch {
			case !overdue(s, n, now):
			case n.Reminded == 0:
				whom[snapshot(n)] = state.AccountName(s, n.WrittenBy)
			case n.Reminded == 1 && n.Incident != "" && now.After(n.NextUpdate.Add(commanderAfter)):
				whom[snapshot(n)] = commander(s, n.Incident)
			}
		}
		for name := range s.Notices.Open {
			if id, ok := strings.CutPrefix(name, promiseThread); ok && !overdue(s, s.Notices.Get(id), c.RecordTime(s)) {
				kept = append(kept, id)
			}
		}
	})
	for n, person := range whom {
		err = errors.Join(err, c.remindOf(ctx, n, person))
	}
	for _, id := range kept {
		err = errors.Join(err, c.end(ctx, promiseThread+id, "Resolved: the update promised in notice "+id+" is no longer due", id))
	}
	return err
}

func (c *Service) remindOf(ctx context.Context, n *notice.Notice, person string) error {
	t, err := c.topic(promiseThread + n.ID)
	if err != nil {
		return err
	}
	t.Incident, t.Exercise = n.Incident, n.Exercise
	d, err := c.toPerson(t, person, "Notice "+n.ID+" to "+n.Whom()+" promised an update by "+thread.Clock(n.NextUpdate)+". The update is overdue.")
	if err != nil {
		return err
	}
	d.Reminds = n.ID
	d.label(t)
	return c.publish(ctx, core.System, []*draft{d})
}
