package prepare

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/internal/cli/term"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/plan"
)

// checkOptions are the flags of andon plan check.
type checkOptions struct {
	offline bool
	matrix  bool
	all     bool
	sarif   string
}

func (c *command) planCheckCmd() *cobra.Command {
	var o checkOptions
	cmd := &cobra.Command{
		Use: "check [DIR]", Short: "Check whether the plan is ready for an incident",
		Long: `Find gaps in a plan, for example before you deploy a model. Without a folder, this checks the active
plan. Andon compares the plan with your gateways, models, operators, API keys, traffic and drills.
Only tests that Andon recorded count, so a test date that you type into the plan satisfies no check.

With --offline, Andon checks only the files and lists the checks that it skipped. An offline check
never reports that a plan is ready.

Each finding is blocking, a warning or a note. The exit code is 1 if a finding is blocking, 2 if the
plan or the command is invalid, and 0 otherwise. To accept a blocking finding for a limited time, use
"andon plan waive".`,
		Example: "  andon plan check plan\n  andon plan check plan --offline --sarif plan.sarif\n  andon plan check --matrix\n  andon plan check -o json",
		RunE:    func(cmd *cobra.Command, args []string) error { return c.checkPlan(cmd, args, o) },
	}
	f := cmd.Flags()
	f.BoolVar(&o.offline, "offline", false, "check only the plan's files, without contacting the control plane")
	f.BoolVar(&o.matrix, "matrix", false, "also show which corrections mitigate each threat, narrowest first")
	f.BoolVar(&o.all, "all", false, "list every finding separately, instead of grouping those with the same cause")
	f.StringVar(&o.sarif, "sarif", "", "write the findings as SARIF 2.1.0 to this `file` (- for standard output)")
	return cmd
}

func (c *command) checkPlan(cmd *cobra.Command, args []string, o checkOptions) error {
	switch {
	case len(args) > 1:
		return term.Misusef(cmd, "This command checks one plan folder at a time, but you specified %d.", len(args))
	case o.offline && len(args) == 0:
		return term.Usagef("Add the folder that contains your plan's YAML files.", "The --offline flag needs a plan folder, because it cannot fetch the active plan from the control plane.")
	case o.sarif == "-" && c.Output == "json":
		return term.Usagef("Write the SARIF report to a file with --sarif FILE.", "SARIF and JSON cannot both go to standard output.")
	}
	r, err := c.checked(cmd.Context(), args, o.offline)
	if err != nil {
		return err
	}
	if err := c.writeSARIF(r, args, o.sarif); err != nil {
		return err
	}
	switch {
	case c.Output == "json":
		err = c.JSON(r)
	case o.sarif != "-":
		c.printReadiness(r, o)
		if r.Ready && len(args) == 1 {
			c.suggestFirstApply(cmd, args[0])
		}
	}
	if err == nil && r.Blocking > 0 {
		err = term.Exits(term.ExitFailed, "not ready")
	}
	return err
}

// suggestFirstApply suggests applying the plan in a folder if no plan is active yet.
func (c *command) suggestFirstApply(cmd *cobra.Command, dir string) {
	cl, err := c.Client()
	if err != nil {
		return
	}
	if active, err := c.planInForce(cmd, cl); err == nil && active == nil {
		c.Printf("\n")
		c.PrintNext(term.ApplyPlan.With(dir, "--reason", "first plan"))
	}
}

// checked returns the readiness report on the plan in a folder, or on the plan in force.
func (c *command) checked(ctx context.Context, args []string, offline bool) (*plan.Report, error) {
	var p *plan.Plan
	if len(args) == 1 {
		var err error
		if p, err = c.loadPlan(args[0]); err != nil {
			return nil, err
		}
	}
	var r plan.Report
	if offline {
		r = plan.Check(p, plan.Observed{}, c.Now())
		return c.placed(&r, args), nil
	}
	cl, err := c.Client()
	if err != nil {
		if u, ok := err.(*term.UsageError); ok && p != nil {
			return nil, term.Usagef(u.Hint, "%s. To check only the plan's files, add --offline.", strings.TrimSuffix(u.Error(), "."))
		}
		return nil, err
	}
	if cl.Late != nil {
		cl.Late = func(<-chan struct{}) {
			c.Eprintf("%s for %s to collect traffic records from its gateways…\n", term.Caution("Waiting"), cl.Base)
		}
	}
	if p == nil {
		r, err = term.Do(ctx, cl, ops.Call(ops.GetReadiness))
		if err != nil {
			return nil, err
		}
		return &r, nil
	}
	seen, now, err := c.fetchObserved(ctx, cl)
	if err != nil {
		return nil, err
	}
	r = plan.Check(p, seen, now)
	return c.placed(&r, args), nil
}

