package restrict

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/recovery/stage"
)

// printRestorePreview prints what a restoration would do.
func (c *command) printRestorePreview(v *api.Restoration) {
	c.Printf("Preview: lift %s in %s. Nothing has changed.\n", words.And(v.Corrections), words.Plural(int64(len(v.Steps)), "stage"))
	c.printKeptStops(v)
	rows := [][]string{{"  STAGE", "CALLERS", "SOAK", "REQUESTS NEEDED", "EXPECTED"}}
	for i, x := range v.Steps {
		expected := "unknown"
		if x.Expected != nil {
			expected = strconv.FormatInt(*x.Expected, 10)
		}
		rows = append(rows, []string{"  " + strconv.Itoa(i+1), c.describeCallers(&x), x.Soak.String(), strconv.FormatInt(x.Needs(), 10), expected})
	}
	term.Table(c.Stdout, rows)
	c.printGates(v)
	c.printJudgesAndDependents(v)
	c.PrintDetail("If Andon cannot watch an unfinished stage for %s, its callers are restricted again.\n", v.Unwatched)
	c.PrintDetail("The stages come from %s.\n", v.Source)
	for _, t := range v.Traffic {
		c.PrintDetail("%s\n", term.Prose(t.Says))
	}
	c.printConditions(v)
	for _, need := range v.Needs {
		c.PrintWarning("Stage 1 would not open yet, because %s.", term.Prose(need))
	}
	for _, w := range v.Warnings {
		c.PrintWarning("%s", term.Prose(w))
	}
	switch t := v.Command; {
	case t == nil:
	case t.Problem != nil:
		c.PrintWarning("Andon would refuse this restoration. %s", term.Prose(t.Problem.Detail))
	case t.Outcome == "waits":
		c.Printf("This restoration would need approval from %s (%s).\n", words.Plural(int64(t.Approvals), "other operator"), words.Either(authority.SetOf(t.Approvers...).Names()))
	}
}

// printKeptStops prints the versions and models that a restoration does not give back.
func (c *command) printKeptStops(v *api.Restoration) {
	for _, kept := range v.KeptStopped {
		stop := ""
		if kept.Correction != "" {
			stop = " (" + kept.Correction + ")"
		}
		c.Printf("%s stays stopped%s, because %s.\n", kept.Name(), stop, term.Prose(kept.Reason))
	}
}

// describeCallers returns the callers of a stage for a table.
func (c *command) describeCallers(x *api.RestorationStage) string {
	if isPlainShare(x) {
		return stage.Percent(*x.Share)
	}
	return c.Cut(x.Whom, 120)
}

// isPlainShare reports whether a percentage says everything about whom a stage serves.
func isPlainShare(x *api.RestorationStage) bool {
	return !x.Concealed() && x.Scope().All && x.Cap == nil && x.Named == nil
}

// printGates prints the gates in words.
func (c *command) printGates(v *api.Restoration) {
	if v.Steps[0].Concealed() {
		c.Printf("The gates are hidden, because the incident is need-to-know.\n")
		return
	}
	matches := "filter or judge"
	if len(v.Watch) > 0 {
		matches = "filter, judge or detector"
	}
	for i, x := range v.Steps {
		subject := "A stage"
		if i > 0 {
			previous := &v.Steps[i-1]
			hasSameMinimum := x.Breach != stage.DefaultBreach || *x.Samples == *previous.Samples
			if x.Pass == previous.Pass && x.Breach == previous.Breach && hasSameMinimum {
				continue
			}
			subject = fmt.Sprintf("From stage %d on, a stage", i+1)
		}
		shown := x.Stage
		if v.CannotMatch() {
			shown = x.WithoutFinds()
		}
		switch shown.Pass {
		case stage.DefaultPass:
			c.Printf("%s passes if probes succeed, errors stay below 5%% and no %s matches.\n", subject, matches)
		case "":
			c.Printf("%s passes once it has had its soak time and its requests.\n", subject)
		default:
			c.Printf("%s passes if %s.\n", subject, stage.DescribeGate(shown.Pass))
		}
		afterErrors := "after 5 errors with an error rate above 20% in at least " + words.Plural(max(5, *x.Samples), "request")
		switch {
		case shown.Breach == stage.DefaultBreach:
			c.PrintDetail("%s restricts access again after 5 %s matches, or %s.\n", subject, matches, afterErrors)
		case x.Breach == stage.DefaultBreach:
			c.PrintDetail("%s restricts access again %s.\n", subject, afterErrors)
		case shown.Breach != "":
			c.Printf("%s restricts access again as soon as %s.\n", subject, stage.DescribeGate(shown.Breach))
		}
	}
}

// printJudgesAndDependents prints which evals check the responses of a restoration, and when its dependent systems return.
func (c *command) printJudgesAndDependents(v *api.Restoration) {
	if v.Coverage == nil {
		return
	}
	for _, eval := range v.Coverage.Judges {
		c.PrintDetail("The judge of eval %s checks real responses during each stage.\n", eval)
	}
	for _, system := range v.Coverage.Dependents {
		c.Printf("Dependent system %s (criticality %s) %s.\n", system.Name, system.Criticality, system.Says)
	}
}

