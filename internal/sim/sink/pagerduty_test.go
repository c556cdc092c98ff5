package sink

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// sendEvent posts an event of the Events API v2, and returns the response's status.
func (w *world) sendEvent(routingKey, action, key, summary, severity string) int {
	const format = `{"routing_key":%q,"event_action":%q,"dedup_key":%q,"payload":{"summary":%q,"source":"test","severity":%q}}`
	body := strings.NewReader(fmt.Sprintf(format, routingKey, action, key, summary, severity))
	response := httptest.NewRecorder()
	w.sink.ServeHTTP(response, httptest.NewRequest(http.MethodPost, PagerDutyPath, body))
	return response.Code
}

func TestPagerDuty_KeepsIncidents(t *testing.T) {
	t.Parallel()
	// An event is written as ROUTING_KEY/ACTION/DEDUP_KEY.
	for events, want := range map[string]string{
		"r/trigger/a r/trigger/a":                 "[triggered]",
		"r/trigger/a r/trigger/A":                 "[triggered triggered]",
		"r/trigger/ r/trigger/":                   "[triggered triggered]",
		"r/trigger/a r/acknowledge/a r/trigger/a": "[acknowledged]",
		"r/trigger/a r/acknowledge/a r/resolve/a": "[resolved]",
		"r/trigger/a r/resolve/a r/acknowledge/a": "[resolved]",
		"r/trigger/a r/resolve/a r/trigger/a":     "[resolved triggered]",
		"r/acknowledge/a r/resolve/a r/trigger/a": "[triggered]",
		"r/trigger/a s/resolve/a s/trigger/a":     "[triggered triggered]",
	} {
		w := newWorld(t)
		for event := range strings.FieldsSeq(events) {
			parts := strings.Split(event, "/")
			if status := w.sendEvent(parts[0], parts[1], parts[2], "down", "error"); status != http.StatusAccepted {
				t.Errorf("%s got the status %d", event, status)
			}
		}
		var got []PageStatus
		for _, page := range w.sink.PagerDuty.ListPages() {
			got = append(got, page.Status)
		}
		if wakeUps := w.sink.PagerDuty.CountWakeUps(); fmt.Sprint(got) != want || wakeUps != len(got) {
			t.Errorf("%s: got %v and %d wake-ups, want %s", events, got, wakeUps, want)
		}
	}
}

func TestPagerDuty_HigherSeverityUnderTheSameKeyWakesNobody(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	pager := &w.sink.PagerDuty
	w.sendEvent("r", "trigger", "a", "slow", "warning")
	pager.Acknowledge("a", noon)
	w.sendEvent("r", "trigger", "a", "down", "critical")
	open := pager.ListOpen()
	if pager.CountWakeUps() != 1 || len(open) != 1 || open[0].Status != Acknowledged || open[0].Summary != "slow" || open[0].Triggers != 2 {
		t.Errorf("PagerDuty has:\n%s", pager)
	}
}

func TestPagerDuty_RefusedEventChangesNothing(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	for name, status := range map[string]int{
		"no routing key":   w.sendEvent("", "trigger", "a", "down", "error"),
		"unknown action":   w.sendEvent("r", "snooze", "a", "down", "error"),
		"no key":           w.sendEvent("r", "resolve", "", "down", "error"),
		"long key":         w.sendEvent("r", "trigger", strings.Repeat("a", 256), "down", "error"),
		"long summary":     w.sendEvent("r", "trigger", "a", strings.Repeat("a", 1025), "error"),
		"unknown severity": w.sendEvent("r", "trigger", "a", "down", "SEV-1"),
	} {
		if status != http.StatusBadRequest {
			t.Errorf("%s: got the status %d", name, status)
		}
	}
	if err := w.sink.Answer(Answer{Status: http.StatusTooManyRequests}); err != nil {
		t.Fatal(err)
	}
	w.sendEvent("r", "trigger", "a", "down", "error")
	if w.sink.PagerDuty.CountWakeUps() != 0 {
		t.Errorf("PagerDuty has:\n%s", &w.sink.PagerDuty)
	}
}
