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
)

func (c *command) muteCmds() []*cobra.Command {
	mutes := c.muteListCmd("mutes")
	mutes.AddCommand(c.muteListCmd("ls"), &cobra.Command{
		Use: "show ID", Short: "Show a mute, with what it has hidden", Args: term.Exactly(1), Example: "  andon cases mutes show m-1",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Show(c.Command, cmd, "/mutes/"+url.PathEscape(args[0]), c.printMute)
		},
	})
	return []*cobra.Command{c.muteCmd(), mutes, c.unmuteCmd()}
}

func (c *command) muteCmd() *cobra.Command {
	var body api.NewMute
	var lasts string
	var preview, yes bool
	cmd := &cobra.Command{
		Use: "mute [ID]", Short: "Hide the messages about signals like those of a triage case, for a time", Args: cobra.MaximumNArgs(1),
		Long: `Hide the alerts and pages about triage cases with exact values, for at most seven days. Name a
case, or give a type and at least one more value. Signals are still counted, and cases and
triggers go on. SEV-1, SEV-2 and what has no severity are never muted, nor a type, source or
model that is younger than a week. A mute ends early when the severity rises or an hour has ten
times the usual count.`,
		Example: `  andon cases mutes create t-3 --preview
  andon cases mutes create t-3 --for 2d --reason "the monitor is being fixed"
  andon cases mutes create --type drift --source monitor --model sim-large --for 8h --reason "planned migration"`,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if len(args) == 1 {
				body.Case = args[0]
			} else if body.Type == "" {
				return term.Usagef("andon cases mutes create t-3 --preview", "name a triage case, or give --type and at least one more value")
			}
			if preview {
				return term.Send(c.Command, cmd, http.MethodPost, "/mutes/preview", body, func(p *api.MutePreview) error {
					c.Printf("%snothing was muted\n", mutePreview(p))
					return nil
				})
			}
			if lasts == "" {
				return term.Usagef("--for 8h", "--for is required: a mute lasts at most 7d")
			}
			if body.For, err = term.Lasting("--for", lasts); err != nil {
				return err
			}
			if err := c.Need(&body.Reason, "--reason", "why these messages are not needed"); err != nil {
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
				c.Printf("mute %s  %s  ends %s\nundo: andon cases mutes delete %s\n", m.ID, m.Says, term.Until(m.ExpiresAt, c.Now()), m.ID)
				return nil
			})
		},
	}
	f := cmd.Flags()
	f.StringVar(&body.Type, "type", "", "type of the signals")
	f.StringVar(&body.Source, "source", "", "only from this source")
	f.StringVar(&body.Group, "group", "", "only of this group")
	f.StringSliceVar(&body.Models, "model", nil, "only cases that are about these `models` and no other")
	f.StringSliceVar(&body.Orgs, "org", nil, "only cases that are about these `organisations` and no other")
	f.StringVar(&lasts, "for", "", "how long it lasts, at most 7d (required)")
	f.BoolVar(&preview, "preview", false, "show what it would have hidden in the last week, and mute nothing")
	f.BoolVar(&yes, "yes", false, "do not ask for confirmation")
	term.RequireReason(f, &body.Reason, "why")
	return cmd
}

// confirmMute shows what a mute would have hidden, and returns an error unless the operator agrees.
func (c *command) confirmMute(cmd *cobra.Command, body *api.NewMute) error {
	var p api.MutePreview
	if err := c.Call(cmd.Context(), http.MethodPost, "/mutes/preview", body, &p); err != nil {
		return err
	}
	if !c.Confirm(mutePreview(&p) + "Mute it for " + body.For.String() + "?") {
		return errors.New("nothing was muted")
	}
	return nil
}

// mutePreview returns the lines of a preview.
func mutePreview(p *api.MutePreview) string {
	text := term.Tidy(p.Says) + ", up to " + string(p.Level) + "\nin the last week it would have hidden " + term.Plural(int64(p.Messages), "message") + " about " +
		term.Plural(int64(len(p.Cases)), "case") + " with " + term.Plural(p.Signals, "signal") + listed(p.Cases) + "\n"
	if len(p.Right) > 0 {
		text += "warning: " + strconv.Itoa(len(p.Right)) + " of these turned out to be real" + listed(p.Right) + "\n"
	}
	if len(p.Kept) > 0 {
		text += "not hidden, since too severe or younger than a week" + listed(p.Kept) + "\n"
	}
	return text + "it ends early if the severity rises, or at " + term.Number(p.EndsAt) + " signals in an hour\n"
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
		Use: use, Short: "List the mutes in force, with what they have hidden", Args: term.NoneBelow,
		RunE: func(cmd *cobra.Command, _ []string) error {
			head := []string{"ID", "STATE", "MUTES", "SIGNALS", "HIDDEN", "BY", "ENDS", "REASON"}
			return term.List(c.Command, cmd, "/mutes?all="+strconv.FormatBool(all), "mutes", "nothing is muted", head, func(m *api.Mute) []string {
				ends := m.ExpiresAt
				if !m.EndedAt.IsZero() {
					ends = m.EndedAt
				}
				return []string{m.ID, m.State, c.Cut(m.Says, 50), term.Number(m.Signals), strconv.Itoa(m.Messages), c.Person(m.CreatedBy), term.Until(ends, c.Now()), c.Cut(m.Reason, 40)}
			})
		},
	}
	cmd.Flags().BoolVar(&all, "all", false, "also those that have ended")
	return cmd
}

func (c *command) printMute(m *api.Mute) error {
	c.Printf("%s  %s  %s, up to %s\nby %s, %s: %s\n", m.ID, strings.ToUpper(m.State), m.Says, m.Level, c.Person(m.CreatedBy), term.Until(m.CreatedAt, c.Now()), m.Reason)
	if m.Ended != "" {
		c.Printf("%s\n", m.Ended)
		return nil
	}
	c.Printf("so far: %s, and %s hidden%s\nends %s; earlier if the severity rises, or at %s signals in an hour\nend it now: andon cases mutes delete %s\n",
		term.Plural(m.Signals, "signal"), term.Plural(int64(m.Messages), "message"), listed(m.Cases), term.Until(m.ExpiresAt, c.Now()), term.Number(m.EndsAt), m.ID)
	return nil
}

func (c *command) unmuteCmd() *cobra.Command {
	var body api.MuteEnd
	cmd := &cobra.Command{
		Use: "unmute ID", Short: "End a mute now", Args: term.Exactly(1), Example: "  andon cases mutes delete m-1",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Send(c.Command, cmd, http.MethodPost, "/mutes/"+url.PathEscape(args[0])+"/end", body, func(m *api.Mute) error {
				c.Printf("%s\n", m.Ended)
				return nil
			})
		},
	}
	cmd.Flags().StringVar(&body.Reason, "reason", "", "why")
	return cmd
}
