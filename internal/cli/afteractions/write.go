package afteractions

import (
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/recovery/afteraction"
	"andon/internal/domain/recovery/afteraction/document"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func names(of afteraction.Choices) string { return strings.Join(of.Names(), ", ") }

func (c *command) updateCmd() *cobra.Command {
	var x api.AfterActionFindings
	cmd := &cobra.Command{
		Use: "update ID", Short: "Add causes and lessons to a postmortem", Args: term.Exactly(1),
		Example: `  andon postmortems update i-1 --cause "A cache ignored the customer's ID" --affected "12 customers of acme"
  andon postmortems update i-1 --origin misuse --surprised "the key was a year old" --went-well "the trigger fired"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			for _, list := range [][]string{x.Origins, x.LetThrough} {
				for i := range list {
					list[i] = strings.ReplaceAll(list[i], "-", "_")
				}
			}
			return term.Run(c.Command, cmd, ops.Send(ops.AnswerAfterAction, x, args[0]), c.printNext)
		},
	}
	f := cmd.Flags()
	f.StringVar(&x.Description, "description", "", "what happened, instead of the incident's description; drafts of filings quote it")
	f.StringVar(&x.Affected, "affected", "", "who was harmed, and how many people; drafts of filings quote it")
	f.StringVar(&x.Cause, "cause", "", "why the incident happened, in a sentence or two; drafts of filings quote it")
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

// actionOptions are the flags of andon postmortems action.
type actionOptions struct {
	change api.ActionChange
	due    string
	done   string
	drop   string
	reopen bool
}

func (c *command) actionCmd() *cobra.Command {
	var o actionOptions
	cmd := &cobra.Command{
		Use: "action ID TEXT|ACTION", Short: "Add or update an action item of a postmortem", Args: term.Exactly(2),
		Long:    actionHelp,
		Example: "  andon postmortems action i-1 \"rotate API keys after 90 days\" --owner me --due 14d\n  andon postmortems action i-1 ac-1 --done plan:3",
		RunE:    func(cmd *cobra.Command, args []string) error { return c.setActionItem(cmd, args, o) },
	}
	f := cmd.Flags()
	f.StringVar(&o.change.Text, "text", "", "new description for an existing action item")
	f.StringVar(&o.change.Owner, "owner", "", "operator who is responsible for the action item, or \"me\"")
	f.StringVar(&o.due, "due", "", "due date, such as 14d or 2027-01-31")
	f.StringVar(&o.change.Evidence, "evidence", "", "URL or ID where the work is tracked")
	f.StringVar(&o.change.Reason, "reason", "", "reason for postponing the due date")
	f.StringVar(&o.done, "done", "", "mark the action item as done, with this `evidence` (a URL, an ID or plan:N)")
	f.StringVar(&o.drop, "drop", "", "drop the action item for this `reason`")
	f.BoolVar(&o.reopen, "reopen", false, "reopen an action item that was done or dropped")
	cmd.MarkFlagsMutuallyExclusive("done", "drop", "reopen")
	return cmd
}

func (c *command) setActionItem(cmd *cobra.Command, args []string, o actionOptions) (err error) {
	if actionID.MatchString(args[1]) {
		o.change.ID = strings.ToLower(args[1])
	} else {
		o.change.Text = args[1]
	}
	switch {
	case o.done != "":
		o.change.Status, o.change.Evidence = afteraction.ActionDone, o.done
	case o.drop != "":
		o.change.Status, o.change.Reason = afteraction.ActionDropped, o.drop
	case o.reopen:
		o.change.Status = afteraction.ActionOpen
	}
	o.change.Due, err = c.date("--due", o.due)
	if err != nil {
		return err
	}
	return term.Run(c.Command, cmd, ops.Send(ops.SetCorrectiveAction, o.change, args[0]), c.printActionItem)
}

func (c *command) printActionItem(a *api.CorrectiveAction) error {
	c.Printf("%s\n", document.Action(a))
	if afteraction.IsIdea(a) && a.Status == afteraction.ActionOpen {
		c.Printf("Andon sends no reminders until this action item has an owner and a due date.\n")
		c.PrintNext(setActionItem.On(a.Review, a.ID, "--owner", "me", "--due", "14d"))
	} else {
		c.PrintNext(words.ShowPostmortem.On(a.Review))
	}
	return nil
}

// discloseOptions are the flags of andon postmortems disclose.
type discloseOptions struct {
	decision api.DisclosureDecision
	until    string
	answers  map[string]*string // by the name of the hazard
}

func (c *command) discloseCmd() *cobra.Command {
	o := discloseOptions{answers: map[string]*string{}}
	cmd := &cobra.Command{
		Use: "disclose ID public|limited|deferred|withheld", Short: "Record whether and how you will disclose an incident", Args: term.Exactly(2),
		Long: discloseHelp,
		Example: "  andon postmortems disclose i-1 deferred --until 30d --reason \"other providers have not fixed it\"\n" +
			"  andon postmortems disclose i-1 public --reason \"customers have asked\" --text \"A stolen key was blocked.\" --teaches-attack no --still-open no --identifies no",
		RunE: func(cmd *cobra.Command, args []string) error { return c.disclose(cmd, args, o) },
	}
	f := cmd.Flags()
	term.RequireReason(f, &o.decision.Reason, "reason for the disclosure decision")
	f.StringVar(&o.decision.Text, "text", "", "text to disclose; required for public and limited")
	f.StringVar(&o.until, "until", "", "when to revisit a deferred decision, such as 30d or 2027-01-31")
	for _, h := range afteraction.Hazards {
		o.answers[h.Name] = f.String(strings.ReplaceAll(h.Name, "_", "-"), "", "yes or no: "+h.Says)
	}
	return cmd
}

func (c *command) disclose(cmd *cobra.Command, args []string, o discloseOptions) (err error) {
	o.decision.Decision = args[1]
	o.decision.Hazards = map[string]bool{}
	if err := c.Need(&o.decision.Reason, "--reason", "why you made this decision"); err != nil {
		return err
	}
	for _, h := range afteraction.Hazards {
		flag, answer := "--"+strings.ReplaceAll(h.Name, "_", "-"), o.answers[h.Name]
		if *answer == "yes" || *answer == "no" {
			o.decision.Hazards[h.Name] = *answer == "yes"
		} else if *answer != "" || o.decision.Text != "" {
			return term.Usagef("Add "+flag+" yes or "+flag+" no.", "%s must answer this question about the disclosure with yes or no: %s", flag, h.Says)
		}
	}
	o.decision.Until, err = c.date("--until", o.until)
	if err != nil {
		return err
	}
	return term.Run(c.Command, cmd, ops.Send(ops.DecideDisclosure, o.decision, args[0]), c.printDisclosure)
}

func (c *command) printDisclosure(v *api.AfterAction) error {
	if send := document.Publish(v); send != "" {
		c.Printf("Recorded the disclosure decision. Nothing has been sent yet. To send the text: %s\n", term.Prose(send))
	}
	return c.printNext(v)
}

func (c *command) completeCmd() *cobra.Command {
	var x api.AfterActionCompletion
	cmd := &cobra.Command{
		Use: "complete ID", Short: "Mark a postmortem as complete", Long: completeHelp, Args: term.Exactly(1),
		Example: "  andon postmortems complete i-1\n  andon postmortems complete c-7 --waive \"the stop was a test\"",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Run(c.Command, cmd, ops.Send(ops.CompleteAfterAction, x, args[0]), c.printNext)
		},
	}
	cmd.Flags().StringVar(&x.Waive, "waive", "", "skip the postmortem for this `reason`; not allowed for SEV-1 and SEV-2")
	return cmd
}
