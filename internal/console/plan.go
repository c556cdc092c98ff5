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

// planKinds are the columns of the coverage table, from the least restrictive.
var planKinds = []struct {
	Kind correction.Kind
	Says string
}{{correction.Access, "Access"}, {correction.Rate, "Rate limits"}, {correction.Capability, "Capabilities"}, {correction.Use, "Use cases"}, {correction.Stop, "Stop"}}

// planData is the active plan with its findings.
type planData struct {
	Result settingsResult
	plan.Report
	Listed  searchedRows[plan.Finding]
	Ask     *whomToAsk
	InForce *api.PlanVersion // nil: there is none
	Heads   []string
	Threats []threatRow
	Open    int // threats without a mitigation
	Waiting []api.PendingAct
}

// threatRow is a threat with the best mitigation of each kind; nil where the plan has none.
type threatRow struct {
	plan.Row
	Answers []*plan.Rung
}

func (v *visit) showPlan(result settingsResult) error {
	d := &planData{Result: result}
	inForce, err := get[api.PlanVersion](v, "/plan")
	if p := (*client.Problem)(nil); errors.As(err, &p) && p.Code == "no_plan" {
		d.Ask = v.whoMayInstead("responder", "commander", "approver")
		return v.show("plan", "plan", "Plan", d)
	} else if err != nil {
		return err
	}
	d.InForce = &inForce
	if d.Report, err = get[plan.Report](v, "/readiness"); err != nil {
		return err
	}
	d.Listed = searchRows(v, "/plan", "Finding", d.Findings, func(f plan.Finding) string { return f.Subject + " " + f.Message })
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
	return v.show("plan", "plan", "Plan", d)
}

func (v *visit) showPlanPlaybooks() error {
	list, err := get[api.PlaybookList](v, "/playbooks")
	if err != nil {
		return err
	}
	rows := searchRows(v, "/plan/playbooks", "Playbook", list.Playbooks, func(p api.PlaybookLine) string { return p.Name + " " + p.Description })
	return v.show("plan-playbooks", "plan", "Playbooks", rows)
}

func (v *visit) showOnCall() error {
	duty, err := get[api.OnCall](v, "/on-call")
	if err != nil {
		return err
	}
	return v.show("plan-on-call", "plan", "On-call", duty)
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
