package bypass

import (
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/bypass/finding"
	"andon/internal/domain/monitoring/usagesource"
)

// newConfirmedWorld has a stop of the large model that the source has confirmed.
func newConfirmedWorld(t *testing.T, sourceType string) *world {
	w := newWorld(t, sourceType)
	w.run(2*time.Minute, func() { w.serve(10) })
	w.run(10*time.Second, nil)
	w.stop("large")
	w.settle()
	w.expectConfirmed()
	return w
}

// expectCaveat checks that the stop is confirmed only from a time on, and that the confirmation says why.
func (w *world) expectCaveat(from time.Time, text string) {
	w.t.Helper()
	w.expectConfirmed()
	if c := w.confirm(); c.From.Before(from) || !strings.Contains(c.Why, text) {
		w.t.Fatalf("got %+v, want a confirmation from %s with the caveat %q", c, from, text)
	}
}

func TestStop_CounterIsComparedAcrossAGap(t *testing.T) {
	for name, setBroken := range map[string]func(w *world, isBroken bool){
		"of the source":  func(w *world, isBroken bool) { w.isDown = isBroken },
		"of the gateway": func(w *world, isBroken bool) { w.isSilent = isBroken },
	} {
		t.Run(name, func(t *testing.T) {
			w := newConfirmedWorld(t, usagesource.Metrics)
			before := w.confirm()
			interrupt := func(tokens int64) {
				setBroken(w, true)
				w.run(time.Minute, nil)
				w.generate("", tokens)
				w.run(time.Minute, nil)
				setBroken(w, false)
				w.settle()
			}
			interrupt(0)
			if after := w.confirm(); !after.From.Equal(before.From) || w.now.Sub(after.Until) > time.Minute || after.Why != "" {
				t.Errorf("a gap without output has changed %+v to %+v", before, after)
			}
			w.expectRules()
			interrupt(5000)
			w.expectRules(finding.AfterStop)
		})
	}
}

func TestStop_TokensWhileAGatewayRestarts(t *testing.T) {
	const why = "counted 5000 output tokens, but gateway gw-1 restarted"
	w := newConfirmedWorld(t, usagesource.Metrics)
	before := w.confirm()
	restartGateway := func(tokens int64) {
		w.isSilent = true
		w.run(4*time.Second, nil)
		w.generate("", tokens)
		w.run(5*time.Second, nil)
		w.isSilent = false
		w.gateway.Boot += "a"
		w.totals["large"].Tokens = 0
		w.totals["large"].Ended = 0
		w.settle()
	}
	restartGateway(0)
	if after := w.confirm(); !after.From.Equal(before.From) || after.Why != "" {
		t.Errorf("a restart without output has changed %+v to %+v", before, after)
	}
	calledAt := w.now
	restartGateway(5000)
	w.expectUnconfirmed(why)
	w.step = heartbeat
	w.run(Lookback, nil)
	w.expectCaveat(calledAt, why)
	w.expectRules()
}

func TestStop_RestartOfTheControlPlaneIsNamed(t *testing.T) {
	w := newConfirmedWorld(t, usagesource.Metrics)
	w.generate("", 5000)
	restartedAt := w.now
	w.restart()
	w.settle()
	w.expectCaveat(restartedAt, "there is a gap in the counts, because the control plane restarted")
}

func TestStop_EvalIsNamed(t *testing.T) {
	w := newConfirmedWorld(t, usagesource.Metrics)
	evalAt := w.now
	w.run(20*time.Second, func() { w.serve(30) })
	w.settle()
	w.expectCaveat(evalAt, "600 output tokens while requests through the gateways were running")
	w.expectRules()
}

func TestStop_CounterAppears(t *testing.T) {
	w := newWorld(t, usagesource.Metrics)
	w.isEmpty = true
	w.run(time.Minute, nil)
	w.stop("large")
	w.run(time.Minute, nil)
	w.expectUnconfirmed("none of the token counters")
	w.isEmpty = false
	w.setCounters(300, "gpt-x")
	w.growth.Fresh = map[string]usagesource.Counts{"gpt-x": {Output: 300}}
	w.growth.Incomplete = true
	w.settle()
	w.expectUnconfirmed("counted 300 output tokens in a counter that was new")
	w.expectRules()
}

