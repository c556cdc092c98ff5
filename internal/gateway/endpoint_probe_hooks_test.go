package gateway

import (
	"io"
	"maps"
	"net/http"
	"strings"
	"testing"

	"andon/internal/domain/execution/probe"
	"andon/internal/domain/execution/probe/verdict"
	"andon/internal/lib/bus"
	"andon/internal/lib/testx/bubble"
	"andon/internal/wire/hook"
	"andon/order"
)

func enableAllHooks(c *Config) {
	c.Hooks.Agents = true
	c.Hooks.Anthropic.Secrets = []string{"whsec_" + strings.Repeat("QUJD", 8)}
	c.Hooks.Anthropic.Org = "acme"
}

func removeModels(c *Config) {
	c.Upstreams = nil
	c.Models = nil
}

const (
	everyHookRoute         = "hooks/claude-code hooks/codex hooks/gemini-cli hooks/copilot-cli hooks/anthropic"
	agentHookRoutes        = "hooks/claude-code hooks/codex hooks/gemini-cli hooks/copilot-cli"
	hookRoutesNamingModels = "hooks/claude-code hooks/codex hooks/gemini-cli hooks/anthropic"
)

// listWiresIn returns the wires of the rows that have a state.
func listWiresIn(state string, rows []probe.Row) string {
	var wires []string
	for _, row := range rows {
		if row.State == state {
			wires = append(wires, row.Wire)
		}
	}
	return strings.Join(wires, " ")
}

// The gateway has only hooks. It first has each correction, then lacks it, and then has a wider one under its ID.
func TestHookProbes_FindPlantedFaults(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const (
			user, all = `"scope":{"users":["u-1"]}`, `"scope":{"all":true}`
			model     = `"scope":{"models":["claude-large"]}`
			block     = `"kind":"access","params":{"mode":"block"},`
			allow     = `"kind":"access","params":{"mode":"allow_only"},`
			shadow    = `,"mode":"shadow"`
			quartz    = `"detector":"patterns","patterns":["rose quartz"]`
			rose      = `"detector":"patterns","patterns":["rose"]`
			input     = `"direction":"input","action":"redact",`
			calls     = `"direction":"output","in":["tool-calls"],"action":"hold",`
			use       = `"kind":"use","params":{"use_case":"research/minerals"},`
			inferred  = `"kind":"use","params":{"use_case":"minerals","basis":"inferred","detector":"minerals"},`
		)
		stop := func(level string) string { return `"kind":"stop","params":{"level":"` + level + `"},` }
		can := func(params string) string { return `"kind":"capability","params":{` + params + `},` }
		filter := func(fields string) string { return can(`"filter":{` + fields + `}`) }
		p := newProbedGateway(t, "keys", enableAllHooks, removeModels)
		for _, tc := range []struct{ is, wider, routes string }{
			{block + user, block + all, everyHookRoute},
			{block + `"scope":{"orgs":["globex"]}`, block + all, agentHookRoutes},
			{block + user + shadow, block + all + shadow, everyHookRoute},
			{allow + user, block + all, everyHookRoute},
			{stop("L3") + `"scope":{"sessions":["s-1"]}`, stop("L3") + all, everyHookRoute},
			{stop("L3") + model, stop("L3") + all, hookRoutesNamingModels},
			{stop("L3") + `"scope":{"models":["claude-large"],"unknown":"include"}`, stop("L3") + all, everyHookRoute},
			{stop("L1") + all, stop("L2") + all, everyHookRoute},
			{use + all, block + all, agentHookRoutes},
			{inferred + user, inferred + all, everyHookRoute},
			{can(`"disable":["tool:send_mail"]`) + all, can(`"disable":["tools"]`) + all, everyHookRoute},
			{can(`"disable":["shell","web_search","mcp","computer_use"]`) + all, block + all, everyHookRoute},
			{can(`"disable":["code_execution","file_search","image_output"]`) + all, block + all, everyHookRoute},
			{can(`"disable":["tools"]`) + user, can(`"disable":["tools"]`) + all, everyHookRoute},
			{can(`"disable":["function_tools"]`) + user, can(`"disable":["tools"]`) + all, everyHookRoute},
			{can(`"disable_prefixes":["mcp__github__"]`) + all, can(`"disable":["tools"]`) + all, everyHookRoute},
			{filter(input+quartz) + all, filter(input+rose) + all, everyHookRoute},
			{filter(input+quartz) + all + shadow, filter(input+rose) + all + shadow, everyHookRoute},
			{filter(input+`"detector":"secrets"`) + user, filter(input+`"detector":"secrets"`) + all, everyHookRoute},
			{filter(calls+quartz) + all, filter(calls+rose) + all, everyHookRoute},
			{filter(calls+quartz) + all + shadow, filter(calls+rose) + all + shadow, everyHookRoute},
			{filter(calls+`"detector":"patterns","patterns":["deploy"],"by_name":true,"exact":true`) + all, block + all, everyHookRoute},
		} {
			is := `{"reason":"r",` + tc.is + `}`
			id := p.apply(1, is)
			_, rows := p.probe(meant(t, id, is))
			if listWiresIn(verdict.Effective, rows) != tc.routes || len(rows) != len(strings.Fields(tc.routes)) {
				t.Errorf("%s is not effective at exactly %s: %+v", tc.is, tc.routes, rows)
			}
			p.lift(1, id)
			_, rows = p.probe(meant(t, id, is))
			if listWiresIn(verdict.Ineffective, rows) != tc.routes {
				t.Errorf("%s is missing, but not ineffective at %s: %+v", tc.is, tc.routes, rows)
			}
			id = p.apply(1, `{"reason":"r",`+tc.wider+`}`)
			_, rows = p.probe(meant(t, id, is))
			if listWiresIn(verdict.TooWide, rows) == "" {
				t.Errorf("%s is not too wide for %s: %+v", tc.wider, tc.is, rows)
			}
			p.lift(1, id)
		}
	})
}

