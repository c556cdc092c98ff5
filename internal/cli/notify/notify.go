// Package notify has the commands that tell people about incidents: notices and contacts.
package notify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/execution/notice"
	"andon/internal/lib/bounded"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

type command struct{ *term.Command }

// Commands are the commands of this package. Package cli puts them in their places.
type Commands struct {
	Notices  *cobra.Command // andon notices
	Contacts *cobra.Command // andon plan contacts

	CustomerContacts *cobra.Command // andon callers contacts
}

// New constructs the commands.
func New(t *term.Command) Commands {
	c := &command{t}
	return Commands{
		Notices:  c.noticesCmd(),
		Contacts: c.contactsCmd(),

		CustomerContacts: c.customerContactsCmd(),
	}
}

func (c *command) noticesCmd() *cobra.Command {
	cmd := term.Noun(kinds.Notice, "notices", "Notify staff, customers and others about an incident",
		c.listCmd(), c.showCmd(), c.sendCmd(), c.approveCmd(), c.withdrawCmd(), c.unansweredCmd(), c.ackCmd(), c.bounceCmd(), c.resumeCmd())
	cmd.Long = `Notify staff, customers and others about an incident. You can write to any email address, to your
customers' contacts, and to the contacts in your plan.

When you stop a model or restrict it during an incident, Andon immediately notifies staff and the
owners of dependent systems. It also drafts a notice to affected customers for you to approve.
Everyone who was notified gets a last notice when the restrictions end.`
	return cmd
}

func (c *command) listCmd() *cobra.Command {
	var about string
	var waiting bool
	cmd := &cobra.Command{
		Use: "list", Short: "List notices, newest first", Args: cobra.NoArgs, Example: "  andon notices list --incident i-7",
		RunE: func(cmd *cobra.Command, _ []string) error { return c.listNotices(cmd, about, waiting) },
	}
	cmd.Flags().StringVar(&about, "incident", "", "show only notices about the incident or correction with this ID")
	cmd.Flags().BoolVar(&waiting, "waiting", false, "show only drafts that need approval")
	return cmd
}

func (c *command) listNotices(cmd *cobra.Command, about string, waiting bool) error {
	request := ops.Call(ops.ListNotices).With("incident", about).With("waiting", strconv.FormatBool(waiting))
	return term.List(c.Command, cmd, request, term.Listing[api.NoticeList, api.Notice]{
		Items:  func(list *api.NoticeList) *[]api.Notice { return &list.Notices },
		Empty:  term.Textf("No notices found. Andon drafts one when a correction affects a customer that has a contact: %s", suggestContact("NAME")),
		Head:   []string{"ID", "STATE", "INCIDENT", "KIND", "AUDIENCE", "CONTACTS", "CREATED", "SUBJECT"},
		Row:    c.formatNoticeRow,
		Colors: []term.ColoredColumn{term.StatusColumn("STATE")},
	})
}

func (c *command) formatNoticeRow(n *api.Notice) []string {
	return []string{
		n.ID, describeNoticeState(n), term.Dash(cmp.Or(n.Incident, n.Thread)), n.Kind, n.Audience,
		term.Dash(totals(n)), words.Until(n.WrittenAt, c.Now()), c.Cut(n.Subject, 50),
	}
}

func (c *command) showCmd() *cobra.Command {
	return &cobra.Command{
		Use: "show ID", Short: "Show a notice's text and delivery status", Args: term.Exactly(1), Example: "  andon notices show n-3",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.GetNotice, args[0]), c.thenContinue(cmd.Context(), c.printInFull))
		},
	}
}

func (c *command) printInFull(n *api.Notice) error {
	err := c.printWithText(n)
	if n.Personal != "" {
		c.Printf("To erase the notice's text: %s\n", term.ErasePersonalData.On(n.Personal))
	}
	for _, d := range n.Deliveries[:min(len(n.Deliveries), maxRows)] {
		if d.Personal != "" {
			c.Printf("To erase the address %s: %s\n", d.Address, term.ErasePersonalData.On(d.Personal))
		}
	}
	return err
}

