package bypass

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/bypass/finding"
	"andon/internal/domain/monitoring/usagesource"
	"andon/internal/lib/slicesx"
	"andon/order"
)

const (
	gatewayKey = "apikey_01"
	heartbeat  = 5 * time.Second
)

// world is a source and a gateway on a test clock.
type world struct {
	*Monitor
	t    *testing.T
	now  time.Time
	step time.Duration

	gateway     Report
	totals      map[string]*order.ModelOutput // by model
	lastEnd     time.Time
	isSilent    bool // The gateway sends no heartbeats.
	lacksTotals bool // Its heartbeats have no totals.

	growth   usagesource.Growth  // of a model server since its last poll
	oddRows  []time.Time         // the minutes in which a provider has an unreadable row
	refused  []string            // the reports that a provider does not serve
	isEmpty  bool                // A model server's page has no counters.
	usage    []usagesource.Usage // at a provider
	lateBy   time.Duration       // how long the provider takes to report a minute
	isDown   bool
	nextPoll time.Time

	stops []Stop
	found []finding.Bypass // each subject once
}

func newWorld(t *testing.T, sourceType string) *world {
	t.Parallel()
	settings := usagesource.Defaults(sourceType)
	settings.Name = "source"
	settings.Upstream = "up"
	w := &world{t: t, now: time.Date(2030, 1, 1, 12, 0, 7, 0, time.UTC), step: time.Second}
	if settings.IsProvider() {
		settings.GatewayKeys = []string{gatewayKey}
		settings.IgnoreKeys = []string{"apikey_ignored"}
		w.step = heartbeat
	}
	w.Monitor = NewMonitor(settings, w.now)
	w.gateway = Report{Gateway: "gw-1", Boot: "a", Started: w.now.Add(-time.Hour)}
	w.totals = map[string]*order.ModelOutput{
		"large": {Upstream: "up", Model: "large", Names: []string{"gpt-x"}},
		"small": {Upstream: "up", Model: "small", Names: []string{"gpt-x-mini"}},
	}
	w.setCounters(500, "gpt-x", "gpt-x-mini")
	return w
}

// setCounters gives a model server's page these models, each of which has generated some tokens in the past.
func (w *world) setCounters(past int64, names ...string) {
	w.growth = usagesource.Growth{Added: map[string]usagesource.Counts{}, Totals: map[string]usagesource.Counts{}}
	for _, name := range names {
		w.growth.Added[name] = usagesource.Counts{}
		w.growth.Totals[name] = usagesource.Counts{Output: past}
	}
}

// newLlamaWorld has a server that names no model.
func newLlamaWorld(t *testing.T) *world {
	w := newWorld(t, usagesource.Metrics)
	w.setCounters(500, usagesource.AllModels)
	return w
}

// generate makes the source count output tokens of the large model.
func (w *world) generate(key string, tokens int64) { w.count(key, usagesource.Counts{Output: tokens}) }

// count makes the source count a use of the large model.
func (w *world) count(key string, used usagesource.Counts) {
	if used.IsZero() {
		return
	}
	if w.settings.IsProvider() {
		row := usagesource.Usage{Minute: w.now.Truncate(time.Minute), Key: key, Model: "gpt-x-2029-10-01", Counts: used}
		if n := len(w.usage) - 1; n >= 0 && w.usage[n].Minute.Equal(row.Minute) && w.usage[n].Key == key {
			w.usage[n].Counts = used.Plus(w.usage[n].Counts)
		} else {
			w.usage = append(w.usage, row)
		}
		return
	}
	name := "gpt-x"
	if _, isWhole := w.growth.Added[usagesource.AllModels]; isWhole {
		name = usagesource.AllModels
	}
	w.growth.Added[name] = used.Plus(w.growth.Added[name])
	w.growth.Totals[name] = used.Plus(w.growth.Totals[name])
}

