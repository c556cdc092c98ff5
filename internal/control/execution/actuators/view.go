package actuators

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/execution/actuator"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func (c *Service) viewRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ListActuators, c.listActuators),
	}
}

// checkGrace is how long the previous observation still counts while the next check is running.
const checkGrace = 2 * time.Second

func (c *Service) findTarget(name string) (*target, error) {
	var names []string
	for _, t := range c.targets {
		if t.Name == name {
			return t, nil
		}
		names = append(names, t.Name)
	}
	p := api.NewProblem("not_found", "There is no actuator "+strconv.Quote(api.Short(name))+". Actuators are defined under control.actuators in andon.yaml.")
	p.Allowed = names
	return nil, p.WithNear(name)
}

func (c *Service) listActuators(cl *core.Call) (api.ActuatorList, error) {
	var list api.ActuatorList
	for _, t := range c.targets {
		list.Actuators = append(list.Actuators, c.viewTarget(t, cl.Op))
	}
	c.View(func(s *state.State) {
		records := s.Actuators.Records
		for _, name := range slices.Sorted(maps.Keys(records)) {
			if _, err := c.findTarget(name); err != nil && new(records[name]).Unfinished() {
				v := viewRecord(s, name, cl.Op)
				v.Driver = actuator.NoDriver
				v.Error = "Andon can neither check nor switch this actuator. " + actuator.Interruption{Name: name, Desired: v.Desired, Cause: actuator.Unconfigured}.Advise()
				list.Actuators = append(list.Actuators, v)
			}
		}
	})
	return list, nil
}

// viewRecord returns what an operator may know about the last command.
func viewRecord(s *state.State, name string, op *state.Operator) api.Actuator {
	r := s.Actuators.Records[name]
	v := api.Actuator{Name: name, Desired: r.Desired, State: api.ActuatorUnknown, By: s.LabelOf(r.By), Since: r.At, Reason: r.Reason, Incident: r.Incident, Comebacks: r.Comebacks}
	if s.HiddenFrom(op, r.Incident) {
		v.Reason, v.Incident = state.HiddenText, ""
	}
	return v
}

// viewTarget adds the last observation, if that still counts. The caller holds no lock.
func (c *Service) viewTarget(t *target, op *state.Operator) api.Actuator {
	models := c.registry.Catalog()
	var r actuator.Record
	var v api.Actuator
	var running []string
	c.View(func(s *state.State) {
		r = s.Actuators.Records[t.Name]
		v = viewRecord(s, t.Name, op)
		v.Stops, running = findStops(s, models, t.Models, c.EarliestNow())
		v.Assessments = map[string]*api.Assessment{}
		for _, id := range v.Stops {
			v.Assessments[id] = c.fleet.Assess(s, s.Correction(id))
		}
	})
	v.Unstopped = c.listUnstopped(&r, running)
	v.Warning = c.WarnOfActuators(t.Name)
	t.mu.Lock()
	seen, failure := t.seen, t.failure
	t.mu.Unlock()

	v.Driver, v.Models, v.CheckedAt = t.Kind(), t.Models, seen.began.UTC()
	switch {
	case seen.err != nil:
		v.Error = describeError("The check could not establish the state", seen.err)
	case !seen.ended.IsZero() && c.Cfg.Now().Sub(seen.ended).Abs() > t.Interval+checkGrace:
		v.Error = "The last check is too old, and the next one has not finished."
	case seen.state != api.ActuatorDisabled || seen.command == r.Entry:
		v.State = cmp.Or(seen.state, api.ActuatorUnknown)
	}
	v.Confirmed = v.State == r.Desired && r.Pending.IsZero()
	v.Pending, v.Overdue, v.Suspended = r.Enforced() && !v.Confirmed, r.Enforced() && r.Overdue, r.Suspended
	if failure != nil && v.Pending {
		v.Error = words.Join(" ", describeError("The last action failed", failure), v.Error)
	}
	return v
}

func describeError(what string, err error) string {
	return what + ": " + strings.TrimRight(strings.ReplaceAll(err.Error(), "\n", "; "), ".") + "."
}
