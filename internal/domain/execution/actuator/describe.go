package actuator

import (
	"fmt"

	"andon/api"
)

// Describe says in a sentence what was observed, and what Andon is doing about it.
func Describe(a *api.Actuator) string {
	text := "Actuator " + a.Name + " is " + string(a.State) + "."
	if a.State == api.ActuatorUnknown {
		text = "The state of actuator " + a.Name + " is unknown."
	}
	switch {
	case a.Suspended:
		text += " A backup was restored, so Andon only observes it until you repeat the command."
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