func TestStop_IgnoredKey(t *testing.T) {
	const why = "500000 output tokens for the ignored key apikey_ignored"
	w := newConfirmedWorld(t, usagesource.OpenAI)
	w.lateBy = 20 * time.Minute // The row arrives after its minute was confirmed.
	usedAt := w.now
	w.generate("apikey_ignored", 500_000)
	w.run(25*time.Minute, nil)
	w.expectUnconfirmed(why)
	w.expectState(api.SourceUnknown, why)
	if rows := w.Describe(usedAt).Models; rows[1].ProviderKey != "apikey_ignored" || rows[1].SourceTokens != 500_000 {
		t.Errorf("the source has the rows %+v", rows)
	}
	w.run(Lookback, nil)
	w.expectCaveat(usedAt, why)
	w.expectState(api.SourceMatching, "")
	w.expectRules()
}

func TestStop_UnreadableRow(t *testing.T) {
	w := newConfirmedWorld(t, usagesource.OpenAI)
	oddAt := w.now
	w.oddRows = []time.Time{oddAt.Truncate(time.Minute)}
	w.usage = append(w.usage, usagesource.Usage{Minute: w.oddRows[0], Key: "apikey_new", Model: "other", Output: 9})
	w.settle()
	w.expectCaveat(oddAt, "a row that Andon cannot read")
	w.expectRules(finding.OtherKey)
}

// newCutWorld has a stop that has just cut off a stream.
func newCutWorld(t *testing.T) *world {
	w := newWorld(t, usagesource.Metrics)
	w.settings.Window = 20 * time.Second
	w.run(time.Minute, nil)
	w.totals["large"].Running = 1
	w.run(10*time.Second, func() { w.generate("", 50) })
	w.stop("large")
	w.totals["large"].Running = 0
	w.totals["large"].Estimated += 500
	w.endRequest("large", 500)
	return w
}

func TestStop_RequestIsStillFinishing(t *testing.T) {
	w := newCutWorld(t)
	w.run(2*time.Minute, func() { w.generate("", 500) })
	w.expectUnconfirmed("may still be finishing")
	finishedAt := w.now
	w.run(time.Minute, nil)
	w.expectCaveat(finishedAt, "may belong to a request that was still finishing")
	w.expectRules()

	w.generate("", 1)
	w.run(time.Minute, nil)
	w.expectRules(finding.AfterStop)
}

func TestStop_EndlessOutputIsNoFinishingRequest(t *testing.T) {
	w := newCutWorld(t)
	w.run(maxFinishing, func() { w.generate("", 50) })
	w.expectRules()
	w.run(time.Minute, func() { w.generate("", 50) })
	w.expectRules(finding.AfterStop)
}

func TestStop_CounterThatLags(t *testing.T) {
	w := newWorld(t, usagesource.Metrics)
	w.settings.Interval = time.Second
	w.growth.Lag = 15 * time.Second
	w.run(time.Minute, nil)
	w.endRequest("large", 300)
	w.run(2*time.Second, nil)
	w.stop("large")
	w.run(8*time.Second, nil)
	w.generate("", 300)
	w.settle()
	w.expectConfirmed()
	w.expectRules()
}

func TestStop_NewCounterWaitsForTheGatewaysReports(t *testing.T) {
	w := newConfirmedWorld(t, usagesource.Metrics)
	w.growth.Fresh = map[string]usagesource.Counts{"gpt-x": {Output: 300}}
	w.growth.Incomplete = true
	for len(w.fresh) == 0 {
		w.run(time.Second, nil)
	}
	w.Judge(w.now)
	text, _ := w.FindUnexplained("c-1", finding.OriginUnknown)
	if text != "" {
		t.Errorf("before the gateways could report the request, Andon says %q", text)
	}
	w.settle()
	text, _ = w.FindUnexplained("c-1", finding.OriginUnknown)
	if !strings.Contains(text, "300 output tokens") {
		t.Errorf("after the gateways have reported no request, Andon says %q", text)
	}
}
