package control

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	bypasses "andon/internal/domain/monitoring/bypass/finding"
	"andon/internal/domain/monitoring/usagesource"
	"andon/internal/lib/testx/bubble"
	"andon/internal/lib/words"
)

// countMessages returns how many of the accepted messages have a text.
func (r *received) countMessages(text string) (count int) {
	for _, message := range r.Taken() {
		if strings.Contains(string(message.Payload), text) {
			count++
		}
	}
	return count
}

// hasUnexplainedUsage reports whether the first correction has that doubt.
func (w *sourceWorld) hasUnexplainedUsage() bool {
	return w.get("c-1").Assessment.HasDoubt(api.DoubtUnexplainedUsage)
}

// findIncidentStep returns the command of the first incident's next step.
func (w *sourceWorld) findIncidentStep() string {
	var shown api.Incident
	w.ok(200, "GET", "/incidents/i-1", "", &shown)
	return shown.Step.Action.Command()
}

func TestUnexplainedUsage_ResetCounterPagesAndOutlastsARestart(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newSourceWorld(t)
		w.tokens.Store(5000)
		pager := w.addDestination(api.AlertPagerDuty, false)
		w.await("the first counts are old", time.Second, func() bool { return w.clock.Now().Sub(w.c.Started) > 10*time.Second })
		w.listRegimes("eu-gdpr")
		w.stopForBreach()
		w.await("the stop is confirmed", time.Second, func() bool { return w.findRow("c-1").State == "effective" })
		if w.hasUnexplainedUsage() {
			t.Fatal("a counter that stands still raises the doubt")
		}
		usualStep := w.findIncidentStep()

		w.tokens.Store(3000)
		w.await("the page is sent", time.Second, func() bool { return pager.countMessages("that no gateway explains") == 1 })
		w.restart()
		w.await("the new leader has judged the stop", time.Second, func() bool { return w.clock.Now().Sub(w.c.Started) > 2*time.Minute })
		for _, path := range []string{"/corrections/c-1", "/incidents/i-1", "/traffic/sources"} {
			w.expectTexts(path, "3000 output tokens in a counter that was new or had been reset")
		}
		for _, path := range []string{"/filings/f-1", "/after-actions/i-1", "/plan/report?format=json"} {
			w.expectTexts(path, api.DoubtUnexplainedUsage.Summary())
		}
		if w.findIncidentStep() != "andon traffic --sources" || w.findRow("c-1").State != "unknown" {
			t.Errorf("the next step is %q, and the source has the row %+v", w.findIncidentStep(), w.findRow("c-1"))
		}

		w.await("the page is resolved", 30*time.Second, func() bool { return len(w.entriesOf(bypasses.TypeSettled)) == 1 })
		w.await("the pager has the end", 0, func() bool { return pager.countMessages("probe:c-1 own") == 2 })
		if w.hasUnexplainedUsage() || w.findIncidentStep() != usualStep || len(w.entriesOf(bypasses.TypeUnexplained)) != 1 {
			t.Errorf("an hour later, the next step is %q, and the stop is assessed as %s", w.findIncidentStep(), jsonText(w.get("c-1").Assessment))
		}
	})
}

// newIgnoredKeyWorld has a provider that reports tokens of an ignored key in one minute, given in seconds since 1970.
func newIgnoredKeyWorld(t *testing.T, minute *atomic.Int64) *sourceWorld {
	server := bubble.NewServer(t, http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		bucket := ""
		start := minute.Load()
		if start != 0 && strings.HasSuffix(r.URL.Path, "/completions") {
			const row = `{"api_key_id":"key_known","model":"big","output_tokens":500000}`
			bucket = fmt.Sprintf(`{"start_time":%d,"end_time":%d,"results":[%s]}`, start, start+60, row)
		}
		fmt.Fprintf(out, `{"data":[%s],"has_more":false}`, bucket)
	}))
	t.Cleanup(server.Close)
	source := usagesource.Defaults(usagesource.OpenAI)
	source.Name = "own"
	source.Upstream = "own"
	source.BaseURL = server.URL
	source.GatewayKeys = []string{"key_gateway"}
	source.IgnoreKeys = []string{"key_known"}
	source.Interval = 200 * time.Millisecond
	source.Delay = 2 * time.Second
	configure := func(cfg *core.Config) { cfg.UsageSources = []usagesource.Settings{source} }
	return &sourceWorld{world: newWorldAt(t, time.Now().Round(0), configure)}
}

func TestUnexplainedUsage_IgnoredKeyAlertsOnceAndDoesNotPage(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		var minute atomic.Int64
		w := newIgnoredKeyWorld(t, &minute)
		pager := w.addDestination(api.AlertPagerDuty, false)
		chat := w.addDestination(api.AlertSlack, false)
		w.create(stopLarge)
		useKey := func(times int) {
			minute.Store(w.clock.Now().Add(time.Minute).Truncate(time.Minute).Unix())
			w.await("the usage is recorded", 5*time.Second, func() bool { return len(w.entriesOf(bypasses.TypeUnexplained)) == times })
			w.expectTexts("/corrections/c-1", "unexplained_usage", "500000 output tokens for the ignored key key_known")
		}
		useKey(1)
		w.await("the usage is an hour old", 30*time.Second, func() bool { return len(w.entriesOf(bypasses.TypeSettled)) == 1 })
		if w.hasUnexplainedUsage() {
			t.Error("the doubt outlasts its cause")
		}
		useKey(2)

		w.ok(200, "POST", "/corrections/c-1/lift", `{"reason":"r"}`, nil)
		w.await("the lift ends the finding", time.Second, func() bool { return len(w.entriesOf(bypasses.TypeSettled)) == 2 })
		time.Sleep(5 * time.Second)
		alerts := chat.countMessages("for an ignored key")
		pages := pager.countMessages("probe:c-1")
		if alerts != 1 || pages != 0 {
			t.Errorf("got %d alerts and %d pages, want one alert and no page", alerts, pages)
		}
	})
}

func TestFailingFallback_AlertReachesChatsAndPagers(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := logWorld(t)
		pager := w.addDestination(api.AlertPagerDuty, false)
		chat := w.addDestination(api.AlertSlack, true)
		stop := w.create(stopLarge)
		const doubt = "20 of 20 requests failed on sim-small."
		action := words.Failover.With("sim-large", "--org", "acme")
		w.writeEntry(entry.TypeFallbackFailing, entry.FallbackBody{Correction: stop.ID, Doubt: doubt, Action: action})
		pager.expectMessage(t, 3, doubt)
		chat.expectMessage(t, 2, "stopped sim-large")
		chat.expectMessage(t, 3, "andon failover sim-large --org acme")
		if pager.countMessages("acme") > 0 {
			t.Error("a destination without details got the name of a customer")
		}
		w.ok(200, "POST", "/corrections/c-1/lift", `{"reason":"r"}`, nil)
		pager.expectMessage(t, 4, `"resolve"`)
	})
}
