package control

import (
	"fmt"
	"testing"
	"time"

	"andon/api"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// In each case the control plane writes an entry, and its clock then goes back by two hours.
func TestDurations_AfterTheClockWentBack(t *testing.T) {
	t.Parallel()
	const jump = 2 * time.Hour
	for _, tc := range []struct {
		name     string
		gateways []time.Duration // how far each one's clock is ahead of the control plane's
		want     time.Duration   // how long after the control plane's time a duration starts
	}{
		{"the clock is right again", []time.Duration{0}, 0},
		{"the clock is wrong now", []time.Duration{jump}, jump},
		{"no gateway can tell", nil, jump},
		{"the gateways disagree", []time.Duration{jump, 0}, jump},
		{"the clock was set back too far", []time.Duration{time.Hour}, time.Hour},
		{"a gateway is behind", []time.Duration{-time.Hour}, 0},
		{"a gateway is far ahead", []time.Duration{100 * time.Hour}, jump},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				w := frozen(t)
				var gates []*gate
				for i := range tc.gateways {
					gates = append(gates, w.gate(fmt.Sprint("gw-", i+1), true))
				}
				w.clock.advance(jump)
				w.create(stopLarge)
				w.clock.advance(-jump)
				for i, g := range gates {
					beat := order.Beat{Protocol: order.Protocol, Gateway: g.name, Boot: "boot-1", Nonce: "n", Revision: g.revision(), Head: g.state().Head, Version: "test"}
					beat.Models = []string{"sim-large", "sim-small"}
					beat.Clock = w.clock.Now().Add(tc.gateways[i])
					g.beatWith(beat)
				}

				start := w.clock.Now().Add(tc.want)
				expectEnd := func(what string, got time.Time, duration time.Duration) {
					t.Helper()
					if want := start.Add(duration); !got.Equal(want) {
						t.Errorf("%s ends at %v, want %v", what, got, want)
					}
				}
				block := w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"for":"5s","reason":"abuse"}`)
				expectEnd("the block", block.ExpiresAt, 5*time.Second)

				w.ok(200, "POST", "/corrections/"+block.ID+"/extend", `{"for":"1m","review_in":"30s","reason":"abuse"}`, &block)
				expectEnd("the extended block", block.ExpiresAt, time.Minute)
				expectEnd("the time until its reminder", block.ReviewBy, 30*time.Second)

				var key api.Key
				w.ok(201, "POST", "/keys", `{"org":"globex","for":"1h"}`, &key)
				expectEnd("the API key", key.ExpiresAt, time.Hour)
			})
		})
	}
}
