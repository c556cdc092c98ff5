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
		Use: "answer ID", Short: "Add causes and findings to a review", Args: term.Exactly(1),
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
	f.StringSliceVar(&x.Origins, "origin", nil, "where it came from, one or more `answers`: "+names(afteraction.Origins))
	f.StringSliceVar(&x.LetThrough, "let-through", nil, "what let it through, in place of the drafted `answers`: "+names(afteraction.LetThrough))
	f.StringVar(&x.Surprised, "surprised", "", "what surprised you")
	f.StringVar(&x.WentWell, "went-well", "", "what went well")
	f.StringVar(&x.Plan, "plan", "", "what changes in the plan, or why the proposed change is not made")
	f.StringVar(&x.NoActions, "no-actions", "", "why no action is needed")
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
		Use: "action ID TEXT|ACTION", Short: "Add an action to a review, or change one", Args: term.Exactly(2),
		Long: `Add an action to a review, or change the one with an id such as ac-1. Without an owner and a date it
is only an idea. Evidence is a version of the plan such as plan:3, the id of a drill, a regression case
or a triage case, or a URL.`,
		Example: "  andon postmortems action i-1 \"rotate keys after 90 days\" --owner ann --due 14d\n  andon postmortems action i-1 ac-1 --done plan:3",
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
					c.Printf("it is only an idea until it has an owner and a date: %s\n", words.Command("postmortems", "action", a.Review, a.ID, "--owner", "me", "--due", "14d"))
				}
				return nil
			})
		},
	}
	f := cmd.Flags()
	f.StringVar(&x.Text, "text", "", "a new text for an existing action")
	f.StringVar(&x.Owner, "owner", "", "the operator who does it, or me")
	f.StringVar(&due, "due", "", "by when, such as 14d or 2027-01-31")
	f.StringVar(&x.Evidence, "evidence", "", "where it can be followed")
	f.StringVar(&x.Reason, "reason", "", "why its date moves back")
	f.StringVar(&done, "done", "", "it is done, with this `evidence`")
	f.StringVar(&drop, "drop", "", "it is not done, for this `reason`")
	f.BoolVar(&reopen, "reopen", false, "it is open again")
	cmd.MarkFlagsMutuallyExclusive("done", "drop", "reopen")
	return cmd
}

func (c *command) discloseCmd() *cobra.Command {
	var x api.DisclosureDecision
	var until string
	answers := map[string]*string{}
	cmd := &cobra.Command{
		Use: "disclose ID public|limited|deferred|withheld", Short: "Decide what is disclosed, and to whom", Args: term.Exactly(2),
		Long: `Record the decision on disclosure. It sends nothing. public and limited (customers, partners, peers or
authorities) need the text, and answers to three questions about it. A public text is refused if an
answer is yes, or if it names a caller of the incident or repeats a pattern of its filters.`,
		Example: "  andon postmortems disclose i-1 deferred --until 30d --reason \"other providers have not fixed it\"\n" +
			"  andon postmortems disclose i-1 public --reason \"customers have asked\" --text \"A stolen key was blocked.\" --teaches-attack no --still-open no --identifies no",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			x.Decision, x.Hazards = args[1], map[string]bool{}
			if err := c.Need(&x.Reason, "--reason", "why"); err != nil {
				return err
			}
			for _, h := range afteraction.Hazards {
				flag, answer := "--"+strings.ReplaceAll(h.Name, "_", "-"), answers[h.Name]
				if *answer == "yes" || *answer == "no" {
					x.Hazards[h.Name] = *answer == "yes"
				} else if *answer != "" || x.Text != "" {
					return term.Usagef(flag+" no", "%s has to be yes or no. %s", flag, h.Says)
				}
			}
			if x.Until, err = c.date("--until", until); err != nil {
				return err
			}
			return term.Send(c.Command, cmd, http.MethodPost, path(args[0])+"/disclosure", x, func(v *api.AfterAction) error {
				if send := document.Publish(v); send != "" {
					c.Printf("nothing was sent; to send it: %s\n", send)
				}
				return c.printNext(v)
			})
		},
	}
	f := cmd.Flags()
	term.RequireReason(f, &x.Reason, "why")
	f.StringVar(&x.Text, "text", "", "what is disclosed")
	f.StringVar(&until, "until", "", "when a deferred decision is made, such as 30d or 2027-01-31")
	for _, h := range afteraction.Hazards {
		answers[h.Name] = f.String(strings.ReplaceAll(h.Name, "_", "-"), "", "yes or no: "+h.Says)
	}
	return cmd
}

func (c *command) completeCmd() *cobra.Command {
	var x api.AfterActionCompletion
	cmd := &cobra.Command{
		Use: "complete ID", Short: "Complete a review; its actions stay open until they are done", Args: term.Exactly(1),
		Example: "  andon postmortems complete i-1\n  andon postmortems complete c-7 --waive \"the stop was a test\"",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Send(c.Command, cmd, http.MethodPost, path(args[0])+"/complete", x, c.printNext)
		},
	}
	cmd.Flags().StringVar(&x.Waive, "waive", "", "no review is needed, for this `reason`; not for SEV-1 and SEV-2")
	return cmd
}
