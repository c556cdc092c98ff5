package console

import (
	"errors"
	"net/http"

	"andon/api"
	"andon/api/client"
	"andon/authority"
	"andon/correction"
	"andon/plan"
)

// planKinds are the columns of the table of answers, from what restricts least.
var planKinds = []struct {
	Kind correction.Kind
	Says string
}{{correction.Access, "Who may call"}, {correction.Rate, "How often"}, {correction.Capability, "What it can do"}, {correction.Use, "What for"}, {correction.Stop, "Stop"}}

// planData is the plan in force, with what it lacks.
type planData struct {
	plan.Report
	InForce *api.PlanVersion // nil: there is none
	Heads   []string
	Threats []threatRow
	Open    int // threats that nothing answers
	Waiting []api.PendingAct
}

// threatRow is a threat with the best answer of each kind; nil where the plan has none.
type threatRow struct {
	plan.Row
	Answers []*plan.Rung
}

func (v *visit) plan() error {
	d := &planData{}
	inForce, err := get[api.PlanVersion](v, "/plan")
	if p := (*client.Problem)(nil); errors.As(err, &p) && p.Code == "no_plan" {
		return v.showWithSummary("plan", "plan", "Plan", d)
	} else if err != nil {
		return err
	}
	d.InForce = &inForce
	if d.Report, err = get[plan.Report](v, "/readiness"); err != nil {
		return err
	}
	for _, k := range planKinds {
		d.Heads = append(d.Heads, k.Says)
	}
	for _, row := range d.Matrix.Rows {
		r := threatRow{Row: row}
		for _, k := range planKinds {
			r.Answers = append(r.Answers, best(row.Rungs, k.Kind))
		}
		if !row.Covered {
			d.Open++
		}
		d.Threats = append(d.Threats, r)
	}
	waiting, err := get[api.ApprovalList](v, "/approvals?state=open")
	if p := (*client.Problem)(nil); err != nil && !(errors.As(err, &p) && p.Status == http.StatusForbidden) {
		return err
	}
	for _, a := range waiting.Approvals {
		if a.Act == authority.ApplyPlan {
			d.Waiting = append(d.Waiting, a)
		}
	}
	return v.showWithSummary("plan", "plan", "Plan", d)
}

// best returns the correction of a kind that is most certain to work: one that can be enforced,
// was drilled, and was measured, in this order.
func best(all []plan.Rung, kind correction.Kind) (out *plan.Rung) {
	score := func(r *plan.Rung) (n int) {
		if r.Enforced != plan.CanNo {
			n += 4
		}
		if !r.DrilledAt.IsZero() {
			n += 2
		}
		if r.P99 != nil {
			n++
		}
		return n
	}
	for i := range all {
		if r := &all[i]; r.Kind == kind && (out == nil || score(r) > score(out)) {
			out = r
		}
	}
	return out
}
