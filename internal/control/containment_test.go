package control

import (
	"context"
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/lib/testx/bubble"
)

func TestAnExtensionDoesNotMoveTheDeadlineEarlier(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := playWorld(t, book)
		var v api.Run
		w.ok(201, "POST", "/playbooks/leak/stop-gap", `{"vars":{"org":"acme"},"reason":"seen"}`, &v)
		w.bad(422, "invalid_field", "POST", "/runs/r-1/decide", `{"choice":"extend","for":"5m","reason":"r"}`)
		w.ok(200, "POST", "/runs/r-1/decide", `{"choice":"extend","for":"1d","reason":"r"}`, nil)
		if w.ok(200, "POST", "/runs/r-1/decide", `{"choice":"extend","reason":"r"}`, &v); !v.StopGap.DecideBy.Equal(w.clock.Now().Add(24 * time.Hour)) {
			t.Error(v.StopGap.DecideBy)
		}
	})
}

func TestAnIncidentSaysWhatBecomesOfItsContainment(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := playWorld(t, book)
		w.open(`{"title":"answers leak","severity":"SEV-3"}`)
		var v api.Run
		w.ok(201, "POST", "/playbooks/leak/stop-gap", `{"vars":{"org":"acme"},"reason":"seen","incident":"i-1"}`, nil)
		w.clock.advance(3 * time.Hour)
		for range 3 {
			w.c.recordOnce(t.Context())
		}
		w.ok(200, "POST", "/runs/r-1/decide", `{"choice":"extend","reason":"r"}`, &v)
		var timeline any
		w.ok(200, "GET", "/incidents/i-1/timeline", "", &timeline)
		if text := jsonText(timeline); strings.Contains(text, "alarmed:") || !strings.Contains(text, v.StopGap.DecideBy.UTC().Format("2006-01-02 15:04 UTC")) {
			t.Error(text)
		}
		in := w.step("i-1/close", `{"reason":"false_positive","owners":{"c-1":"ann","c-2":"ann"}}`)
		if !strings.Contains(jsonText(in), "andon playbooks runs show r-1") || w.run("r-1").State != "running" {
			t.Error(jsonText(in))
		}
	})
}

func TestAnAbandonedRequestIsNoError(t *testing.T) {
	t.Parallel()
	var log strings.Builder
	c := &Control{Core: &core.Core{Log: slog.New(slog.NewTextHandler(&log, nil))}}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	c.fail(httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, "GET", "/", nil), ctx.Err())
	if log.Len() > 0 {
		t.Error(log.String())
	}
}
