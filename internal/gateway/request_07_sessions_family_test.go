package gateway

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"andon/internal/gateway/autonomy"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// stepAs sends one step of a session with a first message of its own, and returns the status. parent may be "".
func stepAs(t *testing.T, g *Gateway, session, parent string, headers ...string) int {
	t.Helper()
	headers = append(headers, "Andon-Session", session)
	if parent != "" {
		headers = append(headers, "Andon-Parent-Session", parent)
	}
	return send(t, g, "/v1/chat/completions", chat("sim-large", "the task of "+session), headers...).status
}

func wantStatuses(t *testing.T, what string, got []int, want ...int) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("%s: %v, want %v", what, got, want)
	}
}

func TestSessionCap_CountsSubagentsOfEveryClient(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), func(c *Config) {
			toProvider(agentProvider(t, 1), "")(c)
			c.Models[0].Price = settings.Price{InputPerM: "1", OutputPerM: "9"} // A call costs a cent.
		})
		clients := []struct{ own, parent, format string }{
			{"Andon-Session", "Andon-Parent-Session", "%s"},
			{"X-Session-Id", "X-Parent-Session-Id", "%s"},
			{"Thread-Id", "X-Codex-Parent-Thread-Id", "%s"},
			{"Thread-Id", "X-Codex-Turn-Metadata", `{"forked_from_thread_id":"%s"}`},
		}
		for n, clamp := range []string{`"session_steps":4`, `"session_tool_calls":4`, `"session_spend":0.035`} {
			id := p.apply(1, clampAll(clamp))
			for _, client := range clients {
				for shape, findParent := range map[string]func(int) int{"siblings": func(int) int { return 0 }, "a chain": func(i int) int { return i - 1 }} {
					name := func(i int) string { return fmt.Sprintf("%d-%s-%s-%d", n, client.parent, shape, i) }
					var got []int
					for _, i := range []int{0, 1, 2, 3, 4, 5, 0} {
						headers := []string{client.own, name(i)}
						if i > 0 {
							headers = append(headers, client.parent, fmt.Sprintf(client.format, name(findParent(i))))
						}
						body := chat("sim-large", name(i), `,"tools":[{"type":"function","function":{"name":"f"}}]`)
						got = append(got, send(t, g, "/v1/chat/completions", body, headers...).status)
						p.await("the request to end", func() bool { return g.live.len() == 0 })
					}
					wantStatuses(t, clamp+", "+client.parent+", "+shape, got, 200, 200, 200, 200, 422, 422, 422)
				}
			}
			p.lift(1, id)
		}
	})
}

func TestSessionCap_IsNeitherResetNorUsedUpByOthers(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), toProvider(agentProvider(t, 0), ""))
		p.issue(order.Order{PutKeys: []order.Key{keyOf("k-2", "ak_acme", "acme"), keyOf("k-3", "ak_globex", "globex")}})
		p.enforced(1)
		p.apply(1, clampAll(`"session_steps":3`))
		step := func(session, parent string, headers ...string) int { return stepAs(t, g, session, parent, headers...) }
		acme, globex := []string{"Authorization", "Bearer ak_acme"}, []string{"Authorization", "Bearer ak_globex"}

		for i := range 5 {
			step(fmt.Sprint("stranger-", i), "root", globex...)
		}
		got := []int{step("root", ""), step("child", "root", acme...), step("grandchild", "child"), step("late", "root", acme...)}
		wantStatuses(t, "two API keys of acme, after globex has named the session", got, 200, 200, 200, 422)
		got = []int{step("child", "new-parent"), step("child", ""), step("root", "grandchild"), step("child", "child"), step("below", "late")}
		wantStatuses(t, "a new parent, no parent, two cycles and a refused parent", got, 422, 422, 422, 422, 422)
		got = []int{step("alone", ""), step("alone", ""), step("alone", ""), step("alone", "", acme...)}
		wantStatuses(t, "two API keys that use one ID without subagents", got, 200, 200, 200, 200)

		got = nil
		for _, session := range []string{"team-1", "team-1", "team-1", "team-1", "team-2"} {
			headers := []string{"X-Claude-Code-Session-Id", session, "X-Claude-Code-Agent-Id", "reviewer"}
			got = append(got, send(t, g, "/v1/chat/completions", chat("sim-large", session), headers...).status)
		}
		wantStatuses(t, "agents with one name in two sessions of Claude Code", got, 200, 200, 200, 422, 200)
	})
}

func TestSessionCap_OfOneSessionCountsOnlyThoseBelowIt(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), toProvider(agentProvider(t, 0), ""))
		step := func(session, parent string) int {
			status := stepAs(t, g, session, parent, "Session-Id", "shared-as-in-codex")
			p.await("the request to end", func() bool { return g.live.len() == 0 })
			return status
		}
		for range 5 {
			step("root", "")
		}
		step("child", "root")
		step("grandchild", "child")
		p.apply(1, `{"kind":"capability","params":{"clamp":{"session_steps":4}},"scope":{"sessions":["child"]},"reason":"t"}`)
		got := []int{step("sibling", "root"), step("child", "root"), step("deep", "grandchild"), step("deeper", "deep"), step("child", "root"), step("root", "")}
		wantStatuses(t, "after two earlier steps", got, 200, 200, 200, 422, 422, 200)
	})
}

