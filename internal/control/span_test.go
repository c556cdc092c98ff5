package control

import (
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/lib/testx/bubble"
)

// Durations count from the control plane's time, whatever the client's clock shows.
func TestSpansCountFromTheControlPlanesTime(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		now := w.c.Cfg.Now().UTC()
		near := func(what string, got time.Time, want time.Duration) {
			t.Helper()
			if d := got.Sub(now) - want; d < 0 || d > time.Minute {
				t.Errorf("%s is %v from now, want %v", what, got.Sub(now), want)
			}
		}
		with := func(more string) string { return strings.Replace(stopLarge, `"reason"`, more+`,"reason"`, 1) }
		v := w.create(with(`"for":"2h","start_in":"10m","review_in":"30m"`))
		near("the start", v.StartsAt, 10*time.Minute)
		near("the end", v.ExpiresAt, 130*time.Minute)
		near("the review", v.ReviewBy, 30*time.Minute)
		if v.State != "scheduled" {
			t.Error(v.State)
		}
		v = w.create(with(`"starts_at":"` + now.Add(time.Hour).Format(time.RFC3339) + `","for":"1d"`))
		near("the end after an instant", v.ExpiresAt.Add(time.Second), 25*time.Hour)
		v = w.create(`{"kind":"use","params":{"use_case":"medical","action":"acknowledge"},"acknowledge_in":"3d","scope":{"all":true},"reason":"r"}`)
		near("the deadline", v.Params.AcknowledgeBy, 72*time.Hour)
		for body, field := range map[string]string{
			with(`"for":"2h","expires_at":"2100-01-01T00:00:00Z"`): "for",
			with(`"for":"-2h"`):   "for",
			with(`"for":7`):       "for",
			with(`"start_in":""`): "start_in",
			`{"kind":"use","params":{"use_case":"medical","action":"acknowledge","acknowledge_by":"2100-01-01T00:00:00Z"},"acknowledge_in":"3d","scope":{"all":true},"reason":"r"}`: "acknowledge_in",
		} {
			if p := w.bad(422, "invalid_field", "POST", "/corrections", body); p.Field != field {
				t.Errorf("%s: %+v", body, p)
			}
		}
		var key api.Key
		w.ok(201, "POST", "/keys", `{"org":"acme","for":"30d"}`, &key)
		near("the key's end", key.ExpiresAt, 30*24*time.Hour)
		w.bad(422, "invalid_field", "POST", "/keys", `{"org":"acme","for":"30d","expires_at":"2100-01-01T00:00:00Z"}`)
		// A repeated request with the same idempotency key and the same durations is the same
		// request, however much later.
		first := w.do("POST", apiRoot+"/corrections", with(`"for":"3h"`), nil, "Idempotency-Key", "one")
		w.clock.advance(time.Minute)
		again := w.do("POST", apiRoot+"/corrections", with(`"for":"3h"`), nil, "Idempotency-Key", "one")
		if first.StatusCode != 201 || again.StatusCode != 201 || again.Header.Get("Idempotency-Replayed") != "true" {
			t.Error(first.StatusCode, again.StatusCode, again.Header)
		}
	})
}