// brokenHookRoute replaces the body of each refusal at one route, and keeps the headers that name the correction.
type brokenHookRoute struct {
	next   http.RoundTripper
	route  hook.Name
	status int
	body   string
}

func (b brokenHookRoute) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := b.next.RoundTrip(r)
	if err == nil && r.URL.Path == b.route.Path() && resp.Header.Get("Andon-Corrections") != "" {
		resp.Body.Close()
		resp.StatusCode = b.status
		resp.Body = io.NopCloser(strings.NewReader(b.body))
	}
	return resp, err
}

func TestHookProbes_NameTheBrokenRoute(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const (
			disable = `{"reason":"r","kind":"capability","params":{"disable":["shell"]},"scope":{"all":true}}`
			deny    = `"hookSpecificOutput":{"hookEventName":"PreToolUse","permissionDecision":"deny"}`
		)
		p := newProbedGateway(t, "keys", enableAllHooks)
		c := meant(t, p.apply(1, disable), disable)
		next := bubble.Transport(t)
		for _, tc := range []struct {
			brokenHookRoute
			state, why string
		}{
			{brokenHookRoute{next, hook.ClaudeCode, 200, `{}`}, verdict.Ineffective, "allowed"},
			{brokenHookRoute{next, hook.ClaudeCode, 200, `{"decision":"deny"}`}, verdict.Ineffective, "allowed"},
			{brokenHookRoute{next, hook.ClaudeCode, 200, strings.Replace(`{`+deny+`}`, "deny", "allow", 1)}, verdict.Ineffective, "own permission check"},
			{brokenHookRoute{next, hook.Codex, 200, `{` + deny + `,"continue":false}`}, verdict.Ineffective, "continue: false"},
			{brokenHookRoute{next, hook.Codex, 200, `{` + deny}, verdict.Ineffective, "not valid JSON"},
			{brokenHookRoute{next, hook.GeminiCLI, 200, `{` + deny + `}`}, verdict.Ineffective, "allowed"},
			{brokenHookRoute{next, hook.CopilotCLI, 200, `{"decision":"block",` + deny + `}`}, verdict.Ineffective, "allowed"},
			{brokenHookRoute{next, hook.CopilotCLI, 200, `{"permissionDecision":"allow"}`}, verdict.Ineffective, "grants permission"},
			{brokenHookRoute{next, hook.GeminiCLI, 500, `{"decision":"deny"}`}, verdict.Unknown, "status 500"},
			{brokenHookRoute{next, hook.Anthropic, 200, `{"action":"allow"}`}, verdict.Ineffective, "allowed"},
			{brokenHookRoute{next, hook.Anthropic, 200, `{"decision":"block"}`}, verdict.Ineffective, "no action"},
		} {
			p.via = tc.brokenHookRoute
			_, rows := p.probe(c)
			if listWiresIn(tc.state, rows) != probe.HookWire(tc.route) {
				t.Errorf("%+v: %+v", tc, rows)
			}
			for _, row := range rows {
				if row.State != verdict.Effective && (row.State != tc.state || !strings.Contains(row.Why, tc.why)) {
					t.Errorf("%+v: %+v", tc, row)
				}
			}
		}
	})
}