// serve sends a request for the large model through the gateway.
func (w *world) serve(tokens int64) {
	w.generate(gatewayKey, tokens)
	w.endRequest("large", tokens)
}

// endRequest makes the gateway count a request.
func (w *world) endRequest(model string, tokens int64) {
	w.totals[model].Tokens += tokens
	w.totals[model].Ended++
	w.lastEnd = w.now
}

func (w *world) stop(models ...string) {
	w.stops = []Stop{{ID: "c-1", Models: models, Since: w.now}}
}

// run lets time pass, and calls each, which may be nil, at every step.
func (w *world) run(d time.Duration, each func()) {
	for end := w.now.Add(d); w.now.Before(end); {
		if each != nil {
			each()
		}
		w.now = w.now.Add(w.step)
		w.beat()
		w.ObserveGateways([]Report{w.gateway}, w.now)
		w.ObserveStops(w.stops, w.now)
		if !w.now.Before(w.nextPoll) || w.WantsPoll(w.now) {
			w.poll()
		}
		for _, b := range w.Judge(w.now) {
			if !slices.ContainsFunc(w.found, func(other finding.Bypass) bool { return other.Subject() == b.Subject() }) {
				w.found = append(w.found, b)
			}
		}
	}
}

func (w *world) beat() {
	w.gateway.IsStale = w.now.Sub(w.gateway.At) > 3*heartbeat
	if w.isSilent || w.now.Sub(w.gateway.At) < heartbeat {
		return
	}
	w.gateway.At = w.now
	w.gateway.IsStale = false
	w.gateway.Output = nil
	if !w.lacksTotals {
		w.totals["large"].IdleMS = w.now.Sub(w.lastEnd).Milliseconds()
		w.gateway.Output = &order.OutputTotals{Models: []order.ModelOutput{*w.totals["large"], *w.totals["small"]}}
	}
}

func (w *world) poll() {
	w.nextPoll = w.now.Add(w.settings.Interval)
	switch {
	case w.isDown:
		w.AddFailure(errors.New("the connection was refused"), w.now)
	case w.isEmpty:
		w.AddFailure(usagesource.ErrNoCounters, w.now)
	case w.settings.IsProvider():
		isVisible := func(row usagesource.Usage) bool { return !row.Minute.Add(time.Minute + w.lateBy).After(w.now) }
		w.AddUsage(&usagesource.Report{Rows: slicesx.Filter(w.usage, isVisible), Unreadable: w.oddRows, Refused: w.refused}, w.now)
	default:
		w.AddPoll(Poll{Began: w.now, Ended: w.now, Growth: w.growth})
		w.growth.Incomplete = false
		w.growth.Fresh = nil
		for model := range w.growth.Added {
			w.growth.Added[model] = usagesource.Counts{}
		}
	}
}

func (w *world) expectRules(want ...finding.Rule) {
	w.t.Helper()
	if got := slicesx.Map(w.found, func(b finding.Bypass) finding.Rule { return b.Rule }); !slices.Equal(got, want) {
		w.t.Fatalf("found %+v, want the rules %v", w.found, want)
	}
}

func (w *world) confirm() Confirmation {
	c, _ := w.Confirm(w.stops[0])
	return c
}

func (w *world) expectUnconfirmed(why string) {
	w.t.Helper()
	if c := w.confirm(); !c.Until.IsZero() || !strings.Contains(c.Why, why) {
		w.t.Fatalf("got %+v, want no confirmation because of %q", c, why)
	}
}

func (w *world) expectConfirmed() {
	w.t.Helper()
	if c := w.confirm(); !c.Until.After(w.stops[0].Since) || c.Until.After(w.now.Add(-w.settings.Delay)) {
		w.t.Fatalf("got %+v at %s, want a confirmation of a settled time after the stop", c, w.now)
	}
}

