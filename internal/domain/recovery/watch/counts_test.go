package watch

import (
	"strings"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/domain/recovery"
	"andon/order"
)

// restartGateway gives gw-1 a new process. It reports the counts of the old one if they were saved.
func restartGateway(w *world, saved, final bool) {
	g := &w.Gateways[0]
	old := order.StageProcess{Boot: g.Boot, Counts: w.report(g).StageCounts, Final: final}
	if g.Boot += "x"; saved {
		w.report(g).Earlier = []order.StageProcess{old}
	}
}

var losses = map[string]func(*world){
	"gw-1 stopped before saving":                      func(w *world) { restartGateway(w, true, false) },
	"gw-1 restarted without its saved request counts": func(w *world) { w.restart(); restartGateway(w, false, false) },
	"gw-1 was removed":                                func(w *world) { w.Gateways = w.Gateways[1:] },
}

// resume checks that the restoration is paused for missing counts, and resumes it as an operator does.
func (w *world) resume(step int) {
	w.Helper()
	w.is(recovery.Paused, step, recovery.CountsMissing)
	e := w.record().Event(recovery.TypeResumed, "", "the provider's logs show no errors")
	e.Soaked = correction.Duration(w.found.Soaked)
	w.write(e)
}

func TestLostCounts_PauseUntilAnOperatorResumes(t *testing.T) {
	t.Parallel()
	for why, lose := range losses {
		w := begin(t, goodPass, goodBreach)
		w.seconds(9)
		lose(w)
		w.seconds(3)
		w.restart()
		w.seconds(100)
		w.is(recovery.Paused, 1, recovery.CountsMissing)
		r := w.record()
		for _, text := range []string{r.Why, r.Last(recovery.TypePaused).Says(), list(w.found.Gates)} {
			if !strings.Contains(text, why) || !strings.Contains(text, "Resume the restoration") || !r.Alerted {
				t.Errorf("%s: %q, alerted: %v", why, text, r.Alerted)
			}
		}
		w.resume(1)
		w.seconds(10)
		if w.is(recovery.Running, 1); w.record().Alerted {
			t.Errorf("%s: the alert is not over", why)
		}
		w.seconds(1)
		w.is(recovery.Running, 2)
	}
}

func TestLostCounts_EveryWayOnNeedsANewSoakTime(t *testing.T) {
	t.Parallel()
	for _, goOn := range []func(*world){(*world).agree, func(w *world) {
		w.write(w.record().Event(recovery.TypePaused, recovery.ByOperator, ""))
		w.write(w.record().Event(recovery.TypeResumed, "", ""))
	}} {
		w := begin(t, goodPass, goodBreach)
		restartGateway(w, true, false)
		w.seconds(20)
		goOn(w)
		w.seconds(10)
		w.is(recovery.Running, 1)
		w.seconds(1)
		w.is(recovery.Running, 2)
	}
}

func TestLostCounts_ABreachStillCloses(t *testing.T) {
	t.Parallel()
	w := begin(t, goodPass, goodBreach)
	restartGateway(w, true, false)
	w.seconds(2)
	w.is(recovery.Paused, 1, recovery.CountsMissing)
	w.report(&w.Gateways[0]).Finds = 5
	w.seconds(1)
	w.is(recovery.Tightened, 0, recovery.ByBreach)
}

func TestLostCounts_KnownErrorsStay(t *testing.T) {
	t.Parallel()
	closed := func(w *world) { w.report(&w.Gateways[0]).Closed = true }
	for _, lose := range []func(*world){losses["gw-1 restarted without its saved request counts"], losses["gw-1 was removed"], closed} {
		w := begin(t, "errors < 4", "false")
		w.report(&w.Gateways[0]).Errors = 4
		w.seconds(2)
		lose(w)
		w.seconds(3)
		if w.record().Held() {
			w.resume(1)
		}
		w.restart()
		w.seconds(40)
		if w.is(recovery.Paused, 1, recovery.Failing); w.found.Counts.Errors != 4 {
			t.Errorf("%+v", w.found.Counts)
		}
	}
}

func TestLostCounts_DoNotDiluteARate(t *testing.T) {
	t.Parallel()
	w := begin(t, "error_rate < 0.05", "false")
	w.report(&w.Gateways[1]).Served = 100_000
	w.seconds(2)
	restartGateway(w, true, false)
	w.seconds(1)
	w.resume(1)
	w.calls.Errors = 1
	w.seconds(40)
	w.is(recovery.Paused, 1, recovery.Failing)
}

func TestPlannedRestart_KeepsTheSoakTime(t *testing.T) {
	t.Parallel()
	for name, stop := range map[string]func(*world){
		"it reports after its start": func(w *world) { restartGateway(w, true, true) },
		"it reports as it stops": func(w *world) {
			w.report(&w.Gateways[0]).Final = true
			w.seconds(1)
			w.Gateways = w.Gateways[1:]
		},
	} {
		w := begin(t, goodPass, goodBreach)
		w.seconds(9)
		stop(w)
		if w.seconds(3); w.record().Step() != 2 || w.record().Last(recovery.TypePaused) != nil {
			t.Errorf("%s: %+v", name, w.record())
		}
	}
}

func TestOlderLedger_PausesAndKeepsItsCounts(t *testing.T) {
	t.Parallel()
	w := begin(t, goodPass, goodBreach)
	w.write(w.record().Opening(1, w.Versions, "")) // an older release names no processes
	soaked := w.record().Event(recovery.TypeSoaked, "", "")
	soaked.Soaked, soaked.Ended = w.record().Stage().Soak, &order.StageCounts{Served: 500, Errors: 2}
	w.write(soaked)
	w.restart()
	w.seconds(11)
	w.resume(1)
	w.seconds(10)
	if w.is(recovery.Running, 1); w.found.Counts.Errors != 2 {
		t.Errorf("%+v", w.found.Counts)
	}
	w.seconds(1)
	w.is(recovery.Running, 2)
}

func TestFirstReportOfVersions_KeepsErrors(t *testing.T) {
	t.Parallel()
	w := begin(t, "errors == 0", "false")
	w.write(w.record().Opening(1, "", "")) // no gateway has reported yet
	w.report(&w.Gateways[0]).Errors = 3
	w.seconds(15)
	if w.is(recovery.Running, 1); w.found.Counts.Errors != 3 || w.record().Count.Versions != w.Versions {
		t.Errorf("%+v", w.found.Counts)
	}
}

func TestDelayedReports_PassNoStage(t *testing.T) {
	t.Parallel()
	w := begin(t, goodPass, goodBreach)
	made := w.Now.Add(5 * time.Second)
	w.report(&w.Gateways[0]).After = &made
	w.seconds(20)
	w.is(recovery.Running, 1)
	made = w.Now
	w.seconds(1)
	w.is(recovery.Running, 2)
}

func TestSavedErrors_NeedFewEntries(t *testing.T) {
	t.Parallel()
	w := beginWith(t, `{"steps": [{"share": 1, "soak": "1d", "pass": "errors == 0", "breach": "false"}]}`)
	w.calls.Errors = 1
	if w.seconds(2000); len(w.entries) > 120 {
		t.Errorf("%d entries", len(w.entries))
	}
}
