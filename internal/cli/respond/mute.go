package respond

import (
	"context"
	"errors"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

var (
	createMute = words.NewVerb("mute.create", "cases", "mutes", "create")
	deleteMute = words.NewVerb("mute.delete", "cases", "mutes", "delete")
)

func (c *command) mutesCmd() *cobra.Command {
	cmd := c.listMutesCmd("mutes") // The noun takes the flags of its list.
	cmd.AddCommand(
		c.listMutesCmd("list"),
		c.showMuteCmd(),
		c.createMuteCmd(),
		c.deleteMuteCmd(),
	)
	term.MarkNoun(cmd, kinds.Mute)
	return cmd
}

func (c *command) listMutesCmd(use string) *cobra.Command {
	var all bool
	cmd := &cobra.Command{
		Use: use, Short: "List active mutes and how many alerts they suppressed", Args: term.NoneBelow,
		Example: "  andon cases mutes list --all",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.listMutes(cmd, all) },
	}
	cmd.Flags().BoolVar(&all, "all", false, "also list mutes that have ended")
	return cmd
}

func (c *command) listMutes(cmd *cobra.Command, all bool) error {
	request := ops.Call(ops.ListMutes).WithFlag("all", all)
	return term.List(c.Command, cmd, request, term.Listing[api.MuteList, api.Mute]{
		Items: func(list *api.MuteList) *[]api.Mute { return &list.Mutes },
		Empty: term.Textf("No alerts are muted."),
		Head:  []string{"ID", "STATE", "MATCH", "SIGNALS", "SUPPRESSED", "OPERATOR", "ENDS", "REASON"},
		Row:   c.formatMuteRow,
	})
}

func (c *command) formatMuteRow(m *api.Mute) []string {
	ends := m.ExpiresAt
	if !m.EndedAt.IsZero() {
		ends = m.EndedAt
	}
	return []string{
		m.ID, m.State, c.Cut(m.Says, 50), words.Number(m.Signals), strconv.Itoa(m.Messages),
		c.Person(m.CreatedBy), words.Until(ends, c.Now()), c.Cut(m.Reason, 40),
	}
}

func (c *command) showMuteCmd() *cobra.Command {
	return &cobra.Command{
		Use: "show ID", Short: "Show a mute and the alerts that it suppressed", Args: term.Exactly(1),
		Example: "  andon cases mutes show m-1",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.GetMute, args[0]), c.printMute)
		},
	}
}

func (c *command) printMute(m *api.Mute) error {
	c.Printf("%s  %s  %s, up to %s\n", m.ID, strings.ToUpper(m.State), m.Says, m.Level)
	c.Printf("Created by %s %s: %s\n", c.Person(m.CreatedBy), words.Until(m.CreatedAt, c.Now()), m.Reason)
	if m.Ended != "" {
		c.Printf("%s\n", term.Prose(m.Ended))
		return nil
	}
	c.Printf("The mute has matched %s and suppressed %s%s\n",
		words.Plural(m.Signals, "signal"), words.Plural(int64(m.Messages), "alert"), listed(m.Cases))
	c.Printf("It ends %s, or earlier if the severity rises or %s signals arrive in one hour.\n",
		words.Until(m.ExpiresAt, c.Now()), words.Number(m.EndsAt))
	c.PrintUndo(deleteMute.On(m.ID))
	return nil
}

// muteOptions are the flags of andon cases mutes create.
type muteOptions struct {
	mute     api.NewMute
	duration string
	preview  bool
	yes      bool
}

func (c *command) createMuteCmd() *cobra.Command {
	var o muteOptions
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
		RunE: func(cmd *cobra.Command, args []string) error { return c.createMute(cmd, args, o) },
	}
	f := cmd.Flags()
	f.StringVar(&o.mute.Type, "type", "", "type of signal to mute")
	f.StringVar(&o.mute.Source, "source", "", "mute only signals from this source")
	f.StringVar(&o.mute.Group, "group", "", "mute only signals in this group")
	f.StringSliceVar(&o.mute.Models, "model", nil, "mute only cases that involve just these `models`")
	f.StringSliceVar(&o.mute.Orgs, "org", nil, "mute only cases that involve just these `organizations`")
	f.StringVar(&o.duration, "for", "", "duration of the mute, at most 7d (required)")
	f.BoolVar(&o.preview, "preview", false, "show which alerts the mute would have suppressed in the last week, without creating it")
	f.BoolVar(&o.yes, "yes", false, "do not ask for confirmation")
	term.RequireReason(f, &o.mute.Reason, "reason for the change, for the audit log")
	term.SetKind(cmd, kinds.TriageCase) // The argument is a case, not a mute.
	return cmd
}

