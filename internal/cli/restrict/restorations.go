package restrict

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	apiclient "andon/api/client"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
	"andon/recovery/stage"
)

// restorationRequest is a request that returns a restoration.
type restorationRequest = ops.Request[api.Restoration]

// requestMaker returns the request of a command that acts on a restoration.
type requestMaker func(ctx context.Context, id, reason string) (restorationRequest, error)

// sendReason returns the requestMaker for an operation that takes only a reason.
func sendReason(op ops.Op[api.Lift, api.Restoration]) requestMaker {
	return func(_ context.Context, id, reason string) (restorationRequest, error) {
		return ops.Send(op, api.Lift{Reason: reason}, id), nil
	}
}

func (c *command) restorationsCmd() *cobra.Command {
	cmd := &cobra.Command{Use: "restorations", Short: "Follow and control corrections that are being lifted in stages",
		Long: `Follow and control restorations, which lift corrections for a growing share of callers. Each stage
opens when the previous one passes its gates, and closes again if Andon sees trouble.
To start a restoration: andon restore ID`,
		Example: "  andon restorations list --open\n  andon restorations show rs-1 --follow"}
	pause := c.restorationVerb("pause", "Stop a restoration from opening more stages", "wait for the night shift", false, sendReason(ops.PauseRestoration))
	pause.Long = "Stop a restoration from opening more stages until you resume it. Open stages stay open, and Andon\nstill closes them if their breach gate becomes true."
	advance := c.restorationVerb("advance", "Open the next stage without waiting for the gates", "checked with the only customer", true, sendReason(ops.AdvanceRestoration))
	advance.Long = `Treat the current stage of a restoration as passed, and open the next one. After the last stage,
this lifts the corrections. It needs the same approvals as a lift, and is refused while an eval has
not passed or a criterion for lifting is not met.`
	abort := c.restorationVerb("abort", "End a restoration and restrict all its callers again", "the fix does not work", false, sendReason(ops.AbortRestoration))
	cmd.AddCommand(c.restorationsListCmd(), c.restorationsShowCmd(), pause, advance, c.overrideCmd(), abort, c.tightenCmd(), c.resumeCmd())
	term.MarkNoun(cmd, kinds.Restoration)
	return cmd
}

func (c *command) restorationsShowCmd() *cobra.Command {
	var follow bool
	cmd := &cobra.Command{
		Use: "show ID", Short: "Show the stages, gates and history of a restoration", Args: term.Exactly(1),
		Example: "  andon restorations show rs-1\n  andon restorations show rs-1 --follow",
		RunE:    func(cmd *cobra.Command, args []string) error { return c.showRestoration(cmd, args[0], follow) },
	}
	cmd.Flags().BoolVar(&follow, "follow", false, followUsage)
	return cmd
}

func (c *command) showRestoration(cmd *cobra.Command, id string, follow bool) error {
	ctx := cmd.Context()
	request := ops.Call(ops.GetRestoration, id)
	if !follow {
		return term.Run(c.Command, cmd, request, func(v *api.Restoration) error {
			c.printRestoration(ctx, v, true)
			return nil
		})
	}
	v, err := term.Fetch(ctx, c.Command, request)
	if err != nil {
		return err
	}
	return c.followRestoration(ctx, &v)
}

func (c *command) restorationsListCmd() *cobra.Command {
	var open bool
	var limit int
	cmd := &cobra.Command{
		Use: "list", Short: "List restorations, newest first", Args: cobra.NoArgs, Example: "  andon restorations list --open",
		RunE: func(cmd *cobra.Command, _ []string) error {
			request := ops.Call(ops.ListRestorations).With("limit", strconv.Itoa(limit)).WithFlag("open", open)
			return term.Run(c.Command, cmd, request, c.printRestorations)
		},
	}
	cmd.Flags().BoolVar(&open, "open", false, "list only restorations that have not ended")
	cmd.Flags().IntVar(&limit, "limit", 50, "maximum number of restorations to list, up to 500")
	return cmd
}

