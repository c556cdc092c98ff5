// Package notify has the commands that tell people about incidents: notices and contacts.
package notify

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/execution/notice"
)

type command struct{ *term.Command }

// Commands returns the commands of this package.
func Commands(t *term.Command) []*cobra.Command {
	c := &command{t}
	notices := term.Group("notices", "Messages to staff, dependants, customers and others, and who has answered",
		c.listCmd(), c.showCmd(), c.sendCmd(), c.releaseCmd(), c.withdrawCmd(), c.unansweredCmd(), c.ackCmd(), c.bounceCmd(), c.resumeCmd())
	notices.Long = `Andon tells staff and dependants at once when a model is stopped or an incident restricts it, and
drafts the message to the affected customers. Everyone who got a first message gets a last one.
The plan has the contacts and the templates.`
	return append(term.In(term.Incidents, notices), term.In(term.Preparation, c.contactsCmd())...)
}

func path(id, rest string) string { return "/notices/" + url.PathEscape(id) + rest }

func (c *command) listCmd() *cobra.Command {
	var about string
	var waiting bool
	cmd := &cobra.Command{
		Use: "ls", Aliases: []string{"list"}, Short: "List notices, newest first", Args: cobra.NoArgs, Example: "  andon notices list --incident i-7",
		RunE: func(cmd *cobra.Command, _ []string) error {
			q := url.Values{"incident": {about}, "waiting": {fmt.Sprint(waiting)}}
			return term.List(c.Command, cmd, "/notices?"+q.Encode(), "notices", "there is no notice that you may see; notices go to the contacts of the active plan: andon plan contacts list", []string{"ID", "STATE", "ABOUT", "KIND", "AUDIENCE", "CONTACTS", "WRITTEN", "SUBJECT"},
				func(n *api.Notice) []string {
					return []string{n.ID, n.State, term.Dash(cmp.Or(n.Incident, n.Thread)), n.Kind, n.Audience, term.Dash(totals(n)), term.Until(n.WrittenAt, c.Now()), c.Cut(n.Subject, 50)}
				})
		},
	}
	cmd.Flags().StringVar(&about, "incident", "", "only those about this incident or correction")
	cmd.Flags().BoolVar(&waiting, "waiting", false, "only those that wait for their release")
	return cmd
}

func (c *command) showCmd() *cobra.Command {
	return &cobra.Command{
		Use: "show ID", Short: "Show a notice with its text and its deliveries", Args: term.Exactly(1), Example: "  andon notices show n-3",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Show(c.Command, cmd, path(args[0], ""), func(n *api.Notice) error {
				err := c.printWithText(n)
				if n.Personal != "" {
					c.Printf("to erase its text: %s\n", term.QuoteAll([]string{"ledger", "erase", n.Personal}))
				}
				return err
			})
		},
	}
}

func (c *command) sendCmd() *cobra.Command {
	var b api.NewNotice
	var next string
	var preview, yes bool
	cmd := &cobra.Command{
		Use: "send", Short: "Send a notice: your own text, or the template of its audience", Args: cobra.NoArgs,
		Long: `Send a notice to contacts, dependants or partners of the plan, or to an audience: ` + strings.Join(notice.Addressable, ", ") + `.
Without --to it goes to the staff, dependants, customers and named contacts that were told of the
incident. Without --text the plan's template is filled in. In a terminal you see the final text and
the recipients first. A notice to authorities needs a second operator.`,
		Example: `  andon notices send --to customers --incident i-7 --preview
  andon notices send --to globex-desk --incident i-7 --text "We have found the cause." --next-update 1h`,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			if next != "" {
				if b.NextUpdateIn, err = term.Lasting("--next-update", next); err != nil {
					return err
				}
			}
			if b.Text == "-" {
				if b.Text, err = c.stdin(notice.MaxText + 1); err != nil {
					return err
				}
				yes = true // there is no input left to answer with
			}
			if preview {
				return term.Send(c.Command, cmd, http.MethodPost, "/notices/preview", b, func(p *api.NoticePreview) error {
					c.Printf("%s%s\n", term.Lines(previewText(p)), term.Lines(strings.Join(append(p.Questions, "nothing was sent"), "\n")))
					return nil
				})
			}
			shown := c.asks(yes) && !b.Hold
			if shown {
				if b.Digest, err = c.confirmNew(cmd, &b); err != nil {
					return err
				}
			}
			return term.Send(c.Command, cmd, http.MethodPost, "/notices", b, c.printSent(shown))
		},
	}
	f := cmd.Flags()
	f.StringSliceVar(&b.To, "to", nil, "`names` of contacts, dependants, partners or audiences")
	f.StringVar(&b.Incident, "incident", "", "the incident or correction that it is about")
	f.StringVar(&b.Text, "text", "", "your own text; - reads it from standard input")
	f.StringVar(&b.Subject, "subject", "", "your own subject (default: that of the template, or the first line of --text)")
	f.StringVar(&b.Kind, "kind", "", "first, update or last (default: by what the recipients were told)")
	f.StringVar(&next, "next-update", "", "promise another message within this `time`; you are reminded of it")
	f.StringSliceVar(&b.Redact, "redact", nil, "`fields` of the template to leave out, such as Reason")
	f.BoolVar(&b.Hold, "hold", false, "write it, and leave its release for later")
	f.BoolVar(&preview, "preview", false, "show the text and the recipients, and send nothing")
	f.BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return cmd
}