func TestExcess_ShareOfABusyModel(t *testing.T) {
	for _, sourceType := range []string{usagesource.Metrics, usagesource.OpenAI} {
		t.Run(sourceType, func(t *testing.T) {
			w := newWorld(t, sourceType)
			w.step = heartbeat
			w.run(40*time.Minute, func() { w.serve(950); w.generate(gatewayKey, 50) })
			w.expectRules()
			w.run(time.Hour, func() { w.serve(800); w.generate(gatewayKey, 200) })
			w.expectRules(finding.Excess)
			if b := w.found[0]; !slices.Equal(b.Models, []string{"large"}) || b.Tokens < 40_000 || b.Tokens > 73_000 {
				t.Errorf("found %+v", b)
			}
		})
	}
}

func TestExcess_NeedsTwoComparableWindows(t *testing.T) {
	for name, disturb := range map[string]func(w *world){
		"estimates":         func(w *world) { w.totals["large"].Estimated += 30_000 },
		"a reset":           func(w *world) { w.growth.Incomplete = true },
		"a gateway restart": func(w *world) { w.gateway.Boot += "a"; w.totals["large"].Tokens = 0 },
		"no totals":         func(w *world) { w.lacksTotals = true },
		"a silent gateway":  func(w *world) { w.isSilent = true },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, usagesource.Metrics)
			w.step = heartbeat
			for range 4 {
				w.run(12*time.Minute, func() { w.serve(500); w.generate("", 500) })
				disturb(w)
			}
			w.expectRules()
		})
	}
	t.Run("one burst", func(t *testing.T) {
		w := newWorld(t, usagesource.Metrics)
		w.step = heartbeat
		w.run(20*time.Minute, nil)
		w.generate("", 1_000_000)
		w.run(40*time.Minute, nil)
		w.expectRules()
	})
}

func TestProvider_LatePages(t *testing.T) {
	w := newWorld(t, usagesource.Anthropic)
	w.lateBy = 10 * time.Minute
	w.run(50*time.Minute, func() { w.serve(1000) })
	w.stop("large")
	for range 15 {
		w.run(time.Minute, nil)
		w.expectUnconfirmed("")
	}
	w.run(4*time.Minute, nil)
	w.expectConfirmed()
	w.expectRules()
	if v := w.Describe(w.now.Add(-2 * time.Hour)); v.State != api.SourceMatching || v.Models[0].SourceTokens != 600_000 || v.Models[0].GatewayTokens < 599_000 {
		t.Errorf("the source is shown as %+v", v)
	}

	stolenAt := w.now
	w.generate(gatewayKey, 7)
	w.run(18*time.Minute, nil)
	w.expectRules(finding.AfterStop)
	if w.confirm().Until.After(stolenAt) || w.found[0].Tokens != 7 || w.found[0].ProviderKey != gatewayKey {
		t.Errorf("found %+v, and the stop is confirmed as %+v", w.found, w.confirm())
	}
}

func TestProvider_OtherKeyNeedsNoGateway(t *testing.T) {
	w := newWorld(t, usagesource.OpenAI)
	w.lacksTotals = true
	w.generate("apikey_ignored", 100)
	w.generate(gatewayKey, 100)
	w.generate(usagesource.NoKey, 30)
	w.run(15*time.Minute, nil)
	w.expectRules()
	w.run(2*time.Minute, nil)
	w.expectRules(finding.OtherKey)
	if b := w.found[0]; b.ProviderKey != usagesource.NoKey || b.Tokens != 30 || w.Describe(w.now.Add(-time.Hour)).State != api.SourceBypassed {
		t.Errorf("found %+v", b)
	}
}