// fetchObserved returns what the control plane sees, and the time at which to check a plan against it.
func (c *command) fetchObserved(ctx context.Context, cl *term.Client) (seen plan.Observed, now time.Time, err error) {
	seen, err = term.Do(ctx, cl, ops.Call(ops.GetObserved))
	return seen, timex.Later(c.Now(), seen.At), err // waivers end by the control plane's clock
}

// warnIfNotReady tells an operator who is about to apply a plan that it has blocking findings. args has the
// plan's folder, unless an earlier version is applied.
func (c *command) warnIfNotReady(ctx context.Context, cl *term.Client, p *plan.Plan, args []string) {
	seen, now, err := c.fetchObserved(ctx, cl)
	if err != nil {
		c.Printf("\n%s The readiness of this plan could not be checked: %v\n", term.Warning, err)
		return
	}
	seen.ReviewDue = nil // applying the plan completes the review
	if r := plan.Check(p, seen, now); r.Blocking > 0 {
		c.Printf("\n%s This plan is not ready, because it has %s. To list them, run: %s\n",
			term.Warning, words.Plural(int64(r.Blocking), "blocking finding"), words.CheckPlan.With(args...))
	}
}

// placed makes the file names in a report relative to the current folder, as editors expect.
func (c *command) placed(r *plan.Report, args []string) *plan.Report {
	for i := range r.Findings {
		if at := &r.Findings[i].At; at.File != "" {
			at.File = filepath.ToSlash(filepath.Join(args[0], filepath.FromSlash(at.File)))
		}
	}
	return r
}

// writeSARIF writes the report for code scanning. File names are relative to the current
// folder, which is expected to be the root of the repository.
func (c *command) writeSARIF(r *plan.Report, args []string, to string) error {
	if to == "" {
		return nil
	}
	own := *r
	own.Findings = append([]plan.Finding{}, r.Findings...)
	if len(args) == 1 && filepath.IsAbs(args[0]) {
		here, err := os.Getwd()
		if err != nil {
			return fmt.Errorf("cannot determine the current folder: %w", err)
		}
		for i := range own.Findings {
			if at := &own.Findings[i].At; at.File != "" {
				if rel, err := filepath.Rel(here, filepath.FromSlash(at.File)); err == nil {
					at.File = filepath.ToSlash(rel)
				}
			}
		}
	}
	data, err := own.SARIF("", c.Version)
	if err != nil {
		return fmt.Errorf("cannot encode the SARIF report: %w", err)
	}
	data = append(data, '\n')
	if to == "-" {
		_, err = c.Stdout.Write(data)
	} else {
		err = os.WriteFile(to, data, 0o644)
	}
	if err != nil {
		return fmt.Errorf("cannot write the SARIF report: %w", err)
	}
	return nil
}

// printReadiness prints a report as text: the verdict, then the findings.
func (c *command) printReadiness(r *plan.Report, o checkOptions) {
	verdict := "READY"
	switch {
	case r.Blocking > 0:
		verdict = "NOT READY"
	case !r.Ready:
		verdict = "NOT MEASURED. Its files have no blocking findings, but only a check without --offline can show that it is ready"
	}
	what := "The plan for " + r.Org
	if r.Version != "" {
		what = "Version " + r.Version + " of the plan for " + r.Org
	}
	c.Printf("%s is %s.\n", what, verdict)
	causes := r.Causes()
	if o.all {
		causes = slicesx.Map(r.Findings, func(f plan.Finding) plan.Cause { return plan.Cause{Finding: f, Severity: f.Level} })
	}
	counts := fmt.Sprintf("%d blocking, %s, %s, %d waived", r.Blocking, words.Plural(int64(r.Warnings), "warning"), words.Plural(int64(r.Notes), "note"), r.Waived)
	if len(causes) < len(r.Findings) {
		counts += ", with " + words.Plural(int64(len(causes)), "cause") + " (--all lists each finding)"
	}
	term.Row(c.Command, "Findings", counts)
	term.Row(c.Command, "Score", fmt.Sprintf("%d of 100", r.Score.Value))
	for _, d := range r.Drills {
		term.Row(c.Command, words.Capital(d.What)+" drill", term.Prose(d.Text()))
	}
	c.Wrapped("", "", r.Score.How)
	for i := range causes {
		c.printCause(&causes[i])
	}
	c.printNotMade(r)
	if len(r.Together) > 0 {
		c.Printf("\nActions that more than one approval rule applies to:\n")
		for _, t := range r.Together {
			c.Wrapped("  ", "    ", fmt.Sprintf("%s (for example %s): %s", t.Act, t.Case, t.Says))
		}
	}
	c.printUnused(r.NotImplemented)
	if o.matrix {
		c.Printf("\n")
		c.printMatrix(&r.Matrix, r.Observed)
	}
	if o.sarif != "" {
		c.Printf("\nWrote the SARIF report to %s.\n", o.sarif)
	}
	for _, f := range r.Findings {
		if f.Blocks() {
			c.Printf("\nhint: To accept a blocking finding for a limited time, run: %s\n", waiveFinding.With(f.Rule, f.Subject, "--until", "30d"))
			break
		}
	}
}