func TestSessionCap_CountsSubagentsAfterARestart(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr, p, s, dir := agentProvider(t, 0), newPlane(t), startSim(t), t.TempDir()
		configure := func(c *Config) {
			toProvider(pr, "")(c)
			c.Data = dir
		}
		g, stop := p.launch(s, configure)
		defer stop()
		stepAs(t, g, "root", "")
		stepAs(t, g, "before-the-cap", "root")
		p.await("the requests to end", func() bool { return g.live.len() == 0 })
		p.apply(1, clampAll(`"session_steps":4`))
		stepAs(t, g, "child", "root")
		stop()
		g = p.start(s, configure)
		wantStatuses(t, "after a restart", []int{stepAs(t, g, "grandchild", "child"), stepAs(t, g, "sibling", "root")}, 200, 422)
	})
}

// startPair starts two gateways that share their counts.
func startPair(t *testing.T, p *plane, pr *provider) (gs []*Gateway) {
	s := startSim(t)
	for i := range 2 {
		gs = append(gs, p.start(s, func(c *Config) {
			toProvider(pr, "")(c)
			c.Name = fmt.Sprint("gw-", i)
			c.SharedSecret = "the secret of all gateways"
		}))
	}
	p.await("the gateways to hear each other", func() bool { return gs[0].counters.Peers()+gs[1].counters.Peers() == 2 })
	return gs
}

// awaitUpdates waits until a gateway has all of another one's updates, which arrive in order. marker must be new.
func awaitUpdates(p *plane, from, to *Gateway, marker uint64) {
	(&sessionStage{x: &exchange{g: from}}).share(work{of: autonomy.Begin(0)}, autonomy.Use{}, marker)
	p.await("the updates", func() bool { return to.autonomy.Get(marker) != nil })
}

func TestSessionCap_CountsSubagentsOnAllGateways(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		gs := startPair(t, p, agentProvider(t, 0))
		p.apply(2, clampAll(`"session_steps":5`))
		var got []int
		previous := ""
		step := func(body string, headers ...string) {
			from, to := gs[len(got)%2], gs[1-len(got)%2]
			a := send(t, from, "/v1/responses", body, headers...)
			got = append(got, a.status)
			_, rest, _ := strings.Cut(a.body, `"id":"`)
			previous, _, _ = strings.Cut(rest, `"`)
			p.await("the request to end", func() bool { return from.live.len() == 0 })
			awaitUpdates(p, from, to, uint64(len(got)))
		}
		task := func(name string) string { return `{"model":"sim-large","input":"` + name + `"}` }
		step(task("root"), "Andon-Session", "root")
		step(task("child"), "Andon-Session", "child", "Andon-Parent-Session", "root")
		step(task("grandchild"), "Andon-Session", "grandchild", "Andon-Parent-Session", "child")
		step(`{"model":"sim-large","input":"go on","previous_response_id":"` + previous + `"}`)
		step(task("deep"), "Andon-Session", "deep", "Andon-Parent-Session", "grandchild")
		step(task("deeper"), "Andon-Session", "deeper", "Andon-Parent-Session", "deep")
		step(task("root"), "Andon-Session", "root")
		wantStatuses(t, "on alternating gateways", got, 200, 200, 200, 200, 200, 422, 422)
	})
}

func TestSessionAgents_CountsSubagentsUnlikeSessionParallel(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		arrived, release := make(chan struct{}), make(chan struct{})
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Query().Has("stall") {
				arrived <- struct{}{}
				<-release
			}
			fmt.Fprint(w, `{"id":"c","object":"chat.completion","choices":[],"usage":{"prompt_tokens":1,"completion_tokens":1}}`)
		})
		defer close(release)
		p := newPlane(t)
		gs := startPair(t, p, pr)
		for n, c := range []struct {
			clamp string
			want  int
		}{{"session_agents", 422}, {"session_parallel", 200}} {
			id := p.apply(2, clampAll(`"`+c.clamp+`":1`))
			root := "root of " + c.clamp
			ask := func(g *Gateway, query, user string) answer { // session_parallel counts each user separately.
				body := chat("sim-large", user, `,"user":"`+user+`"`)
				return send(t, g, "/v1/chat/completions"+query, body, "Andon-Session", root+user, "Andon-Parent-Session", root)
			}
			ended := make(chan answer, 1)
			go func() { ended <- ask(gs[0], "?stall", "running") }()
			select {
			case <-arrived:
			case refused := <-ended:
				t.Fatalf("%s: the first subagent got %d %s", c.clamp, refused.status, refused.body)
			}
			awaitUpdates(p, gs[0], gs[1], uint64(n+1))
			wantStatuses(t, c.clamp, []int{ask(gs[0], "", "second").status, ask(gs[1], "", "third").status}, c.want, c.want)
			release <- struct{}{}
			<-ended
			p.lift(2, id)
		}
	})
}
