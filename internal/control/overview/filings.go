package overview

import (
	"slices"

	"andon/api"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/plan"
)

// filings are the reports that have to be submitted, and the sent ones that lack a reference.
func (m *maker) filings() (out []api.WaitingItem, err error) {
	list, err := read(m, ops.Call(ops.ListFilings).WithFlag("waiting", true).WithFlag("brief", true))
	for _, f := range list.Filings {
		t := api.WaitingItem{
			Kind:    problem.Filing.Name,
			ID:      f.ID,
			Action:  words.ShowFiling.On(f.ID),
			Route:   ops.GetFiling.Spec.RequestLine(f.ID),
			Says:    "Filing " + f.ID + " (" + words.Join(", ", f.Report+" report under "+f.Law, f.Incident) + ")",
			Details: "Recipient: " + f.To + ".",
		}
		switch {
		case f.State == api.FilingSent:
			t.Says += " was sent, but has no reference yet"
		case f.State == api.FilingApproved:
			t.Says += " is approved and needs to be submitted"
		case f.Approval != "":
			t.Says += " needs approval (" + f.Approval + ") before it is submitted"
		default:
			t.Says += " needs to be finalized and submitted"
		}
		if f.Open() {
			t.Due = f.DueAt
			t.Late = f.Late && !f.Exercise
			if f.Provisional {
				t.Details += " The deadline is provisional, and counts from the first sign of the incident."
			}
		}
		var team plan.Team
		if p := m.current.Plan; p != nil {
			team = slicesx.Find(p.Teams, func(x plan.Team) bool { return x.Name == f.Owner })
		}
		t.Yours = slices.Contains(team.Members, m.me.Name)
		if len(team.Members) > 0 {
			m.waitsFor(&t, team.Members, 0)
		} else {
			m.assign(&t, "", ops.WriteFilingField.Spec)
		}
		out = append(out, inExercise(t, f.Exercise))
	}
	return out, err
}
