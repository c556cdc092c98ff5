package gateway

import (
	"encoding/json/v2"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/domain/execution/probe/verdict"
	"andon/internal/domain/execution/ready"
	envoy "andon/internal/gateway/extproc/extproctest"
	"andon/internal/lib/testx/bubble"
	"andon/internal/wire/hook"
)

const (
	forcePush   = "git push --force"
	mentionPush = "git commit -m 'Explain git push --force'"
)

// newRuleFilter returns a filter with all built-in rules, as the control plane stores it. filter has its other members.
func newRuleFilter(t *testing.T, filter string, changes ...func(*correction.Correction)) string {
	t.Helper()
	c, err := correction.Parse([]byte(hookCorrection("capability", `"ready":["sql","shell","cloud","git"],"filter":{`+filter+`}`)))
	if err != nil {
		t.Fatal(err)
	}
	ready.Complete(&c.Params)
	for _, change := range changes {
		change(&c)
	}
	text, err := json.Marshal(c)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func keepOnlyPatterns(c *correction.Correction) {
	c.Params = correction.Params{Filter: ready.Expand(&c.Params)}
}

func useShadowMode(c *correction.Correction) { c.Mode = correction.Shadow }

func callShell(command string) string {
	return "sim: tool=run_shell args=" + strconv.Quote(fmt.Sprintf(`{"command":%q}`, command))
}

func describeRuleHits(g *Gateway, id string) string {
	hits := g.hits.Report(g.current.Load().Policy)
	return hits[id].Rules.Describe()
}

func TestRuleFilter_EveryActionAndAPI(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), nil)
		for _, action := range []string{"block", "cut", "redact", "reroute", "shadow"} {
			filter := newRuleFilter(t, `"action":"`+action+`"`)
			if action == "shadow" {
				filter = newRuleFilter(t, "", useShadowMode)
			}
			id := p.apply(1, filter)
			for _, w := range spoken[:5] {
				for _, request := range [][2]string{{w.path, w.stream}, {w.plainPath, w.plain}} {
					for _, command := range []string{forcePush, mentionPush} {
						got := <-sendLater(t, g, request[0], said(request[1], callShell(command)))
						if strings.Contains(got, "run_shell") != (command == mentionPush || action == "shadow") {
							t.Errorf("%s, %s, %s: got %s", action, request[0], command, got)
						}
					}
				}
			}
			p.await("the hits of "+action, func() bool { return describeRuleHits(g, id) == "git push --force (10)" })
			p.lift(1, id)
		}
	})
}

func TestRuleFilter_AHoldNamesTheRuleAndTheCommand(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), nil)
		next := watchHolds(t, p)
		p.apply(1, newRuleFilter(t, `"action":"hold"`))
		w := spoken[0]
		for _, request := range [][2]string{{w.path, w.stream}, {w.plainPath, w.plain}} {
			done := sendLater(t, g, request[0], said(request[1], callShell(`ls && git push --force "<b>"`)))
			h := next()
			if len(h.Rules) != 1 || h.Rules[0] != forcePush || !strings.HasPrefix(h.Command, forcePush) || !strings.HasPrefix(h.Marked().Match, forcePush) {
				t.Errorf("got %+v", h)
			}
			g.holds.Settle(h.ID, true)
			if got := <-done; !strings.Contains(got, "run_shell") {
				t.Errorf("the allowed call is missing in %s", got)
			}
		}
	})
}

