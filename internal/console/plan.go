package console

import (
	"errors"
	"slices"
	"strings"

	"andon/api"
	"andon/api/client"
	"andon/authority"
	"andon/correction"
	"andon/internal/ops"
	"andon/plan"
)

func planRoutes() []route {
	return []route{
		{"GET /plan", withoutResult((*visit).showPlan)},
		{"GET /plan/playbooks", (*visit).showPlanPlaybooks},
		{"GET /plan/on-call", (*visit).showOnCall},
	}
}

// planKinds are the columns of the coverage table, from the least restrictive.
var planKinds = []struct {
	Kind correction.Kind
	Says string
}{{correction.Access, "Access"}, {correction.Rate, "Rate limits"}, {correction.Capability, "Capabilities"}, {correction.Use, "Use cases"}, {correction.Stop, "Stop"}}

// planData is the active plan with its findings.
type planData struct {
	Result settingsResult
	plan.Report
	Listed  searchedRows[plan.Cause]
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
	inForce, err := fetch(v, ops.Call(ops.GetPlan))
	if p := (*client.Problem)(nil); errors.As(err, &p) && p.Code == "no_plan" {
		d.Ask = v.askUnlessAllowed(ops.ApplyPlan.Spec)
		return v.show("plan", "plan", "Plan", d)
	} else if err != nil {
		return err
	}
	d.InForce = &inForce
	d.Report, err = fetch(v, ops.Call(ops.GetReadiness))
	if err != nil {
		return err
	}
	d.Listed = searchRows(v, "/plan", "Finding", d.Causes(), describeCause)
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
	waiting, err := fetchIfAllowed(v, ops.Call(ops.ListApprovals).With("state", "open"))
	if err != nil {
		return err
	}
	for _, a := range waiting.Approvals {
		if a.Act == authority.ApplyPlan {
			d.Waiting = append(d.Waiting, a)
		}
	}
	return v.show("plan", "plan", "Plan", d)
}

// describeCause returns the text in which the search looks for a cause.
func describeCause(cause plan.Cause) string {
	var text strings.Builder
	for _, f := range slices.Concat([]plan.Finding{cause.Finding}, cause.Similar, cause.Effects) {
		text.WriteString(f.Subject + " " + f.Message + " ")
	}
	return text.String()
}

func (v *visit) showPlanPlaybooks() error {
	list, err := fetch(v, ops.Call(ops.ListPlaybooks))
	if err != nil {
		return err
	}
	rows := searchRows(v, "/plan/playbooks", "Playbook", list.Playbooks, func(p api.PlaybookLine) string { return p.Name + " " + p.Description })
	return v.show("plan-playbooks", "plan", "Playbooks", rows)
}

func (v *visit) showOnCall() error {
	duty, err := fetch(v, ops.Call(ops.GetOnCall))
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
