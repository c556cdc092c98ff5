package notices

import (
	"cmp"
	"errors"
	"io/fs"
	"iter"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/state"
	"andon/internal/domain/execution/delivery"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/execution/notice/thread"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func (c *Service) viewRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ListNotices, c.listNotices),
		core.Handle(ops.ListUnanswered, c.listUnanswered),
		core.Handle(ops.GetNotice, c.getNotice),
	}
}

const (
	callAfter = 10 * time.Minute // a contact that has not accepted a notice by then has to be called
	listedFor = 24 * time.Hour   // how long a finished notice counts as unanswered, and an update as overdue

	maxInList     = 20  // deliveries of each notice in a list
	maxLookedAt   = 50  // notices in which unanswered contacts are looked for
	maxUnanswered = 500 // contacts in an answer
)

// sees reports whether an operator may see a notice.
func sees(s *state.State, op *state.Operator, n *notice.Notice) bool {
	id := cmp.Or(n.Incident, s.Book().IncidentOf(n.Thread))
	if id == "" {
		return true
	}
	_, err := correct.Seen(s, op, id)
	return err == nil
}

// seen returns a copy of a notice that the caller may see.
func (c *Service) seen(cl *core.Call, id string) (*notice.Notice, error) {
	return core.ReadPair(c.Core, func(s *state.State) (*notice.Notice, error) {
		if n := s.Notices.Get(id); n != nil && c.outbox != nil && sees(s, cl.Op, n) {
			return snapshot(n), nil
		}
		p := api.NewProblem("not_found", "Notice "+words.QuoteInput(id)+" was not found.")
		p.Hint = "andon notices list"
		return nil, p
	})
}

// shown returns the subject and the text as the first recipient reads them. The address of a
// customer's page is for that customer only.
func (c *Service) shown(n *notice.Written, to []thread.Recipient) (subject, text string) {
	if len(to) > 0 && (to[0].Audience == notice.Staff || !c.hasOwnPage(n, &to[0].Party)) {
		return c.filled(n, &to[0].Party)
	}
	you := "all"
	if len(to) > 0 {
		you = to[0].Greeting()
	}
	const page = "(link to the recipient's page)"
	return notice.Fill(n.Subject, you, page), notice.Fill(n.Text, you, page)
}

// hasOwnPage reports whether a recipient is sent the address of a customer's page, and not the public one or none.
func (c *Service) hasOwnPage(n *notice.Written, to *thread.Party) bool {
	page := c.page(n, to)
	return page != "" && page != c.PageURL("", "")
}

// trouble returns why a channel cannot be used, or failed last time; "" if nothing is known.
func (c *Service) trouble(contact string, ch *thread.Channel) string {
	if _, unusable := c.target(contact, ch); unusable != nil {
		return unusable.Cause
	}
	switch t := c.outbox.Trouble(ch); {
	case t.Gone:
		return "the channel is disabled because it returned status 410. To enable it, send a successful test: andon plan contacts test " + contact
	case t.Cause != "":
		return "the last delivery failed: " + t.Cause
	}
	return ""
}

// listAddressedOrgs returns the orgs that a notice, or a released one in its thread, is addressed to.
func (c *Service) listAddressedOrgs(n *notice.Notice) []string {
	orgs := slices.Clone(n.Orgs)
	c.View(func(s *state.State) {
		for _, other := range s.Notices.Of(n.Thread) {
			if other.Released() && len(other.Addressees) > 0 {
				orgs = append(orgs, other.Orgs...)
			}
		}
	})
	return orgs
}

func (c *Service) isErased(commitment string) bool {
	return core.Read(c.Core, func(s *state.State) bool {
		_, erased := s.Witness.Erased[commitment]
		return erased
	})
}

// status returns the deliveries of a notice; none if its recipients are lost.
func (c *Service) status(n *notice.Notice) ([]delivery.Status, error) {
	all, err := c.outbox.Status(n)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return all, err
}

