package app

import (
	"testing"
	"time"

	"andon/internal/app/config"
	"andon/internal/domain/execution/actuator/driver"
)

// addStuckActuator adds the actuator "lab", whose target always stays enabled.
func addStuckActuator(c *config.Config) {
	c.Control.Actuators = []driver.Settings{{Name: "lab", Models: []string{"sim-large"}, Interval: time.Hour, Timeout: time.Hour,
		Command: driver.Command{Disable: []string{"true"}, Enable: []string{"true"}, Check: []string{"echo", "enabled"}}}}
}

func TestActuators_Console(t *testing.T) {
	t.Parallel()
	in := install(t, addStuckActuator)
	in.colleague("viewer-1", "viewer").opens("/actuators/lab/disable").reads("can do this")
	v := in.visitor(in.a.control.LocalLink(firstOperator, false)).opens("/actuators").follows("Disable").reads("Stop sim-large")
	v.presses("Disable lab", "reason", "direct access", "incident", "i-9").reads("There is no incident").keeps("reason", "direct access")
	v.presses("Disable lab", "incident", "").reads("Disabling", "c-1").opens("/").reads("Disabling")
	v.opens("/actuators").follows("Enable").presses("Enable lab", "reason", "fixed").reads("Set to enabled", "c-1")
}
