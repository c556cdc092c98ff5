package overview

import (
	"andon/api"
	"andon/internal/domain/execution/actuator"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// actuators notes those that are not simply enabled, and returns the ones that need an operator.
func (m *maker) actuators() (out []api.WaitingItem, err error) {
	got, err := read(m, ops.Call(ops.ListActuators))
	for _, a := range got.Actuators {
		if a.State == api.ActuatorEnabled && !a.Pending && !a.Suspended {
			continue
		}
		m.out.Actuators = append(m.out.Actuators, a)
		t := api.WaitingItem{
			Kind:    problem.Actuator.Name,
			ID:      a.Name,
			Late:    true,
			Yours:   m.may(ops.DisableActuator.Spec),
			Details: a.Error,
			Action:  words.ListActuators.With(),
			Route:   ops.ListActuators.Spec.RequestLine(),
		}
		switch {
		case a.Driver == actuator.NoDriver && a.Desired == api.ActuatorDisabled:
			missing := actuator.Interruption{Name: a.Name, Desired: a.Desired, Cause: actuator.Unconfigured}
			t.Says = missing.Explain() + ". Add the actuator, restart the control plane, and repeat the command"
			t.Action = actuator.Repeat(a.Name, a.Desired)
			t.Route = ops.DisableActuator.Spec.RequestLine(a.Name)
		case a.Suspended:
			t.Says = "Actuator " + a.Name + " is only observed, because the audit log has lost entries. Repeat the command if it should be " + string(a.Desired)
			t.Action = actuator.Repeat(a.Name, a.Desired)
			t.Route = ops.DisableActuator.Spec.RequestLine(a.Name)
			if a.Desired == api.ActuatorEnabled {
				t.Route = ops.EnableActuator.Spec.RequestLine(a.Name)
			}
		case a.Overdue:
			t.Says = "Actuator " + a.Name + " is not confirmed as " + string(a.Desired)
		default:
			continue
		}
		if !t.Yours {
			m.waitsFor(&t, nil, ops.Actors)
		}
		out = append(out, t)
	}
	return out, err
}