// sendOptions are the flags of andon notices send.
type sendOptions struct {
	notice     api.NewNotice
	nextUpdate string
	preview    bool
	yes        bool
}

func (c *command) sendCmd() *cobra.Command {
	var o sendOptions
	cmd := &cobra.Command{
		Use: "send", Short: "Send a notice with your own text or from a template", Args: cobra.NoArgs,
		Long: `Send a notice to email addresses, contacts, dependent systems or partners, or to a whole audience:
` + strings.Join(notice.Addressable, ", ") + `.

A notice to an email address mentions only the restrictions on all callers and on the recipient's
organization. Name that organization with --org, unless the address belongs to a contact, or its
domain is the name of a restricted organization.

Without --to, the notice goes to the staff, dependent systems, customers and named contacts that were
already notified of the incident. Without --text, Andon fills in the audience's template. In a
terminal, you see the text and recipients before anything is sent. A notice to authorities needs a
second operator's approval.

The subject can have up to 200 bytes and the text up to 16 KiB. Andon replaces {you} and {page} with
each recipient's name and a link to the details. Temporary failures are retried for three days.`,
		Example: `  andon notices send --to desk@acme.example --org acme --incident i-7
  andon notices send --to customers --incident i-7 --preview
  andon notices send --to globex-desk --incident i-7 --text "We have found the cause." --next-update 1h`,
		RunE: func(cmd *cobra.Command, _ []string) error { return c.sendNotice(cmd, o) },
	}
	f := cmd.Flags()
	f.StringSliceVar(&o.notice.To, "to", nil, "email addresses, or `names` of contacts, dependent systems, partners or audiences")
	f.StringVar(&o.notice.Org, "org", "", "the `organization` that the email addresses belong to")
	f.StringVar(&o.notice.Incident, "incident", "", "ID of the incident or correction that the notice is about")
	f.StringVar(&o.notice.Text, "text", "", "text of the notice, or - for standard input")
	f.StringVar(&o.notice.Subject, "subject", "", "subject line (default: the template's subject, or the first line of --text)")
	f.StringVar(&o.notice.Kind, "kind", "", "kind of notice: first, update or last (default: based on earlier notices)")
	f.StringVar(&o.notice.PublicReason, "public-reason", "", "tell the recipients why, in this `text` (default: the corrections' public reasons)")
	f.StringVar(&o.nextUpdate, "next-update", "", "promise an update within this `time`, 1m to 30d; Andon reminds you when it is due")
	f.StringSliceVar(&o.notice.Redact, "redact", nil, "template `fields` to omit, such as Reason")
	f.BoolVar(&o.notice.Hold, "hold", false, "save the notice as a draft to approve later")
	f.BoolVar(&o.preview, "preview", false, "show the text and recipients without sending the notice")
	f.BoolVar(&o.yes, "yes", false, "do not ask for confirmation")
	term.SetCommonFlags(cmd, "to incident org text subject preview")
	return cmd
}

func (c *command) sendNotice(cmd *cobra.Command, o sendOptions) (err error) {
	if o.nextUpdate != "" {
		o.notice.NextUpdateIn, err = term.Lasting("--next-update", o.nextUpdate)
		if err != nil {
			return err
		}
	}
	if o.notice.Text == "-" {
		text, err := bounded.ReadAll("standard input", c.Stdin, notice.MaxText)
		if err != nil {
			return fmt.Errorf("cannot read the text of the notice: %w", err)
		}
		o.notice.Text = strings.ToValidUTF8(string(text), "\uFFFD")
		o.yes = true // there is no input left to answer with
	}
	if o.preview {
		return term.Run(c.Command, cmd, ops.Send(ops.PreviewNotice, o.notice), func(p *api.NoticePreview) error {
			c.printPreview(p, o.notice.Org)
			c.PrintNext(term.RepeatCommand(cmd, c.Args, nil, "preview"))
			return nil
		})
	}
	shown := c.asks(o.yes) && !o.notice.Hold
	if shown {
		o.notice.Digest, err = c.confirmNew(cmd.Context(), o.notice)
		if err != nil {
			return err
		}
	}
	return term.Run(c.Command, cmd, ops.Send(ops.SendNotice, o.notice), c.thenContinue(cmd.Context(), func(n *api.Notice) error {
		return c.printAllSent(cmd.Context(), n, shown)
	}))
}

