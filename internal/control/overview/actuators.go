package overview

import (
	"andon/api"
	"andon/internal/control/state/permit"
	"andon/internal/lib/words"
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
		case a.Suspended:
			t.Says = "Actuator " + a.Name + " is only observed, because a backup was restored. Repeat the command if it should be " + string(a.Desired)
			t.Action, t.Route = words.DisableActuator.On(a.Name), "POST /api/v1/actuators/"+a.Name+"/disable"
			if a.Desired == api.ActuatorEnabled {
				t.Action, t.Route = words.EnableActuator.On(a.Name), "POST /api/v1/actuators/"+a.Name+"/enable"
			}
		case a.Overdue:
			t.Says = "Actuator " + a.Name + " is not confirmed as " + string(a.Desired)
		default:
			continue
		}
		if !t.Yours {
			m.waitsFor(&t, nil, permit.Actors)
		}
		out = append(out, t)
	}
	return out, err
}
