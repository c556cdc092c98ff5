package evals

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/lib/words"
	"andon/plan"
)

func (c *command) printCase(v *api.EvaluationView) {
	fix := cmp.Or(v.FixVersion, "the version that callers get")
	if len(v.Results) > 0 && v.Results[0].FixVersion != v.IncidentVersion {
		fix = cmp.Or(v.Results[0].FixVersion, fix)
	}
	if len(v.Keep) > 0 {
		fix += " with " + strings.Join(v.Keep, ", ")
	}
	term.Row(c.Command, "Replaces", v.Replaces)
	term.Row(c.Command, "Old version", cmp.Or(v.IncidentVersion, v.Model))
	term.Row(c.Command, "Fix", fix)
	term.Row(c.Command, "Test", words.Plural(int64(v.Runs), "run")+" of "+words.Plural(int64(v.Requests), "request")+" on the old version")
	if v.FixRuns > 0 {
		term.Row(c.Command, "To pass", fmt.Sprintf("%d runs of the fix without a failure, for a failure rate below %s", v.FixRuns, plan.FailureRate(v.AcceptableRate)))
	}
	term.Row(c.Command, "Replays", strings.Join(v.From, ", "))
	term.Row(c.Command, "Judge", v.Judge)
}

// printNextStep prints the command that runs or follows an eval, or the incident's next step once the eval passes.
func (c *command) printNextStep(ctx context.Context, v *api.EvaluationView) {
	c.warnWithoutVersion(v)
	switch {
	case isRunning(v):
		c.PrintNext(words.ShowEval.On(v.ID, "--follow"))
	case v.Holds == evaluation.Yes:
		c.Next(ctx, v.Incident)
	default:
		c.printAdvice(ctx, v)
	}
}

// printAdvice prints the step toward a pass. It prefers the incident's wording of that step, which says who can take it.
func (c *command) printAdvice(ctx context.Context, v *api.EvaluationView) {
	step := c.FetchStep(ctx, v.Incident)
	if step != nil && step.Action.Is(words.AddCorrection) {
		c.PrintHint("A pass counts only for the corrections of %s. To add one that is missing: %s", v.Incident, step.Action)
	}
	action := v.Action
	switch {
	case step != nil && step.Action.Command() == action.Command():
		c.PrintStep(step, "")
	case action != nil:
		advice := &api.Step{Says: v.Advice, Action: action}
		if len(action.Roles) > 0 {
			advice.Who = words.Any(action.Roles)
		}
		c.PrintStep(advice, "")
	case v.Holds != evaluation.No:
		c.PrintNextText(suggestRun(v.ID))
	}
}

// warnWithoutVersion warns of an eval that cannot tell the old model from a fix, while it can still be replaced.
func (c *command) warnWithoutVersion(v *api.EvaluationView) {
	if v.IncidentVersion != "" || v.FixVersion != "" || len(v.Keep) > 0 || len(v.Results) > 0 {
		return
	}
	c.PrintWarning("Model %s has no version, so this eval cannot pass after you deploy a fixed one. "+
		"Before you run it, create it again with the faulty dated snapshot as its incident version. "+
		"If the provider has no such snapshots, first add this to the model in the gateway's configuration: version: NAME", v.Model)
}

// lacksFix reports whether the latest run found no fix to test, and nothing has changed since.
func lacksFix(v *api.EvaluationView) bool {
	if v.Holds != evaluation.No || len(v.Results) == 0 {
		return false
	}
	latest := &v.Results[0]
	return latest.State == evaluation.Failed && latest.Fix.Runs == 0
}

func (c *command) printAllowance(v *api.EvaluationView) {
	u := v.Allowance
	if u == nil {
		return
	}
	c.printLimits(v)
	used := words.Plural(int64(u.UsedCalls), "request")
	if u.UsedDollars > 0 { // The cost of a model without a price is unknown.
		used += fmt.Sprintf(" and $%.4f", u.UsedDollars)
	}
	c.Printf("So far it has used %s. To stop it: %s\n", used, stopEval.On(v.ID))
}

