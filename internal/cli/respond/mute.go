package respond

import (
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops/kinds"
)

func (c *command) mutesCmd() *cobra.Command {
	mutes := c.muteListCmd("mutes")
	mutes.AddCommand(c.muteListCmd("list"), &cobra.Command{
		Use: "show ID", Short: "Show a mute and the alerts that it suppressed", Args: term.Exactly(1), Example: "  andon cases mutes show m-1",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Show(c.Command, cmd, "/mutes/"+url.PathEscape(args[0]), c.printMute)
		},
	})
	mutes.AddCommand(c.muteCmd(), c.unmuteCmd())
	term.MarkNoun(mutes, kinds.Mute)
	return mutes
}

func (c *command) muteCmd() *cobra.Command {
	var body api.NewMute
	var lasts string
	var preview, yes bool
	cmd := &cobra.Command{
		Use: "create [ID]", Short: "Temporarily mute alerts about a noisy kind of signal", Args: cobra.MaximumNArgs(1),
		Long: `Mute the alerts and pages about known, harmless cases for up to seven days. Name a case to mute
cases like it, or give --type and at least one other exact value. Signals are still counted, cases
still open and triggers still fire.

You cannot mute cases that are SEV-1, SEV-2 or without a severity, or a type, source or model first
seen less than a week ago. A mute ends early if the severity rises, or if ten times the usual number
of signals arrive in one hour.`,
		Example: `  andon cases mutes create t-3 --preview
  andon cases mutes create t-3 --for 2d --reason "the monitor is being fixed"
  andon cases mutes create --type drift --source monitor --model sim-large --for 8h --reason "planned migration"`,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if len(args) == 1 {
				body.Case = args[0]
			} else if body.Type == "" {
				return term.Usagef("andon cases mutes create t-3 --preview", "Specify which alerts to mute. Name a case, or use --type with --source, --group, --model or --org.")
			}
			if preview {
				return term.Send(c.Command, cmd, http.MethodPost, "/mutes/preview", body, func(p *api.MutePreview) error {
					c.Printf("%sThis is a preview. Nothing was muted.\n", mutePreview(p))
					return nil
				})
			}
			if lasts == "" {
				return term.Usagef("Add a duration, such as --for 8h.", "Use --for to specify how long to mute the alerts, up to 7d.")
			}
			if body.For, err = term.Lasting("--for", lasts); err != nil {
				return err
			}
			if err := c.Need(&body.Reason, "--reason", "why these alerts are not needed"); err != nil {
				return err
			}
			asks := c.Interactive && !yes && c.Output != "json"
			if asks {
				if err := c.confirmMute(cmd, &body); err != nil {
					return err
				}
			}
			return term.Send(c.Command, cmd, http.MethodPost, "/mutes", body, func(m *api.Mute) error {
				if !asks && m.LastWeek != nil {
					c.Printf("%s", term.Lines(mutePreview(m.LastWeek)))
				}
				c.Printf("Created mute %s for alerts about %s. The mute ends %s.\nundo: andon cases mutes delete %s\n", m.ID, m.Says, words.Until(m.ExpiresAt, c.Now()), m.ID)
				return nil
			})
		},
	}
	f := cmd.Flags()
	f.StringVar(&body.Type, "type", "", "type of signal to mute")
	f.StringVar(&body.Source, "source", "", "mute only signals from this source")
	f.StringVar(&body.Group, "group", "", "mute only signals in this group")
	f.StringSliceVar(&body.Models, "model", nil, "mute only cases that involve just these `models`")
	f.StringSliceVar(&body.Orgs, "org", nil, "mute only cases that involve just these `organizations`")
	f.StringVar(&lasts, "for", "", "duration of the mute, at most 7d (required)")
	f.BoolVar(&preview, "preview", false, "show which alerts the mute would have suppressed in the last week, without creating it")
	f.BoolVar(&yes, "yes", false, "do not ask for confirmation")
	term.RequireReason(f, &body.Reason, "reason for the change, for the audit log")
	term.SetKind(cmd, kinds.TriageCase)
	return cmd
}

