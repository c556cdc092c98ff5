package prepare

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/internal/cli/term"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/plan"
)

func (c *command) planCheckCmd() *cobra.Command {
	var offline, matrix bool
	var sarif string
	cmd := &cobra.Command{
		Use: "check [DIR]", Short: "Check whether the plan is ready, as a gate before a deployment",
		Long: `Check whether a plan is ready: the one in a folder, or else the one in force. The
checks use what the control plane sees: gateways, models, accounts, keys, traffic and
drills. --offline does not contact the control plane, and lists the checks that it
had to skip. Only what was measured counts, so dates typed into the plan are shown as
declared, and --offline never reports that a plan is ready.

A blocking finding makes the command fail (exit code 1), unless it is waived: see andon
plan waive. A plan that cannot be read, like any wrong usage, gives exit code 2.
--sarif writes SARIF 2.1.0 for code scanning. --matrix shows which corrections answer
which threat, narrowest first.`,
		Example: "  andon plan check plan\n  andon plan check plan --offline --sarif plan.sarif\n  andon plan check --matrix\n  andon plan check -o json",
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case len(args) > 1:
				return term.Misusef(cmd, "give one folder, not %d", len(args))
			case offline && len(args) == 0:
				return term.Usagef("name the folder, too", "--offline needs a plan's folder, since it does not contact the control plane")
			case sarif == "-" && c.Output == "json":
				return term.Usagef("--sarif FILE -o json", "the output is either SARIF or JSON")
			}
			r, err := c.checked(cmd.Context(), args, offline)
			if err != nil {
				return err
			}
			if err := c.writeSARIF(r, args, sarif); err != nil {
				return err
			}
			switch {
			case c.Output == "json":
				err = c.JSON(r)
			case sarif != "-":
				c.printReadiness(r, matrix, sarif)
			}
			if err == nil && r.Blocking > 0 {
				err = term.Exits(term.ExitFailed, "not ready")
			}
			return err
		},
	}
	f := cmd.Flags()
	f.BoolVar(&offline, "offline", false, "check only the folder, without the control plane")
	f.BoolVar(&matrix, "matrix", false, "show the coverage matrix, threats × corrections")
	f.StringVar(&sarif, "sarif", "", "write SARIF 2.1.0 to this `file`; - for stdout")
	return cmd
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
			return nil, term.Usagef(u.Hint+"; or --offline, which checks only the folder", "%s", u.Detail)
		}
		return nil, err
	}
	if cl.Late != nil {
		cl.Late = func(<-chan struct{}) {
			fmt.Fprintf(term.Clean(c.Stderr), "waiting for traffic records from the gateways of %s …\n", cl.Base)
		}
	}
	if p == nil {
		if err := cl.Do(ctx, http.MethodGet, "/readiness", nil, nil, &r); err != nil {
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
	err = cl.Do(ctx, http.MethodGet, "/readiness/observed", nil, nil, &seen)
	return seen, timex.Later(c.Now(), seen.At), err // waivers end by the control plane's clock
}

// warnIfNotReady tells an operator who is about to apply a plan that it has blocking findings. args has the
// plan's folder, unless an earlier version is applied.
func (c *command) warnIfNotReady(ctx context.Context, cl *term.Client, p *plan.Plan, args []string) {
	seen, now, err := c.fetchObserved(ctx, cl)
	if err != nil {
		c.Printf("\nwarning: The readiness of this plan could not be checked: %v\n", err)
		return
	}
	seen.ReviewDue = nil // applying the plan completes the review
	if r := plan.Check(p, seen, now); r.Blocking > 0 {
		c.Printf("\nwarning: This plan is NOT READY, because it has %s. To list them, run: %s\n",
			term.Plural(int64(r.Blocking), "blocking finding"), words.Command(append([]string{"plan", "check"}, args...)...))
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
			return fmt.Errorf("find the current folder: %w", err)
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
		return fmt.Errorf("write SARIF: %w", err)
	}
	data = append(data, '\n')
	if to == "-" {
		_, err = c.Stdout.Write(data)
	} else {
		err = os.WriteFile(to, data, 0o644)
	}
	if err != nil {
		return fmt.Errorf("write SARIF: %w", err)
	}
	return nil
}

// printReadiness prints a report as text: the verdict, then the findings.
func (c *command) printReadiness(r *plan.Report, matrix bool, sarif string) {
	verdict := "READY"
	switch {
	case r.Blocking > 0:
		verdict = "NOT READY"
	case !r.Ready:
		verdict = "NOT MEASURED (nothing in the files blocks, but only a check without --offline can find it ready)"
	}
	what := "plan of " + r.Org
	if r.Version != "" {
		what = "version " + r.Version + " of the " + what
	}
	c.Printf("%s: %s\n", what, verdict)
	c.Printf("  %d blocking, %s, %s, %d waived\n", r.Blocking, term.Plural(int64(r.Warnings), "warning"), term.Plural(int64(r.Notes), "note"), r.Waived)
	c.Printf("  score %d of 100: %s\n", r.Score.Value, r.Score.How)
	for _, d := range r.Drills {
		c.Printf("  %s drill: %s\n", d.What, d.Text())
	}
	last := ""
	for i := range r.Findings {
		f := &r.Findings[i]
		title := map[plan.Level]string{plan.Blocking: "Blocking", plan.Warning: "Warnings", plan.Note: "Notes"}[f.Level]
		if f.Waiver != nil {
			title = "Waived"
		}
		if title != last {
			c.Printf("\n%s:\n", title)
			last = title
		}
		where := ""
		if at := f.At.String(); at != "" {
			where = "  (" + at + ")"
		}
		if w := f.Waiver; w != nil {
			c.Printf("  %s  %s: %s; waived by %s until %s: %s (%s)%s\n", f.Rule, f.Subject, f.Message, w.By, w.Until.UTC().Format("2006-01-02 15:04 UTC"), w.Reason, w.ID, where)
			continue
		}
		c.Printf("  %s  %s: %s; %s%s\n", f.Rule, f.Subject, f.Message, f.Do, where)
	}
	c.printNotMade(r)
	if len(r.Together) > 0 {
		c.Printf("\nWhere several rules of authority apply:\n")
		for _, t := range r.Together {
			c.Wrapped("  ", "    ", fmt.Sprintf("%s (such as: %s): %s", t.Act, t.Case, t.Says))
		}
	}
	c.printUnused(r.NotImplemented)
	if matrix {
		c.Printf("\n")
		c.printMatrix(&r.Matrix, r.Observed)
	}
	if sarif != "" {
		c.Printf("\nSARIF is in %s\n", sarif)
	}
	for _, f := range r.Findings {
		if f.Blocks() {
			c.Printf("\nto accept a finding for a limited time: %s\n", term.QuoteAll([]string{"plan", "waive", f.Rule, f.Subject, "--until", "30d"}))
			break
		}
	}
}

// printUnused lists what a plan gives and Andon does not carry out yet.
func (c *command) printUnused(all []plan.Unused) {
	if len(all) == 0 {
		return
	}
	c.Printf("\nNot implemented yet:\n")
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
		c.Printf("  %s: %s (ANDON-PLAN-%s)\n", n.Why, term.Plural(int64(len(rules)), "check"), strings.Join(rules, ", "))
	}
}

// printMatrix prints which corrections answer which threat, the narrowest first.
func (c *command) printMatrix(m *plan.Matrix, observed bool) {
	if len(m.Rows) == 0 {
		c.Printf("the plan has no threats\n")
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
		rows := [][]string{{"  CORRECTION", "RANK", "STEP", "P99", "ENFORCED", "TERMS", "DRILLED", "FALLBACK"}}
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
			step := x.Step
			if x.Playbook != row.Threat {
				step = x.Playbook + "/" + step
			}
			rows = append(rows, []string{"  " + c.Cut(x.Class, 18), fmt.Sprint(x.Rank), c.Cut(step, 24), x.Speed(), x.Enforced, c.Cut(x.Permitted(), 18), drilled, c.Cut(fallback, 10)})
		}
		term.Table(c.Stdout, rows)
	}
}