// printLimits prints what an eval with an allowance may do.
func (c *command) printLimits(v *api.EvaluationView) {
	u := v.Allowance
	exempt := ""
	if len(u.Except) > 0 {
		exempt = "is exempt from " + strings.Join(u.Except, ", ") + ", and "
	}
	c.Printf("Eval %s %smay use %s until %s.\n", v.ID, exempt, evaluation.Bounds(u.Calls, u.Dollars), u.Until.UTC().Format("2006-01-02 15:04 UTC"))
}

// progress says how far the newest result is, which has not ended.
func progress(v *api.EvaluationView) string {
	r := &v.Results[0]
	line := func(which string, n api.EvaluationCount, of int) string {
		return fmt.Sprintf("%s %s: %d of %d runs, %d failed", which, cmp.Or(n.Version, n.Model), n.Runs, of, n.Failed)
	}
	switch {
	case r.Fallback.Runs > 0 && r.Old.Failed > 0:
		return line("fallback", r.Fallback, evaluation.Needed(r.Old.Failed, r.Old.Runs))
	case r.Fix.Runs > 0:
		return line("fix", r.Fix, r.Needed)
	case r.Old.Runs > 0:
		return line("old version", r.Old, v.Runs)
	}
	return r.Summary
}

func (c *command) printVerdict(v *api.EvaluationView) {
	if len(v.Results) > 0 {
		r := &v.Results[0]
		outcome := map[string]string{evaluation.Passed: "passed", evaluation.Failed: "failed", evaluation.Unknown: "was inconclusive"}[r.State]
		c.Printf("Eval %s %s: %s.\n", v.ID, cmp.Or(outcome, "is "+r.State), term.Prose(r.Summary))
		if r.Dollars != 0 {
			c.Printf("%s\n", describeUsage(r))
		} else if r.Gateway != "" {
			c.PrintDetail("%s\n", describeUsage(r))
		}
		if f := r.Fallback; f.Why != "" {
			c.Printf("The fallback model %s was not fully tested: %s.\n", f.Model, term.Prose(f.Why))
		} else if f.Runs > 0 {
			c.Printf("The fallback model %s failed %d of %d runs.\n", f.Model, f.Failed, f.Runs)
		}
	}
	if lacksFix(v) {
		c.Printf("Name the fix with --fix-version, or deploy a fixed model version, and the eval runs again.\n")
		c.Printf("If callers already have the fix, or the eval is wrong, replace it: create it again with the same name and a --reason, and name the faulty version as its incident version.\n")
		c.Printf("A correction, such as an instruction, counts as the fix only if the eval's file lists it under fix.keep.\n")
	}
	switch {
	case v.Holds == evaluation.Yes:
	case len(v.Results) > 0 && v.Why == v.Results[0].Summary:
		c.PrintWarning("Until eval %s passes, it blocks restorations of incident %s.", v.ID, v.Incident)
	default:
		c.PrintWarning("Eval %s still blocks restorations: %s.", v.ID, term.Prose(v.Why))
	}
}

// describeUsage says how many requests a result has sent, and what they cost.
func describeUsage(r *api.EvaluationResult) string {
	atMost := evaluation.QualifyUsage(r.Summary)
	text := "The eval sent " + atMost + words.Plural(int64(r.Calls), "request") + " through gateway " + r.Gateway
	if r.Dollars != 0 {
		text += fmt.Sprintf(", which cost %s$%.4f", atMost, r.Dollars)
	}
	return text + "."
}

func (c *command) printAll(v *api.EvaluationView) {
	c.Printf("%s  %s\n", v.ID, v.Name)
	term.Row(c.Command, "Incident", v.Incident)
	c.printCase(v)
	term.Row(c.Command, "Gate value", fmt.Sprintf("eval['%s'] is %s", v.Name, v.Holds))
	term.Row(c.Command, "File", term.FetchAttachment.On(v.Incident, v.Attachment, "--to", v.Name+".yaml"))
	c.printAllowance(v)
	c.printVerdict(v)
	if len(v.Results) < 2 {
		return
	}
	rows := [][]string{{"RUN", "TIME", "OPERATOR", "STATE", "RESULT", "REASON"}}
	for _, r := range v.Results {
		rows = append(rows, []string{strconv.Itoa(r.Number), words.Until(r.AskedAt, c.Now()), c.Person(r.By), r.State, r.Summary, term.Dash(r.Reason)})
	}
	c.Printf("\n")
	term.Table(c.Stdout, rows, term.StatusColumn("STATE"))
}
