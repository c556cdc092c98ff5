package overview

import (
	"andon/api"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/domain/preparation/drill"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/plan"
)

// drills notes the last and the next drill of each kind, and returns an exercise that runs, and the drills that
// have failed or are late.
func (m *maker) drills() (out []api.WaitingItem, err error) {
	got, err := read(m, ops.Call(ops.ListDrills).With("limit", "1").With("what", plan.DrillTabletop))
	m.out.Drills = got.Schedule
	for _, d := range got.Drills {
		if d.State == drill.Running {
			out = append(out, inExercise(api.WaitingItem{
				Kind:   problem.Drill.Name,
				ID:     d.ID,
				Says:   "The tabletop exercise " + d.Subject + " is running",
				Action: words.ShowDrill.On(d.ID),
				Route:  ops.GetDrill.Spec.RequestLine(d.ID),
			}, true))
		}
	}
	for _, d := range got.Schedule {
		switch {
		case d.Last != nil && !d.Last.Passed && d.What != plan.DrillTabletop:
			out = append(out, api.WaitingItem{
				Kind:   problem.Drill.Name,
				ID:     d.Last.ID,
				Says:   "The last " + d.What + " drill failed: " + d.Last.Summary,
				Action: words.ShowDrill.On(d.Last.ID),
				Route:  ops.GetDrill.Spec.RequestLine(d.Last.ID),
			})
		case !d.Due.IsZero() && m.now.After(d.Due):
			out = append(out, api.WaitingItem{
				Kind:   problem.Drill.Name,
				Late:   m.now.Sub(d.Due) > plan.DrillGrace,
				Says:   "The " + d.What + " drill of team " + d.Owner + " was due " + words.Until(d.Due, m.now),
				Action: words.DrillAction(d.What),
				Route:  ops.ListDrills.Spec.RequestLine(),
			})
		}
	}
	return out, err
}
