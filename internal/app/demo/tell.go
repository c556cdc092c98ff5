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
	"andon/internal/sim/mailbox"
)

// The contact of the plan that answers its mail.
const (
	desk     = "initech-desk"
	deskMail = "desk@initech.test"
)

var ackLink = regexp.MustCompile(`http://127\.0\.0\.1:\d+/ack/\S+`)

func arrived(d api.NoticeDelivery) bool { return d.State == "sent" || d.State == "answered" }

// tell ends when the customer's contacts have the first notice, and one of them has acknowledged it.
func (p *play) tell(ctx context.Context) error {
	var held api.Notice
	var staff []string
	if _, err := await(ctx, p, "/notices?incident="+p.incident, "staff have been notified and a customer notice is drafted", func(l *api.NoticeList) error {
		staff = told(slices.DeleteFunc(slices.Clone(l.Notices), func(n api.Notice) bool { return n.Audience != "staff" }), "first")
		i := slices.IndexFunc(l.Notices, func(n api.Notice) bool { return n.Audience == "customers" && n.State == "held" })
		if i >= 0 {
			held = l.Notices[i]
		}
		return unless(i >= 0 && len(staff) > 0, "there are %d notices, and %d staff members have been notified", len(l.Notices), len(staff))
	}); err != nil {
		return err
	}
	p.say("Andon notified these staff members immediately: %s.", strings.Join(staff, ", "))
	p.say("Andon also drafted a notice to %s. Operator %s approves the draft, and the customer receives the email below.", misuser, commanderName)
	p.command("notices", "approve", held.ID)
	if _, err := post[api.Notice](ctx, p.commander, "/notices/"+held.ID+"/release", nil); err != nil {
		return err
	}

	var mail mailbox.Mail
	if err := p.until(ctx, "an email to "+deskMail+" has arrived", func() error {
		mails := p.mail.Mails()[p.testMails:]
		i := slices.IndexFunc(mails, func(m mailbox.Mail) bool { return slices.Contains(m.To, deskMail) })
		if i >= 0 {
			mail = mails[i]
		}
		return unless(i >= 0, "%d other emails have arrived", len(mails))
	}); err != nil {
		return err
	}
	p.quote("To: " + deskMail + "\nSubject: " + mail.Subject + "\n\n" + strings.TrimSpace(mail.Text))
	if err := p.acknowledge(ctx, mail.Text); err != nil {
		return err
	}
	n, err := await(ctx, p, "/notices/"+held.ID, "every contact has received the notice, and "+desk+" has acknowledged it", func(n *api.Notice) error {
		answered := slices.ContainsFunc(n.Deliveries, func(d api.NoticeDelivery) bool { return d.State == "answered" })
		return unless(answered && len(told([]api.Notice{*n}, n.Kind)) == n.Recipients, "%+v", n.Deliveries)
	})
	if err != nil {
		return err
	}
	p.say("The contact %s follows the link to acknowledge the notice. Andon shows who still needs a phone call:", desk)
	for _, d := range n.Deliveries {
		if arrived(d) && d.Phone != "" {
			p.item("%-16s  %-7s  %s, no reply yet: call %s", d.Contact, d.Channel, d.State, d.Phone)
		} else if arrived(d) {
			p.item("%-16s  %-7s  %s", d.Contact, d.Channel, d.State)
		}
	}
	p.command("notices", "unanswered")
	return nil
}

// acknowledge presses the button behind the link in the text of a message.
func (p *play) acknowledge(ctx context.Context, text string) error {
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

// told returns the contacts at which a notice of a kind has arrived, sorted.
func told(notices []api.Notice, kind string) []string {
	contacts := map[string]bool{}
	for _, n := range notices {
		for _, d := range n.Deliveries {
			if n.Kind == kind && arrived(d) {
				contacts[d.Contact] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(contacts))
}

// toldOfTheEnd waits until every contact that got a first notice has the last one.
func (p *play) toldOfTheEnd(ctx context.Context) error {
	var first, last []string
	if _, err := await(ctx, p, "/notices?incident="+p.incident, "everyone who received the first notice has received the final notice", func(l *api.NoticeList) error {
		first, last = told(l.Notices, "first"), told(l.Notices, "last")
		return unless(slices.Equal(first, last), "the first notice went to %v, and the final notice went to %v", first, last)
	}); err != nil {
		return err
	}
	p.say("All %d contacts who were notified of the block now learn that it has been lifted:", len(first))
	p.item("%s", strings.Join(last, ", "))
	return nil
}
