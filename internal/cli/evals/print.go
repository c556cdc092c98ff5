package evals

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/recovery/evaluation"
)

func (c *command) printCase(v *api.EvaluationView) {
	fix := cmp.Or(v.FixVersion, "the version that is served")
	if len(v.Keep) > 0 {
		fix += " with " + strings.Join(v.Keep, ", ")
	}
	c.Printf("%s  %s, of %s\n", v.ID, v.Name, v.Incident)
	c.Printf("  %s of %s on %s, judged by %s\n", term.Plural(int64(v.Runs), "run"), term.Plural(int64(v.Requests), "request"), cmp.Or(v.IncidentVersion, v.Model), v.Judge)
	c.Printf("  the fix: %s\n", fix)
}

func (c *command) printAllowance(v *api.EvaluationView) {
	u := v.Allowance
	if u == nil {
		return
	}
	c.Printf("%s may make %s until %s; used: %d and $%.4f\n", v.ID, evaluation.Bounds(u.Calls, u.Dollars), c.Clock(u.Until), u.UsedCalls, u.UsedDollars)
	if len(u.Except) > 0 {
		c.Printf("  its calls are excepted from %s until then; to end that: andon evals stop %s\n", strings.Join(u.Except, ", "), v.ID)
	}
}

// progress says how far the newest result is, which has not ended.
func progress(v *api.EvaluationView) string {
	r := &v.Results[0]
	line := func(which string, n api.EvaluationCount, of int) string {
		return fmt.Sprintf("%s %s: %d of %d runs, %d failed", which, cmp.Or(n.Version, n.Model), n.Runs, of, n.Failed)
	}
	switch {
	case r.Fallback.Runs > 0:
		return line("fallback", r.Fallback, r.Needed)
	case r.Fix.Runs > 0:
		return line("new version", r.Fix, r.Needed)
	case r.Old.Runs > 0:
		return line("old version", r.Old, v.Runs)
	}
	return r.Summary
}

func (c *command) printVerdict(v *api.EvaluationView) {
	if len(v.Results) > 0 {
		r := &v.Results[0]
		c.Printf("%s: %s\n", r.State, r.Summary)
		if r.Gateway != "" {
			c.Printf("  %s through %s, $%.4f\n", term.Plural(int64(r.Calls), "call"), r.Gateway, r.Dollars)
		}
		if f := r.Fallback; f.Why != "" {
			c.Printf("  the fallback %s is not tested: %s\n", f.Model, f.Why)
		} else if f.Runs > 0 {
			c.Printf("  the fallback %s fails %d of %d\n", f.Model, f.Failed, f.Runs)
		}
		if v.Why == r.Summary {
			c.Printf("eval['%s'] is %s\n", v.Name, v.Holds)
			return
		}
	}
	c.Printf("eval['%s'] is %s: %s\n", v.Name, v.Holds, v.Why)
}

func (c *command) printAll(v *api.EvaluationView) {
	c.printCase(v)
	c.Printf("  its file: andon incidents fetch %s %s --to %s.yaml\n", v.Incident, v.Attachment, v.Name)
	c.printAllowance(v)
	c.printVerdict(v)
	if len(v.Results) < 2 {
		return
	}
	rows := [][]string{{"RUN", "WHEN", "BY", "STATE", "RESULT", "REASON"}}
	for _, r := range v.Results {
		rows = append(rows, []string{strconv.Itoa(r.Number), c.Clock(r.AskedAt), c.Person(r.By), r.State, r.Summary, term.Dash(r.Reason)})
	}
	c.Printf("\n")
	term.Table(c.Stdout, rows)
}
