package gateway

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/gateway/failover"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
	"andon/internal/sim"
	"andon/order"
)

const (
	largeFails = "\nsim: error=503 only=sim-large"
	twoTools   = `,"tools":[{"type":"function","function":{"name":"send_email"}},{"type":"function","function":{"name":"get_time"}}]`
)

func restrictLarge(kind, params string) string {
	return fmt.Sprintf(`{"kind":%q,"params":{%s},"scope":{"models":["sim-large"]},"reason":"r"}`, kind, params)
}

// markFailing makes the gateway send requests for sim-large straight to its fallback.
func markFailing(g *Gateway) {
	m := g.catalog().ByName["sim-large"]
	for caller := range uint64(20) {
		m.Tracker().CountFailure(time.Now(), failover.Source{caller + 1}, order.CauseFailing, false)
	}
}

// failovers are the ways in which a request for sim-large reaches sim-small although no operator chose that.
var failovers = map[string]struct {
	configure func(*Config)
	begin     func(*plane, *Gateway)
	directive string
}{
	"after an error": {func(c *Config) { c.Models[0].OnFailing = settings.UseFallback }, func(*plane, *Gateway) {}, largeFails},
	"skipped":        {func(c *Config) { c.Models[0].OnFailing = settings.UseFallback }, func(_ *plane, g *Gateway) { markFailing(g) }, ""},
	"no lease": {func(c *Config) { c.Models[0].OnStale, c.Lease = settings.UseFallback, 300*time.Millisecond }, func(p *plane, g *Gateway) {
		p.setSilent(true)
		p.await("the end of the lease", func() bool { return g.lease.Over(g.clock.Mono()) })
	}, ""},
}

func lastBodyAt(t *testing.T, s *sim.Sim) string {
	all := received(t, s)
	return all[len(all)-1].Body
}

func TestFailover_KeepsWhatChangesARequest(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for name, how := range failovers {
			p, s := newPlane(t), startSim(t)
			g := p.start(s, how.configure)
			for _, params := range []string{`"disable":["tool:send_email"]`, `"clamp":{"output_tokens":5}`, `"instruct":{"add":"Be brief."}`} {
				p.apply(1, restrictLarge("capability", params))
			}
			how.begin(p, g)
			a := send(t, g, chatPath, chat("sim-large", "hello"+how.directive, twoTools))
			got := lastBodyAt(t, s)
			if a.header.Get("Andon-Model") != "sim-small" || strings.Contains(got, "send_email") || !strings.Contains(got, "get_time") ||
				!strings.Contains(got, `tokens":5`) || !strings.Contains(got, "Be brief.") {
				t.Errorf("%s: status %d, and the provider got %s", name, a.status, got)
			}
			send(t, g, chatPath, chat("sim-small", "hello", twoTools))
			if got := lastBodyAt(t, s); !strings.Contains(got, "send_email") {
				t.Errorf("%s: the fallback's own callers are restricted: %s", name, got)
			}
		}
	})
}

func TestFailover_CountsAgainstTheRequestedModel(t *testing.T) {
	t.Parallel()
	limits := map[string]string{
		"requests":  restrictLarge("rate", `"metric":"requests","limit":2,"window":"1h","per":"key"`),
		"per model": `{"kind":"rate","params":{"metric":"requests","limit":2,"window":"1h","per":"model"},"scope":{"all":true},"reason":"r"}`,
		"tokens":    restrictLarge("rate", `"metric":"output_tokens","limit":20,"window":"1h"`),
		"spend":     restrictLarge("rate", `"metric":"spend","amount":"0.025","window":"1d"`),
		"session":   restrictLarge("capability", `"clamp":{"session_steps":2}`),
	}
	for name, how := range failovers {
		for limit, text := range limits {
			t.Run(name+"/"+limit, func(t *testing.T) {
				t.Parallel()
				bubble.Run(t, func(t *testing.T) {
					p := newPlane(t)
					g := p.start(startSim(t), func(c *Config) {
						how.configure(c)
						c.Upstreams = append(c.Upstreams, settings.Upstream{Name: "other", Wire: "all", BaseURL: c.Upstreams[0].BaseURL})
						c.Models[1].Upstream = "other"
						for i := range c.Models {
							c.Models[i].Price = settings.Price{InputPerM: "0", OutputPerM: "1000"}
						}
					})
					p.apply(1, text)
					ask := func(directive string) answer {
						return send(t, g, chatPath, chat("sim-large", "sim: tokens=10"+strings.TrimPrefix(directive, "\nsim:"), `,"max_tokens":10`), "Andon-Session", "s-1")
					}
					p.await("a lease", func() bool { return !g.lease.Over(g.clock.Mono()) })
					first := ask("")
					how.begin(p, g)
					second, third := ask(how.directive), ask(how.directive)
					if first.status != 200 || second.header.Get("Andon-Model") != "sim-small" || third.status == 200 {
						t.Errorf("statuses %d, %d and %d: %s", first.status, second.status, third.status, second.body)
					}
				})
			})
		}
	}
}

func TestFailover_ResponseTimeoutKeepsRestrictions(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, silent(t, false))
		p.apply(1, restrictLarge("capability", `"disable":["tool:send_email"]`))
		if a := send(t, g, chatPath, chat("sim-large", "hello", twoTools)); a.status != 200 || strings.Contains(lastBodyAt(t, s), "send_email") {
			t.Errorf("%d %s", a.status, lastBodyAt(t, s))
		}
	})
}

func TestFailover_NewCorrectionReachesARunningResponse(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), failovers["skipped"].configure)
		markFailing(g)
		s := openStream(t, g, chatPath, chat("sim-large", "sim: tokens=100000 interval=20ms", `,"stream":true`))
		s.next(t)
		id := p.apply(1, restrictLarge("capability", `"clamp":{"context_tokens":1}`))
		if rest := strings.Join(s.rest(t), ""); !strings.Contains(rest, id) {
			t.Error(rest)
		}
	})
}

func TestStop_ItsFallbackKeepsADisabledTool(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, failovers["skipped"].configure)
		p.apply(1, restrictLarge("capability", `"disable":["tool:send_email"]`))
		p.apply(1, restrictLarge("stop", `"level":"L3"`))
		if a := send(t, g, chatPath, chat("sim-large", "hello", twoTools)); a.status != 200 || strings.Contains(lastBodyAt(t, s), "send_email") {
			t.Errorf("%d %s", a.status, lastBodyAt(t, s))
		}
	})
}

func TestFailover_EveryFailureCountsInARestoration(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newRestoring(t)
		r.g = r.start(startSim(t), failovers["skipped"].configure)
		r.giveBack(stopOfLarge, forAll("1"))
		small := meant(t, "c-small", strings.Replace(stopOfLarge, "sim-large", "sim-small", 1))
		small.Returned = []correction.Clause{forAll("2")}
		r.put(small.Ordered())
		r.chat(200, "hello")
		r.chat(500, "sim: error=500") // The fallback fails too.
		r.chat(200, "hello"+largeFails)
		r.chat(410, "sim: error=410")
		markFailing(r.g)
		r.chat(200, "hello")
		r.counts("1", order.StageCounts{Served: 1, Errors: 4})
		r.counts("2", order.StageCounts{Served: 2, Errors: 1})
	})
}
