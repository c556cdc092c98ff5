package paging

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"andon/internal/sim/sink"
)

const basePlan = `
andon: 1
org: globex
owner: operations
review_by: 2199-01-01
teams: [{name: operations, members: [first], roles: [administrator, responder]}]
authority: [{name: alone, acts: [tighten, loosen, plan, staff], roles: [administrator], approvals: 0}]
surfaces: [{name: api, route: direct, owner: operations}]
models: [{name: sim-large, surfaces: [api], owner: operations}]
`

// roster is in a time zone where it is day when a bubble's clock starts, so that no page waits for the morning.
const roster = `
rosters:
  - name: duty
    team: operations
    role: responder
    time_zone: Asia/Tokyo
    shifts: [{days: [daily], from: "00:00", to: "24:00", people: [first]}]
`

// failEval sends a SEV-3 signal, unless a flag is added.
const failEval = "signals evaluation manners --model sim-large --failed"

// applyTrigger applies a plan with one trigger, and with further YAML.
func (w *world) applyTrigger(signal string, count, severity int, further string) {
	w.t.Helper()
	const format = "triggers: [{name: watch, signal: %s, count: %d, window: 1h, severity: %d, owner: operations}]\n"
	folder := w.t.TempDir()
	plan := basePlan + fmt.Sprintf(format, signal, count, severity) + further
	if err := os.WriteFile(filepath.Join(folder, "plan.yaml"), []byte(plan), 0o600); err != nil {
		w.t.Fatal(err)
	}
	w.run("plan apply " + folder + " --reason test")
	time.Sleep(stepDelay)
}

// arrival is a way in which a pager learns of a signal's case and of the incident that a trigger opens for it.
type arrival struct {
	name    string
	signals int // how many signals fire the trigger
	play    func(w *world, command string)
}

var arrivals = []arrival{
	{"at once", 1, func(w *world, command string) { w.run(command) }},
	{"before a restart", 1, func(w *world, command string) {
		w.run(command)
		w.RestartControl()
	}},
	{"while PagerDuty is down", 1, func(w *world, command string) {
		w.setAnswer(w.Pager, unavailable)
		w.run(command)
		time.Sleep(stepDelay)
		w.RestartControl()
		w.setAnswer(w.Pager, sink.Answer{})
	}},
	{"with a restart between case and incident", 2, func(w *world, command string) {
		w.run(command)
		time.Sleep(stepDelay)
		w.RestartControl()
		w.run(command)
	}},
}

func TestTrigger_LeavesOnePageOpen(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name     string
		signal   string
		command  string
		severity int // of the trigger
		further  string
		want     string
	}{
		{"a worse incident", "evaluation.failed", failEval, 1, "", "critical"},
		{"a worse incident with a roster", "evaluation.failed", failEval, 1, roster, "critical"},
		{"an equal incident", "evaluation.failed", failEval + " --severity 2", 2, "", "error"},
		{"a minor incident", "evaluation.failed", failEval, 3, "", "warning"},
		{"a minor incident with a worse case", "report.customer", "signals send wrong --type report.customer --source desk --severity 1", 3, "", "critical"},
	} {
		for _, arrival := range arrivals {
			t.Run(tc.name+" "+arrival.name, func(t *testing.T) {
				runInWorld(t, func(w *world) {
					w.applyTrigger(tc.signal, arrival.signals, tc.severity, tc.further)
					arrival.play(w, tc.command)
					w.expectOpenPages(tc.want + " triggered")
					w.expectWakeUps(waking{1, arrival.signals})
					w.run("incidents close i-1 false_positive")
					w.expectOpenPages()
					w.expectWakeUps(waking{1, arrival.signals})
				})
			})
		}
	}
}

func TestTrigger_ThePageFollowsTheHarmOfItsCase(t *testing.T) {
	runInWorld(t, func(w *world) {
		w.applyTrigger("alert.firing", 1, 1, "")
		began := time.Now()
		w.sendAlert("firing", "warning", began)
		w.expectOpenPages("critical triggered")
		w.run("incidents note i-1 looking")
		w.expectOpenPages("critical acknowledged")
		w.run("incidents severity i-1 3 --reason minor")
		w.expectOpenPages("critical acknowledged")
		w.sendAlert("resolved", "warning", began)
		w.expectOpenPages()
		w.expectWakeUps(wakesOnce)
	})
}

func TestTrigger_ANewFindingRingsBesideTheIncidentsPage(t *testing.T) {
	runInWorld(t, func(w *world) {
		w.applyTrigger("alert.firing", 1, 1, "")
		began := time.Now()
		w.sendAlert("firing", "warning", began)
		w.expectOpenPages("critical triggered")
		w.runSlowly("incidents note i-1 looking")
		w.sendAlert("resolved", "warning", began)
		w.expectOpenPages("critical acknowledged")
		w.sendAlert("firing", "warning", time.Now())
		w.expectOpenPages("critical acknowledged", "warning triggered")
	})
}

// threat gives the trigger's cases a deadline.
const threat = `
threats:
  - name: rude
    class: jailbreak
    severity: 1
    indicators: [{name: an eval fails, signal: evaluation.failed}]
    triggers: [watch]
    detect_within: 20m
    review_by: 2199-01-01
    owner: operations
`

func TestTrigger_ARosterStillEscalates(t *testing.T) {
	runInWorld(t, func(w *world) {
		w.applyTrigger("evaluation.failed", 1, 1, roster+threat)
		w.run(failEval)
		w.expectOpenPages("critical triggered")
		time.Sleep(10 * time.Minute) // Halfway to the deadline, the signal's case and the trigger's each send a reminder.
		w.expectOpenPages("critical triggered", "critical triggered", "warning triggered")
		w.run("incidents close i-1 false_positive")
		w.expectOpenPages()
	})
}
