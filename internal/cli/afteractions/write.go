package afteractions

import (
	"net/http"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/recovery/afteraction"
	"andon/internal/domain/recovery/afteraction/document"
	"andon/internal/lib/words"
)

func names(of afteraction.Choices) string { return strings.Join(of.Names(), ", ") }

func (c *command) answerCmd() *cobra.Command {
	var x api.AfterActionFindings
	cmd := &cobra.Command{
		Use: "update ID", Short: "Add causes and lessons to a postmortem", Args: term.Exactly(1),
		Example: `  andon postmortems update i-1 --origin misuse --surprised "the key was a year old" --went-well "the trigger fired"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			for _, list := range [][]string{x.Origins, x.LetThrough} {
				for i := range list {
					list[i] = strings.ReplaceAll(list[i], "-", "_")
				}
			}
			return term.Send(c.Command, cmd, http.MethodPost, path(args[0])+"/findings", x, c.printNext)
		},
	}
	f := cmd.Flags()
	f.StringSliceVar(&x.Origins, "origin", nil, "root `causes` of the incident, one or more of: "+names(afteraction.Origins))
	f.StringSliceVar(&x.LetThrough, "let-through", nil, "contributing `factors`, which replace those that Andon drafted: "+names(afteraction.LetThrough))
	f.StringVar(&x.Surprised, "surprised", "", "what surprised you during the incident")
	f.StringVar(&x.WentWell, "went-well", "", "what went well during the response")
	f.StringVar(&x.Plan, "plan", "", "what you will change in the plan, or why you reject the proposed change")
	f.StringVar(&x.NoActions, "no-actions", "", "why the postmortem needs no action items")
	return cmd
}

// date reads a time in the future. A day stands for its end in UTC.
func (c *command) date(flag, text string) (time.Time, error) {
	if day, err := time.Parse(time.DateOnly, text); err == nil {
		return document.EndOf(day), nil
	}
	if text == "" {
		return time.Time{}, nil
	}
	return term.Future(flag, text, c.Now())
}

var actionID = regexp.MustCompile(`^(?i:ac-)[0-9]+$`)

func (c *command) actionCmd() *cobra.Command {
	var x api.ActionChange
	var due, done, drop string
	var reopen bool
	cmd := &cobra.Command{
		Use: "action ID TEXT|ACTION", Short: "Add or update an action item of a postmortem", Args: term.Exactly(2),
		Long:    actionHelp,
		Example: "  andon postmortems action i-1 \"rotate API keys after 90 days\" --owner me --due 14d\n  andon postmortems action i-1 ac-1 --done plan:3",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if actionID.MatchString(args[1]) {
				x.ID = strings.ToLower(args[1])
			} else {
				x.Text = args[1]
			}
			switch {
			case done != "":
				x.Status, x.Evidence = afteraction.ActionDone, done
			case drop != "":
				x.Status, x.Reason = afteraction.ActionDropped, drop
			case reopen:
				x.Status = afteraction.ActionOpen
			}
			if x.Due, err = c.date("--due", due); err != nil {
				return err
			}
			return term.Send(c.Command, cmd, http.MethodPost, path(args[0])+"/actions", x, func(a *api.CorrectiveAction) error {
				if c.Printf("%s\n", document.Action(a)); afteraction.IsIdea(a) && a.Status == afteraction.ActionOpen {
					c.Printf("Andon sends no reminders until this action item has an owner and a due date.\nnext: %s\n", words.Command("postmortems", "action", a.Review, a.ID, "--owner", "me", "--due", "14d"))
				} else {
					c.PrintNextString(words.ShowPostmortem.On(a.Review).Command())
				}
				return nil
			})
		},
	}
	f := cmd.Flags()
	f.StringVar(&x.Text, "text", "", "new description for an existing action item")
	f.StringVar(&x.Owner, "owner", "", "operator who is responsible for the action item, or \"me\"")
	f.StringVar(&due, "due", "", "due date, such as 14d or 2027-01-31")
	f.StringVar(&x.Evidence, "evidence", "", "URL or ID where the work is tracked")
	f.StringVar(&x.Reason, "reason", "", "reason for postponing the due date")
	f.StringVar(&done, "done", "", "mark the action item as done, with this `evidence` (a URL, an ID or plan:N)")
	f.StringVar(&drop, "drop", "", "drop the action item for this `reason`")
	f.BoolVar(&reopen, "reopen", false, "reopen an action item that was done or dropped")
	cmd.MarkFlagsMutuallyExclusive("done", "drop", "reopen")
	return cmd
}

func (c *command) discloseCmd() *cobra.Command {
	var x api.DisclosureDecision
	var until string
	answers := map[string]*string{}
	cmd := &cobra.Command{
		Use: "disclose ID public|limited|deferred|withheld", Short: "Record whether and how you will disclose an incident", Args: term.Exactly(2),
		Long: discloseHelp,
		Example: "  andon postmortems disclose i-1 deferred --until 30d --reason \"other providers have not fixed it\"\n" +
			"  andon postmortems disclose i-1 public --reason \"customers have asked\" --text \"A stolen key was blocked.\" --teaches-attack no --still-open no --identifies no",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			x.Decision, x.Hazards = args[1], map[string]bool{}
			if err := c.Need(&x.Reason, "--reason", "why you made this decision"); err != nil {
				return err
			}
			for _, h := range afteraction.Hazards {
				flag, answer := "--"+strings.ReplaceAll(h.Name, "_", "-"), answers[h.Name]
				if *answer == "yes" || *answer == "no" {
					x.Hazards[h.Name] = *answer == "yes"
				} else if *answer != "" || x.Text != "" {
					return term.Usagef("Add "+flag+" yes or "+flag+" no.", "%s must answer this question about the disclosure with yes or no: %s", flag, h.Says)
				}
			}
			if x.Until, err = c.date("--until", until); err != nil {
				return err
			}
			return term.Send(c.Command, cmd, http.MethodPost, path(args[0])+"/disclosure", x, func(v *api.AfterAction) error {
				if send := document.Publish(v); send != "" {
					c.Printf("Recorded the disclosure decision. Nothing has been sent yet. To send the text: %s\n", send)
				}
				return c.printNext(v)
			})
		},
	}
	f := cmd.Flags()
	term.RequireReason(f, &x.Reason, "reason for the disclosure decision")
	f.StringVar(&x.Text, "text", "", "text to disclose; required for public and limited")
	f.StringVar(&until, "until", "", "when to revisit a deferred decision, such as 30d or 2027-01-31")
	for _, h := range afteraction.Hazards {
		answers[h.Name] = f.String(strings.ReplaceAll(h.Name, "_", "-"), "", "yes or no: "+h.Says)
	}
	return cmd
}

func (c *command) completeCmd() *cobra.Command {
	var x api.AfterActionCompletion
	cmd := &cobra.Command{
		Use: "complete ID", Short: "Mark a postmortem as complete", Long: completeHelp, Args: term.Exactly(1),
		Example: "  andon postmortems complete i-1\n  andon postmortems complete c-7 --waive \"the stop was a test\"",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Send(c.Command, cmd, http.MethodPost, path(args[0])+"/complete", x, c.printNext)
		},
	}
	cmd.Flags().StringVar(&x.Waive, "waive", "", "skip the postmortem for this `reason`; not allowed for SEV-1 and SEV-2")
	return cmd
}
