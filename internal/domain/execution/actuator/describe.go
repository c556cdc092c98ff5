package actuator

import (
	"fmt"

	"andon/api"
)

// NoDriver is the driver of an actuator that has an unfinished command, but is missing from the settings.
const NoDriver = "none"

// DescribeUnstopped warns about a model that an actuator does not stop.
func DescribeUnstopped(m api.UnstoppedModel) string {
	return "Disabling does not stop " + m.Model + " at the gateways. " + m.Detail
}

// Describe says in a sentence what was observed, and what Andon is doing about it.
func Describe(a *api.Actuator) string {
	text := "Actuator " + a.Name + " is " + string(a.State) + "."
	if a.State == api.ActuatorUnknown {
		text = "The state of actuator " + a.Name + " is unknown."
	}
	switch {
	case a.Driver == NoDriver:
		text += " Andon does not act on it, because control.actuators lacks it."
	case a.Suspended:
		text += " The audit log has lost entries, so Andon only observes it until you repeat the command."
	case a.Pending:
		text += " Andon keeps trying until it is confirmed as " + string(a.Desired) + "."
	}
	if a.Comebacks == 1 {
		text += " Its target came back once after it was disabled."
	} else if a.Comebacks > 1 {
		text += fmt.Sprintf(" Its target came back %d times after it was disabled.", a.Comebacks)
	}
	return text
}