// thenContinue returns what prints a notice and then the next step of its incident. A draft has its own next step.
func (c *command) thenContinue(ctx context.Context, printNotice func(*api.Notice) error) func(*api.Notice) error {
	return func(n *api.Notice) error {
		err := printNotice(n)
		if n.Needs == 0 || n.Withdrawn != "" {
			c.Next(ctx, n.Incident)
		}
		return err
	}
}

// printAllSent prints a new notice, and those that were written with it for other customers.
func (c *command) printAllSent(ctx context.Context, first *api.Notice, shown bool) error {
	if !shown && !first.Public {
		c.Printf("%s", describeWarnings(first.Warnings, false))
	}
	printOne := c.printSent(shown)
	if err := printOne(first); err != nil {
		return err
	}
	for _, id := range first.Others {
		n, err := term.Fetch(ctx, c.Command, ops.Call(ops.GetNotice, id))
		if err != nil {
			return err
		}
		c.Printf("\n")
		if err := printOne(&n); err != nil {
			return err
		}
	}
	return nil
}

func (c *command) printPreview(p *api.NoticePreview, org string) {
	remarks := append(listQuestions(p), "This is a preview. Nothing was sent.")
	c.Printf("%s%s\n", previewText(p, org), term.ProseLines(strings.Join(remarks, "\n")))
}

func (c *command) asks(yes bool) bool { return c.Interactive && !yes && c.Output != "json" }

// readBounce returns the start of a returned email. The rest only repeats the original message.
func (c *command) readBounce() (string, error) {
	data, err := io.ReadAll(io.LimitReader(c.Stdin, 1<<20))
	return strings.ToValidUTF8(string(data), "\uFFFD"), err
}

var errNotSent = errors.New("the notice was not sent because you did not confirm")

// confirmNew shows the preview, and returns its digest if the operator agrees.
func (c *command) confirmNew(ctx context.Context, b api.NewNotice) (string, error) {
	p, err := term.Fetch(ctx, c.Command, ops.Send(ops.PreviewNotice, b))
	if err != nil {
		return "", err
	}
	c.Eprintf("%s", previewText(&p, b.Org))
	if !c.Confirm(question(listQuestions(&p))) {
		return "", errNotSent
	}
	return p.Digest, nil
}

func question(before []string) string { return strings.Join(append(before, "Send this notice?"), " ") }

func (c *command) approveCmd() *cobra.Command {
	var yes bool
	cmd := &cobra.Command{
		Use: "approve ID…", Short: "Approve draft notices for sending", Args: cobra.MinimumNArgs(1),
		Long:    "Approve draft notices for sending. At a terminal, Andon shows each draft and asks before it sends it.\nIf you answer no, the remaining drafts are not sent either.",
		Example: "  andon notices approve n-3\n  andon notices approve n-3 n-4 n-5",
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.ChangeEach(cmd.Context(), args, func(id string) (string, error) { return c.approveNotice(cmd, id, yes) })
		},
	}
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return cmd
}

// approveNotice approves one draft, and returns the ID of its incident.
func (c *command) approveNotice(cmd *cobra.Command, id string, yes bool) (incident string, err error) {
	shown := false
	if c.asks(yes) {
		n, err := term.Fetch(cmd.Context(), c.Command, ops.Call(ops.GetNotice, id))
		if err != nil {
			return "", err
		}
		shown = n.Needs > 0
		if shown && !c.confirmDraft(&n) {
			return "", errNotSent
		}
	}
	err = term.Run(c.Command, cmd, ops.Call(ops.ReleaseNotice, id), func(n *api.Notice) error {
		incident = n.Incident
		return c.printApproved(n, shown)
	})
	return incident, err
}

