package gateway

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// reconfigured is the configuration of a test gateway with other models.
func (p *plane) reconfigured(change func(*Config), url string) *Config {
	cfg := Config{Gateway: settings.Default()}
	cfg.Upstreams = []settings.Upstream{{Name: "sim", Wire: "all", BaseURL: url}}
	cfg.Models = []settings.Model{{Name: "sim-large", Upstream: "sim", Fallback: "sim-small", Version: "sim-large-1", Aliases: []string{"large"}},
		{Name: "sim-small", Upstream: "sim"}}
	change(&cfg)
	return &cfg
}

func TestReloadServesNewCallsAndLeavesStreamsAlone(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s, other := startSim(t), startSim(t)
		p := newPlane(t)
		g := p.start(s, nil)
		p.apply(1, `{"kind":"rate","params":{"metric":"requests","limit":3,"window":"1h"},"scope":{"models":["sim-small"]},"reason":"test"}`)
		for range 2 {
			if a := send(t, g, "/v1/chat/completions", chat("sim-small", "hello")); a.status != 200 {
				t.Fatal(a.status, a.body)
			}
		}
		stream := openStream(t, g, "/v1/chat/completions", chat("sim-large", "sim: tokens=60 interval=20ms", `,"stream":true`))
		stream.next(t)
		err := g.Reload(t.Context(), p.reconfigured(func(c *Config) {
			c.Models = []settings.Model{{Name: "sim-small", Upstream: "sim"}, {Name: "sim-new", Upstream: "other"}}
			c.Upstreams = append(c.Upstreams, settings.Upstream{Name: "other", Wire: "openai", BaseURL: other.URL()})
		}, s.URL()))
		if err != nil {
			t.Fatal(err)
		}
		if a := send(t, g, "/v1/chat/completions", chat("sim-new", "hello")); a.status != 200 || len(received(t, other)) != 1 {
			t.Errorf("the new model: %d %s, %d requests at its provider", a.status, a.body, len(received(t, other)))
		}
		if a := send(t, g, "/v1/chat/completions", chat("sim-large", "hello")); a.status != http.StatusNotFound {
			t.Errorf("the model that is gone: %d %s", a.status, a.body)
		}
		if all := stream.rest(t); len(all) < 50 || !strings.Contains(all[len(all)-1], "[DONE]") {
			t.Errorf("the stream had %d more events and ended with %q", len(all), all[len(all)-1])
		}
		for i, want := range []int{200, 429} { // the count goes on
			if a := send(t, g, "/v1/chat/completions", chat("sim-small", "hello")); a.status != want {
				t.Errorf("call %d after the reload: %d, want %d: %s", i, a.status, want, a.body)
			}
		}
		p.await("a heartbeat with the new models", func() bool { return slices.Contains(p.known, "sim-new") })
	})
}

