package bypass

import (
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/bypass/finding"
	"andon/internal/domain/monitoring/usagesource"
)

var bothTypes = []string{usagesource.Metrics, usagesource.OpenAI}

// settle lets time pass until the source has judged the present.
func (w *world) settle() { w.run(w.settings.Delay+3*time.Minute, nil) }

// restart replaces the monitor, as a restart of the control plane does.
func (w *world) restart() {
	coverage := w.Coverage()
	w.Monitor = NewMonitor(w.settings, w.now)
	w.RestoreCoverage(coverage)
	w.gateway.At = time.Time{}
	w.nextPoll = w.now
}

func (w *world) expectState(want api.UsageSourceState, why string) {
	w.t.Helper()
	if v := w.Describe(w.now.Add(-time.Hour)); v.State != want || !strings.Contains(v.Why, why) {
		w.t.Fatalf("the source is shown as %+v, want %s because of %q", v, want, why)
	}
}

func TestCoverage_StillCounterConfirmsNothing(t *testing.T) {
	for _, sourceType := range bothTypes {
		t.Run(sourceType, func(t *testing.T) {
			const why = "misses the gateways' own tokens of large"
			w := newWorld(t, sourceType)
			w.run(2*time.Minute, func() { w.serve(100) })
			w.run(5*time.Minute, nil)
			w.endRequest("large", 20)
			w.stop("large")
			for range 25 {
				w.run(time.Minute, nil)
				w.expectUnconfirmed("")
			}
			w.expectUnconfirmed(why)
			w.expectState(api.SourceUnknown, why)

			w.restart()
			w.settle()
			w.expectUnconfirmed(why)

			w.serve(100) // An eval shows that the source counts again.
			w.settle()
			w.settle()
			w.expectConfirmed()
			w.expectState(api.SourceMatching, "")
			w.expectRules()
		})
	}
}

func TestCoverage_UnlistedReplica(t *testing.T) {
	w := newWorld(t, usagesource.Metrics)
	w.run(time.Minute, nil)
	w.run(2*time.Minute, func() {
		w.serve(50)
		w.endRequest("large", 50)
	})
	w.stop("large")
	w.settle()
	w.expectUnconfirmed("misses the gateways' own tokens")
}

func TestCoverage_CounterStopsUnderSteadyLoad(t *testing.T) {
	w := newWorld(t, usagesource.Metrics)
	w.run(time.Minute, nil)
	w.totals["large"].Running = 8
	w.run(20*time.Minute, func() { w.serve(50) })
	w.expectState(api.SourceMatching, "")
	w.run(90*time.Second, func() { w.endRequest("large", 50) })
	w.totals["large"].Running = 0
	w.stop("large")
	w.settle()
	w.expectUnconfirmed("misses the gateways' own tokens")
}

func TestCoverage_HealthyTrafficRaisesNoDoubt(t *testing.T) {
	longRequest := func(w *world, between func()) {
		w.totals["large"].Running = 1
		w.run(4*time.Minute, func() { w.generate("", 50) })
		between()
		w.run(5*time.Second, nil)
		w.totals["large"].Running = 0
		w.endRequest("large", 12_000)
	}
	for name, traffic := range map[string]func(w *world){
		"a long request":                  func(w *world) { longRequest(w, func() {}) },
		"a long request across a restart": func(w *world) { longRequest(w, w.restart) },
		"failed requests":                 func(w *world) { w.run(time.Minute, func() { w.endRequest("large", 0) }) },
		"a reset":                         func(w *world) { w.endRequest("large", 900); w.growth.Incomplete = true },
		"failed polls":                    func(w *world) { w.isDown = true; w.run(2*time.Minute, func() { w.serve(9) }); w.isDown = false },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, usagesource.Metrics)
			w.settings.Window = 20 * time.Second
			w.run(time.Minute, nil)
			traffic(w)
			w.run(20*time.Second, nil)
			w.stop("large")
			w.settle()
			w.expectConfirmed()
			w.expectState(api.SourceMatching, "")
			w.expectRules()
			if why := w.confirm().Why; why != "" {
				t.Errorf("the confirmation has the caveat %q", why)
			}
		})
	}
}

func TestCoverage_CounterThatNeverMoved(t *testing.T) {
	for _, sourceType := range bothTypes {
		t.Run(sourceType, func(t *testing.T) {
			w := newWorld(t, sourceType)
			w.setCounters(0, "gpt-x", "gpt-x-mini")
			w.run(time.Minute, nil)
			w.stop("large")
			w.settle()
			w.expectUnconfirmed("has never counted large")
			w.serve(5)
			w.settle()
			w.expectConfirmed()
		})
	}
}