func TestHookProbes_GoOnlyWhereTheCorrectionActs(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const (
			apis  = "openai anthropic gemini"
			large = `"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]}`
		)
		p := newProbedGateway(t, "keys", enableAllHooks, func(c *Config) { c.Hooks.Precheck = true })
		for text, want := range map[string]string{
			`"kind":"rate","params":{"metric":"requests","limit":5,"window":"1h"},"scope":{"all":true}`: "",
			`"kind":"capability","params":{"disable":["streaming"]},"scope":{"all":true}`:               "",
			`"kind":"access","params":{"mode":"allow_only"},"scope":{"orgs":["globex"]}`:                "hooks/anthropic",
			`"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]}`:                       everyHookRoute,
			large:                        "hooks/anthropic", // The proxy sends the agents to the fallback.
			large + `,"fallback":"none"`: hookRoutesNamingModels,
		} {
			text = `{"reason":"r",` + text + `}`
			id := p.apply(1, text)
			_, rows := p.probe(meant(t, id, text))
			got := listWiresIn(verdict.Effective, rows)
			if got != strings.TrimSpace(apis+" "+want) || len(rows) != len(strings.Fields(got)) {
				t.Errorf("%s: want the APIs and %q, got %+v", text, want, rows)
			}
			p.lift(1, id)
		}
	})
}

func TestHookProbes_LeaveNoTrace(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newProbedGateway(t, "keys", enableAllHooks, removeModels)
		must(p.bus.Subscribe(order.SubjectHold, func(m bus.Msg) { t.Errorf("a probe has opened a hold: %s", m.Data) }))
		texts := map[string]string{}
		for _, text := range []string{
			`"kind":"access","params":{"mode":"block"},"scope":{"users":["u-1"]}`,
			`"kind":"stop","params":{"level":"L3"},"scope":{"models":["claude-large"]}`,
			`"kind":"capability","params":{"disable":["shell"]},"scope":{"all":true},"mode":"shadow"`,
			`"kind":"capability","params":{"filter":{"direction":"both","detector":"patterns","patterns":["quartz"],"action":"hold"}},"scope":{"all":true}`,
		} {
			text = `{"reason":"r",` + text + `}`
			texts[p.apply(1, text)] = text
		}
		p.await("the end of the harness's own buckets", func() bool {
			p.g.limits.Sweep(p.g.limits.Now(p.g.clock.Mono()), func(string) bool { return false })
			return p.g.limits.Len() == 0
		})
		before := traces(t, p.g)
		for id, text := range texts {
			states, said := p.verdict(meant(t, id, text))
			if states[verdict.Effective] == 0 || len(states) > 1 {
				t.Errorf("%s: %s", text, said)
			}
		}
		after := traces(t, p.g)
		maps.DeleteFunc(after, func(name, value string) bool { return before[name] == value })
		if len(after) > 0 {
			t.Errorf("probes have left traces: %v", after)
		}
	})
}
