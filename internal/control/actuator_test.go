package control

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/control/core"
	"andon/internal/domain/execution/actuator/driver"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
	"andon/ledger"
)

// flagService is a feature behind a flag. It applies each idempotency key once.
type flagService struct {
	off, ignores, hangs atomic.Bool
	checks, hung, posts atomic.Int64
	keys                sync.Map // whether each was applied
}

func (f *flagService) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodPost {
		key := r.Header.Get("Idempotency-Key")
		if applied, _ := f.keys.LoadOrStore(key, false); applied == false && !f.ignores.Load() {
			f.keys.Store(key, true)
			f.off.Store(r.URL.Path == "/off")
		}
		f.posts.Add(1)
		return
	}
	if f.checks.Add(1); f.hangs.Load() {
		f.hung.Add(1)
		<-r.Context().Done()
	} else if f.off.Load() {
		w.WriteHeader(http.StatusNotFound)
	}
}

func (f *flagService) awaitRounds(t *testing.T) {
	n := f.checks.Load()
	testx.WaitFor(t, "the target is checked again", func() bool { return f.checks.Load() > n+4 })
}

func (w *world) configureActuator(s driver.Settings) {
	s.Name, s.Interval, s.Timeout = "sharing", 20*time.Millisecond, time.Minute
	config := w.config
	w.config = func(c *core.Config) {
		if config != nil {
			config(c)
		}
		c.Actuators = []driver.Settings{s}
	}
	w.restart()
}

func (w *world) addFlagActuator(models ...string) *flagService {
	f := &flagService{}
	server := bubble.NewServer(w.t, f)
	w.t.Cleanup(server.Close)
	w.configureActuator(driver.Settings{Models: models, HTTP: driver.HTTP{Disable: driver.Request{URL: server.URL + "/off"}, Enable: driver.Request{URL: server.URL + "/on"},
		Check: driver.Request{URL: server.URL}, DisabledWhen: "status == 404", EnabledWhen: "status == 200"}})
	return f
}

func (w *world) readActuator() api.Actuator {
	var list api.ActuatorList
	w.ok(200, "GET", "/actuators", "", &list)
	return list.Actuators[0]
}

func (w *world) switchActuator(verb string) {
	w.t.Helper()
	w.ok(200, "POST", "/actuators/sharing/"+verb, `{"reason":"links leak"}`, nil)
}

func (w *world) awaitActuator(state api.ActuatorState) {
	w.t.Helper()
	w.eventually(func() bool { a := w.readActuator(); return a.Confirmed && a.State == state })
}

func TestActuators_RetriesAlertsAndDrift(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pager := newReceived(t, "pager", "actuator")
		w := timed(t, pager)
		f := w.addFlagActuator("sim-large", "sim-small")
		f.ignores.Store(true)
		w.switchActuator("disable")
		f.awaitRounds(t)
		w.restart()
		w.clock.advance(2 * time.Minute)
		pager.awaitAlert(t, "alert.actuator", "actuator:sharing")
		f.awaitRounds(t)
		keys := 0
		for range f.keys.Range {
			keys++
		}
		if a := w.readActuator(); a.State != "enabled" || !a.Overdue || keys != 1 || len(w.waiting("actuator")) != 1 || payload(t, pager.Taken()[0]).Data.Actuator != "sharing" {
			t.Fatalf("while the target ignores the command: %+v, with %d keys", a, keys)
		}
		f.ignores.Store(false)
		w.awaitActuator("disabled")
		f.off.Store(false)
		pager.wait(t, 4) // The timeout and the drift each have an alert and its end.
		w.switchActuator("disable")
		w.awaitActuator("disabled")
		w.switchActuator("enable")
		w.awaitActuator("enabled")
		f.off.Store(true)
		posts := f.posts.Load()
		f.awaitRounds(t)
		if a := w.readActuator(); f.posts.Load() != posts || !slices.Equal(a.Stops, []string{"c-1"}) || len(w.entriesOf("correction.created")) != 1 {
			t.Errorf("after an enable, Andon must only observe, and keep its one stop: %+v", a)
		}
	})
}

func TestActuators_StaleObservation(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := timed(t)
		f := w.addFlagActuator()
		w.switchActuator("disable")
		w.awaitActuator("disabled")
		f.hangs.Store(true)
		testx.WaitFor(t, "a check hangs", func() bool { return f.hung.Load() > 0 })
		for _, outdate := range []func(){func() { w.clock.advance(5 * time.Second) }, w.restart} {
			outdate()
			if a := w.readActuator(); a.State != "unknown" || a.Confirmed {
				t.Errorf("an old check still counts: %+v", a)
			}
		}
		f.hangs.Store(false)
		w.switchActuator("enable")
		w.awaitActuator("enabled")
	})
}

func TestActuators_RestoredBackupAndFullDisk(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := timed(t)
		f := w.addFlagActuator()
		f.ignores.Store(true)
		for _, verb := range []string{"enable", "disable"} {
			f.off.Store(verb == "enable")
			w.switchActuator(verb)
			w.backedUp(t)()
			w.restart()
			f.awaitRounds(t)
			posts := f.posts.Load()
			if f.awaitRounds(t); f.posts.Load() != posts || !w.readActuator().Suspended || len(w.waiting("actuator")) != 1 {
				t.Fatalf("a restored %s was continued: %+v", verb, w.readActuator())
			}
		}
		if !w.waiting("actuator")[0].Yours {
			t.Error("an administrator can repeat the command")
		}
		f.ignores.Store(false)
		w.switchActuator("disable")
		w.awaitActuator("disabled")
		w.log.set(ledger.ErrFull)
		f.off.Store(false)
		testx.WaitFor(t, "the target is disabled again", f.off.Load)
	})
}

