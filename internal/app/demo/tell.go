package demo

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"andon/api"
	"andon/internal/ops"
	"andon/internal/sim/mailbox"
)

// This is the contact in the plan that acknowledges its mail.
const (
	deskContact = "initech-desk"
	deskMail    = "desk@initech.test"
)

var ackLink = regexp.MustCompile(`http://127\.0\.0\.1:\d+/ack/\S+`)

func isDelivered(d api.NoticeDelivery) bool { return d.State == "sent" || d.State == "answered" }

// playNotice ends when the customer's contacts have received the first notice, and one of them has acknowledged it.
func (p *player) playNotice(ctx context.Context) error {
	var draft api.Notice
	var staff []string
	isDrafted := func(l *api.NoticeList) error {
		toStaff := slices.DeleteFunc(slices.Clone(l.Notices), func(n api.Notice) bool { return n.Audience != "staff" })
		staff = listNotified(toStaff, "first")
		i := slices.IndexFunc(l.Notices, func(n api.Notice) bool { return n.Audience == "customers" && n.State == "held" })
		if i >= 0 {
			draft = l.Notices[i]
		}
		return notYetUnless(i >= 0 && len(staff) > 0, "there are %d notices, and %d staff members have been notified",
			len(l.Notices), len(staff))
	}
	if err := p.awaitNotices(ctx, "staff have been notified and a customer notice is drafted", isDrafted); err != nil {
		return err
	}
	p.printText("Andon notified these staff members immediately: %s.", strings.Join(staff, ", "))
	p.printText("Andon also drafted a notice to %s. Operator %s approves the draft, and the customer receives the email below.",
		abusiveOrg, commanderName)
	p.printCommand("notices", "approve", draft.ID)
	if _, err := sendCommand(ctx, p.commander, ops.Call(ops.ReleaseNotice, draft.ID)); err != nil {
		return err
	}

	var mail mailbox.Mail
	hasArrived := func() error {
		mails := p.mail.Mails()[p.testMails:]
		i := slices.IndexFunc(mails, func(m mailbox.Mail) bool { return slices.Contains(m.To, deskMail) })
		if i >= 0 {
			mail = mails[i]
		}
		return notYetUnless(i >= 0, "%d other emails have arrived", len(mails))
	}
	if err := p.pollUntil(ctx, "an email to "+deskMail+" has arrived", hasArrived); err != nil {
		return err
	}
	p.printQuote("To: " + deskMail + "\nSubject: " + mail.Subject + "\n\n" + strings.TrimSpace(mail.Text))
	if err := p.acknowledgeNotice(ctx, mail.Text); err != nil {
		return err
	}
	condition := "every contact has received the notice, and " + deskContact + " has acknowledged it"
	n, err := awaitResponse(ctx, p, ops.Call(ops.GetNotice, draft.ID), condition, func(n *api.Notice) error {
		answered := slices.ContainsFunc(n.Deliveries, func(d api.NoticeDelivery) bool { return d.State == "answered" })
		return notYetUnless(answered && len(listNotified([]api.Notice{*n}, n.Kind)) == n.Recipients, "%+v", n.Deliveries)
	})
	if err != nil {
		return err
	}
	p.printText("The contact %s follows the link to acknowledge the notice. Andon shows who still needs a phone call:",
		deskContact)
	for _, d := range n.Deliveries {
		if isDelivered(d) && d.Phone != "" {
			p.printItem("%-16s  %-7s  %s, no reply yet: call %s", d.Contact, d.Channel, d.State, d.Phone)
		} else if isDelivered(d) {
			p.printItem("%-16s  %-7s  %s", d.Contact, d.Channel, d.State)
		}
	}
	p.printCommand("notices", "unanswered")
	return nil
}

// awaitNotices waits until the incident's notices meet a condition.
func (p *player) awaitNotices(ctx context.Context, condition string, check func(*api.NoticeList) error) error {
	_, err := awaitResponse(ctx, p, ops.Call(ops.ListNotices).With("incident", p.incident), condition, check)
	return err
}

// acknowledgeNotice submits the acknowledgment link in the text of a message.
func (p *player) acknowledgeNotice(ctx context.Context, text string) error {
	link := ackLink.FindString(text)
	if link == "" {
		return errors.New("the notice has no acknowledgement link")
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, link, nil)
	if err != nil {
		return err
	}
	resp, err := p.admin.HTTP.Do(req)
	if err != nil {
		return fmt.Errorf("cannot acknowledge the email: %w", err)
	}
	defer resp.Body.Close()
	if resp.StatusCode >= 400 {
		return errors.New("the email's acknowledgement link returned status " + resp.Status)
	}
	return nil
}

// listNotified returns the sorted contacts that have received a notice of a kind.
func listNotified(notices []api.Notice, kind string) []string {
	contacts := map[string]bool{}
	for _, n := range notices {
		for _, d := range n.Deliveries {
			if n.Kind == kind && isDelivered(d) {
				contacts[d.Contact] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(contacts))
}

// awaitFinalNotice waits until every contact that received a first notice has received the final one.
func (p *player) awaitFinalNotice(ctx context.Context) error {
	var first, last []string
	allNotified := func(l *api.NoticeList) error {
		first = listNotified(l.Notices, "first")
		last = listNotified(l.Notices, "last")
		return notYetUnless(slices.Equal(first, last), "the first notice went to %v, and the final notice went to %v",
			first, last)
	}
	const condition = "everyone who received the first notice has received the final notice"
	if err := p.awaitNotices(ctx, condition, allNotified); err != nil {
		return err
	}
	p.printText("All %d contacts who were notified of the block now learn that it has been lifted:", len(first))
	p.printItem("%s", strings.Join(last, ", "))
	return nil
}
