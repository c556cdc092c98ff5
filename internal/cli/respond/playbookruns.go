package respond

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

func (c *command) runsCmd() *cobra.Command {
	cmd := term.Noun(kinds.Run, "runs", "Track playbook runs and complete their steps", c.runsListCmd(), c.runsShowCmd())
	for i := range runVerbs {
		cmd.AddCommand(c.runVerbCmd(&runVerbs[i]))
	}
	cmd.AddCommand(c.runsDecideCmd())
	term.AcceptNames(cmd, ops.Call(ops.ListRuns).With("state", "live"), "playbook")
	return cmd
}

// runVerb describes a command that changes a run.
type runVerb struct {
	name, short string
	example     string
	op          ops.Op[api.RunStep, api.Run] // not set for advance, which has another body
	step        bool                         // takes the name of a step
	criterion   bool                         // takes the number of an exit criterion
	flag, help  string
	required    bool
	applies     bool // it can apply corrections, directly or by making later steps ready
}

var runVerbs = []runVerb{
	{name: "advance", applies: true, short: "Run the ready steps that need no confirmation, in your name",
		example: "  andon playbooks runs advance r-2",
		flag:    "reason", help: "why you are advancing the run"},
	{name: "confirm", op: ops.ConfirmStep, applies: true, short: "Confirm a playbook step and apply its correction",
		example: `  andon playbooks runs confirm r-2 stop --note "ten more reports"`,
		step:    true, flag: "note", help: "why the correction is needed"},
	{name: "done", op: ops.FinishStep, applies: true, short: "Mark a task or a notice as done",
		example: `  andon playbooks runs done r-2 "ask the provider" --note "ticket 81"`,
		step:    true, flag: "note", help: "what you did to complete the step", required: true},
	{name: "skip", op: ops.SkipStep, applies: true, short: "Skip a step of a playbook run",
		example: `  andon playbooks runs skip r-2 "ask the provider" --reason "they called us"`,
		step:    true, flag: "reason", help: "why you are skipping the step", required: true},
	{name: "retry", op: ops.RetryStep, applies: true, short: "Retry a failed step",
		example: `  andon playbooks runs retry r-2 stop --reason "the gateway is back"`,
		step:    true, flag: "reason", help: "what has changed since the step failed"},
	{name: "met", op: ops.MeetCriterion, short: "Mark an exit criterion as met",
		example:   `  andon playbooks runs met r-2 1 --note "the provider's answer, ticket 81"`,
		criterion: true, flag: "note", help: "evidence that the criterion is met", required: true},
	{name: "pause", op: ops.PauseRun, short: "Pause a run's steps and deadlines, but keep its corrections",
		example: `  andon playbooks runs pause r-2 --reason "the provider is investigating"`,
		flag:    "reason", help: "why you are pausing the run", required: true},
	{name: "resume", op: ops.ResumeRun, applies: true, short: "Resume a paused run, which then acts in your name",
		example: "  andon playbooks runs resume r-2",
		flag:    "reason", help: "why you are resuming the run"},
	{name: "abort", op: ops.AbortRun, short: "Abort a playbook run, but keep its corrections",
		example: `  andon playbooks runs abort r-2 --reason "a false alarm"`,
		flag:    "reason", help: "why you are aborting the run", required: true},
	{name: "end", op: ops.EndRun, short: "Mark a playbook run as finished",
		example: "  andon playbooks runs end r-2",
		flag:    "reason", help: "why you are ending the run early (required if steps or exit criteria are open)"},
}

// runOptions are the flags of a runVerb.
type runOptions struct {
	text, wait string
	yes        bool
}

func (c *command) runVerbCmd(v *runVerb) *cobra.Command {
	var o runOptions
	use, args := v.name+" RUN", 1
	if v.step {
		use, args = use+" STEP", 2
	}
	if v.criterion {
		use, args = use+" N", 2
	}
	if v.required {
		use += " --" + v.flag + " TEXT"
	}
	cmd := &cobra.Command{
		Use: use, Short: v.short, Example: v.example, Args: term.Exactly(args),
		RunE: func(cmd *cobra.Command, args []string) error { return c.changeRun(cmd, v, args, o) },
	}
	if v.applies {
		term.AddWait(cmd, &o.wait)
	}
	if v.name == "confirm" {
		cmd.Flags().BoolVar(&o.yes, "yes", false, acceptSubstituteHelp)
	}
	cmd.Flags().StringVar(&o.text, v.flag, "", v.help)
	return cmd
}

func (c *command) changeRun(cmd *cobra.Command, v *runVerb, args []string, o runOptions) error {
	id := args[0]
	if v.name == "advance" {
		body := api.Lift{Reason: cmp.Or(o.text, "advanced")}
		return c.changeRunAndWait(cmd, ops.Send(ops.AdvanceRun, body, id), o.wait)
	}
	step, err := c.readRunStep(v, args, o.text)
	if err != nil {
		return err
	}
	newRequest := func(acceptsSubstitute bool) ops.Request[api.Run] {
		step.AcceptOlder = acceptsSubstitute
		return ops.Send(v.op, step, id)
	}
	switch {
	case v.name == "confirm":
		return c.changeRunOrAsk(cmd, o.wait, o.yes, newRequest)
	case v.applies:
		return c.changeRunAndWait(cmd, newRequest(false), o.wait)
	}
	return term.Run(c.Command, cmd, newRequest(false), c.printUpdatedRun)
}