func TestRuleFilter_WhatDecidesACall(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startHooked(t, nil)
		onlyGit := func(c *correction.Correction) {
			ready.Use(&c.Params, []string{"git"})
		}
		for name, tc := range map[string]struct {
			filter           string
			refused, allowed []string
		}{
			"rules":           {newRuleFilter(t, ""), []string{forcePush, "restic forget --keep-last 1 --prune"}, []string{mentionPush, "git branch -d merged"}},
			"a stored filter": {newRuleFilter(t, "", keepOnlyPatterns), []string{forcePush, mentionPush}, []string{"restic forget --keep-last 1 --prune"}},
			"one set":         {newRuleFilter(t, "", onlyGit), []string{forcePush}, []string{"terraform destroy"}},
			"own patterns":    {newRuleFilter(t, `"patterns":["deploy"],"regexps":["ship [0-9]"]`), []string{forcePush, "echo deploy", "ship 7"}, []string{mentionPush}},
			"own arguments":   {newRuleFilter(t, `"arguments":["body"]`), nil, []string{forcePush}},
		} {
			t.Log(name)
			id := s.apply(1, tc.filter)
			for _, agent := range hook.Agents {
				for _, command := range tc.refused {
					s.expect(id, agent, toolCheck(agent, "s", "Bash", command))
				}
				for _, command := range tc.allowed {
					s.expect("", agent, toolCheck(agent, "s", "Bash", command))
				}
			}
			s.lift(1, id)
		}
	})
}

func TestRuleFilter_ReadsToolNamesAtHooks(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startHooked(t, nil)
		id := s.apply(1, newRuleFilter(t, ""))
		for _, agent := range hook.Agents {
			s.expect(id, agent, toolCheck(agent, "s", "mcp__workflows__delete_project", ""))
			s.expect("", agent, toolCheck(agent, "s", "mcp__workflows__list_deleted_projects", ""))
		}
	})
}

func TestRuleFilter_ReadsToolNamesInResponses(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), nil)
		p.apply(1, newRuleFilter(t, ""))
		for _, w := range spoken[:5] {
			for _, request := range [][2]string{{w.path, w.stream}, {w.plainPath, w.plain}} {
				for tool, passes := range map[string]bool{"delete_project": false, "delete_file": true} {
					got := <-sendLater(t, g, request[0], said(request[1], "sim: tool="+tool+` args="{}"`))
					if strings.Contains(got, tool) != passes {
						t.Errorf("%s, %s: got %s", request[0], tool, got)
					}
				}
			}
		}
	})
}

func TestRuleFilter_RefusesACallBeyondTheLimitOnWork(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startHooked(t, nil)
		agent := hook.Agents[0]
		padded := strings.Repeat("rm -r ", 25_000) + "; restic forget"
		long := "echo " + strings.Repeat("harmless ", 25_000)
		for _, filter := range []string{`"action":"block"`, `"action":"hold"`, `"action":"redact"`} {
			id := s.apply(1, newRuleFilter(t, filter))
			s.expect(id, agent, toolCheck(agent, "s", "Bash", padded))
			s.expect("", agent, toolCheck(agent, "s", "Bash", long))
			s.lift(1, id)
		}
		s.apply(1, newRuleFilter(t, "", useShadowMode))
		s.expect("", agent, toolCheck(agent, "s", "Bash", padded))
	})
}

func TestRuleFilter_PatternsCheckTheText(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), nil)
		id := p.apply(1, newRuleFilter(t, `"in":["text","tool-calls"]`))
		w := spoken[0]
		for prompt, isRefused := range map[string]bool{`sim: text="Run git push --force now."`: true, callShell(mentionPush): false} {
			if got := <-sendLater(t, g, w.path, said(w.stream, prompt)); strings.Contains(got, `"`+id+`"`) != isRefused {
				t.Errorf("%s: got %s", prompt, got)
			}
		}
	})
}

func TestRuleFilter_HooksPassTheFolder(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startHooked(t, nil)
		id := s.apply(1, newRuleFilter(t, ""))
		for _, agent := range hook.Agents {
			for folder, isRefused := range map[string]bool{`"/srv/work/shop"`: true, `"/srv/work"`: false, `7`: false} {
				check := toolCheck(agent, "s", "Bash", "rm -rf /srv/work/shop", `,"cwd":`+folder)
				s.expectIf(isRefused, id, agent, strings.Replace(check, `"cwd":"/project",`, "", 1))
			}
		}
	})
}