// Silent returns the contacts that got a notice and have not answered it; none if its recipients cannot be read.
func (c *Service) Silent(n *notice.Notice) (contacts []string) {
	if c.outbox == nil {
		return nil
	}
	all, _ := c.status(n) // the counts are in the ledger
	for i := range all {
		if all[i].Best().State == notice.Sent {
			contacts = append(contacts, all[i].Contact)
		}
	}
	return contacts
}

func (c *Service) viewDelivery(s *delivery.Status, r delivery.Result, dir *directory) api.NoticeDelivery {
	v := api.NoticeDelivery{Contact: s.Contact, Audience: s.Audience, Channel: s.Channels[r.Channel].Kind, State: r.State, Cause: r.Cause, At: r.At, Tries: r.Tries, Next: r.Next}
	if s.Best().State != notice.Answered {
		v.Phone = dir.phone(s.Contact)
	}
	if ch := &s.Channels[r.Channel]; ch.Personal != "" && !c.isErased(ch.Personal) {
		v.Address = ch.Address
		v.Personal = ch.Personal
	}
	return v
}

// view returns a notice with its deliveries, or with the first most of them if most is above 0.
func (c *Service) view(op *state.Operator, n *notice.Notice, most int) (v api.Notice, err error) {
	dir, err := c.directory()
	if err != nil {
		return v, err
	}
	all, err := c.status(n)
	if err != nil {
		return v, err
	}
	v = api.Notice{ID: n.ID, Kind: n.Kind, Audience: n.Audience, Public: n.Public, Exercise: n.Exercise, Incident: n.Incident, Thread: n.Thread, Corrections: n.Corrections,
		NextUpdate: n.NextUpdate, Run: n.Run, WrittenAt: n.WrittenAt, ReleasedAt: n.ReleasedAt, Withdrawn: n.WithdrawnAs, Recipients: n.Count, Totals: delivery.Count(all)}
	var paused string
	var recorded map[string]string
	c.View(func(s *state.State) {
		paused = c.paused(s)
		v.Incident = cmp.Or(n.Incident, s.Book().IncidentOf(n.Thread)) // The stop may have got its incident later.
		recorded = map[string]string{}                                 // by contact: an answer that an operator has entered
		for _, a := range n.Answers {
			if a.Channel == "" {
				recorded[a.Contact] = strings.TrimSuffix("recorded by "+s.NameOf(a.By)+": "+a.Note, ": ")
			}
		}
		for v.WrittenBy = s.LabelOf(n.WrittenBy); len(v.ReleasedBy) < len(n.ReleasedBy); {
			v.ReleasedBy = append(v.ReleasedBy, s.LabelOf(n.ReleasedBy[len(v.ReleasedBy)]))
		}
		if n.Waits() {
			act := state.ReleaseOf(n)
			_, whyNot := s.Eligible(act)
			v.YourWord = act.Explain(whyNot(op))
		}
	})
	var first []thread.Recipient
	if len(all) > 0 {
		first = append(first, *all[0].Recipient)
	} else {
		v.Totals.Failed = n.Count
	}
	written, erased, err := c.withWords(c.Lifetime, n)
	if err != nil {
		return v, err
	}
	if v.Erased = erased; !erased {
		v.Personal = n.Commitment
	}
	v.Subject, v.Text = c.shown(written, first)
	if n.Audience == notice.Customers && (n.Waits() || n.Released()) {
		v.Untold = c.records.untold(dir, n.Corrections, c.listAddressedOrgs(n))
	}
	switch v.State = v.Totals.State(); {
	case n.Waits():
		v.State, v.Needs, v.ReleaseAt, v.Questions = notice.Held, n.Needs-len(n.ReleasedBy), n.ReleaseAt, questions(&n.Written)
		v.DraftSubject, v.DraftText = written.Subject, written.Text
		v.Warnings = append(c.checkPublic(written).List("The notice"), askForReason(written)...)
		v.AudienceGap = c.describeAudienceGap(n.Kind, n.Audience, n.Corrections)
	case !n.Released():
		v.State, v.Totals = notice.Withdrawn, notice.Totals{}
		return v, nil
	case n.Exercise && n.Count == 0:
		v.State = notice.Held
	}
	for i := 0; i < len(all) && (most <= 0 || len(v.Deliveries) < most); i++ {
		for _, r := range all[i].Results {
			if r.State == "" {
				continue
			}
			x := c.viewDelivery(&all[i], r, dir)
			if x.State == notice.Answered {
				x.Cause = recorded[x.Contact]
			} else if x.Cause == "" && n.Waits() {
				x.Cause = c.trouble(x.Contact, &all[i].Channels[r.Channel])
			} else if x.State == notice.Queued && paused != "" {
				x.Cause = "notices are paused because " + paused
			}
			if (x.State == notice.Queued || n.Waits()) && c.awaitsMailServer(n.Kind, all[i].Recipient) {
				v.NeedsMailServer = true
			}
			v.Deliveries = append(v.Deliveries, x)
		}
	}
	return v, nil
}

