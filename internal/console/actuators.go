package console

import (
	"net/http"
	"strings"

	"andon/api"
	"andon/internal/ops"
)

func actuatorRoutes() []route {
	return []route{
		{"GET /actuators", (*visit).showActuators},
		{"GET /actuators/{name}/disable", (*visit).disableActuator},
		{"POST /actuators/{name}/disable", (*visit).disableActuator},
		{"GET /actuators/{name}/enable", (*visit).enableActuator},
		{"POST /actuators/{name}/enable", (*visit).enableActuator},
	}
}

func (v *visit) showActuators() error {
	list, err := fetch(v, ops.Call(ops.ListActuators))
	if err != nil {
		return err
	}
	return v.show("actuators", "corrections", "Actuators", &list)
}

// actuatorForm is a command with its preview.
type actuatorForm struct {
	api.ActuatorPreview
	Verb    string
	Command api.ActuatorCommand
	Wrong   string
	Ask     *whomToAsk
}

func (v *visit) disableActuator() error {
	return v.switchActuator("disable", ops.DisableActuator, ops.PreviewDisableActuator)
}

func (v *visit) enableActuator() error {
	return v.switchActuator("enable", ops.EnableActuator, ops.PreviewEnableActuator)
}

// switchActuator shows the form of a command, and sends the command when the form is submitted.
func (v *visit) switchActuator(
	verb string,
	apply ops.Op[api.ActuatorCommand, api.Actuator],
	preview ops.Op[api.ActuatorCommand, api.ActuatorPreview],
) (err error) {
	name := v.r.PathValue("name")
	command := api.ActuatorCommand{Reason: v.r.FormValue("reason"), Incident: strings.TrimSpace(v.r.FormValue("incident"))}
	d := &actuatorForm{Verb: verb, Command: command}
	if v.r.Method == http.MethodPost && v.r.FormValue("preview") == "" {
		_, err = send(v, ops.Send(apply, command, name))
		if err == nil {
			return v.goTo("/actuators")
		}
		p := correctable(err)
		if p == nil {
			return err
		}
		d.Wrong = "Nothing has changed. " + explained(p)
	}
	d.ActuatorPreview, err = send(v, ops.Send(preview, command, name))
	if err != nil {
		return err
	}
	if p := d.Trial.Problem; p != nil && p.Status == http.StatusForbidden && len(p.Allowed) > 0 {
		d.Ask = whoMay(v, p.Allowed)
	} else if p != nil && d.Wrong == "" {
		d.Wrong = p.Detail
	}
	return v.show("actuator", "corrections", capital(verb)+" "+name, d)
}
