package notices

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/execution/notice/thread"
	"andon/internal/lib/paged"
)

const (
	pace      = 50 * time.Millisecond // between two rounds, if an entry has come
	idlePace  = time.Second           // otherwise: time alone makes things due
	retryPace = 5 * time.Second

	// joinFor is how long an update waits after the message before it, so that several commands
	// give one message.
	joinFor = 5 * time.Second
)

// watch is what the rounds remember, so that each looks only at what has changed.
type watch struct {
	revision uint64
	live     []string // corrections in force at that revision
	looked   map[string]sign
	heard    map[string]*heard
	failed   time.Time  // when a failure was last logged
	verified *directory // whose addresses were compared with the verified ones

	searchedForTests time.Time // when contacts that are due for a periodic test were last looked for
}

// sign changes whenever a message can become due in a thread.
type sign struct {
	revision                                   uint64
	corrections, notices, held, records, plans int
	closed                                     bool
	applied                                    int // corrections that a gateway applies
	timeline                                   int
	contacts                                   int // changes of the customers' contacts, and erasures
}

// run writes what is due until the control plane stops.
func (c *Service) run(ctx context.Context) {
	if c.outbox == nil {
		return
	}
	tick := time.NewTicker(pace)
	defer tick.Stop()
	var seen [3]uint64
	var looked time.Time
	for {
		readers := c.draftReaders.Load()
		size := core.Read(c.Core, func(s *state.State) uint64 {
			return s.Size
		})
		if version := [3]uint64{size, uint64(c.records.current()), readers}; version != seen || time.Since(looked) >= idlePace {
			seen, looked = version, time.Now()
			err := c.round(ctx)
			c.noticesDrafted.Store(readers + 1)
			if err != nil && ctx.Err() == nil && time.Since(c.watch.failed) > retryPace {
				c.watch.failed = looked
				c.Log.Warn("cannot write a notice to the audit log and will retry", "error", err)
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// round writes the notices that are due now.
func (c *Service) round(ctx context.Context) error {
	c.writing.Lock()
	defer c.writing.Unlock()
	c.queue(ctx)
	paused := core.Read(c.Core, func(s *state.State) bool {
		return c.paused(s) != ""
	})
	err := c.pages(ctx, paused)
	if paused {
		return err
	}
	return errors.Join(err, c.threads(ctx), c.releaseTimed(ctx), c.steps(ctx), c.remind(ctx), c.unverify(ctx), c.sendPeriodicTests(ctx))
}

// threads brings up to date the threads in which something has changed.
func (c *Service) threads(ctx context.Context) (err error) {
	w, records := &c.watch, c.records.current()
	roots := core.Read(c.Core, func(s *state.State) map[string]bool {
		return c.roots(s)
	})
	maps.DeleteFunc(w.looked, func(root string, _ sign) bool { return !roots[root] })
	maps.DeleteFunc(w.heard, func(root string, _ *heard) bool { return !roots[root] })
	for _, root := range byNumber(slices.Collect(maps.Keys(roots))) {
		now := core.Read(c.Core, func(s *state.State) sign {
			return c.signOf(s, root, records)
		})
		if was, ok := w.looked[root]; ok && was == now {
			continue
		}
		again, failed := c.tell(ctx, root)
		if err = errors.Join(err, failed); failed == nil && !again {
			w.looked[root] = now
		}
	}
	return err
}

// roots returns the threads in which a message can be due.
func (c *Service) roots(s *state.State) map[string]bool {
	roots := map[string]bool{}
	for name := range s.Notices.Open {
		if !strings.Contains(name, ":") { // pages and promises end by their own rules
			roots[rootOf(s, name)] = true
		}
	}
	for _, n := range s.Notices.Waiting {
		if n.Situation != "" {
			roots[rootOf(s, n.Thread)] = true
		}
	}
	if p := core.Planned(s); (p == nil || len(p.Contacts) == 0) && s.Notices.Customers.Changes == 0 {
		return roots
	}
	w := &c.watch
	if w.revision != s.Revision {
		w.revision, w.live = s.Revision, w.live[:0]
		for _, r := range s.Unended {
			w.live = append(w.live, r.ID)
		}
	}
	for _, id := range w.live {
		if s.Book().IncidentOf(id) != "" || s.Correction(id).Kind == correction.Stop {
			roots[rootOf(s, id)] = true
		}
	}
	return roots
}

func (c *Service) signOf(s *state.State, root string, records int) sign {
	corrections, threads := members(s, root)
	x := sign{corrections: len(corrections), records: records, plans: s.Plan.Version()}
	x.contacts = s.Notices.Customers.Changes + len(s.Witness.Erased)
	for _, name := range threads {
		for _, n := range s.Notices.Of(name) {
			if x.notices++; n.Waits() {
				x.held++
			}
			for _, id := range n.Corrections {
				x.revision = max(x.revision, s.Correction(id).Revision)
			}
		}
	}
	for _, id := range corrections {
		if r := s.Correction(id); r != nil {
			if c.fleet.IsApplied(s, r) {
				x.applied++
			}
			if x.revision = max(x.revision, r.Revision); !r.EndRecorded() && (effect.OffersFallback(&r.Correction) || r.Action() == correction.ActionAllowOnly) {
				x.revision = s.Revision // any other correction can withhold its fallback, and a new API key can be on its allowlist
			}
		}
	}
	if in := s.Book().Incident(root); in != nil {
		x.timeline = len(in.Entries)
	} else if run := paged.Get(&s.Playbook.Runs, root); run != nil {
		x.closed = !run.Live()
	}
	return x
}

// tell writes what is due in a thread, and withdraws the held messages that are out of date. again
// says that something is due later.
func (c *Service) tell(ctx context.Context, root string) (again bool, err error) {
	t, err := c.topic(root)
	if err != nil {
		return false, err
	}
	unknown := false // whether the audience of customers is still being asked for
	for _, r := range t.Restrictions {
		if t.NeedsRecord(r) && (!t.Quiet || len(t.told) > 0) {
			c.records.want(r)
			unknown = unknown || r.Seen == nil
		} else if t.countsCustomersOf(r) {
			c.records.want(r)
		}
	}
	waitsForRecord := func(audience, kind string) bool {
		return unknown && audience == notice.Customers && kind != notice.Last
	}
	outdated := slices.DeleteFunc(slices.Clone(t.notices), func(n *notice.Notice) bool {
		return !n.Waits() || n.Situation == "" || waitsForRecord(n.Audience, n.Kind)
	})
	now := c.Cfg.Now().UTC().Round(0)
	releaseAt := now.Add(thread.AutoReleaseAfter)
	for _, n := range outdated { // what joins a waiting message does not delay it
		if !n.ReleaseAt.IsZero() && n.ReleaseAt.Before(releaseAt) {
			releaseAt = n.ReleaseAt
		}
	}
	var drafts []*draft
	for _, m := range thread.Due(&t.Situation, t.told) {
		if waitsForRecord(m.Audience, m.Kind) || t.declined(&m) {
			continue
		}
		if m.Kind == notice.Update && m.Needs == 0 && t.justTold(m.Audience, now) {
			again = true
			continue
		}
		d, err := c.draftDue(t, &m, releaseAt)
		if err != nil {
			return false, err
		}
		if i := slices.IndexFunc(outdated, func(n *notice.Notice) bool { return d.same(n, m.Restrictions, t.Restrictions) }); i >= 0 {
			outdated = slices.Delete(outdated, i, i+1)
		} else {
			drafts = append(drafts, d)
		}
	}
	var events []notice.Event
	for _, n := range outdated {
		events = append(events, &notice.Withdrawal{Ref: n.Ref, Reason: t.whyOutdated(n)})
	}
	if len(drafts) == 0 && len(t.told.Open()) == 0 {
		events = append(events, c.over(t.threads...)...)
	}
	return again, c.publish(ctx, core.System, drafts, events...)
}

func (c *Service) draftDue(t *topic, m *thread.Message, releaseAt time.Time) (*draft, error) {
	d, err := c.newDraft(t, m.Audience, m.Kind, m.Parties, m.Restrictions)
	if err != nil {
		return nil, err
	}
	if d.Situation, d.Needs, d.Public = m.Situation, m.Needs, m.Audience == notice.Public; m.Timed {
		d.ReleaseAt = releaseAt
	}
	d.unlisted = m.Unlisted
	if len(m.Resumes) > 0 {
		d.wordResumption(t, m.Resumes)
	} else {
		c.render(t, d, m.Restrictions, m.Before, "", nil)
	}
	d.label(t)
	return d, nil
}

// same reports whether a held notice is this draft, even if an earlier release worded it differently.
func (d *draft) same(n *notice.Notice, about ...[]*thread.Restriction) bool {
	if slices.ContainsFunc(n.Models, func(model string) bool { return !slices.Contains(d.Models, model) }) {
		return false // It names a model that its recipients do not use.
	}
	if d.Kind == notice.Last && d.Needs == 0 {
		return false // The restoration has ended, so the last message no longer waits for an operator.
	}
	return n.Kind == d.Kind && n.Audience == d.Audience && n.Recipients == d.Recipients && n.ReleaseAt.IsZero() == d.ReleaseAt.IsZero() &&
		thread.SaysTheSame(&n.Written, &d.Written, slices.Concat(about...))
}

// whyOutdated returns why a held notice is no longer due.
func (t *topic) whyOutdated(held *notice.Notice) string {
	if n := t.notices[len(t.notices)-1]; n.Released() && n.Situation == "" && n.Audience == held.Audience {
		return "notice " + n.ID + " was sent instead"
	}
	return "the restrictions or recipients changed after the notice was drafted. To find any newer draft: andon notices list --incident " + t.Thread
}

// declined reports whether an operator has withdrawn this message, and its audience has heard nothing since.
func (t *topic) declined(m *thread.Message) bool {
	for _, n := range slices.Backward(t.notices) {
		switch {
		case n.Audience != m.Audience:
		case n.Released() && n.Situation == "":
			return false
		case n.WithdrawnBy != "" && n.WithdrawnBy != core.System && n.Kind == m.Kind && n.Situation == m.Situation:
			return true
		}
	}
	return false
}

func (t *topic) justTold(audience string, now time.Time) bool {
	return slices.ContainsFunc(t.notices, func(n *notice.Notice) bool {
		return n.Audience == audience && n.Situation != "" && now.Sub(n.ReleasedAt).Abs() < joinFor
	})
}

// over returns the event that ends those of the threads that are open, if any is.
func (c *Service) over(threads ...string) []notice.Event {
	return core.Read(c.Core, func(s *state.State) []notice.Event {
		if open := slices.DeleteFunc(slices.Clone(threads), func(name string) bool { return !s.Notices.Open[name] }); len(open) > 0 {
			return []notice.Event{&notice.Settled{Over: open}}
		}
		return nil
	})
}

// releaseTimed releases the held notices whose waiting time is over, and withdraws those of playbooks
// whose restrictions have ended before. Those of a backup wait for an operator.
func (c *Service) releaseTimed(ctx context.Context) error {
	var due []*notice.Notice
	var events []notice.Event
	c.View(func(s *state.State) {
		for _, n := range s.Notices.Waiting {
			switch {
			case n.ReleaseAt.IsZero() || n.WrittenAt.Before(s.Restored.Reserved) || !c.upToDate(s, n):
			case len(n.Corrections) > 0 && !slices.ContainsFunc(n.Corrections, func(id string) bool { return !s.Correction(id).EndRecorded() }):
				events = append(events, &notice.Withdrawal{Ref: n.Ref, Reason: "the restrictions ended before the notice was sent"})
			case !c.EarliestNow().Before(n.ReleaseAt):
				due = append(due, n)
			}
		}
	})
	slices.SortFunc(due, func(a, b *notice.Notice) int { return state.Number(a.ID, "n-") - state.Number(b.ID, "n-") })
	for _, n := range due {
		events = append(events, &notice.Release{Ref: n.Ref, Timed: true})
	}
	return c.publish(ctx, core.System, nil, events...)
}

// upToDate reports whether a held notice that Andon wrote was compared with the present state.
func (c *Service) upToDate(s *state.State, n *notice.Notice) bool {
	root := rootOf(s, n.Thread)
	was, ok := c.watch.looked[root]
	return n.Situation == "" || ok && was == c.signOf(s, root, was.records)
}
