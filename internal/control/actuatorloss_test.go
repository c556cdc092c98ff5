package control

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/domain/execution/actuator"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
)

func TestActuators_AnUnknownModelDoesNotPreventDisabling(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := timed(t)
		f := w.addFlagActuator("sim-lrage", "sim-small")
		expectWarning := func(when string, a api.Actuator) {
			t.Helper()
			if m := a.Unstopped; len(m) != 1 || m[0].Model != "sim-lrage" || m[0].Served || !strings.Contains(m[0].Detail, "sim-large") {
				t.Errorf("%s: %+v", when, m)
			}
		}
		expectWarning("before the command", w.readActuator())
		var preview api.ActuatorPreview
		w.ok(200, "POST", "/actuators/sharing/disable/preview", `{}`, &preview)
		expectWarning("in the preview", preview.Actuator)

		w.switchActuator("disable")
		w.awaitActuator("disabled")
		expectWarning("after the command", w.readActuator())
		if stopped := w.get("c-1").Scope.Models; !f.off.Load() || !slices.Equal(stopped, []string{"sim-small"}) {
			t.Errorf("the target is off: %v; the stop names %v", f.off.Load(), stopped)
		}
	})
}

func TestActuators_ARefusedStopDoesNotPreventDisabling(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := timed(t)
		w.addFlagActuator("sim-large")
		tighten := []authority.Act{authority.Tighten}
		tokens := w.rules(append(slices.Clone(house),
			authority.Rule{Name: "stops", Acts: tighten, Kinds: []string{string(correction.Stop)}, Roles: []authority.Role{authority.Administrator}}), nil)
		w.good(tokens["com"], "POST", "/actuators/sharing/disable", `{"reason":"r"}`, nil)
		w.awaitActuator("disabled")
		if a := w.readActuator(); len(a.Stops) > 0 || len(a.Unstopped) != 1 || !a.Unstopped[0].Served {
			t.Errorf("%+v", a)
		}
		w.switchActuator("disable")
		if a := w.readActuator(); len(a.Stops) != 1 || len(a.Unstopped) > 0 {
			t.Errorf("after an administrator has repeated the command: %+v", a)
		}
	})
}

// expectInterruption checks that one alert and one item of the overview name the command to repeat.
func (w *world) expectInterruption(t *testing.T, pager *received, cause actuator.Cause) {
	t.Helper()
	const repeat = "andon actuators disable sharing"
	pager.awaitAlert(t, "alert.actuator", "actuator:sharing")
	w.restart()
	w.c.recordOnce(t.Context())
	entries, items := w.entriesOf(actuator.TypeInterrupted), w.waiting("actuator")
	if len(entries) != 1 || !strings.Contains(entries[0], string(cause)) {
		t.Errorf("the entries are %v, want one for %s", entries, cause)
	}
	if len(items) != 1 || !strings.HasPrefix(items[0].Do, repeat) || !strings.Contains(pager.told(t)[0], repeat) {
		t.Errorf("the command is missing from %+v or from %q", items, pager.told(t))
	}
}

// expectKeptDisabled checks that the alert ends, and that Andon disables a target that comes back.
func (w *world) expectKeptDisabled(t *testing.T, pager *received, f *flagService) {
	t.Helper()
	w.awaitActuator("disabled")
	pager.awaitAlert(t, "alert.actuator.over", "actuator:sharing")
	if items := w.waiting("actuator"); len(items) > 0 {
		t.Errorf("still listed: %+v", items)
	}
	f.off.Store(false)
	testx.WaitFor(t, "the target is disabled again", f.off.Load)
}

func TestActuators_LostEntriesSendAnAlert(t *testing.T) {
	t.Parallel()
	for _, cause := range []actuator.Cause{actuator.EntriesLost, actuator.CommandLost, actuator.Unexplained} {
		t.Run(string(cause), func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				pager := newReceived(t, "pager", "actuator")
				w := timed(t, pager)
				if cause == actuator.CommandLost {
					config, file := w.config, filepath.Join(t.TempDir(), "erasures")
					w.config = func(c *core.Config) { config(c); c.Erasures = file }
				}
				f := w.addFlagActuator()
				if cause == actuator.EntriesLost {
					w.switchActuator("disable")
					w.awaitActuator("disabled")
				}
				restore := w.backedUp(t)
				w.clock.advance(time.Second)
				w.switchActuator("disable")
				w.awaitActuator("disabled")
				w.stop()
				f.off.Store(cause != actuator.CommandLost) // With a note, Andon also knows of a target that came back.
				w.clock.advance(time.Second)
				restore()
				w.expectInterruption(t, pager, cause)
				w.switchActuator("disable")
				w.expectKeptDisabled(t, pager, f)
			})
		})
	}
}

func TestActuators_ALostCommandThatWasUndoneSendsNoAlert(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "erasures")
		w := newWorld(t, func(c *core.Config) { c.Erasures = file })
		f := w.addFlagActuator()
		restore := w.backedUp(t)
		w.switchActuator("disable")
		w.awaitActuator("disabled")
		w.switchActuator("enable")
		w.awaitActuator("enabled")
		restore()
		f.awaitRounds(t)
		w.c.recordOnce(t.Context())
		if got := w.entriesOf(actuator.TypeInterrupted); len(got) > 0 {
			t.Error(got)
		}
	})
}

func TestActuators_ALeaderWithoutTheActuatorSendsAnAlert(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pager := newReceived(t, "pager", "actuator")
		w := timed(t, pager)
		without := w.config
		f := w.addFlagActuator()
		with := w.config
		w.switchActuator("disable")
		w.awaitActuator("disabled")
		w.config = without
		w.restart()
		f.off.Store(false)
		w.expectInterruption(t, pager, actuator.Unconfigured)
		w.config = with
		w.restart()
		w.expectKeptDisabled(t, pager, f)
	})
}