func (c *command) printRestorations(list *api.RestorationList) error {
	if len(list.Restorations) == 0 {
		c.Printf("No restorations found.\n")
		return nil
	}
	rows := [][]string{{"ID", "STATE", "STAGE", "CORRECTIONS", "REQUESTED", "NEXT"}}
	for _, v := range list.Restorations {
		next := "-"
		if v.Live() {
			next = c.Cut(v.Next.Says, 100)
		}
		progress := fmt.Sprintf("%d of %d", v.Step, len(v.Steps))
		corrections := c.Cut(strings.Join(v.Corrections, ","), 40)
		rows = append(rows, []string{v.ID, v.State, progress, corrections, words.Until(v.RequestedAt, c.Now()), next})
	}
	term.Table(c.Stdout, rows, term.StatusColumn("STATE"))
	return nil
}

// restorationVerb returns a command that acts on a restoration.
func (c *command) restorationVerb(name, short, example string, loosens bool, makeRequest requestMaker) *cobra.Command {
	var reason, wait string
	var glass bool
	cmd := &cobra.Command{
		Use: name + " ID", Short: short, Args: term.Exactly(1), Example: fmt.Sprintf("  andon restorations %s rs-1 --reason %q", name, example),
		RunE: func(cmd *cobra.Command, args []string) error {
			request, err := makeRequest(cmd.Context(), args[0], reason)
			if err != nil {
				return err
			}
			return c.sendRestoration(cmd.Context(), request.WithFlag("break_glass", glass), wait, false)
		},
	}
	term.AddReason(cmd, &reason)
	term.AddWait(cmd, &wait)
	if loosens {
		term.AddBreakGlass(cmd, &glass)
	}
	return cmd
}

func (c *command) overrideCmd() *cobra.Command {
	const short = "Continue a restoration despite failing evals or unmet criteria"
	const example = "the eval tests an unrelated fault"
	cmd := c.restorationVerb("override", short, example, true, func(_ context.Context, id, reason string) (restorationRequest, error) {
		err := c.Need(&reason, "--reason", example)
		return ops.Send(ops.OverrideRestoration, api.Lift{Reason: reason}, id), err
	})
	cmd.Long = `Let a restoration continue although an eval has not passed or a criterion for lifting is not met.
An override needs the same approvals as a lift, and appears in the audit log and the postmortem.

It covers only what is unmet now, and ends if the restoration is breached or tightened. It does not
affect a gate that names the eval, such as eval['moon'].`
	reason := cmd.Flags().Lookup("reason")
	reason.DefValue, reason.Usage = "", "why it is safe to restore access anyway (required)"
	_ = reason.Value.Set("") // a string flag accepts every value
	return cmd
}

func (c *command) tightenCmd() *cobra.Command {
	var to int
	var cmd *cobra.Command
	cmd = c.restorationVerb("tighten", "Close the latest stage and restrict its callers again", "complaints are rising", false, func(_ context.Context, id, reason string) (restorationRequest, error) {
		ask := api.TightenRestoration{Reason: reason}
		if cmd.Flags().Changed("to") {
			ask.Step = &to
		}
		return ops.Send(ops.TightenRestoration, ask, id), nil
	})
	cmd.Long = "Close the latest stage of a restoration immediately, or every stage after --to. A stage that has not\npassed always closes. Resuming afterward needs the same approvals as a lift."
	cmd.Flags().IntVar(&to, "to", 0, "number of the last stage to keep open, or 0 to close all (default: the previous stage)")
	return cmd
}