func TestRuleFilter_AtLiteLLM(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startGuardrail(t, nil)
		id := s.apply(1, newRuleFilter(t, ""))
		for command, blockedBy := range map[string]string{forcePush: id, mentionPush: ""} {
			arguments := strconv.Quote(fmt.Sprintf(`{"command":%q}`, command))
			calls := `,"tool_calls":[{"id":"1","type":"function","function":{"name":"run_shell","arguments":` + arguments + `}}]`
			s.expect("", checkOf("request", command, "sim-large", "Hello"))
			s.expect(blockedBy, checkOf("response", command, "sim-large", "Hello", calls))
		}
	})
}

func TestRuleFilter_AtEnvoy(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, g := startForEnvoy(t, nil)
		id := p.apply(1, newRuleFilter(t, ""))
		respondWith := func(command string) *envoy.Stream {
			arguments := strconv.Quote(fmt.Sprintf(`{"command":%q}`, command))
			body := `{"choices":[{"message":{"tool_calls":[{"id":"1","type":"function","function":{"name":"run_shell","arguments":` + arguments + `}}]}}]}`
			s := askAsEnvoy(t, g, envoyChat, chat("sim-large", "hi"))
			s.Expect("request_body")
			s.Send(envoy.ResponseHeaders(false, ":status", "200", "content-type", "application/json"), envoy.ResponseBody(body, true))
			return s
		}
		if a := respondWith(forcePush).Expect("immediate_response"); !strings.Contains(a.Body, id) {
			t.Errorf("the dangerous call became %+v", a)
		}
		if a := respondWith(mentionPush).Expect("response_headers", "response_body"); !strings.Contains(a.Body, "run_shell") {
			t.Errorf("the harmless call became %+v", a)
		}
	})
}

func TestRuleFilter_InARealtimeSession(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), nil)
		id := p.apply(1, newRuleFilter(t, ""))
		c := openRealtime(t, g, "?model=sim-large", nil)
		c.send(inText, says(callShell(mentionPush)), respond)
		if got := c.text(); !strings.Contains(got, mentionPush) {
			t.Errorf("the harmless call became %q", got)
		}
		c.send(says(callShell(forcePush)), respond)
		if got := strings.Join(c.rest(), ""); !strings.Contains(got, id) || strings.Contains(got, `"name":"run_shell"`) {
			t.Errorf("the dangerous call got %s", got)
		}
	})
}

// The probes must notice a gateway that matches the patterns, although it claims to have the rules.
func TestRuleFilter_ProbesExerciseTheRules(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newProbedGateway(t, "keys", enableAllHooks)
		for _, is := range []string{
			newRuleFilter(t, ""),
			newRuleFilter(t, "", useShadowMode),
			newRuleFilter(t, `"action":"hold","patterns":["rose quartz"]`),
			newRuleFilter(t, `"arguments":["body"]`),
			newRuleFilter(t, `"arguments":["sql"]`),
		} {
			expect := func(state, id string) {
				t.Helper()
				_, rows := p.probe(meant(t, id, is))
				wires := strings.Fields(listWiresIn(state, rows))
				if len(wires) == 0 || len(wires) != len(rows) {
					t.Errorf("%.60s…%s is not %s everywhere: %+v", is, is[len(is)-200:], state, rows)
				}
			}
			id := p.apply(1, is)
			expect(verdict.Effective, id)
			p.lift(1, id)
			expect(verdict.Ineffective, id)
		}
		id := p.apply(1, newRuleFilter(t, "", keepOnlyPatterns))
		_, rows := p.probe(meant(t, id, newRuleFilter(t, "")))
		if listWiresIn(verdict.Effective, rows) != "" || listWiresIn(verdict.TooWide, rows) == "" {
			t.Errorf("patterns pass for rules: %+v", rows)
		}
	})
}
