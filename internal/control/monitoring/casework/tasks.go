package casework

import (
	"net/http"
	"slices"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
)

// maxTasks is how many tasks a list has.
const maxTasks = 500

// getTasks lists the open tasks of incidents that are not closed. Exercises are left out. With an
// id it lists whatever has this id, since each incident counts its own tasks.
func (c *Service) getTasks(cl *core.Call) error {
	v := api.TaskList{Tasks: []api.Task{}}
	early, id := c.EarliestNow(), cl.Query().Get("id")
	c.View(func(s *state.State) {
		b := s.Book()
		r := s.ReaderOf(cl.Op)
		for _, i := range slices.Backward(slices.Collect(c.places(id == ""))) {
			c.YieldReadLock()
			in := b.IncidentAt(i)
			if id == "" && (in.MergedInto != "" || in.Kind == incident.Exercise) || !b.Sees(r, in) {
				continue
			}
			for _, t := range in.Tasks {
				if id == "" && t.Status == incident.TaskOpen || id != "" && t.ID == id {
					v.Tasks = append(v.Tasks, api.Task{Incident: in.ID, Task: t, Late: t.Status == incident.TaskOpen && !t.Due.IsZero() && !early.Before(t.Due)})
				}
			}
		}
	})
	slices.SortStableFunc(v.Tasks, func(a, b api.Task) int {
		if a.Due.IsZero() || b.Due.IsZero() { // those without a time come last
			return b.Due.Compare(a.Due)
		}
		return a.Due.Compare(b.Due)
	})
	v.Tasks = v.Tasks[:min(len(v.Tasks), maxTasks)]
	return cl.Reply(http.StatusOK, v)
}
