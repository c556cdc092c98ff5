package notify

import (
	"fmt"
	"strings"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/execution/notice"
)

// maxRows is how many deliveries a notice shows as text.
const maxRows = 50

// quoted returns a message, indented.
func quoted(subject, text string) string {
	return "  | " + strings.ReplaceAll(subject+"\n\n"+text, "\n", "\n  | ") + "\n"
}

func audience(contacts int, name string, public bool) string {
	switch whom := term.Plural(int64(contacts), "contact"); {
	case public && contacts == 0:
		return "to the status page"
	case public:
		return "to the status page and " + whom
	case name == notice.Named:
		return "to " + whom
	default:
		return "to " + whom + " (" + name + ")"
	}
}

// totals returns the contacts of a notice by state: "2 sent, 1 failed".
func totals(n *api.Notice) string {
	var parts []string
	t := n.Totals
	for i, count := range []int{t.Held, t.Queued, t.Sent, t.Answered, t.Failed} {
		if count > 0 {
			parts = append(parts, term.Number(int64(count))+" "+[]string{notice.Held, notice.Queued, notice.Sent, notice.Answered, notice.Failed}[i])
		}
	}
	return strings.Join(parts, ", ")
}

func untold(u *api.UntoldOrgs) string {
	if u == nil {
		return ""
	}
	return fmt.Sprintf("warning: no contact for %s, whose affected calls are %s of traffic: %s\n", term.Plural(int64(u.Count), "affected org"), term.Percent(u.Share), term.Tidy(strings.Join(u.Names, ", ")))
}

// troubles returns a warning for each delivery with a cause.
func troubles(all []api.NoticeDelivery) (text string) {
	for _, d := range all {
		if d.Cause != "" && strings.Count(text, "\n") < maxRows {
			text += fmt.Sprintf("warning: %s, %s: %s", d.Contact, d.Channel, term.Tidy(d.Cause))
			if d.Phone != "" {
				text += "; phone " + d.Phone
			}
			text += "\n"
		}
	}
	return text
}

func previewText(p *api.NoticePreview) string {
	head := quoted(p.Subject, p.Text) + "\n" + p.Kind + " message "
	text := head + audience(p.Recipients, p.Audience, p.Public)
	if len(p.ByAudience) > 1 || p.Public && p.Recipients > 0 {
		var counts []string
		for _, name := range notice.Audiences {
			if n := p.ByAudience[name]; n > 0 {
				counts = append(counts, name+" "+term.Number(int64(n)))
			}
		}
		text = head + audience(p.Recipients, notice.Named, p.Public) + " (" + strings.Join(counts, ", ") + ")"
	}
	if len(p.Contacts) > 0 {
		text += ": " + strings.Join(p.Contacts, ", ")
	}
	if more := p.Recipients - len(p.Contacts); more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	if text += "\n" + untold(p.Untold) + troubles(p.Trouble); p.Needs > 1 {
		text += "a second operator has to release it\n"
	}
	return text
}

// printSent returns what prints a notice after it was written or released: with its text, unless a question has shown that.
func (c *command) printSent(shown bool) func(*api.Notice) error {
	if shown {
		return c.printNotice
	}
	return c.printWithText
}

func (c *command) printWithText(n *api.Notice) error {
	c.Printf("%s\n", term.Lines(quoted(n.Subject, n.Text)))
	return c.printNotice(n)
}

func (c *command) printNotice(n *api.Notice) error {
	c.Printf("%s  %s  %s message %s", n.ID, strings.ToUpper(n.State), n.Kind, audience(n.Recipients, n.Audience, n.Public))
	if n.Incident != "" {
		c.Printf(" about %s", n.Incident)
	}
	if len(n.ReleasedBy) > 0 {
		c.Printf(", by %s", strings.Join(n.ReleasedBy, " and "))
	}
	c.Printf("\n%s", term.Lines(untold(n.Untold)))
	if len(n.Deliveries) > 0 {
		rows := [][]string{{"CONTACT", "CHANNEL", "STATE", "SINCE", "PHONE", "NOTE"}}
		for _, d := range n.Deliveries[:min(len(n.Deliveries), maxRows)] {
			if d.State == notice.Answered && d.Cause != "" { // an operator recorded it; the channel is not known
				d.Channel = "-"
			}
			rows = append(rows, []string{d.Contact, d.Channel, d.State, term.Until(d.At, c.Now()), term.Dash(d.Phone), c.note(&d)})
		}
		term.Table(c.Stdout, rows)
	}
	if len(n.Deliveries) > maxRows {
		c.Printf("in all: %s; every delivery: andon notices show %s -o json\n", totals(n), n.ID)
	}
	if n.Exercise {
		c.Printf("it is an exercise: only channels with exercise: true get it, and never the status page\n")
	}
	switch {
	case n.Withdrawn != "":
		c.Printf("withdrawn: %s\n", n.Withdrawn)
	case n.Needs > 0 && len(n.ReleasedBy) > 0:
		c.Printf("a second operator has to release it: andon notices approve %s\n", n.ID)
	case n.Needs > 0 && !n.ReleaseAt.IsZero():
		c.Printf("it is released %s; to send it now: andon notices approve %s\n", term.Until(n.ReleaseAt, c.Now()), n.ID)
	case n.Needs > 0:
		c.Printf("to send it: andon notices approve %s\n", n.ID)
	case n.State == notice.Queued:
		c.Printf("to follow it: andon notices show %s\n", n.ID)
	}
	if !n.NextUpdate.IsZero() {
		c.Printf("it promises an update by %s; to send one: andon notices send --help\n", c.Clock(n.NextUpdate))
	}
	return nil
}

func (c *command) note(d *api.NoticeDelivery) string {
	if d.Next.IsZero() {
		return d.Cause
	}
	return d.Cause + "; next attempt " + term.Until(d.Next, c.Now())
}

func (c *command) printUnanswered(l *api.UnansweredList) error {
	if l.Paused != "" {
		c.Printf("no notice is sent: %s\n", l.Paused)
	}
	if len(l.Contacts) == 0 {
		c.Printf("no notice waits for an answer; earlier and last messages may lack one: andon notices list\n")
		return nil
	}
	rows := [][]string{{"CONTACT", "PHONE", "NOTICE", "RELEASED", "STATE", "NOTE"}}
	for _, x := range l.Contacts {
		state := x.State
		if x.Call {
			state += ", CALL"
		}
		rows = append(rows, []string{x.Contact, term.Dash(x.Phone), x.Notice, term.Until(x.Since, c.Now()), state, c.note(&x.NoticeDelivery)})
	}
	if term.Table(c.Stdout, rows); l.More > 0 {
		c.Printf("and %d more\n", l.More)
	}
	c.Printf("after a call: andon notices ack %s %s\n", l.Contacts[0].Notice, l.Contacts[0].Contact)
	return nil
}
