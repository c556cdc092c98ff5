package casework

import (
	"slices"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/ops"
)

// maxTasks is how many tasks a list has.
const maxTasks = 500

func (c *Service) taskRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ListTasks, c.listTasks),
	}
}

// listTasks lists the open tasks of incidents that are not closed. Exercises are left out. With an
// id it lists whatever has this id, since each incident counts its own tasks.
func (c *Service) listTasks(cl *core.Call) (api.TaskList, error) {
	v := api.TaskList{Tasks: []api.Task{}}
	early := c.EarliestNow()
	id := cl.Query().Get("id")
	c.View(func(s *state.State) {
		b := s.Book()
		r := s.ReaderOf(cl.Op)
		for _, i := range slices.Backward(slices.Collect(c.places(s, id == ""))) {
			c.YieldReadLock()
			in := b.IncidentAt(i)
			if id == "" && (in.MergedInto != "" || in.Kind == incident.Exercise) || !b.Sees(r, in) {
				continue
			}
			for _, t := range in.Tasks {
				if id == "" && t.Status == incident.TaskOpen || id != "" && t.ID == id {
					isLate := t.Status == incident.TaskOpen && !t.Due.IsZero() && !early.Before(t.Due)
					v.Tasks = append(v.Tasks, api.Task{Incident: in.ID, Task: t, Late: isLate})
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
	return v, nil
}
