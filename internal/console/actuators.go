package console

import (
	"net/http"
	"net/url"
	"strings"

	"andon/api"
)

func (v *visit) showActuators() error {
	list, err := get[api.ActuatorList](v, "/actuators")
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

func (v *visit) disableActuator() error { return v.switchActuator("disable") }
func (v *visit) enableActuator() error  { return v.switchActuator("enable") }

// switchActuator shows the form of a command, and sends the command when the form is submitted.
func (v *visit) switchActuator(verb string) (err error) {
	name := v.r.PathValue("name")
	path := "/actuators/" + url.PathEscape(name) + "/" + verb
	d := &actuatorForm{Verb: verb, Command: api.ActuatorCommand{Reason: v.r.FormValue("reason"), Incident: strings.TrimSpace(v.r.FormValue("incident"))}}
	if v.r.Method == http.MethodPost && v.r.FormValue("preview") == "" {
		if _, err = post[api.Actuator](v, path, d.Command); err == nil {
			return v.goTo("/actuators")
		}
		p := correctable(err)
		if p == nil {
			return err
		}
		d.Wrong = "Nothing has changed. " + explained(p)
	}
	if d.ActuatorPreview, err = post[api.ActuatorPreview](v, path+"/preview", d.Command); err != nil {
		return err
	}
	if p := d.Trial.Problem; p != nil && p.Status == http.StatusForbidden && len(p.Allowed) > 0 {
		d.Ask = whoMay(v, p.Allowed)
	} else if p != nil && d.Wrong == "" {
		d.Wrong = p.Detail
	}
	return v.show("actuator", "corrections", capital(verb)+" "+name, d)
}