func (c *command) resumeCmd() *cobra.Command {
	var flags stageFlags
	cmd := c.restorationVerb("resume", "Continue a paused or tightened restoration", "the fix is deployed", true, func(ctx context.Context, id, reason string) (restorationRequest, error) {
		stages, err := flags.stages(func() (stage.Stages, error) {
			v, err := term.Fetch(ctx, c.Command, ops.Call(ops.GetRestoration, id))
			if err != nil {
				return stage.Stages{}, err
			}
			return stepsOf(&v, v.Proven)
		})
		return ops.Send(ops.ResumeRestoration, api.ResumeRestoration{Reason: reason, Stages: stages}, id), err
	})
	cmd.Long = `Continue a paused or tightened restoration. Flags such as --soak change the stages that have not
passed, whose time and requests then count from zero. If the restoration was tightened or breached,
or if you change its stages, resuming needs the same approvals as a lift.`
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error { return flags.located(run(cmd, args), c.Output) }
	flags.add(cmd)
	return cmd
}

// sendRestoration sends a command, waits until gateways enforce its result, and prints that.
func (c *command) sendRestoration(ctx context.Context, request restorationRequest, wait string, follow bool) error {
	cl, limit, err := c.Waiter(wait)
	if err != nil {
		return err
	}
	sent := time.Now()
	v, err := term.Do(ctx, cl, request)
	id := v.ID
	waiting, needsApproval := errors.AsType[*apiclient.Waiting](err)
	switch {
	case needsApproval && c.Output != "json":
		return c.Waited(waiting)
	case needsApproval: // JSON output is the restoration as it is now.
		id = waiting.Approval.Subject
		limit = 0
	case err != nil:
		return err
	}
	v, err = term.Await(ctx, cl, ops.Call(ops.GetRestoration, id), sent.Add(limit), func(v *api.Restoration) *api.Effect { return v.Effect })
	if err != nil {
		return term.Uncertain(fmt.Errorf("the change to restoration %s was accepted, but Andon cannot tell which gateways enforce it: %w", id, err), "")
	}
	pending, _ := term.Pending(v.Effect)
	if follow && !needsApproval && (len(pending) == 0 || limit == 0 || term.OnlyLimited(v.Effect)) {
		return c.followRestoration(ctx, &v)
	}
	if c.Output != "json" {
		c.printRestoration(ctx, &v, false)
		if len(pending) > 0 {
			c.PrintGaps(v.Effect)
			c.PrintUnconfirmed(v.Effect, limit)
		}
		if v.Live() && request.Message.Spec.ID == ops.StartRestoration.Spec.ID {
			c.PrintUndo(words.AbortRestoration.On(v.ID))
		}
	} else if err := c.JSON(&v); err != nil {
		return err
	}
	switch {
	case needsApproval:
		return term.Exits(term.ExitRefused, waiting.Error())
	case term.HasGaps(v.Effect):
		return term.NotEnforced(v.Effect)
	case len(pending) > 0 && limit > 0:
		return term.Exits(term.ExitPending, "some gateways do not enforce the change yet")
	}
	return nil
}

func (c *command) printStages(v *api.Restoration) {
	rows := [][]string{{"  STAGE", "CALLERS", "SOAK", "REQUESTS NEEDED", "STATE"}}
	for i, x := range v.Steps {
		rows = append(rows, []string{"  " + strconv.Itoa(i+1), c.describeCallers(&x), x.Soak.String(), strconv.FormatInt(x.Needs(), 10), x.Shown()})
	}
	term.Table(c.Stdout, rows, term.StatusColumn("STATE"))
}

// printConditions prints what notices will announce, and the evals and criteria that are unmet.
func (c *command) printConditions(v *api.Restoration) {
	for _, sentence := range v.Announce {
		c.Printf("Notices to callers will say: %s\n", sentence)
	}
	for _, u := range v.Unmet {
		if u.Overridden {
			c.PrintWarning("An override lets the restoration continue although %s.", term.Prose(u.Says))
		} else {
			c.PrintWarning("No stage can open or pass, because %s.", term.Prose(u.Says))
		}
	}
}