// readRunStep returns the body for a verb. text is the value of its flag --note or --reason.
func (c *command) readRunStep(v *runVerb, args []string, text string) (api.RunStep, error) {
	var step api.RunStep
	if v.step {
		step.Step = args[1]
	}
	if v.criterion {
		n, err := strconv.Atoi(args[1])
		if err != nil || n < 1 {
			return step, term.Usagef(words.AdvanceRun.With("met", args[0], "1"),
				"%s is not the number of an exit criterion of playbook run %s. Numbering starts at 1.", args[1], args[0])
		}
		step.Criterion = n
	}
	if v.required {
		if err := c.Need(&text, "--"+v.flag, v.help); err != nil {
			return step, err
		}
	}
	if v.flag == "note" {
		step.Note = text
	} else {
		step.Reason = text
	}
	return step, nil
}

// runDecisionOptions are the flags of andon playbooks runs decide.
type runDecisionOptions struct {
	reason, extend, wait string
	values               []string
	confirm              bool
}

func (c *command) runsDecideCmd() *cobra.Command {
	var o runDecisionOptions
	cmd := &cobra.Command{
		Use: "decide RUN [STEP] CHOICE --reason TEXT", Short: "Make a decision that a playbook run is waiting for",
		Example: `  andon playbooks runs decide r-3 widen no --reason "still three orgs an hour"
  andon playbooks runs decide r-2 extend --for 2h --reason "the fix is being tested"`,
		Long: `Choose an option in a decision step of a playbook run. You can omit STEP if only one is open.

For a temporary containment, choose what happens next:

  extend   Keep the containment longer.
  replace  Start the full playbook. The containment stays for its original duration again, plus
           one day unless the playbook has "then: lapse".
  lapse    Let the containment expire at its deadline, or now if the deadline has passed.`,
		Args: cobra.RangeArgs(2, 3),
		RunE: func(cmd *cobra.Command, args []string) error { return c.decideRun(cmd, args, o) },
	}
	term.RequireReason(cmd.Flags(), &o.reason, "why you chose this option, for the audit log")
	term.AddWait(cmd, &o.wait)
	cmd.Flags().BoolVar(&o.confirm, "confirm", false, "also confirm the first step that your choice selects, and apply its correction")
	cmd.Flags().StringVar(&o.extend, "for", "", "with extend: how long to keep the containment from now, 5m to 3d")
	cmd.Flags().StringArrayVar(&o.values, "var", nil, "with replace: variable that only the playbook's steps need, NAME=VALUE")
	return cmd
}

func (c *command) decideRun(cmd *cobra.Command, args []string, o runDecisionOptions) (err error) {
	if err := c.Need(&o.reason, "--reason", "why you chose this option"); err != nil {
		return err
	}
	decision := api.RunDecision{Choice: args[len(args)-1], Reason: o.reason, For: o.extend}
	if len(args) == 3 {
		decision.Step = args[1]
	} else {
		decision.Step, err = c.findOpenDecision(cmd.Context(), args[0])
		if err != nil {
			return err
		}
	}
	decision.Vars, err = pairs("var", o.values)
	if err != nil {
		return err
	}
	if o.confirm && decision.Step != "" {
		return c.decideAndConfirm(cmd, args[0], decision, o.wait)
	}
	return c.changeRunAndWait(cmd, ops.Send(ops.DecideRun, decision, args[0]), o.wait)
}

// decideAndConfirm makes a decision, and confirms the first step that the choice has made ready. The decision stands
// even if the confirmation is refused.
func (c *command) decideAndConfirm(cmd *cobra.Command, id string, decision api.RunDecision, wait string) error {
	if _, err := term.Waiting(wait); err != nil {
		return err
	}
	run, err := term.Fetch(cmd.Context(), c.Command, ops.Send(ops.DecideRun, decision, id))
	if err != nil {
		return err
	}
	chosen := slicesx.FindPointer(run.Steps, func(step *api.RunStepState) bool {
		needsConfirmation := func(p api.RunPending) bool { return p.Step == step.Name && p.Do == "confirm" }
		return step.ChosenBy == decision.Step && slices.ContainsFunc(run.Pending, needsConfirmation)
	})
	if c.Output != "json" {
		c.Printf("Recorded your choice %q.\n", decision.Choice)
	}
	if chosen == nil {
		return c.changeRunAndWait(cmd, ops.Call(ops.GetRun, id), wait)
	}
	return c.changeRunOrAsk(cmd, wait, false, func(acceptsSubstitute bool) ops.Request[api.Run] {
		return ops.Send(ops.ConfirmStep, api.RunStep{Step: chosen.Name, Note: decision.Reason, AcceptOlder: acceptsSubstitute}, id)
	})
}