func TestActuators_FormerLeaderDoesNotAct(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		var deposed atomic.Bool
		w := newWorld(t, func(c *core.Config) { c.Leading = func() bool { return !deposed.Load() } })
		f := w.addFlagActuator()
		f.ignores.Store(true)
		f.off.Store(true)
		w.switchActuator("enable")
		testx.WaitFor(t, "the leader acts", func() bool { return f.posts.Load() > 0 })
		deposed.Store(true)
		f.awaitRounds(t)
		posts := f.posts.Load()
		if f.awaitRounds(t); f.posts.Load() != posts {
			t.Error("a former leader still enables the target")
		}
	})
}

func TestActuators_KeepsTheFirstSnapshot(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "state")
		w := timed(t)
		script := func(text string) []string { return []string{"/bin/sh", "-c", text, file} }
		w.configureActuator(driver.Settings{Command: driver.Command{Check: []string{"cat", file},
			Disable: script(`echo disabled > "$0"`), Enable: script(`read saved; printf 'enabled\n%s' "$saved" > "$0"`)}})
		for _, prior := range []string{"enabled\nworkers=3", "enabled\nworkers=7"} {
			must(t, os.WriteFile(file, []byte(prior), 0o600))
			w.switchActuator("disable")
			w.awaitActuator("disabled")
			w.stop()
			must(t, os.WriteFile(file, []byte("enabled\nworkers=1"), 0o600))
			w.start()
			w.switchActuator("disable")
			w.awaitActuator("disabled")
			w.switchActuator("enable")
			w.awaitActuator("enabled")
			if got, _ := os.ReadFile(file); string(got) != prior {
				t.Errorf("restored %q, want %q", got, prior)
			}
		}
	})
}

func TestActuators_AuthorityAndNeedToKnow(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const disable, enable = "/actuators/sharing/disable", "/actuators/sharing/enable"
		w := timed(t)
		w.addFlagActuator()
		tok := w.rules(append(slices.Clone(house), authority.Rule{Name: "actuators", Acts: []authority.Act{authority.Loosen},
			Kinds: []string{"actuator"}, Roles: []authority.Role{authority.Commander}, Approvals: 2}), nil)
		w.open(`{"title":"leak","marking":{"need_to_know":{"operators":["op-1","` + w.operatorOf(tok["com"]) + `"]}}}`)
		w.open(`{"title":"drill","kind":"exercise"}`)
		w.fails("not_authorised", tok["res"], "POST", disable, `{"reason":"r"}`)
		w.fails("invalid_field", tok["com"], "POST", disable, `{"reason":"r","incident":"i-2"}`)
		w.fails("invalid_field", tok["co2"], "POST", disable, `{"reason":"r","incident":"i-1"}`)
		if w.good(tok["com"], "POST", disable+"/preview", `{}`, nil); w.readActuator().Desired != "" {
			t.Fatal("a preview or a refused command had an effect")
		}
		w.good(tok["com"], "POST", disable, `{"reason":"SECRET","incident":"i-1"}`, nil)
		first := w.asked(tok["com"], enable, `{"reason":"SECRET"}`)
		for _, path := range []string{"/actuators", "/reviews", "/approvals", "/overview", "/log"} {
			if status, _, body := w.by(tok["co2"], "GET", path, ""); status != 200 || strings.Contains(string(body), "SECRET") {
				t.Errorf("%s: %d %s", path, status, body[max(0, len(body)-2000):])
			}
		}
		admin := w.token
		if w.token = tok["co2"]; strings.Contains(w.stream(t), "SECRET") {
			t.Error("the event stream shows a need-to-know reason")
		}
		w.token = admin
		w.good(tok["co2"], "POST", "/reviews/v-1", `{"finding":"justified"}`, nil)
		w.switchActuator("disable")
		w.clerk(t, func() bool { return w.act(first.ID).State == "failed" })
		second := w.asked(tok["com"], enable, `{"reason":"fixed"}`)
		w.fails("forbidden", tok["ap1"], "POST", "/approvals/"+second.ID+"/approve", `{}`)
		w.good(tok["com"], "POST", "/incidents/i-1/marking", `{"marking":{"need_to_know":{"roles":["commander","approver"]}},"reason":"approvers"}`, nil)
		w.approve(tok["ap1"], second.ID)
		w.awaitActuator("disabled")
		w.approve(tok["ap2"], second.ID)
		w.awaitActuator("enabled")
	})
}

func TestActuators_LiftWarnsOfDisabledTarget(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := timed(t)
		w.addFlagActuator("sim-large")
		w.switchActuator("disable")
		w.awaitActuator("disabled")
		other := w.create(strings.Replace(stopLarge, "sim-large", "sim-small", 1))
		for id, wantsWarning := range map[string]bool{w.readActuator().Stops[0]: true, other.ID: false} {
			var preview api.ChangePreview
			w.ok(200, "POST", "/corrections/"+id+"/preview", `{"do":"lift"}`, &preview)
			if changes := jsonText(preview.Changes); strings.Contains(changes, "until you enable actuator sharing") != wantsWarning {
				t.Errorf("the preview for %s has the changes %s", id, changes)
			}
			var lifted api.Correction
			w.ok(200, "POST", "/corrections/"+id+"/lift", `{"reason":"fixed"}`, &lifted)
			if warnings := jsonText(lifted.Warnings); strings.Contains(warnings, "andon actuators enable sharing") != wantsWarning {
				t.Errorf("the lift of %s has the warnings %s", id, warnings)
			}
		}
	})
}
