package gateway

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"andon/internal/gateway/catalog"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
	"andon/internal/wire"
)

func TestSessionClamp_SurvivesRestart(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr, p, s := agentProvider(t, 0), newPlane(t), startSim(t)
		in := func(dir string) func(*Config) {
			return func(c *Config) {
				toProvider(pr, "")(c)
				c.Data = dir
			}
		}
		dir, crashed := t.TempDir(), t.TempDir()
		g, stop := p.launch(s, in(dir))
		defer stop()
		id := p.apply(1, clampAll(`"session_steps":3`))
		step := func(g *Gateway, session string) answer { return send(t, g, "/v1/chat/completions", turn(session, 1)) }
		for range 3 {
			step(g, "used up")
		}

		// A crash leaves what the running gateway has written by itself.
		for deadline := time.Now().Add(30 * time.Second); ; time.Sleep(20 * time.Millisecond) {
			if data, err := os.ReadFile(filepath.Join(dir, "sessions.bin")); err == nil {
				if err := os.WriteFile(filepath.Join(crashed, "sessions.bin"), data, 0o600); err != nil {
					t.Fatal(err)
				}
				after, stop := p.launch(s, in(crashed))
				status := step(after, "used up").status
				if stop(); status == 422 {
					break
				}
			}
			if time.Now().After(deadline) {
				t.Fatal("the running gateway did not store its sessions")
			}
		}

		step(g, "begun")
		stop()
		g = p.start(s, in(dir))
		wantBound(t, "after a restart", step(g, "used up"), id, "")
		for i, want := range []int{200, 200, 422} {
			if a := step(g, "begun"); a.status != want {
				t.Errorf("step %d of a session that had begun: %d, want %d", i+2, a.status, want)
			}
		}
	})
}

func TestSessionClamp_CountsEarlierUse(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), func(c *Config) {
			toProvider(agentProvider(t, 1), "")(c)
			c.Models[0].Price = settings.Price{InputPerM: "1", OutputPerM: "9"} // one call of this provider costs a cent
		})
		const chats, tools = "/v1/chat/completions", `,"tools":[{"type":"function","function":{"name":"f"}}]`
		chain := `{"model":"sim-large","input":"x"}`
		for i := range 30 {
			send(t, g, chats, turn("long", i, tools))
			send(t, g, chats, turn(fmt.Sprint("summary ", i), i, tools, `,"metadata":{"session_id":"run-1"}`))
			_, rest, _ := strings.Cut(send(t, g, "/v1/responses", chain).body, `"id":"`)
			previous, _, _ := strings.Cut(rest, `"`)
			chain = `{"model":"sim-large","input":"x","previous_response_id":"` + previous + `"}`
		}
		for _, clamp := range []string{`"session_steps":10`, `"session_tool_calls":10`, `"session_spend":0.1`} {
			id := p.apply(1, clampAll(clamp))
			wantBound(t, clamp+", by its first message", send(t, g, chats, turn("long", 31)), id, "")
			wantBound(t, clamp+", by its ID", send(t, g, chats, turn("other", 31, `,"metadata":{"session_id":"run-1"}`)), id, "")
			wantBound(t, clamp+", by its last response", send(t, g, "/v1/responses", chain), id, "")
			p.lift(1, id)
		}
		p.apply(1, clampAll(`"session_steps":10`))
		for _, body := range []string{chat("sim-large", "long"), turn("long", 2)} {
			if a := send(t, g, chats, body); a.status != 200 {
				t.Errorf("a new conversation with the same first message: %d %s", a.status, a.body)
			}
		}
	})
}

func TestRecentSessions_CountedWithoutAllocating(t *testing.T) {
	x := newExchange()
	x.g, x.rt.Op = &Gateway{sessions: newSessions()}, wire.OpGenerate
	x.env.First, x.sessions.claims = []byte(`{"role":"user","content":"x"}`), []string{"run-1"}
	c := &call{model: &catalog.Model{}}
	x.call = c
	allocations := testx.AllocsPerRun(t, 100, func() {
		x.sessions.fingerprint = 0
		x.sessions.collectNames(c, 1)
		x.sessions.countRecent(c)
	})
	if allocations != 0 {
		t.Errorf("%v allocations for each request", allocations)
	}
}
