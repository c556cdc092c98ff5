package gateway

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"andon/internal/domain/limit"
	"andon/internal/gateway/autonomy"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
)

func TestSessionClamp_IsSharedBetweenGateways(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr, p, s := agentProvider(t, 0), newPlane(t), startSim(t)
		var gs []*Gateway
		for i := range 2 {
			gs = append(gs, p.start(s, func(c *Config) {
				toProvider(pr, "")(c)
				c.Name, c.SharedSecret = fmt.Sprint("gw-", i), "the secret of all gateways"
				c.Models[0].Price = settings.Price{InputPerM: "1", OutputPerM: "9"} // one call of this provider costs a cent
			}))
		}
		p.await("the gateways to hear each other", func() bool { return gs[0].counters.Peers()+gs[1].counters.Peers() == 2 })
		marker := uint64(0)
		step := func(i int, path, body string) answer {
			from, to := gs[i%2], gs[1-i%2]
			a := send(t, from, path, body)
			p.await("the request to end", func() bool { return from.live.len() == 0 })
			marker++ // updates arrive in order
			(&sessionStage{x: &exchange{g: from}}).share(work{of: autonomy.Begin(0)}, autonomy.Use{}, marker)
			p.await("the update", func() bool { return to.autonomy.Get(marker) != nil })
			return a
		}
		for _, clamp := range []string{`"session_steps":3`, `"session_spend":0.025`} {
			id := p.apply(2, clampAll(clamp))
			chain := `{"model":"sim-large","input":"x"}`
			for i, want := range []int{200, 200, 200, 422, 422} {
				body := turn("task", i)
				if i == 0 { // under the second clamp, this begins a new session with the same first message
					body = `{"model":"sim-large","messages":[{"role":"user","content":"task"}]}`
				}
				if a := step(i, "/v1/chat/completions", body); a.status != want {
					t.Errorf("%s, step %d of a conversation: %d, want %d", clamp, i+1, a.status, want)
				}
				a := step(i, "/v1/responses", chain)
				if a.status != want {
					t.Errorf("%s, step %d of a chain of responses: %d, want %d", clamp, i+1, a.status, want)
				}
				if _, rest, _ := strings.Cut(a.body, `"id":"`); a.status == 200 {
					previous, _, _ := strings.Cut(rest, `"`)
					chain = `{"model":"sim-large","input":"x","previous_response_id":"` + previous + `"}`
				}
			}
			p.lift(2, id)
		}
	})
}

func TestSessionClamp_ReachesANewGateway(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr, p, s := agentProvider(t, 0), newPlane(t), startSim(t)
		start := func(name string) *Gateway {
			return p.start(s, func(c *Config) {
				toProvider(pr, "")(c)
				c.Name, c.SharedSecret = name, "the secret of all gateways"
			})
		}
		old := start("gw-0")
		p.apply(1, clampAll(`"session_steps":3`))
		for i := range 3 {
			if a := send(t, old, "/v1/chat/completions", turn("task", i+1)); a.status != 200 {
				t.Fatalf("step %d: %d", i+1, a.status)
			}
		}
		fresh := start("gw-1")
		p.await("the snapshot", func() bool { return fresh.autonomy.Len() > 0 })
		if a := send(t, fresh, "/v1/chat/completions", turn("task", 4)); a.status != 422 {
			t.Errorf("step 4 on the new gateway: %d, want 422", a.status)
		}
	})
}

func TestLargeFleet_SharesALimitThroughAnAggregator(t *testing.T) {
	t.Parallel()
	dirs := make([]string, limit.SmallFleet+1)
	for i := range dirs {
		dirs[i] = t.TempDir()
	}
	synctest.Test(t, func(t *testing.T) {
		gs, ends, stop := limitedFleet(t, dirs, `{"kind":"rate","params":{"metric":"requests","limit":30,"window":"1h"},"scope":{"all":true},"reason":"t"}`, 1)
		defer stop()
		count := func(gs []*Gateway, requests int) (admitted int) {
			time.Sleep(4 * time.Second)
			for i := range requests {
				if decide(gs[i%len(gs)], "u").Code == http.StatusBadGateway {
					admitted++
				}
			}
			return admitted
		}
		before := count(gs, 20)
		if known := string(must(os.ReadFile(filepath.Join(dirs[5], "usage.peers")))); known != "gw-0" {
			t.Fatalf("gw-5 talks to %q, not to the aggregator alone", known)
		}
		ends[0].cut.Store(true)
		if after := count(gs[1:], 40); before != 20 || after != 10 {
			t.Errorf("%d admitted before the failover and %d after it, want 20 and 10", before, after)
		}
	})
}
