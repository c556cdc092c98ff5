package gateway

import (
	"strings"
	"sync"
	"testing"
	"time"

	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
)

// A pin rolls a model back: the earlier version serves, and the answer says so.
func TestAPinServesTheEarlierVersion(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startSim(t)
		p := newPlane(t)
		g := p.start(s, func(c *Config) {
			c.Models[0].Version = "sim-large-2"
			c.Models[0].Versions = []settings.Version{{Version: "sim-large-1", UpstreamModel: "sim-large-1-weights"}}
		})
		running := openStream(t, g, "/v1/chat/completions", chat("sim-large", "sim: tokens=2000 interval=20ms", `,"stream":true`))
		running.next(t)
		id := p.apply(1, `{"kind":"capability","params":{"pin":"sim-large-1"},"scope":{"models":["sim-large"]},"reason":"rolled back"}`)
		if all := strings.Join(running.rest(t), ""); !strings.Contains(all, "andon_correction") || !strings.Contains(all, id) {
			t.Errorf("a stream of the version that was rolled back goes on: %.300s", all)
		}
		for _, name := range []string{"sim-large", "sim-large-2", "sim-large-1", "large", "openai/sim-large"} {
			a := send(t, g, "/v1/chat/completions", chat(name, "hello"))
			got := received(t, s)
			if a.status != 200 || a.header.Get("Andon-Model-Version") != "sim-large-1" || !strings.Contains(got[len(got)-1].Body, `"sim-large-1-weights"`) {
				t.Errorf("%s: %d, version %q, sent %s", name, a.status, a.header.Get("Andon-Model-Version"), got[len(got)-1].Body)
			}
			if name != "sim-large-1" && !strings.Contains(a.header.Get("Andon-Corrections"), id) {
				t.Errorf("%s: andon-corrections %q", name, a.header.Get("Andon-Corrections"))
			}
		}
		if a := send(t, g, "/v1/chat/completions", chat("ft:sim-large:acme::1", "hello")); a.status != 200 || !strings.Contains(a.body, `"ft:sim-large:acme::1"`) {
			t.Errorf("a fine-tune keeps its own version: %d %s", a.status, a.body)
		}
		stop := p.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"versions":["sim-large-1"]},"fallback":"none","reason":"that one, too"}`)
		if a := send(t, g, "/v1/chat/completions", chat("sim-large", "hello")); a.status != 503 || !strings.Contains(a.body, stop) {
			t.Errorf("the pinned version is stopped, too: %d %s", a.status, a.body)
		}
		p.lift(1, stop)
		p.apply(1, `{"kind":"capability","params":{"pin":"sim-large-0"},"scope":{"models":["sim-large"]},"reason":"another"}`)
		if a := send(t, g, "/v1/chat/completions", chat("sim-large", "hello")); a.status != 422 {
			t.Errorf("the later pin, of a version that is not served: %d %s", a.status, a.body)
		}
		p.lift(1, id)
		if a := send(t, g, "/v1/chat/completions", chat("sim-large", "hello")); a.status != 422 || !strings.Contains(a.body, "sim-large-0") {
			t.Errorf("a version that is not served: %d %s", a.status, a.body)
		}
	})
}

// Callers that ask for the current version by its name, or are pinned to it, get it by that
// name, since the provider may change what the model's own name stands for.
func TestTheCurrentVersionIsAskedByItsName(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startSim(t)
		p := newPlane(t)
		g := p.start(s, func(c *Config) {
			c.Models = []settings.Model{
				{Name: "gpt-4o", Upstream: "sim", Version: "gpt-4o-2024-08-06"},
				{Name: "own", Upstream: "sim", Version: "own-7", UpstreamModel: "own-weights"},
				{Name: "dated", Upstream: "sim", Version: "2026-10-01"},
			}
		})
		try := func(path, body, want, version string) {
			t.Helper()
			a := send(t, g, path, body)
			got := received(t, s)
			if last := got[len(got)-1]; a.status != 200 || !strings.Contains(last.Path+last.Body, want) || a.header.Get("Andon-Model-Version") != version {
				t.Errorf("%s %s: %d %s, version %q, sent %s %s; want %s", path, body, a.status, a.body, a.header.Get("Andon-Model-Version"), last.Path, last.Body, want)
			}
		}
		const path, gemini, embed = "/v1/chat/completions", "/v1beta/models/%s:generateContent", "/v1/embeddings"
		said := `{"contents":[{"role":"user","parts":[{"text":"hello"}]}]}`
		for called, want := range map[string]string{"gpt-4o": "gpt-4o", "gpt-4o-2024-08-06": "gpt-4o-2024-08-06", "openai/gpt-4o-2024-08-06": "gpt-4o-2024-08-06",
			"own-7": "own-weights", "2026-10-01": "dated"} {
			try(path, chat(called, "hello"), `"model":"`+want+`"`, "")
		}
		try(strings.Replace(gemini, "%s", "gpt-4o-2024-08-06", 1), said, "models/gpt-4o-2024-08-06:", "")
		for model, version := range map[string]string{"gpt-4o": "gpt-4o-2024-08-06", "own": "own-7", "dated": "2026-10-01"} {
			p.apply(1, `{"kind":"capability","params":{"pin":"`+version+`"},"scope":{"models":["`+model+`"]},"reason":"r"}`)
		}
		for called, want := range map[string]string{"gpt-4o": "gpt-4o-2024-08-06", "gpt-4o-2024-08-06": "gpt-4o-2024-08-06", "gpt-4o-2024-05-13": "gpt-4o-2024-08-06"} {
			try(path, chat(called, "hello"), `"model":"`+want+`"`, "gpt-4o-2024-08-06")
		}
		try(strings.Replace(gemini, "%s", "gpt-4o", 1), said, "models/gpt-4o-2024-08-06:", "gpt-4o-2024-08-06")
		try(embed, `{"model":"gpt-4o","input":"hello"}`, `"model":"gpt-4o-2024-08-06"`, "gpt-4o-2024-08-06")
		try(path, chat("own", "hello"), `"model":"own-weights"`, "own-7")
		try(path, chat("dated", "hello"), `"model":"dated"`, "2026-10-01")
	})
}

// If two pins apply to a call, the later one decides the version.
func TestTheLaterPinDecides(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startSim(t)
		p := newPlane(t)
		g := p.start(s, func(c *Config) {
			asProxy(c)
			c.Models[0].Version = "sim-large-3"
			c.Models[0].Versions = []settings.Version{{Version: "sim-large-1"}, {Version: "sim-large-2"}}
		})
		p.apply(1, `{"kind":"capability","params":{"pin":"sim-large-1"},"scope":{"models":["sim-large"]},"reason":"r"}`)
		own := p.apply(1, `{"kind":"capability","params":{"pin":"sim-large-2"},"scope":{"models":["sim-large"],"orgs":["acme"]},"reason":"r"}`)
		for org, want := range map[string]string{"acme": "sim-large-2", "globex": "sim-large-1"} {
			v := visitor{org: org, body: chat("sim-large", "hello")}
			a := v.send(t, g)
			if a.status != 200 || a.header.Get("Andon-Model-Version") != want || (a.header.Get("Andon-Corrections") == own) != (org == "acme") {
				t.Errorf("%s: %d %v", org, a.status, a.header)
			}
		}
	})
}

// The traffic of a stopped model does not overload its fallback.
func TestAFallbackTakesNoMoreThanItCan(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startSim(t)
		p := newPlane(t)
		g := p.start(s, func(c *Config) { c.Models[1].FallbackCapacity = 2 })
		p.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"test"}`)
		own := openStream(t, g, "/v1/chat/completions", chat("sim-small", "sim: tokens=2000 interval=20ms", `,"stream":true`)) // the fallback's own traffic does not count
		own.next(t)
		var streams []*stream
		for range 2 {
			st := openStream(t, g, "/v1/chat/completions", chat("sim-large", "sim: tokens=2000 interval=20ms", `,"stream":true`))
			st.next(t)
			if st.resp.Header.Get("Andon-Fallback-From") != "sim-large" {
				t.Fatal("the fallback does not serve")
			}
			streams = append(streams, st)
		}
		var wg sync.WaitGroup
		for range 8 {
			wg.Go(func() {
				if a := send(t, g, "/v1/chat/completions", chat("sim-large", "hello")); a.status != 503 || a.header.Get("Retry-After") == "" || a.header.Get("Andon-Fallback-From") != "" {
					t.Errorf("beyond the capacity: %d %v", a.status, a.header)
				}
			})
		}
		wg.Wait()
		if a := send(t, g, "/v1/chat/completions", chat("sim-small", "hello")); a.status != 200 {
			t.Errorf("the fallback's own callers: %d", a.status)
		}
		for _, st := range streams {
			st.resp.Body.Close()
		}
		deadline := time.Now().Add(generous)
		for send(t, g, "/v1/chat/completions", chat("sim-large", "hello")).status != 200 {
			if time.Now().After(deadline) {
				t.Fatal("places of streams that ended do not come free")
			}
		}
	})
}
