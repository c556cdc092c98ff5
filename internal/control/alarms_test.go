package control

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"andon/internal/control/entry"
	"andon/internal/lib/testx/bubble"
)

// There is only one way to raise an alarm, so that every alarm is counted and sent.
func TestAlarmsAreRaisedInOnePlace(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("*.go")
	must(t, err)
	if len(files) < 50 {
		t.Fatal("only", files)
	}
	for _, f := range files {
		if f == "alarms.go" || strings.HasSuffix(f, "_test.go") {
			continue
		}
		text, err := os.ReadFile(f)
		must(t, err)
		if strings.Contains(string(text), `"ALARM`) {
			t.Errorf("%s logs an alarm by itself; call alarm or sound", f)
		}
	}
}

// alarms returns the metric that counts alarms.
func (w *world) alarms() (n int) {
	w.t.Helper()
	families, err := w.c.Metrics.Registry.Gather()
	must(w.t, err)
	for _, f := range families {
		if f.GetName() == "andon_control_alarms_total" {
			return int(f.GetMetric()[0].GetCounter().GetValue())
		}
	}
	w.t.Fatal("there is no metric of alarms")
	return 0
}

// An alarm is logged, counted each time, and sent at most once an hour.
func TestAnAlarmIsLoggedCountedAndSent(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newReceived(t, "night")
		w := alerted(t, r)
		for i := range 3 {
			w.c.Alarm("a list is damaged", "digest", "a1", "error", fmt.Errorf("try %d", i))
		}
		w.c.Alarm("a list is damaged", "digest", "b2", "error", errors.New("no such file"))
		if n := w.alarms(); n != 4 {
			t.Errorf("%d are counted", n)
		}
		got := strings.Join(r.wait(t, 2), "\n")
		if len(r.Taken()) != 2 || !strings.Contains(got, "A list is damaged, digest a1") || !strings.Contains(got, "digest b2") || strings.Contains(got, "no such file") {
			t.Error(got)
		}
		if !strings.Contains(w.logs.String(), "ALARM: a list is damaged") {
			t.Error("not logged")
		}
		if entries := w.entriesOf(entry.TypeAlarmRaised); len(entries) != 2 {
			t.Error(entries)
		}
	})
}

// Alarms during the start are counted, too: the metrics exist before the first check.
func TestAnAlarmAtTheStartIsCounted(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		v := newVault(t, "agent:two")
		w := newWorld(t, v.into)
		w.ok(200, "POST", "/signing-keys/rotate", rotateTo("agent:two"), nil)
		v.close(errors.New("locked"))
		alarm := regexp.MustCompile(`ALARM: .*key is unavailable`)
		before := len(alarm.FindAllString(w.logs.String(), -1))
		w.restart()
		logged := len(alarm.FindAllString(w.logs.String(), -1)) - before
		if n := w.alarms(); logged != 1 || n < 1 {
			t.Errorf("%d are logged, and %d counted", logged, n)
		}
	})
}
