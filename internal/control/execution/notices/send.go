package notices

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/execution/delivery"
	"andon/internal/domain/execution/delivery/channel"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/execution/notice/thread"
	"andon/internal/lib/store"
	"andon/internal/ops"
)

// paused returns why nothing is sent; "" if notices are sent.
func (c *Service) paused(s *state.State) string {
	switch {
	case c.Cfg.Notices.Paused:
		return "control.notices.paused is set"
	case s.Notices.Paused:
		return "this installation was restored from a backup or copied, and the original may have notified the contacts already"
	}
	return ""
}

// queue hands the released notices to the outbox, in the order of their release.
func (c *Service) queue(ctx context.Context) {
	c.queuing.Lock()
	defer c.queuing.Unlock()
	var fresh []*notice.Notice
	var paused bool
	var stale uint64
	c.View(func(s *state.State) {
		paused = c.paused(s) != ""
		stale = s.Notices.Stale
		for id, n := range s.Notices.Unsettled {
			if abandoned, known := c.queued[id]; !known || !abandoned && n.Order < stale {
				fresh = append(fresh, snapshot(n))
			}
		}
	})
	if paused {
		c.outbox.Pause(true)
		return
	}
	slices.SortFunc(fresh, func(a, b *notice.Notice) int { return cmp.Compare(a.Order, b.Order) })
	for _, n := range fresh {
		c.Priority.Yield(ctx)
		var err error
		if n.Order < stale {
			err = c.outbox.Abandon(n, "the notice was still queued when the restored backup was made, so it may already have been sent")
		} else {
			err = c.outbox.Add(n)
		}
		if errors.Is(err, store.ErrNotFound) {
			c.Alarm("a notice cannot be sent because the file that lists its recipients is missing", "notice", n.ID, "error", err)
			err = c.write(ctx, core.System, &notice.Settled{Totals: map[string]notice.Totals{n.ID: {Failed: n.Count}}})
		}
		if c.complain("cannot queue a notice for delivery and will retry", err); err == nil {
			c.queued[n.ID] = n.Order < stale
		} else if errors.Is(err, delivery.ErrUnavailable) {
			break // Later notices must not overtake this one.
		}
	}
	c.outbox.Pause(false)
}

// runResults writes the totals of finished notices to the ledger, at most one entry a second.
func (c *Service) runResults(ctx context.Context) {
	if c.outbox == nil {
		return
	}
	core.Every(ctx, time.Second, func(ctx context.Context) {
		c.complain("cannot write the delivery totals of notices to the audit log and will retry", c.settle(ctx))
	})
	c.complain("cannot save delivery results, so some notices will be sent again after a restart", c.outbox.Close())
	c.sender.Load().HTTP.CloseIdleConnections()
}

func (c *Service) settle(ctx context.Context) error {
	c.settling.Lock()
	defer c.settling.Unlock()
	c.Priority.Yield(ctx)
	totals, err := c.outbox.Finished()
	if err != nil || len(totals) == 0 {
		return err
	}
	if err := c.write(ctx, core.System, &notice.Settled{Totals: totals}); err != nil {
		return err
	}
	c.queuing.Lock()
	defer c.queuing.Unlock()
	for id := range totals {
		c.outbox.Forget(id)
		delete(c.queued, id)
	}
	return nil
}

// target returns a contact's channel with its secret, or why nothing can be sent on it.
func (c *Service) target(contact string, ch *thread.Channel) (channel.Target, *channel.Failure) {
	to := channel.Target{Kind: ch.Kind, Address: ch.Address, Secret: c.Cfg.Notices.Secrets[ch.Secret]}
	switch {
	case c.isRemovedChannel(ch):
		return to, channel.Unusable("the contact was deleted, or its address was erased")
	case ch.Secret != "" && to.Secret == "":
		return to, channel.Unusable("control.notices.secrets has no secret named %s", ch.Secret)
	case ch.Secret == "" && ch.Kind == channel.Webhook:
		to.Secret = c.outbox.Secret(contact)
	}
	return to, c.sender.Load().Cannot(to)
}