// shownSimilar is how many other findings of its rule are printed with a cause.
const shownSimilar = 4

// printCause prints a cause with its fix or waiver, and the rule and subject that identify its first finding.
func (c *command) printCause(cause *plan.Cause) {
	if w := cause.Waiver; w != nil {
		c.Printf("\nWaived: %s\n", term.Prose(cause.Message))
		c.Printf("  Waiver  %s, by %s until %s: %s\n", w.ID, w.By, w.Until.UTC().Format("2006-01-02 15:04 UTC"), w.Reason)
	} else {
		c.Printf("\n%s %s\n", labelLevel(cause.Severity), term.Prose(cause.Message))
		if len(cause.Similar) > 0 {
			subjects := slicesx.Map(cause.Similar, func(f plan.Finding) string { return f.Subject })
			c.Printf("  Also    %s\n", words.Few(subjects, shownSimilar))
		}
		if len(cause.Effects) > 0 {
			rules := slicesx.SortUnique(slicesx.Map(cause.Effects, func(f plan.Finding) string { return f.Rule }))
			c.Printf("  Effect  %s (%s)\n", words.Plural(int64(len(cause.Effects)), "other finding"), strings.Join(rules, ", "))
		}
		c.Printf("  Fix     %s\n", term.Prose(cause.Do))
	}
	c.Printf("  Rule    %s\n", words.Join("  ", cause.Rule, cause.Subject, cause.At.String()))
}

// labelLevel returns the level of a finding as a label with its color.
func labelLevel(level plan.Level) term.Text {
	label := words.Capital(string(level)) + ":"
	switch level {
	case plan.Blocking:
		return term.Textf("%s", term.Alarm(label))
	case plan.Warning:
		return term.Textf("%s", term.Caution(label))
	}
	return term.TextOf(label)
}

// printUnused lists what a plan gives and Andon does not carry out yet.
func (c *command) printUnused(all []plan.Unused) {
	if len(all) == 0 {
		return
	}
	c.Printf("\nAndon checks these plan fields, but does not act on them:\n")
	for _, u := range all {
		c.Wrapped("  ", "    ", fmt.Sprintf("%s: %s (%s)", u.Field, u.Says, few(u.In)))
	}
}

// printNotMade lists the checks that could not be made, grouped by reason.
func (c *command) printNotMade(r *plan.Report) {
	if len(r.NotMade) == 0 {
		return
	}
	c.Printf("\nNot checked:\n")
	for i, n := range r.NotMade {
		first := true
		for _, before := range r.NotMade[:i] {
			first = first && before.Why != n.Why
		}
		if !first {
			continue
		}
		var rules []string
		for _, m := range r.NotMade {
			if m.Why == n.Why {
				rules = append(rules, strings.TrimPrefix(m.Rule, "ANDON-PLAN-"))
			}
		}
		c.Printf("  Skipped %s, because %s (ANDON-PLAN-%s).\n", words.Plural(int64(len(rules)), "check"), term.Prose(n.Why), strings.Join(rules, ", "))
	}
}

// printMatrix prints which corrections answer which threat, the narrowest first.
func (c *command) printMatrix(m *plan.Matrix, observed bool) {
	if len(m.Rows) == 0 {
		c.Printf("The plan has no threats.\n")
	}
	for i := range m.Rows {
		row := &m.Rows[i]
		if i > 0 {
			c.Printf("\n")
		}
		models := "all models"
		if len(row.Models) > 0 {
			models = c.Cut(strings.Join(row.Models, ", "), 60)
		}
		state := ""
		if !row.Covered {
			state = "  NOT COVERED"
		}
		c.Printf("%s  severity %d, %s%s\n", row.Threat, row.Severity, models, state)
		if len(row.Rungs) == 0 {
			continue
		}
		rows := [][]string{{"  CORRECTION", "RANK", "STEP", "P99", "ENFORCED", "PERMITTED", "LAST DRILL", "FALLBACK"}}
		for j := range row.Rungs {
			x := &row.Rungs[j]
			drilled := "never"
			switch {
			case !x.DrilledAt.IsZero():
				drilled = x.DrilledAt.String()
			case !x.DeclaredAt.IsZero():
				drilled = "declared"
			case !observed:
				drilled = "unknown"
			}
			fallback := cmp.Or(x.Fallback, "-")
			step := plan.RespellField(x.Step)
			if x.Playbook != row.Threat {
				step = x.Playbook + "/" + step
			}
			rows = append(rows, []string{"  " + c.Cut(x.Class, 18), fmt.Sprint(x.Rank), c.Cut(step, 24), x.Speed(), x.Enforced, c.Cut(x.Permitted(), 18), drilled, c.Cut(fallback, 10)})
		}
		term.Table(c.Stdout, rows)
	}
}