// findOpenDecision returns the step of a run that waits for a decision; "" if the run is a temporary
// containment. It is an error if no step or several steps wait.
func (c *command) findOpenDecision(ctx context.Context, run string) (string, error) {
	r, err := term.Fetch(ctx, c.Command, ops.Call(ops.GetRun, run))
	if err != nil {
		return "", err
	}
	if r.StopGap != nil {
		return "", nil
	}
	var steps []string
	var commands []term.Text
	for _, s := range r.Steps {
		if s.Kind == "decision" && s.State == "ready" {
			steps = append(steps, s.Name)
			commands = append(commands, describeRunStep("decide", r.ID, s.Name, s.Options))
		}
	}
	switch len(steps) {
	case 0:
		return "", term.Usagef(words.ShowRun.On(r.ID), "Playbook run %s is not waiting for a decision.", r.ID)
	case 1:
		return steps[0], nil
	}
	return "", term.Usagef(term.JoinTexts(", or ", commands...),
		"Playbook run %s is waiting for %d decisions (%s). Name the step that you want to decide.", r.ID, len(steps), strings.Join(steps, ", "))
}

// changeRunAndWait sends a command about a run, prints the resulting run, and waits until every gateway enforces
// its active corrections. It then names the outsiders who are notified, because their notices follow the enforcement.
func (c *command) changeRunAndWait(cmd *cobra.Command, request ops.Request[api.Run], wait string) error {
	var run *api.Run
	err := term.RunAndWait(c.Command, cmd, request, wait, c.printAdvancedRun, func(r *api.Run) (ids []string) {
		run = r
		for _, k := range r.Corrections {
			if k.Status.Active() {
				ids = append(ids, k.ID)
			}
		}
		return ids
	})
	if run != nil {
		c.printRunNotices(cmd.Context(), run)
	}
	return err
}

const acceptSubstituteHelp = "apply corrections even where a gateway or an endpoint refuses requests instead"

// changeRunOrAsk is changeRunAndWait for a request that can accept the much stricter substitute of a correction.
func (c *command) changeRunOrAsk(cmd *cobra.Command, wait string, yes bool, newRequest func(acceptsSubstitute bool) ops.Request[api.Run]) error {
	if !yes {
		err := c.changeRunAndWait(cmd, newRequest(false), wait)
		if !c.AcceptsSubstitute(err, false) {
			return err
		}
	}
	return c.changeRunAndWait(cmd, newRequest(true), wait)
}

func (c *command) runsListCmd() *cobra.Command {
	var state, incident string
	cmd := &cobra.Command{
		Use: "list", Short: "List playbook runs and the steps that need attention", Example: "  andon playbooks runs list --state live", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.ListRuns).With("state", state).With("incident", incident), c.printRuns)
		},
	}
	cmd.Flags().StringVar(&state, "state", "", "show only runs in this state: running, paused, live (either of those), ended or aborted")
	cmd.Flags().StringVar(&incident, "incident", "", "show only runs of the incident with this ID")
	return cmd
}

func (c *command) printRuns(list *api.RunList) error {
	if len(list.Runs) == 0 {
		c.Printf("No playbook runs found.\n")
		c.PrintNext(listPlaybooks.With())
		return nil
	}
	rows := [][]string{{"RUN", "PLAYBOOK", "STATE", "STEPS", "CRITERIA", "CORRECTIONS", "STARTED", "OPERATOR", "INCIDENT"}}
	for i := range list.Runs {
		rows = append(rows, c.runRow(&list.Runs[i]))
	}
	term.Table(c.Stdout, rows, term.StatusColumn("STATE"))
	if list.Next != "" {
		c.Printf("Runs older than %s are not shown.\n", list.Next)
	}
	c.printPending(list.Pending, nil)
	return nil
}

func (c *command) runRow(r *api.Run) []string {
	settled, met, force := 0, 0, 0
	for _, s := range r.Steps {
		if s.State == "done" || s.State == "skipped" || s.State == "passed over" {
			settled++
		}
	}
	for _, e := range r.Exit {
		if !e.MetAt.IsZero() {
			met++
		}
	}
	for _, k := range r.Corrections {
		if runInForce(k) {
			force++
		}
	}
	name := r.Playbook
	if r.StopGap != nil {
		name += " (containment)"
	}
	return []string{r.ID, c.Titled(name, 34, r.Exercise), r.State, fmt.Sprintf("%d/%d", settled, len(r.Steps)), fmt.Sprintf("%d/%d", met, len(r.Exit)), strconv.Itoa(force), words.Until(r.StartedAt, c.Now()), c.Person(r.By), term.Dash(r.Incident)}
}

func (c *command) runsShowCmd() *cobra.Command {
	return &cobra.Command{
		Use: "show RUN", Short: "Show a playbook run's steps, deadlines and next action", Args: term.Exactly(1),
		Example: "  andon playbooks runs show r-2",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.GetRun, args[0]), c.printRun)
		},
	}
}
