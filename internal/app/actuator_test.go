package app

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"andon/internal/app/config"
	"andon/internal/cli/term"
	"andon/internal/domain/execution/actuator/driver"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// addStuckActuator adds the actuator "lab", whose target always stays enabled.
func addStuckActuator(c *config.Config) {
	c.Control.Actuators = []driver.Settings{{Name: "lab", Models: []string{"sim-large"}, Interval: time.Hour, Timeout: time.Hour,
		Command: driver.Command{Disable: []string{"true"}, Enable: []string{"true"}, Check: []string{"echo", "enabled"}}}}
}

func TestActuators_AComebackStaysVisibleUntilEnabled(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		off := filepath.Join(t.TempDir(), "off")
		in := install(t, func(c *config.Config) {
			c.Control.Actuators = []driver.Settings{{Name: "lab", Interval: time.Second, Timeout: time.Hour, Command: driver.Command{
				Disable: []string{"touch", off}, Enable: []string{"rm", "-f", off},
				Check: []string{"sh", "-c", `test -e "$0" && echo disabled || echo enabled`, off}}}}
		})
		in.printed("actuators", "disable", "lab", "--reason", "direct access")
		if err := os.Remove(off); err != nil {
			t.Fatal(err)
		}
		in.awaitText("/actuators", `"confirmed":true,"comebacks":1`)
		in.says(in.printed("actuators"), "came back once")
		in.says(in.printed("status", "--all"), "came back once")
		in.visitor(in.a.control.LocalLink(firstOperator, false)).opens("/actuators").reads("came back once")
		if out := in.printed("actuators", "enable", "lab", "--reason", "fixed"); strings.Contains(out, "came back") {
			t.Error(out)
		}
	})
}

func TestActuators_TheStopIsDescribedAsGatewaysEnforceIt(t *testing.T) {
	t.Parallel()
	for mode, tc := range map[string]struct {
		exit int
		says string
	}{
		order.ModeEnforce: {0, "Enforced on 1 of 1"},
		order.ModeObserve: {term.ExitPending, "observe mode"},
	} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				in := install(t, func(c *config.Config) {
					addStuckActuator(c)
					c.Control.Actuators[0].Command.Check = []string{"echo", "disabled"}
					c.Gateway.Mode = mode
				})
				in.awaitText("/points", `"state":"synced"`)
				observes := mode == order.ModeObserve
				if out := in.printed("actuators", "disable", "lab", "--preview"); strings.Contains(out, "observe mode") != observes {
					t.Errorf("the preview says: %s", out)
				}
				code, out := in.runForExitCode("actuators", "disable", "lab", "--reason", "direct access")
				if code != tc.exit || !strings.Contains(out, tc.says) {
					t.Errorf("exit code %d: %s", code, out)
				}
				code, out = in.runForExitCode("actuators", "disable", "lab", "--reason", "direct access", "-o", "json")
				if code != tc.exit || strings.Contains(out, `"observing"`) != observes {
					t.Errorf("exit code %d: %s", code, out)
				}
				if observes {
					in.says(in.printed("actuators"), "may not work", "observe mode")
					in.visitor(in.a.control.LocalLink(firstOperator, false)).opens("/actuators").reads("c-1", "Doubtful", "only observes")
				}
			})
		})
	}
}

func TestActuators_Console(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t, addStuckActuator)
		in.colleague("viewer-1", "viewer").opens("/actuators/lab/disable").reads("can do this")
		v := in.visitor(in.a.control.LocalLink(firstOperator, false)).opens("/actuators").follows("Disable").reads("Stop sim-large")
		v.presses("Disable lab", "reason", "direct access", "incident", "i-9").reads("There is no incident").keeps("reason", "direct access")
		v.presses("Disable lab", "incident", "").reads("Disabling", "c-1").opens("/").reads("Disabling")
		v.opens("/actuators").follows("Enable").presses("Enable lab", "reason", "fixed").reads("Set to enabled", "c-1")
	})
}
