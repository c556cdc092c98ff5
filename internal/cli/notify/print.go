package notify

import (
	"fmt"
	"slices"
	"strings"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/execution/notice"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// maxRows is how many deliveries a notice shows as text.
const maxRows = 50

// maxNamedRecipients is how many recipients the result of an approval names.
const maxNamedRecipients = 4

// quoted returns a message, indented.
func quoted(subject, text string) string {
	return "  | " + strings.ReplaceAll(subject+"\n\n"+text, "\n", "\n  | ") + "\n"
}

func audience(contacts int, name string, public bool) string {
	switch whom := words.Plural(int64(contacts), "contact"); {
	case public && contacts == 0:
		return "to the status page"
	case public:
		return "to the status page and " + whom
	case name == notice.Named:
		return "to " + whom
	default:
		return "to " + whom + " (" + notice.DescribeAudience(name) + ")"
	}
}

// totals returns the contacts of a notice by state: "2 sent, 1 failed".
func totals(n *api.Notice) string {
	var parts []string
	t := n.Totals
	for i, count := range []int{t.Held, t.Queued, t.Sent, t.Answered, t.Failed} {
		if count > 0 {
			parts = append(parts, words.Number(int64(count))+" "+describeState([]string{notice.Held, notice.Queued, notice.Sent, notice.Answered, notice.Failed}[i]))
		}
	}
	return strings.Join(parts, ", ")
}

// How many organizations without a contact are named beside a notice's text, and in the result of a command.
const (
	namesInNotice = 20
	namesInResult = 3
)

// untold returns a warning about the affected organizations that have no contact.
func untold(u *api.UntoldOrgs, maxNames int) term.Text {
	if u == nil {
		return term.Text{}
	}
	names := strings.Join(u.Names[:min(len(u.Names), maxNames)], ", ")
	if others := u.Count - min(len(u.Names), maxNames); others > 0 {
		names += fmt.Sprintf(" and %d more", others)
	}
	return term.Textf("%s Andon cannot notify %s (%s of traffic), because it has no contact for: %s.\nTo add one: %s\n", term.Warning,
		words.Plural(int64(u.Count), "affected organization"), term.Percent(u.Share), term.Tidy(names), suggestContact(u.Names[0]))
}

// describeAudienceGap returns the warning that affected customers may be missing from a notice.
func describeAudienceGap(gap string) term.Text {
	if gap == "" {
		return term.Text{}
	}
	return term.Textf("%s %s\n", term.Warning, gap)
}

// troubles returns a warning for each delivery with a cause.
func troubles(all []api.NoticeDelivery) term.Text {
	var lines []term.Text
	for _, d := range all {
		if d.Cause == "" || len(lines) == maxRows {
			continue
		}
		cause := term.Tidy(d.Cause)
		if d.Phone != "" {
			cause += ". Call " + d.Phone
		}
		lines = append(lines, term.Textf("%s The notice may not reach %s by %s: %s\n", term.Warning, d.Recipient(), d.Channel, cause))
	}
	return term.JoinTexts("", lines...)
}

// describeWarnings returns the warnings of a notice. Unless its audience is known, because it is public or
// names its organization, they may be about an address whose organization is unknown.
func describeWarnings(warnings []string, isAudienceKnown bool) term.Text {
	lines := slicesx.Map(warnings, func(w string) term.Text { return term.Textf("%s %s\n", term.Warning, w) })
	if len(lines) > 0 && !isAudienceKnown {
		lines = append(lines, term.Textf("hint: To name the organization, add --org.\n"))
	}
	return term.JoinTexts("", lines...)
}

// listQuestions returns what an operator has to consider before any notice of a preview is sent.
func listQuestions(p *api.NoticePreview) []string {
	questions := slices.Clone(p.Questions)
	for _, other := range p.Others {
		questions = slicesx.AppendUnique(questions, other.Questions...)
	}
	return questions
}

// previewText returns all notices of a preview.
func previewText(p *api.NoticePreview, org string) term.Text {
	parts := []term.Text{describePreview(p, org)}
	needsMailServer := p.NeedsMailServer
	for _, other := range p.Others {
		parts = append(parts, describePreview(&other, org))
		needsMailServer = needsMailServer || other.NeedsMailServer
	}
	if needsMailServer {
		parts = append(parts, describeMailSetup("The email will wait"))
	}
	return term.JoinTexts("\n", parts...)
}

func describePreview(p *api.NoticePreview, org string) term.Text {
	head := quoted(p.Subject, p.Text) + "\n" + words.Capital(p.Kind) + " notice "
	text := head + audience(p.Recipients, p.Audience, p.Public)
	if len(p.ByAudience) > 1 || p.Public && p.Recipients > 0 {
		var counts []string
		for _, name := range notice.Audiences {
			if n := p.ByAudience[name]; n > 0 {
				counts = append(counts, name+" "+words.Number(int64(n)))
			}
		}
		text = head + audience(p.Recipients, notice.Named, p.Public) + " (" + strings.Join(counts, ", ") + ")"
	}
	if len(p.Contacts) > 0 {
		text += ": " + strings.Join(p.ListRecipients(), ", ")
	}
	if more := p.Recipients - len(p.Contacts); more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	approval := term.Text{}
	if p.Needs > 1 {
		approval = term.Textf("A second operator must approve this notice before it is sent.\n")
	}
	return term.Textf("%s\n%s%s%s%s%s", term.Lines(text), describeWarnings(p.Warnings, p.Public || org != ""), untold(p.Untold, namesInNotice),
		describeAudienceGap(p.AudienceGap), troubles(p.Trouble), approval)
}

// printSent returns what prints a notice after it was written or released: with its text, unless a question has shown that.
func (c *command) printSent(shown bool) func(*api.Notice) error {
	if shown {
		return c.printNotice
	}
	return c.printWithText
}

// printApproved prints who gets a notice that was just approved. It prints the whole notice if that is public, or may not
// go out as usual. shown means that the operator has read its text.
func (c *command) printApproved(n *api.Notice, shown bool) error {
	if n.Public || n.Exercise || n.NeedsMailServer || n.Withdrawn != "" || n.Incident == "" {
		return c.printSent(shown)(n)
	}
	var recipients []string
	for _, d := range n.Deliveries[:min(len(n.Deliveries), maxRows)] {
		recipients = slicesx.AppendUnique(recipients, d.Recipient())
	}
	whom := audience(n.Recipients, n.Audience, false)
	if len(recipients) > 0 && len(recipients) <= maxNamedRecipients {
		whom = "to " + words.And(recipients)
	}
	if n.Needs > 0 {
		c.Printf("Approved %s %s: %s\nA second operator must approve this notice before it is sent.\n", n.ID, whom, n.Subject)
	} else {
		c.Printf("Sending %s %s: %s\n", n.ID, whom, n.Subject)
	}
	c.Printf("%s%s%s", untold(n.Untold, namesInResult), describeAudienceGap(n.AudienceGap), troubles(n.Deliveries))
	if !n.NextUpdate.IsZero() {
		c.PrintHint("You have promised an update by %s. To send it: %s", c.Clock(n.NextUpdate), words.SendNotice.With("--help"))
	}
	return nil
}

func (c *command) printWithText(n *api.Notice) error {
	c.Printf("%s\n", term.Lines(quoted(n.Subject, n.Text)))
	if n.Public {
		c.Printf("%s", describeWarnings(n.Warnings, true))
	}
	return c.printNotice(n)
}

func (c *command) printNotice(n *api.Notice) error {
	c.Printf("%s  %s  %s notice %s", n.ID, term.Status(strings.ToUpper(describeNoticeState(n))), n.Kind, audience(n.Recipients, n.Audience, n.Public))
	if n.Incident != "" {
		c.Printf(" about %s", n.Incident)
	}
	if len(n.ReleasedBy) > 0 {
		c.Printf(", approved by %s", words.And(slicesx.Map(n.ReleasedBy, api.LabelInSentences)))
	}
	c.Printf("\n%s%s", untold(n.Untold, namesInNotice), describeAudienceGap(n.AudienceGap))
	if len(n.Deliveries) > 0 {
		rows := [][]string{{"CONTACT", "CHANNEL", "STATE", "SINCE", "PHONE", "NOTE"}}
		for _, d := range n.Deliveries[:min(len(n.Deliveries), maxRows)] {
			if d.State == notice.Answered && d.Cause != "" { // an operator recorded it; the channel is not known
				d.Channel = "-"
			}
			rows = append(rows, []string{d.Recipient(), d.Channel, describeState(d.State), words.Until(d.At, c.Now()), term.Dash(d.Phone), c.note(&d)})
		}
		term.Table(c.Stdout, rows, term.StatusColumn("STATE"))
	}
	if len(n.Deliveries) > maxRows {
		c.Printf("Total: %s. To list every delivery: %s\n", totals(n), words.ShowNotice.On(n.ID, "-o", "json"))
	}
	if n.NeedsMailServer {
		c.Printf("%s", describeMailSetup("Andon cannot send this notice yet"))
	}
	if n.Exercise {
		c.Printf("This notice is part of an exercise. It goes only to channels with exercise: true, and never to the status page.\n")
	}
	switch {
	case n.Withdrawn != "":
		c.Printf("This notice was withdrawn: %s\n", n.Withdrawn)
	case n.Needs > 0 && len(n.ReleasedBy) > 0:
		c.Printf("A second operator must approve this notice before it is sent.\n")
		c.PrintNext(words.ApproveNotice.On(n.ID))
	case n.Needs > 0 && !n.ReleaseAt.IsZero():
		c.Printf("This notice will be sent automatically %s. Approve it to send it now.\n", words.Until(n.ReleaseAt, c.Now()))
		c.PrintNext(words.ApproveNotice.On(n.ID))
	case n.Needs > 0:
		c.Printf("This notice will not be sent until you approve it.\n")
		c.PrintNext(words.ApproveNotice.On(n.ID))
	case n.State == notice.Queued && !n.NeedsMailServer:
		c.PrintHint("To check the delivery: %s", words.ShowNotice.On(n.ID))
	}
	if !n.NextUpdate.IsZero() {
		c.Printf("This notice promises an update by %s. To send the update: %s\n", c.Clock(n.NextUpdate), words.SendNotice.With("--help"))
	}
	return nil
}

func (c *command) note(d *api.NoticeDelivery) string {
	if d.Next.IsZero() {
		return d.Cause
	}
	return d.Cause + "; next attempt " + words.Until(d.Next, c.Now())
}

func (c *command) printUnanswered(l *api.UnansweredList) error {
	if l.Paused != "" {
		c.PrintWarning("Notices are paused because %s.", term.Prose(l.Paused))
	}
	if len(l.Contacts) == 0 {
		c.Printf("No current notice is waiting for acknowledgment. To check older and closing notices: %s\n", words.ListNotices.With())
		return nil
	}
	rows := [][]string{{"CONTACT", "PHONE", "NOTICE", "APPROVED", "STATE", "NOTE"}}
	for _, x := range l.Contacts {
		state := describeState(x.State)
		if x.Call {
			state += ", PLEASE CALL"
		}
		rows = append(rows, []string{x.Recipient(), term.Dash(x.Phone), x.Notice, words.Until(x.Since, c.Now()), state, c.note(&x.NoticeDelivery)})
	}
	term.Table(c.Stdout, rows, term.StatusColumn("STATE"))
	if l.More > 0 {
		c.Printf("%d more contacts are not shown.\n", l.More)
	}
	c.Printf("After you reach a contact by phone, record the acknowledgment.\n")
	c.PrintNext(words.AcknowledgeNotice.On(l.Contacts[0].Notice, l.Contacts[0].Contact))
	return nil
}

// describeState returns the word that readers see for the state of a delivery.
func describeState(state string) string {
	switch state {
	case notice.Held:
		return "not sent"
	case notice.Answered:
		return "acknowledged"
	}
	return state
}

// describeNoticeState returns the word that readers see for the state of a notice.
func describeNoticeState(n *api.Notice) string {
	if n.State == notice.Held && n.Needs > 0 {
		return "draft"
	}
	return describeState(n.State)
}