func (c *command) createMute(cmd *cobra.Command, args []string, o muteOptions) error {
	mute := o.mute
	if len(args) == 1 {
		mute.Case = args[0]
	} else if mute.Type == "" {
		return term.Usagef(createMute.On("t-3", "--preview"),
			"Specify which alerts to mute. Name a case, or use --type with --source, --group, --model or --org.")
	}
	if o.preview {
		return term.Run(c.Command, cmd, ops.Send(ops.PreviewMute, mute), c.printMutePreview)
	}
	if o.duration == "" {
		return term.Usagef("Add a duration, such as --for 8h.", "Use --for to specify how long to mute the alerts, up to 7d.")
	}
	duration, err := term.Lasting("--for", o.duration)
	if err != nil {
		return err
	}
	mute.For = duration
	if err := c.Need(&mute.Reason, "--reason", "why these alerts are not needed"); err != nil {
		return err
	}
	asks := c.Interactive && !o.yes && c.Output != "json"
	if asks {
		if err := c.confirmMute(cmd.Context(), mute); err != nil {
			return err
		}
	}
	return term.Run(c.Command, cmd, ops.Send(ops.CreateMute, mute), func(m *api.Mute) error {
		if !asks && m.LastWeek != nil {
			c.Printf("%s", describeMutePreview(m.LastWeek))
		}
		c.Printf("Created mute %s for alerts about %s. The mute ends %s.\n", m.ID, m.Says, words.Until(m.ExpiresAt, c.Now()))
		c.PrintUndo(deleteMute.On(m.ID))
		return nil
	})
}

// confirmMute shows what a mute would have hidden, and returns an error unless the operator agrees.
func (c *command) confirmMute(ctx context.Context, mute api.NewMute) error {
	preview, err := term.Fetch(ctx, c.Command, ops.Send(ops.PreviewMute, mute))
	if err != nil {
		return err
	}
	c.Eprintf("%s", describeMutePreview(&preview))
	if !c.Confirm("Mute these alerts for " + mute.For.String() + "?") {
		return errors.New("nothing was muted because you did not confirm")
	}
	return nil
}

func (c *command) printMutePreview(p *api.MutePreview) error {
	c.Printf("%sThis is a preview. Nothing was muted.\n", describeMutePreview(p))
	return nil
}

// describeMutePreview returns the lines that say what a mute would have hidden.
func describeMutePreview(p *api.MutePreview) term.Text {
	lines := []term.Text{
		term.Textf("The mute covers %s, up to %s.\n", term.Tidy(p.Says), p.Level),
		term.Textf("In the last week, it would have suppressed %s about %s with %s%s\n", words.Plural(int64(p.Messages), "alert"),
			words.Plural(int64(len(p.Cases)), "case"), words.Plural(p.Signals, "signal"), listed(p.Cases)),
	}
	if len(p.Right) > 0 {
		lines = append(lines, term.Textf("%s %d of these cases turned out to be real%s\n", term.Warning, len(p.Right), listed(p.Right)))
	}
	if len(p.Kept) > 0 {
		lines = append(lines, term.Textf("Cases that are too severe or too new to mute%s\n", listed(p.Kept)))
	}
	lines = append(lines, term.Textf("The mute ends early if the severity rises or %s signals arrive in one hour.\n", words.Number(p.EndsAt)))
	return term.JoinTexts("", lines...)
}

// listed returns the first ten ids after a colon; "" if there are none.
func listed(ids []string) string {
	if len(ids) == 0 {
		return ""
	}
	return ": " + words.Few(ids, 10)
}

func (c *command) deleteMuteCmd() *cobra.Command {
	var end api.MuteEnd
	cmd := &cobra.Command{
		Use: "delete ID", Short: "End a mute so that its alerts are sent again", Args: term.Exactly(1),
		Example: "  andon cases mutes delete m-1",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Run(c.Command, cmd, ops.Send(ops.EndMute, end, args[0]), c.printEndedMute)
		},
	}
	cmd.Flags().StringVar(&end.Reason, "reason", "", "reason for the change, for the audit log")
	return cmd
}

func (c *command) printEndedMute(m *api.Mute) error {
	c.Printf("%s\n", term.Prose(words.Sentence(m.Ended)))
	return nil
}