// confirmMute shows what a mute would have hidden, and returns an error unless the operator agrees.
func (c *command) confirmMute(cmd *cobra.Command, body *api.NewMute) error {
	var p api.MutePreview
	if err := c.Call(cmd.Context(), http.MethodPost, "/mutes/preview", body, &p); err != nil {
		return err
	}
	if !c.Confirm(mutePreview(&p) + "Mute these alerts for " + body.For.String() + "?") {
		return errors.New("nothing was muted because you did not confirm")
	}
	return nil
}

// mutePreview returns the lines of a preview.
func mutePreview(p *api.MutePreview) string {
	text := "The mute covers " + term.Tidy(p.Says) + ", up to " + string(p.Level) + ".\nIn the last week, it would have suppressed " + words.Plural(int64(p.Messages), "alert") + " about " +
		words.Plural(int64(len(p.Cases)), "case") + " with " + words.Plural(p.Signals, "signal") + listed(p.Cases) + "\n"
	if len(p.Right) > 0 {
		text += "warning: " + strconv.Itoa(len(p.Right)) + " of these cases turned out to be real" + listed(p.Right) + "\n"
	}
	if len(p.Kept) > 0 {
		text += "Cases that are too severe or too new to mute" + listed(p.Kept) + "\n"
	}
	return text + "The mute ends early if the severity rises or " + words.Number(p.EndsAt) + " signals arrive in one hour.\n"
}

// listed returns the first ten ids after a colon; "" if there are none.
func listed(ids []string) string {
	if len(ids) == 0 {
		return ""
	}
	return ": " + words.Few(ids, 10)
}

func (c *command) muteListCmd(use string) *cobra.Command {
	var all bool
	cmd := &cobra.Command{
		Use: use, Short: "List active mutes and how many alerts they suppressed", Example: "  andon cases mutes list --all", Args: term.NoneBelow,
		RunE: func(cmd *cobra.Command, _ []string) error {
			head := []string{"ID", "STATE", "MATCH", "SIGNALS", "SUPPRESSED", "OPERATOR", "ENDS", "REASON"}
			return term.List(c.Command, cmd, "/mutes?all="+strconv.FormatBool(all), "mutes", "No alerts are muted.", head, func(m *api.Mute) []string {
				ends := m.ExpiresAt
				if !m.EndedAt.IsZero() {
					ends = m.EndedAt
				}
				return []string{m.ID, m.State, c.Cut(m.Says, 50), words.Number(m.Signals), strconv.Itoa(m.Messages), c.Person(m.CreatedBy), words.Until(ends, c.Now()), c.Cut(m.Reason, 40)}
			})
		},
	}
	cmd.Flags().BoolVar(&all, "all", false, "also list mutes that have ended")
	return cmd
}

func (c *command) printMute(m *api.Mute) error {
	c.Printf("%s  %s  %s, up to %s\nCreated by %s %s: %s\n", m.ID, strings.ToUpper(m.State), m.Says, m.Level, c.Person(m.CreatedBy), words.Until(m.CreatedAt, c.Now()), m.Reason)
	if m.Ended != "" {
		c.Printf("%s\n", m.Ended)
		return nil
	}
	c.Printf("The mute has matched %s and suppressed %s%s\nIt ends %s, or earlier if the severity rises or %s signals arrive in one hour.\nundo: andon cases mutes delete %s\n",
		words.Plural(m.Signals, "signal"), words.Plural(int64(m.Messages), "alert"), listed(m.Cases), words.Until(m.ExpiresAt, c.Now()), words.Number(m.EndsAt), m.ID)
	return nil
}

func (c *command) unmuteCmd() *cobra.Command {
	var body api.MuteEnd
	cmd := &cobra.Command{
		Use: "delete ID", Short: "End a mute so that its alerts are sent again", Args: term.Exactly(1), Example: "  andon cases mutes delete m-1",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Send(c.Command, cmd, http.MethodPost, "/mutes/"+url.PathEscape(args[0])+"/end", body, func(m *api.Mute) error {
				c.Printf("%s\n", words.Sentence(m.Ended))
				return nil
			})
		},
	}
	cmd.Flags().StringVar(&body.Reason, "reason", "", "reason for the change, for the audit log")
	return cmd
}