// confirmDraft shows a draft with its recipients, and reports whether the operator wants to send it.
func (c *command) confirmDraft(n *api.Notice) bool {
	c.Eprintf("%s\n%s\n", term.Lines(quoted(n.Subject, n.Text)), audience(n.Recipients, n.Audience, n.Public))
	c.Eprintf("%s%s%s%s", describeWarnings(n.Warnings, n.Public), untold(n.Untold, namesInNotice), describeAudienceGap(n.AudienceGap), troubles(n.Deliveries))
	return c.Confirm(question(n.Questions))
}

func (c *command) withdrawCmd() *cobra.Command {
	var b api.NoticeWithdrawal
	cmd := &cobra.Command{
		Use: "withdraw ID", Short: "Withdraw a draft notice so that it is never sent", Args: term.Exactly(1), Example: `  andon notices withdraw n-3 --reason "we tell them by phone"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.Need(&b.Reason, "--reason", "why the notice should not be sent"); err != nil {
				return err
			}
			return term.Run(c.Command, cmd, ops.Send(ops.WithdrawNotice, b, args[0]), c.thenContinue(cmd.Context(), c.printNotice))
		},
	}
	term.RequireReason(cmd.Flags(), &b.Reason, "reason for the change, for the audit log")
	return cmd
}

func (c *command) unansweredCmd() *cobra.Command {
	var about string
	cmd := &cobra.Command{
		Use: "unanswered", Short: "List contacts who have not acknowledged their latest notice", Args: cobra.NoArgs, Example: "  andon notices unanswered --incident i-7",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.ListUnanswered).With("incident", about), c.printUnanswered)
		},
	}
	cmd.Flags().StringVar(&about, "incident", "", "show only notices about the incident or correction with this ID")
	return cmd
}

func (c *command) ackCmd() *cobra.Command {
	var b api.NoticeAnswer
	cmd := &cobra.Command{
		Use: "ack ID CONTACT", Short: "Record that a contact acknowledged a notice, such as by phone", Args: term.Exactly(2),
		Example: `  andon notices ack n-3 globex-desk --note "told by phone"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			b.Contact = args[1]
			return term.Run(c.Command, cmd, ops.Send(ops.AnswerNotice, b, args[0]), c.printNotice)
		},
	}
	cmd.Flags().StringVar(&b.Note, "note", "", "how the contact acknowledged the notice, or who you spoke with")
	return cmd
}

func (c *command) bounceCmd() *cobra.Command {
	return &cobra.Command{
		Use: "bounce", Short: "Report a bounced notice email from standard input", Args: cobra.NoArgs, Example: "  andon notices bounce < returned.eml",
		Long: "Tell Andon that a notice email bounced, so that it marks the delivery as failed and tries the\ncontact's next channel. The command reads a delivery status notification from standard input.\nConfigure your mail server to pipe the control.notices.smtp.bounces mailbox into this command.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			mail, err := c.readBounce()
			if err != nil {
				return err
			}
			request := ops.Send(ops.ReportBounce, api.Bounce{Mail: mail})
			return term.Done(c.Command, cmd, request, map[string]bool{"read": true}, term.Textf("Processed the delivery status notification."))
		},
	}
}

func (c *command) resumeCmd() *cobra.Command {
	var b api.NoticeResumption
	cmd := &cobra.Command{
		Use: "resume", Short: "Resume sending notices after restoring a backup", Args: cobra.NoArgs, Example: `  andon notices resume --reason "this is the only installation"`,
		Long: "Resume notices after you restore or copy a data folder. Andon pauses them so that a copy never\nwrites to real customers, so run this command only on your live installation. Notices that were\nqueued in the backup may already have been sent, and are marked as failed unless you add --resend.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := c.Need(&b.Reason, "--reason", "why this installation should send notices"); err != nil {
				return err
			}
			request := ops.Send(ops.ResumeNotices, b)
			return term.Done(c.Command, cmd, request, map[string]bool{"paused": false}, term.Textf("Resumed sending notices."))
		},
	}
	term.RequireReason(cmd.Flags(), &b.Reason, "reason for the change, for the audit log")
	cmd.Flags().BoolVar(&b.Resend, "resend", false, "also send the notices that were queued in the backup")
	return cmd
}