func (c *command) printReadings(title string, all []stage.Reading) {
	if len(all) == 0 {
		return
	}
	c.Printf("%s\n", title)
	var rows [][]string
	for _, g := range all {
		knows := cmp.Or(g.Why, g.DescribeValues())
		holds := string(g.Holds)
		switch g.Holds {
		case stage.Yes:
			holds = "met"
		case stage.No:
			holds = "not met"
		}
		rows = append(rows, []string{"  " + holds, c.Cut(stage.DescribeGate(g.Text), 80), c.Cut(knows, 200)})
	}
	term.Table(c.Stdout, rows)
}

// printRestoration prints a restoration; in full also its gates and its history.
func (c *command) printRestoration(ctx context.Context, v *api.Restoration, full bool) {
	if v.Headline != "" {
		c.Printf("%s (%s).\n", v.Headline, v.ID)
	} else {
		c.Printf("Restoration %s is %s: %s.\n", v.ID, v.State, term.Prose(v.Says))
	}
	if v.Why != "" {
		c.Printf("Cause (%s): %s\n", strings.ReplaceAll(v.Cause, "_", " "), term.Prose(v.Why))
	}
	pending, _ := term.Pending(v.Effect)
	if !full && v.Live() && v.Step > 0 && len(pending) == 0 {
		c.Printf("Enforced on %d of %d gateways.\n", v.Effect.Enforcing, v.Effect.Desired)
	}
	c.printKeptStops(v)
	c.printStages(v)
	if v.Live() {
		c.printJudgesAndDependents(v)
	}
	if full {
		c.printGatesAndHistory(v)
	}
	if v.Live() {
		c.printAwaitedTraffic(v)
		c.Printf("%s.\n", term.Prose(words.Capital(v.Next.Says)))
		for _, need := range v.Needs {
			if v.Step == v.Proven && need != v.Next.Says { // the gates say the rest
				c.Printf("  %s\n", term.Prose(need))
			}
		}
	}
	c.printConditions(v)
	for _, w := range v.Warnings {
		c.PrintWarning("%s", term.Prose(w))
	}
	if !v.Live() {
		c.Next(ctx, v.Incident)
		return
	}
	if v.Step > 0 {
		c.PrintHint("To go back one stage: %s", tightenRestoration.On(v.ID))
	}
	if findBlockingEval(v) != nil {
		c.PrintHint("If the eval is irrelevant, you can override it: %s", words.Command("restorations", "override", v.ID, "--reason", "TEXT"))
	}
	switch {
	case v.Next.Who != "":
		c.PrintStep(&api.Step{Who: v.Next.Who, Action: resumeRestoration.On(v.ID)}, "")
	case v.Next.Command != "":
		c.PrintNextText(term.TextOf(term.Prose(v.Next.Command)))
	default:
		c.PrintNext(words.ShowRestoration.On(v.ID, "--follow"))
	}
}

func (c *command) printGatesAndHistory(v *api.Restoration) {
	if v.Live() && v.Step > v.Proven {
		c.printReadings(fmt.Sprintf("Stage %d passes when all of these conditions are met:", v.Step), v.Gates)
	}
	if v.Live() && v.Step > 0 {
		c.printReadings(fmt.Sprintf("If stage %d meets any of these conditions, %s:", v.Step, afterClosing(v.OnBreach)), v.Breach)
	}
	if v.Live() && v.Step > 1 {
		c.Printf("These figures cover only the callers who got access back in stage %d.\n", v.Step)
	}
	c.Printf("The stages come from %s.\nHistory\n", v.Source)
	for _, h := range v.History {
		c.Printf("  %s  %s  %s\n", c.Clock(h.At), api.LabelInSentences(h.By), term.Prose(c.Cut(h.Says, 200)))
	}
}

func afterClosing(left int) string {
	if left == 0 {
		return "every stage closes"
	}
	return fmt.Sprint("the restoration returns to stage ", left)
}