// showNotice returns a notice with all its recipients.
func (c *Service) showNotice(cl *core.Call, id string) (api.Notice, error) {
	n, err := c.seen(cl, id)
	if err != nil {
		return api.Notice{}, err
	}
	return c.view(cl.Op, n, 0)
}

func (c *Service) getNotice(cl *core.Call) (api.Notice, error) {
	return c.showNotice(cl, cl.R.PathValue("id"))
}

// noticeSource lists notices, newest first.
type noticeSource func(*notice.Book) iter.Seq[notice.Listed]

// noticeFilter says whether to take a notice after a number of others, and whether to stop after it.
type noticeFilter func(s *state.State, n *notice.Notice, have int) (taken, enough bool)

// newest returns copies of the notices from a source that a request asks for and that take accepts, the newest
// first, until take says that there are enough.
func (c *Service) newest(cl *core.Call, source noticeSource, take noticeFilter) (out []*notice.Notice, paused string, err error) {
	root, err := c.threadFor(cl, cl.Query().Get("incident"))
	if err != nil || c.outbox == nil {
		return nil, "", err
	}
	c.View(func(s *state.State) {
		for listed := range source(&s.Notices) {
			if root != "" && rootOf(s, listed.About) != root {
				continue
			}
			n := s.Notices.Get(listed.ID)
			if !sees(s, cl.Op, n) {
				continue
			}
			taken, enough := take(s, n, len(out))
			if taken {
				out = append(out, snapshot(n))
			}
			if enough {
				break
			}
		}
		paused = c.paused(s)
	})
	return out, paused, nil
}

func (c *Service) listNotices(cl *core.Call) (api.NoticeList, error) {
	q := cl.Query()
	after, err := q.After("n-")
	if err != nil {
		return api.NoticeList{}, err
	}
	if q.Get("settled") == "true" {
		c.AwaitDrafts(cl.R.Context())
	}
	limit := q.Number("limit", 50)
	source := (*notice.Book).ListAll
	if q.Get("waiting") == "true" {
		source = (*notice.Book).ListWaiting
	}
	all, paused, err := c.newest(cl, source, func(_ *state.State, n *notice.Notice, have int) (taken, enough bool) {
		taken = after == 0 || state.Number(n.ID, "n-") < after
		return taken, taken && have == limit
	})
	if err != nil {
		return api.NoticeList{}, err
	}
	v := api.NoticeList{Paused: paused}
	if len(all) > limit {
		all = all[:limit]
		v.Next = all[limit-1].ID
	}
	for _, n := range all {
		one, err := c.view(cl.Op, n, maxInList)
		if err != nil {
			return api.NoticeList{}, err
		}
		v.Notices = append(v.Notices, one)
	}
	return v, nil
}