func (c *command) asks(yes bool) bool { return c.Interactive && !yes && c.Output != "json" }

func (c *command) stdin(most int64) (string, error) {
	data, err := io.ReadAll(io.LimitReader(c.Stdin, most))
	return strings.ToValidUTF8(string(data), "\uFFFD"), err
}

var errNotSent = errors.New("nothing was sent")

// confirmNew shows the preview, and returns its digest if the operator agrees.
func (c *command) confirmNew(cmd *cobra.Command, b *api.NewNotice) (string, error) {
	var p api.NoticePreview
	if err := c.Call(cmd.Context(), http.MethodPost, "/notices/preview", b, &p); err != nil {
		return "", err
	}
	if !c.Confirm(previewText(&p) + question(p.Questions)) {
		return "", errNotSent
	}
	return p.Digest, nil
}

func question(before []string) string { return strings.Join(append(before, "Send it?"), " ") }

func (c *command) releaseCmd() *cobra.Command {
	var yes bool
	cmd := &cobra.Command{
		Use: "release ID", Short: "Release a notice that is held", Args: term.Exactly(1), Example: "  andon notices approve n-3",
		RunE: func(cmd *cobra.Command, args []string) error {
			shown := false
			if c.asks(yes) {
				var n api.Notice
				if err := c.Fetch(cmd, path(args[0], ""), &n); err != nil {
					return err
				}
				if shown = n.Needs > 0; shown && !c.Confirm(quoted(n.Subject, n.Text)+"\n"+audience(n.Recipients, n.Audience, n.Public)+"\n"+untold(n.Untold)+troubles(n.Deliveries)+question(n.Questions)) {
					return errNotSent
				}
			}
			return term.Send(c.Command, cmd, http.MethodPost, path(args[0], "/release"), nil, c.printSent(shown))
		},
	}
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return cmd
}

func (c *command) withdrawCmd() *cobra.Command {
	var b api.NoticeWithdrawal
	cmd := &cobra.Command{
		Use: "withdraw ID", Short: "Withdraw a notice that is held", Args: term.Exactly(1), Example: `  andon notices withdraw n-3 --reason "we tell them by phone"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.Need(&b.Reason, "--reason", "why it is not sent"); err != nil {
				return err
			}
			return term.Send(c.Command, cmd, http.MethodPost, path(args[0], "/withdraw"), b, c.printNotice)
		},
	}
	term.RequireReason(cmd.Flags(), &b.Reason, "why")
	return cmd
}

func (c *command) unansweredCmd() *cobra.Command {
	var about string
	cmd := &cobra.Command{
		Use: "unanswered", Short: "List who has not acknowledged their latest notice, with the phone number", Args: cobra.NoArgs, Example: "  andon notices unanswered --incident i-7",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.Show(c.Command, cmd, "/notices/unanswered?incident="+url.QueryEscape(about), c.printUnanswered)
		},
	}
	cmd.Flags().StringVar(&about, "incident", "", "only those about this incident or correction")
	return cmd
}

func (c *command) ackCmd() *cobra.Command {
	var b api.NoticeAnswer
	cmd := &cobra.Command{
		Use: "ack ID CONTACT", Short: "Record that a contact has acknowledged a notice, for example by phone", Args: term.Exactly(2),
		Example: `  andon notices ack n-3 globex-desk --note "told by phone"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			b.Contact = args[1]
			return term.Send(c.Command, cmd, http.MethodPost, path(args[0], "/answers"), b, c.printNotice)
		},
	}
	cmd.Flags().StringVar(&b.Note, "note", "", "how, or with whom you spoke")
	return cmd
}

func (c *command) bounceCmd() *cobra.Command {
	return &cobra.Command{
		Use: "bounce", Short: "Hand in a returned mail from standard input", Args: cobra.NoArgs, Example: "  andon notices bounce < returned.eml",
		Long: "Read a delivery status notification from standard input. Its delivery fails, and the contact's next channel is\nused. Let your mail server pipe the mailbox of control.notices.smtp.bounces into this command.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			mail, err := c.stdin(1 << 20)
			if err != nil {
				return err
			}
			return c.Done(cmd, http.MethodPost, "/notices/bounces", api.Bounce{Mail: mail}, map[string]bool{"read": true}, "the report was read")
		},
	}
}

func (c *command) resumeCmd() *cobra.Command {
	var b api.NoticeResumption
	cmd := &cobra.Command{
		Use: "resume", Short: "Send notices again after a restore from a backup", Args: cobra.NoArgs, Example: `  andon notices resume --reason "this is the only installation"`,
		Long: "A data folder that was restored or copied sends no notices, so that a copy never writes to real customers. Resume\nonly the installation that serves them. What was queued in the backup fails, since it may have been sent.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := c.Need(&b.Reason, "--reason", "why this installation may write to the contacts"); err != nil {
				return err
			}
			return c.Done(cmd, http.MethodPost, "/notices/resume", b, map[string]bool{"paused": false}, "notices are sent again")
		},
	}
	term.RequireReason(cmd.Flags(), &b.Reason, "why")
	cmd.Flags().BoolVar(&b.Resend, "resend", false, "also send what was queued in the backup")
	return cmd
}