// Failing returns how many addresses have a notice waiting after a failed attempt.
func (c *Service) Failing() int {
	if c.outbox == nil {
		return 0
	}
	return c.outbox.Failing()
}

// send makes an attempt of the outbox.
func (c *Service) send(ctx context.Context, a *delivery.Attempt) (err error) {
	if !a.Urgent {
		c.Priority.Yield(ctx)
	}
	err = errors.New("the notice was not sent because of an internal error (see the control plane's log)")
	c.Guard.Do("sending a notice", func() {
		n := a.Notice
		to, unusable := c.target(a.To.Contact, &a.To.Channels[a.Channel])
		if unusable != nil {
			unusable.Permanent = !c.awaitsMailServer(n.Kind, a.To)
			err = unusable
			return
		}
		written, erased, unread := c.withWords(ctx, n)
		if erased {
			unread = channel.Unusable("the text of the notice was erased before it was sent")
		}
		if err = unread; err != nil {
			return
		}
		subject, text := c.filled(written, &a.To.Party)
		err = c.sender.Load().Send(ctx, to, &channel.Message{ID: c.outbox.Token(delivery.MessageID, n, a.Place), At: n.ReleasedAt, Urgent: a.Urgent, OnSlow: a.OnSlow,
			Notice: n.ID, Kind: n.Kind, Thread: c.outbox.Thread(n, &a.To.Party), Incident: n.Incident, Contact: a.To.Contact, Subject: subject, Text: text,
			Models: c.redactModels(n, a.To), Corrections: n.Corrections, NextUpdate: n.NextUpdate, Exercise: n.Exercise,
			AckURL: cmp.Or(c.Cfg.Notices.URL, c.alerts.Base()) + ops.ShowNoticeToRecipient.Spec.URL(c.outbox.Token(delivery.AckLink, n, a.Place))})
	})
	return err
}

// awaitsMailServer reports whether a customer's notice stays queued until a mail server is configured. It fails at once
// if the customer has another channel to try.
func (c *Service) awaitsMailServer(kind string, to *thread.Recipient) bool {
	if kind == notice.Test || to.Audience != notice.Customers || len(to.Channels) != 1 {
		return false
	}
	ch := &to.Channels[0]
	return ch.Kind == channel.Email && c.sender.Load().Mail == nil && ch.Address != "" && !c.isRemovedChannel(ch)
}

// resolveTest resolves the alert that an answered test has opened. It tries once: an alert that stays
// open does no harm.
func (c *Service) resolveTest(n *notice.Notice, to *thread.Recipient, on *thread.Channel) {
	if target, unusable := c.target(to.Contact, on); unusable == nil {
		c.complain("cannot resolve the PagerDuty alert that a test notice opened", c.sender.Load().Send(c.Lifetime, target, &channel.Message{Kind: notice.Last, Thread: c.outbox.Thread(n, &to.Party), Urgent: true}))
	}
}

// filled returns the subject and the text of a notice as a recipient reads them.
func (c *Service) filled(n *notice.Written, to *thread.Party) (subject, text string) {
	page := ""
	if strings.Contains(n.Subject+n.Text, notice.PageMark) {
		page = c.page(n, to)
	}
	return notice.Fill(n.Subject, to.Greeting(), page), notice.Fill(n.Text, to.Greeting(), page)
}

// page returns the address of the page with the details for a recipient; "" if there is none.
func (c *Service) page(n *notice.Written, to *thread.Party) string {
	about, org := cmp.Or(n.Incident, n.Thread), ""
	switch {
	case about == "":
		return ""
	case to.Audience == notice.Staff:
		return c.alerts.Page(about)
	case c.PageURL == nil:
		return ""
	}
	if d, err := c.directory(); err == nil && len(d.orgs[to.Contact]) > 0 {
		org = d.orgs[to.Contact][0]
	}
	if len(to.Orgs) > 0 {
		org = to.Orgs[0]
	}
	return c.PageURL(about, org)
}