func (c *Service) listUnanswered(cl *core.Call) (api.UnansweredList, error) {
	now := c.Cfg.Now()
	onlyCalls := cl.Query().Get("call") == "true"
	trouble := false
	var late []*notice.Notice
	current := func(b *notice.Book) iter.Seq[notice.Listed] { return b.ListCurrent(now.Add(-listedFor)) }
	all, paused, err := c.newest(cl, current, func(s *state.State, n *notice.Notice, have int) (taken, enough bool) {
		if s.Notices.Promised[n.ID] != nil && overdue(s, n, now) {
			late = append(late, snapshot(n))
		}
		taken = have < maxLookedAt && n.Released() && (n.Totals == nil || now.Sub(n.ReleasedAt) < listedFor) && !(onlyCalls && n.Kind == notice.Test)
		mayBeStuck := n.Totals == nil && (now.Sub(n.ReleasedAt) >= callAfter || c.sender.Load().Mail == nil && n.Audience == notice.Customers)
		trouble = trouble || taken && (mayBeStuck || n.Totals != nil && n.Totals.Failed > 0)
		return taken, now.Sub(n.WrittenAt) > 31*listedFor // no promise is older
	})
	if err != nil {
		return api.UnansweredList{}, err
	}
	v := api.UnansweredList{Paused: paused}
	v.Urgent, err = c.listUrgent(cl.Op)
	if err != nil {
		return api.UnansweredList{}, err
	}
	for _, n := range late[:min(len(late), maxLookedAt)] {
		one, err := c.view(cl.Op, n, maxInList)
		if err != nil {
			return api.UnansweredList{}, err
		}
		v.Overdue = append(v.Overdue, one)
	}
	if trouble || !onlyCalls {
		v.Contacts, err = c.unanswered(all, now, onlyCalls)
		if err != nil {
			return api.UnansweredList{}, err
		}
	}
	v.More = max(0, len(v.Contacts)-maxUnanswered)
	if v.More > 0 {
		v.Contacts = v.Contacts[:maxUnanswered]
	}
	return v, nil
}

// unanswered returns the contacts that have not acknowledged their latest notice in a thread, those
// to call first. A last message that has arrived needs no answer, and a test needs no call.
func (c *Service) unanswered(newest []*notice.Notice, now time.Time, onlyCalls bool) ([]api.Unanswered, error) {
	dir, err := c.directory()
	if err != nil {
		return nil, err
	}
	var calls, others []api.Unanswered
	latest := map[[2]string]bool{}
	for _, n := range newest {
		all, err := c.status(n)
		if err != nil {
			return nil, err
		}
		for i := range all {
			s, key := &all[i], [2]string{all[i].Contact, all[i].Thread}
			if n.Kind == notice.Test {
				key[1] = notice.Test
			}
			best, superseded := s.Best(), latest[key]
			if latest[key] = true; superseded || best.State == notice.Answered || best.State == notice.Held || n.Kind == notice.Last && s.Reached() {
				continue
			}
			if c.isRemovedChannel(&s.Channels[best.Channel]) {
				continue
			}
			x := api.Unanswered{NoticeDelivery: c.viewDelivery(s, best, dir), Notice: n.ID, Incident: n.Incident, Since: n.ReleasedAt}
			if best.State == notice.Queued && x.Cause == "" { // not tried yet, such as behind an earlier notice
				x.Cause = strings.TrimSuffix("not delivered yet; "+c.trouble(s.Contact, &s.Channels[best.Channel]), "; ")
			}
			isStuck := now.Sub(n.ReleasedAt) >= callAfter || c.awaitsMailServer(n.Kind, s.Recipient)
			missed := best.State == notice.Failed || !s.Reached() && isStuck
			if x.Call = missed && n.Kind != notice.Test; x.Call {
				calls = append(calls, x)
			} else if !onlyCalls {
				others = append(others, x)
			}
		}
	}
	return append(calls, others...), nil
}