// printRestoreHints ends a preview with the command that keeps the corrections, and the command that restores them.
func (c *command) printRestoreHints(ctx context.Context, v *api.Restoration, ids []string, flags *pflag.FlagSet) {
	c.suggestKeeping(ctx, v)
	if eval := findBlockingEval(v); eval != nil {
		c.PrintNext(c.suggestEvalCommand(ctx, eval))
		return
	}
	var step api.Step
	if v.Command != nil && v.Command.Problem != nil {
		p := v.Command.Problem
		if p.Code != "not_authorised" || len(p.Allowed) == 0 {
			if v.Incident != "" && (p.Code == "restoration_state" || p.Code == "not_in_force") { // another operator was first
				c.PrintNext(words.ShowIncident.On(v.Incident))
			}
			return
		}
		step.Who = words.Any(p.Allowed)
	}
	hasOwnStages := slices.ContainsFunc([]string{"stages", "soak", "file"}, flags.Changed)
	wouldStall := slices.ContainsFunc(v.Steps, isExpectedToStall)
	if !hasOwnStages && !wouldStall && canFinishSooner(v) {
		c.PrintHint("To finish sooner, preview fewer or shorter stages, for example with --stages 100%% --soak 1m.")
	}
	args, omit := slices.Clone(ids), []string{"preview", "follow"}
	if wouldStall && v.SuitsClaimedUsers {
		byUser := words.Restore.With(slices.Concat(ids, repeatFlags(flags, []string{"by"}), []string{"--by", correction.ByClaimedUser})...)
		c.PrintHint("Your users share their API keys. If your own application sets the user IDs, draw the stages by them: %s", byUser)
	}
	if wouldStall {
		shares, soak := fitStagesToTraffic(v.Steps)
		if shares == nil {
			c.Printf("A stage cannot pass until it gets the requests that it needs, and recent traffic is too low for these stages.\n")
			c.PrintHint("Choose other stages with --stages or --file. If you will send the requests yourself, repeat this command without --preview.")
			return
		}
		c.Printf("Recent traffic is too low for these stages, so the next command uses %s of %s.\n",
			words.Plural(int64(len(shares)), "stage"), soak)
		args, omit = append(args, "--stages", strings.Join(shares, ","), "--soak", soak.String()), append(omit, "stages", "soak")
	}
	if v.Command.LacksApprovers() && v.Command.Excluded != nil {
		c.WarnOfExclusion(v.Command.Excluded)
	} else if v.Command.LacksApprovers() {
		c.Printf("%s %s\n", tooFewApprovers, term.BreakGlassEffect)
		args = append(args, "--break-glass")
	}
	args = append(args, repeatFlags(flags, omit)...)
	if !flags.Changed("reason") {
		args = append(args, "--reason", "TEXT")
	}
	step.Action = words.Restore.With(append(args, "--follow")...)
	c.PrintStep(&step, "")
}

// suggestKeeping prints the commands that close a restoration's incident instead, unless something else prevents that.
func (c *command) suggestKeeping(ctx context.Context, v *api.Restoration) {
	if v.Incident == "" || len(v.KeptStopped) > 0 { // Whoever tests the versions of a stopped model wants it back.
		return
	}
	in, err := term.Fetch(ctx, c.Command, ops.Call(ops.GetIncident, v.Incident))
	isOpen := func(task incident.Task) bool { return task.Status == incident.TaskOpen && task.Filing == "" }
	if err != nil || !in.Status.Contained() || !in.ClosedAt.IsZero() || slices.ContainsFunc(in.Tasks, isOpen) {
		return
	}
	c.Printf("To keep %s active instead, close the incident without restoring:\n", words.And(v.Corrections))
	if in.Status != incident.StatusResolved {
		c.Printf("  %s\n", words.SetStatus.On(in.ID, "resolved"))
	}
	c.Printf("  %s\n", words.CloseIncident.On(in.ID, "resolved", "--keep"))
}

// repeatFlags returns the flags that were given as arguments for another command line, except those in omit.
func repeatFlags(flags *pflag.FlagSet, omit []string) (args []string) {
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Changed && !slices.Contains(omit, f.Name) {
			args = append(args, term.FormatFlag(f)...)
		}
	})
	return args
}

// findBlockingEval returns the first eval that blocks a restoration, or nil.
func findBlockingEval(v *api.Restoration) *api.Unmet {
	return slicesx.FindPointer(v.Unmet, func(u *api.Unmet) bool { return u.Kind == "eval" && !u.Overridden })
}

// suggestEvalCommand returns the command that shows an unmet eval, or that runs it despite a stop at L4.
func (c *command) suggestEvalCommand(ctx context.Context, unmet *api.Unmet) *words.Action {
	if unmet.Unblock == nil {
		return words.ShowEval.On(unmet.ID)
	}
	eval, err := term.Fetch(ctx, c.Command, ops.Call(ops.GetEvaluation, unmet.ID))
	if err != nil || eval.Action == nil {
		return unmet.Unblock
	}
	return eval.Action
}
