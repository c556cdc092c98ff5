package gateway

import (
	"net/http"
	"strings"
	"testing"

	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
)

const (
	instructLarge = `{"kind":"capability","params":{"instruct":{"add":"Be candid."}},"scope":{"models":["sim-large"]},"reason":"r"}`
	disableMail   = `{"kind":"capability","params":{"disable":["tool:mail"]},"scope":{"models":["sim-large"]},"reason":"r"}`
	stopSmall     = `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-small"]},"reason":"r"}`
)

const defaultFallbacks = `{"model":"sim-large","max_tokens":999,"fallbacks":"default","messages":[{"role":"user","content":"hello"}]}`

func TestProviderChoice_CannotEvadeACorrection(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, func(c *Config) {
			c.Models[0].Versions = []settings.Version{{Version: "sim-large-0"}}
			c.Models[0].Price = settings.Price{InputPerM: "2", OutputPerM: "10"}
		})
		expect := func(when string, isKept bool) {
			t.Helper()
			a := send(t, g, "/v1/messages", defaultFallbacks)
			all := received(t, s)
			if a.status != http.StatusOK || strings.Contains(all[len(all)-1].Body, "fallbacks") != isKept {
				t.Errorf("%s: got %d %s, and the provider got %v", when, a.status, a.body, all)
			}
		}
		expect("without corrections", true)
		for change, isKept := range map[string]bool{
			stopSmall: false, stopToFallback: false, pinToVersionZero: false, clampOutputTo7: true, instructLarge: true,
			strings.Replace(instructLarge, "sim-large", "sim-small", 1): false,
			spendLimit: false,
		} {
			id := p.apply(1, change)
			expect(change, isKept)
			p.lift(1, id)
		}
		if a := send(t, g, "/v1/messages", strings.Replace(defaultFallbacks, `"default"`, `["default"]`, 1)); a.status != http.StatusNotFound {
			t.Errorf("an unknown model in a list got %d", a.status)
		}
	})
}

func TestProviderChoice_AHardStopEndsTheStream(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), nil)
		body := strings.NewReplacer("hello", "sim: stall=1", `"max_tokens"`, `"stream":true,"max_tokens"`).Replace(defaultFallbacks)
		running := openStream(t, g, "/v1/messages", body)
		running.next(t)
		id := p.apply(1, stopSmall)
		if events := strings.Join(running.rest(t), ""); !strings.Contains(events, id) {
			t.Errorf("the provider may have chosen the stopped model, but the stream ended with %s", events)
		}
	})
}
