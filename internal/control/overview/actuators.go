package overview

import (
	"andon/api"
	"andon/internal/domain/execution/actuator"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// actuators notes those that are not simply enabled, and returns the ones that need an operator.
func (m *maker) actuators() (out []api.WaitingItem, err error) {
	var got api.ActuatorList
	err = m.read("/actuators", &got)
	for _, a := range got.Actuators {
		if a.State == api.ActuatorEnabled && !a.Pending && !a.Suspended {
			continue
		}
		m.out.Actuators = append(m.out.Actuators, a)
		t := api.WaitingItem{Kind: "actuator", ID: a.Name, Late: true, Yours: m.may("actuator.disable"), Details: a.Error,
			Action: words.ListActuators.With(), Route: "GET /api/v1/actuators"}
		switch {
		case a.Driver == actuator.NoDriver && a.Desired == api.ActuatorDisabled:
			missing := actuator.Interruption{Name: a.Name, Desired: a.Desired, Cause: actuator.Unconfigured}
			t.Says = missing.Explain() + ". Add the actuator, restart the control plane, and repeat the command"
			t.Action, t.Route = actuator.Repeat(a.Name, a.Desired), "POST /api/v1/actuators/"+a.Name+"/disable"
		case a.Suspended:
			t.Says = "Actuator " + a.Name + " is only observed, because the audit log has lost entries. Repeat the command if it should be " + string(a.Desired)
			t.Action, t.Route = actuator.Repeat(a.Name, a.Desired), "POST /api/v1/actuators/"+a.Name+"/disable"
			if a.Desired == api.ActuatorEnabled {
				t.Route = "POST /api/v1/actuators/" + a.Name + "/enable"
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