func TestStop_ConfirmedAndThenBypassed(t *testing.T) {
	w := newLlamaWorld(t)
	w.run(time.Minute, func() { w.serve(30) })
	w.stop("large", "small")
	w.run(time.Second, func() { w.count("", usagesource.Counts{Steps: 9}) }) // The server notices late that a stream has ended.
	w.expectUnconfirmed("not settled")
	w.run(59*time.Second, nil)
	w.expectConfirmed()

	w.run(20*time.Second, func() { w.serve(30) }) // An eval is exempt from the stop.
	w.run(time.Minute, nil)
	w.expectRules()

	w.count("", usagesource.Counts{Steps: 4}) // The client leaves, so llama.cpp counts no tokens.
	w.run(time.Minute, nil)
	w.expectRules(finding.AfterStop)
	if b := w.found[0]; b.Tokens != 4 || !slices.Equal(b.Corrections, []string{"c-1"}) {
		t.Errorf("found %+v", b)
	}

	w.found = nil
	w.stops[0].ClosedAt = w.now
	w.run(time.Second, nil)
	w.expectUnconfirmed("")
	w.run(time.Minute, nil)
	w.expectConfirmed()
	w.expectRules()
}

func TestStop_BypassIsFoundSoonAfterTheStopAndAfterItsLift(t *testing.T) {
	w := newWorld(t, usagesource.Metrics)
	w.run(62*time.Second, nil)
	w.stop("large")
	w.run(time.Second, nil)
	w.generate("", 1)
	w.run(12*time.Second, nil)
	w.stops = nil
	w.run(time.Minute, nil)
	w.expectRules(finding.AfterStop)
}

func TestStop_RunningRequestIsNoBypass(t *testing.T) {
	w := newWorld(t, usagesource.Metrics)
	w.totals["large"].Running = 1
	w.run(time.Minute, nil)
	w.stop("large")
	w.run(2*time.Minute, func() { w.generate("", 50) })
	w.expectUnconfirmed("still running")
	w.totals["large"].Running = 0
	w.serve(0)
	w.run(time.Minute, nil)
	w.expectConfirmed()
	w.expectRules()
}

func TestStop_MissingDataConfirmsNothing(t *testing.T) {
	for why, disturb := range map[string]func(w *world){
		"connection was refused": func(w *world) { w.isDown = true },
		"gw-1 did not report":    func(w *world) { w.isSilent = true; w.generate("", 5) },
		"counter was reset":      func(w *world) { w.growth.Incomplete = true },
		"do not name large":      func(w *world) { delete(w.growth.Added, "gpt-x") },
		"small is not stopped":   func(w *world) { w.setCounters(500, usagesource.AllModels); w.generate("", 5) },
		"no gateway has the upstream": func(w *world) {
			w.totals["large"].Upstream = "other"
			w.totals["small"].Upstream = "other"
		},
	} {
		t.Run(why, func(t *testing.T) {
			w := newWorld(t, usagesource.Metrics)
			w.run(time.Minute, nil)
			w.run(20*time.Second, func() { disturb(w) })
			w.stop("large")
			w.run(2*time.Minute, func() { disturb(w) })
			w.expectUnconfirmed(why)
			w.expectRules()
		})
	}
}

func TestMapping(t *testing.T) {
	t.Parallel()
	m := newMapping(map[string][]string{
		"large":  {"gpt-x"},
		"pinned": {"gpt-x-2029-01-01"},
		"tuned":  {"ft:gpt-x:acme::1"},
		"old":    {"claude-x-20280101"},
		"new":    {"claude-x-20290101"},
		"haiku":  {"claude-h-latest"},
	}, false)
	for reported, want := range map[string]string{
		"gpt-x-2029-10-01":               "large, pinned",
		"ft:gpt-x:acme::1":               "tuned",
		"ft:gpt-x-2029-10-01:globex::77": "large, pinned",
		"gpt-x-mini":                     "gpt-x-mini",
		"claude-x-20280101":              "old",
		"claude-x-20300101":              "claude-x-20300101",
		"claude-h-20290505":              "haiku",
	} {
		if got := m.find(reported).label(); got != want {
			t.Errorf("%s is counted as %q, want %q", reported, got, want)
		}
	}
}
