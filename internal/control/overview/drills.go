package overview

import (
	"andon/api"
	"andon/internal/domain/preparation/drill"
	"andon/internal/lib/words"
	"andon/plan"
)

// drills notes the last and the next drill of each kind, and returns an exercise that runs, and the drills that
// have failed or are late.
func (m *maker) drills() (out []api.WaitingItem, err error) {
	var got api.DrillList
	err = m.read("/drills?limit=1&what="+plan.DrillTabletop, &got)
	m.out.Drills = got.Schedule
	for _, d := range got.Drills {
		if d.State == drill.Running {
			out = append(out, inExercise(api.WaitingItem{Kind: "drill", ID: d.ID, Says: "The tabletop exercise " + d.Subject + " is running",
				Action: words.ShowDrill.On(d.ID), Route: "GET /api/v1/drills/" + d.ID}, true))
		}
	}
	for _, d := range got.Schedule {
		switch {
		case d.Last != nil && !d.Last.Passed && d.What != plan.DrillTabletop:
			out = append(out, api.WaitingItem{Kind: "drill", ID: d.Last.ID, Says: "The last " + d.What + " drill failed: " + d.Last.Summary,
				Action: words.ShowDrill.On(d.Last.ID), Route: "GET /api/v1/drills/" + d.Last.ID})
		case !d.Due.IsZero() && m.now.After(d.Due):
			out = append(out, api.WaitingItem{Kind: "drill", Late: m.now.Sub(d.Due) > plan.DrillGrace, Says: "The " + d.What + " drill of team " + d.Owner + " was due " + words.Until(d.Due, m.now),
				Action: words.DrillAction(d.What), Route: "GET /api/v1/drills"})
		}
	}
	return out, err
}