func TestCoverage_ProviderIsRememberedAfterRestart(t *testing.T) {
	w := newWorld(t, usagesource.OpenAI)
	w.run(2*time.Minute, func() { w.serve(5) })
	w.stop("large")
	w.settle()
	w.usage = nil // Those minutes are no longer in the report.
	w.restart()
	w.settle()
	w.expectConfirmed()

	w.refused = []string{"embeddings"}
	w.run(2*time.Minute, nil)
	w.expectUnconfirmed("refuses the usage reports about embeddings")
}

func TestCoverage_ModelWithoutOutput(t *testing.T) {
	embed := func(w *world) {
		w.count(gatewayKey, usagesource.Counts{Input: 40})
		w.endRequest("large", 0)
	}
	for _, sourceType := range bothTypes {
		t.Run(sourceType, func(t *testing.T) {
			w := newWorld(t, sourceType)
			w.setCounters(0, "gpt-x")
			w.run(2*time.Minute, func() { embed(w) })
			w.stop("large")
			w.settle()
			w.expectConfirmed()
			w.count(gatewayKey, usagesource.Counts{Input: 70})
			w.settle()
			w.expectRules(finding.AfterStop)
			if text := w.found[0].Describe(); !strings.Contains(text, "70 input tokens of large") {
				t.Error(text)
			}
		})
	}
	t.Run("its input counter stands still", func(t *testing.T) {
		w := newWorld(t, usagesource.Metrics)
		w.setCounters(0, "gpt-x")
		w.run(time.Minute, func() { embed(w) })
		w.run(time.Minute, func() { w.endRequest("large", 0) })
		w.stop("large")
		w.settle()
		w.expectUnconfirmed("misses the gateways' own tokens")
	})
}

// newAdapterWorld has a server that counts the small model under the name of the large one.
func newAdapterWorld(t *testing.T) (w *world, useAdapter func()) {
	w = newWorld(t, usagesource.Metrics)
	w.settings.Window = time.Minute
	w.setCounters(500, "gpt-x")
	w.run(time.Minute, nil)
	return w, func() {
		w.generate("", 500)
		w.endRequest("small", 500)
	}
}

func TestAdapter_WithBase(t *testing.T) {
	w, useAdapter := newAdapterWorld(t)
	w.ObserveBases(map[string]string{"small": "large"})
	w.run(5*time.Minute, useAdapter)
	w.expectState(api.SourceMatching, "")
	w.stop("small")
	w.settle()
	w.expectUnconfirmed("large is not stopped")
	w.stop("large", "small")
	w.settle()
	w.expectConfirmed()
	w.expectRules()

	w.generate("", 3)
	w.settle()
	w.expectRules(finding.AfterStop)
}

func TestAdapter_WithoutBase(t *testing.T) {
	w, useAdapter := newAdapterWorld(t)
	w.run(5*time.Minute, useAdapter)
	w.stop("large")
	w.run(5*time.Minute, useAdapter)
	w.expectUnconfirmed("of large, which may belong to small")
	w.expectRules()

	w.run(5*time.Minute, func() {
		useAdapter()
		w.generate("", 500)
	})
	w.expectRules(finding.Excess)
}

func TestAdapter_TokensThatItMayExplainAreNamed(t *testing.T) {
	w, _ := newAdapterWorld(t)
	useElsewhere := func() { w.endRequest("small", 0) }
	w.stop("large")
	w.run(2*time.Minute, useElsewhere)
	w.expectConfirmed()
	w.count("", usagesource.Counts{Input: 40})
	w.run(2*time.Minute, useElsewhere)
	w.expectUnconfirmed("40 input tokens of large, which may belong to small")
}

func TestAdapter_RenamedModelHidesNoBypassOfAStop(t *testing.T) {
	w, _ := newAdapterWorld(t)
	useRenamed := func() {
		w.endRequest("small", 50)
		w.growth.Added["another-name"] = w.growth.Added["another-name"].Plus(usagesource.Counts{Output: 50})
	}
	w.stop("large")
	w.run(2*time.Minute, useRenamed)
	w.expectConfirmed()
	w.generate("", 3)
	w.run(time.Minute, useRenamed)
	w.expectRules(finding.AfterStop)
}

func TestAdapter_RenamedModelHidesNoExcess(t *testing.T) {
	w, _ := newAdapterWorld(t)
	w.run(5*time.Minute, func() {
		w.endRequest("small", 5000)
		w.growth.Added["another-name"] = w.growth.Added["another-name"].Plus(usagesource.Counts{Output: 5000})
		w.generate("", 2000)
	})
	w.expectRules(finding.Excess)
	if !slices.Equal(w.found[0].Models, []string{"large"}) {
		t.Errorf("found %+v", w.found)
	}
}