// What is in force holds for every name that a reload gives a restricted model, from the first
// call on.
func TestReloadLiftsNoRestriction(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startSim(t)
		p := newPlane(t)
		g := p.start(s, nil)
		large := func(status int, name string) {
			t.Helper()
			if a := send(t, g, "/v1/chat/completions", chat(name, "hello")); a.status != status {
				t.Errorf("%s gets %d, want %d: %s", name, a.status, status, a.body)
			}
		}
		p.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"fallback":"none","reason":"test"}`)
		reload := func(change func(*Config)) error { return g.Reload(t.Context(), p.reconfigured(change, s.URL())) }
		if err := reload(func(c *Config) {
			c.Models[0].Aliases = []string{"large", "newest"}
			c.Models = append(c.Models, settings.Model{Name: "tuned", Upstream: "sim", Base: "sim-large"})
		}); err != nil {
			t.Fatal(err)
		}
		large(http.StatusServiceUnavailable, "newest")
		large(http.StatusServiceUnavailable, "tuned")
		// Either the reload is refused, or the stop follows the model to its new name.
		for name, change := range map[string]func(*Config){
			"another name":               func(c *Config) { c.Models[0].Name, c.Models[0].UpstreamModel = "big", "sim-large" },
			"another name, and an alias": func(c *Config) { c.Models[0].Name, c.Models[0].Aliases = "big", []string{"sim-large"} },
			"the name for another model": func(c *Config) { c.Models = c.Models[1:]; c.Models[0].Aliases = []string{"sim-large"} },
			"a second name": func(c *Config) {
				c.Models = append(c.Models, settings.Model{Name: "big", Upstream: "sim", UpstreamModel: "sim-large"})
			},
			"names that are not configured": func(c *Config) { c.Models, c.UnknownModels = c.Models[1:], "sim-small" },
			"the other's provider":          func(c *Config) { c.Models[1].UpstreamModel = "sim-large" },
			"a further version of another": func(c *Config) {
				c.Models = c.Models[1:]
				c.Models[0].Versions = []settings.Version{{Version: "x", UpstreamModel: "sim-large"}}
			},
			"another upstream, same server": func(c *Config) {
				c.Models[0].Name, c.Models[0].UpstreamModel, c.Models[0].Upstream = "big", "sim-large", "two"
				c.Upstreams = append(c.Upstreams, settings.Upstream{Name: "two", Wire: "all", BaseURL: s.URL()})
			},
		} {
			for _, first := range []string{"", "removed"} { // also if a reload has removed the model meanwhile
				if first != "" {
					if err := reload(func(c *Config) { c.Models = c.Models[1:] }); err != nil {
						t.Fatal(err)
					}
				}
				err := reload(change)
				if err == nil {
					before := len(received(t, s))
					for _, asked := range []string{"sim-large", "big", "sim-small", "x", "unlisted"} {
						send(t, g, chatPath, chat(asked, "hello"))
					}
					for _, call := range received(t, s)[before:] {
						if strings.Contains(call.Body, `"model":"sim-large"`) {
							t.Errorf("%s %s: the stopped model has got a request", name, first)
						}
					}
				} else if faults, ok := errors.AsType[Faults](err); !ok || !strings.Contains(err.Error(), "c-2 restricts sim-large") || !strings.HasPrefix(faults[0].Field, "models[") {
					t.Errorf("%s %s: %v", name, first, err)
				}
				if err := reload(func(*Config) {}); err != nil {
					t.Fatal(err)
				}
				large(http.StatusServiceUnavailable, "sim-large")
			}
		}
		// An alias may move to another model.
		if err := reload(func(c *Config) { c.Models[0].Aliases = nil; c.Models[1].Aliases = []string{"large"} }); err != nil {
			t.Error(err)
		}
		large(http.StatusOK, "large")
		p.lift(1, "c-2")
		if err := reload(func(c *Config) { c.Models[0].Name, c.Models[0].UpstreamModel = "big", "sim-large" }); err != nil {
			t.Error(err)
		}
		large(http.StatusOK, "big")
	})
}

// An emergency order names models as this gateway did when it came.
func TestReloadKeepsWhatAnEmergencyOrderMeant(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startSim(t)
		p := newPlane(t)
		g := p.start(s, nil)
		e := must(order.NewEmergency("test", time.Now(), time.Hour, correction.Correction{Kind: correction.Stop, Params: correction.Params{Level: "L3"},
			Scope: correction.Scope{Models: []string{"large"}}, Fallback: correction.NoFallback, Reason: "test"}))
		must(g.newEmergencyHandler().Obey(t.Context(), must(order.Sign(e, p.emergency)), time.Now()))
		if err := g.Reload(t.Context(), p.reconfigured(func(c *Config) { c.Models[0].Aliases = nil; c.Models[1].Aliases = []string{"large"} }, s.URL())); err != nil {
			t.Fatal(err)
		}
		p.apply(1, `{"kind":"access","params":{"mode":"block"},"scope":{"users":["eve"]},"reason":"test"}`)
		if a := send(t, g, "/v1/chat/completions", chat("sim-large", "hello")); a.status != http.StatusServiceUnavailable {
			t.Errorf("sim-large gets %d", a.status)
		}
	})
}

func TestReloadKeepsClassifiersInUse(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startSim(t)
		p := newPlane(t)
		with := func(c *Config) {
			c.Detectors = []settings.Detector{{Name: "odd", Type: "moderation", URL: s.URL() + "/v1", Model: "m"}}
		}
		g := p.start(s, with)
		p.apply(1, `{"kind":"capability","params":{"filter":{"direction":"input","detector":"odd","threshold":0.5,"action":"block"}},"scope":{"models":["sim-large"]},"reason":"t"}`)
		if err := g.Reload(t.Context(), p.reconfigured(func(*Config) {}, s.URL())); err == nil || !strings.Contains(err.Error(), "detectors: correction c-2 filters with the detector odd") {
			t.Error(err)
		}
		if err := g.Reload(t.Context(), p.reconfigured(func(c *Config) { with(c); c.Detectors[0].URL = "http://127.0.0.1:1/v1" }, s.URL())); err != nil {
			t.Error(err)
		}
		if a := send(t, g, "/v1/chat/completions", chat("sim-large", "hello")); a.status == http.StatusOK {
			t.Errorf("the classifier cannot be reached at its new address, and the call gets %d", a.status)
		}
	})
}

// Callers try a stopped model while the configuration is replaced again and again.
// This test needs the real clock, because its load never waits.
func TestNoCallSlipsThroughDuringReloads(t *testing.T) {
	t.Parallel()
	s := startSim(t)
	p := newPlane(t)
	g := p.start(s, nil)
	p.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"fallback":"none","reason":"test"}`)
	var over atomic.Bool
	var wg sync.WaitGroup
	var tried atomic.Int64
	for range 4 {
		wg.Go(func() {
			for !over.Load() {
				for _, name := range []string{"sim-large", "large", "newest", "sim-large-1", "big"} {
					if a := send(t, g, "/v1/chat/completions", chat(name, "hello")); a.status == 200 {
						t.Errorf("%s was served", name)
						over.Store(true)
					}
					tried.Add(1)
				}
			}
		})
	}
	for i := 0; !over.Load() && (i < 200 || tried.Load() < 400); i++ {
		_ = g.Reload(t.Context(), p.reconfigured(func(c *Config) {
			switch i % 4 {
			case 0:
				c.Models = c.Models[1:]
			case 1:
				c.Models[0].Name, c.Models[0].UpstreamModel = "big", "sim-large" // refused
			case 2:
				c.Upstreams[0].AnswerWithin, c.Models[0].Aliases = time.Minute, []string{"newest"}
			}
		}, s.URL()))
	}
	over.Store(true)
	wg.Wait()
}
