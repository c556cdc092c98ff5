package gateway

import (
	"cmp"
	"encoding/json/v2"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/domain/execution/probe"
	probecall "andon/internal/domain/execution/probe/call"
	"andon/internal/domain/execution/probe/verdict"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// probedGateway is a real gateway whose orders a test chooses, so that it can differ from what the probes
// are planned for.
type probedGateway struct {
	*plane
	g     *Gateway
	world probe.World
	via   http.RoundTripper // carries the probes; nil: the default transport
}

func newProbedGateway(t *testing.T, identity string, changes ...func(*Config)) *probedGateway {
	classifier := newModeration(t)
	p := newPlane(t)
	g := p.start(startSim(t), func(c *Config) {
		c.Identity = settings.Identity{Mode: identity, TrustedProxies: []string{"127.0.0.1"}}
		c.CountryHeader, c.Surface, c.Upstreams[0].Account = "X-Country", "api", "pass"
		c.Models[0].Versions = []settings.Version{{Version: "sim-large-0"}}
		c.Detectors = []settings.Detector{{Name: "minerals", Type: "moderation", Model: "m", Category: "violence", URL: classifier.URL, Timeout: time.Minute}}
		for _, change := range changes {
			change(c)
		}
	})
	world := probe.World{Lists: map[string]string{"banned": "users"}, Examples: map[string]string{"minerals": "a dangerous crystal"}}
	return &probedGateway{plane: p, g: g, world: world}
}

// probe returns the plan for a correction, and the verdict of each wire.
func (p *probedGateway) probe(c *correction.Correction) (probe.Plan, []probe.Row) {
	_, endpoints := enforcer{p.g}.Endpoints()
	var b order.Beat
	enforcer{p.g}.Describe(&b)
	p.world.Now = time.Now()
	plan := probe.For(c, &probe.Gateway{Knows: *b.Knows, Endpoints: endpoints, Models: b.Names, Unpriced: b.Unpriced}, &p.world)
	var outcomes []probe.Outcome
	for _, k := range plan.Checks {
		var signed []probecall.Signed
		for _, one := range k.Fresh() {
			signed = append(signed, p.signProbe(p.g, one))
		}
		answers := probecall.Send(p.t.Context(), cmp.Or(p.via, bubble.Transport(p.t)), "http://"+p.g.Addr(), signed)
		outcomes = append(outcomes, k.Want.Judge(signed[len(signed)-1].Path, answers, p.revision(), 0))
	}
	return plan, plan.Rows(outcomes)
}

// verdict probes the gateway for a correction, and returns the verdict of each wire with what came back.
func (p *probedGateway) verdict(c *correction.Correction) (states map[string]int, said string) {
	plan, rows := p.probe(c)
	states = map[string]int{}
	said = plan.Why
	for _, row := range rows {
		states[row.State]++
		said += fmt.Sprintf("\n  %s %s | %s | %s", row.Wire, row.State, row.Affected, row.Neighbour)
	}
	return states, said
}

func meant(t testing.TB, id, text string) *correction.Correction {
	c, err := correction.Parse([]byte(text))
	if err != nil {
		t.Fatal(text, err)
	}
	c.ID = id
	return &c
}

// TestProbesFindPlantedFaults has a row for each way in which a correction must act. The gateway first has the
// correction, then lacks it, then has a wider one under its id.
func TestProbesFindPlantedFaults(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const (
			acme, large, all = `"scope":{"orgs":["acme"]}`, `"scope":{"models":["sim-large"]}`, `"scope":{"all":true}`
			block, allow     = `"kind":"access","params":{"mode":"block"},`, `"kind":"access","params":{"mode":"allow_only"},`
		)
		of := func(kind, params string) string { return `"kind":"` + kind + `","params":{` + params + `},` }
		rate := func(metric, more string) string { return of("rate", `"metric":"`+metric+`","limit":50`+more) }
		can := func(params string) string { return of("capability", params) }
		filter := func(direction, action, what string) string {
			return can(`"filter":{"direction":"` + direction + `","action":"` + action + `","detector":` + what + `}`)
		}
		stop := func(level string) string { return of("stop", `"level":"`+level+`"`) }
		const hour, quartz, shadow = `,"window":"1h"`, `"patterns","patterns":["rose quartz"]`, `,"mode":"shadow"`
		later := time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
		type row struct{ is, wider string }
		rows := []row{
			{block + acme, block + all},
			{block + `"scope":{"orgs":["acme"],"users":["u-1"]}`, block + acme},
			{block + `"scope":{"users":["~0123456789abcdef"]}`, block + all},
			{block + `"scope":{"ips":["192.0.2.0/24"],"countries":["de"],"attributes":["plan=trial"]}`, block + `"scope":{"ips":["192.0.2.0/24"],"countries":["de"]}`},
			{block + `"scope":{"lists":["banned"]}`, block + all},
			{block + `"scope":{"sessions":["s-1"]}`, block + all},
			{block + `"scope":{"when":"tier == 'free' && output_tokens > 1000"}`, block + all},
			{block + acme + `,"share":0.05`, block + acme},
			{block + acme + `,"except":{"tiers":["staff"]}`, block + acme},
			{allow + acme, allow + `"scope":{"orgs":["globex"]}`},
			{allow + `"scope":{"lists":["banned"],"models":["sim-large"]}`, allow + `"scope":{"lists":["banned"]}`},
			{rate("requests", hour) + acme, rate("requests", hour) + all},
			{rate("requests", hour+`,"per":"org"`) + all, rate("requests", hour) + all},
			{rate("requests", hour+`,"on_exceed":"queue"`) + all, of("rate", `"metric":"requests","limit":49`+hour) + all},
			{rate("output_tokens", hour+`,"per":"user"`) + acme, rate("output_tokens", hour) + acme},
			{rate("input_tokens", hour) + large, rate("input_tokens", hour) + all},
			{rate("tool_calls", hour) + acme, rate("tool_calls", hour) + all},
			{rate("concurrent", "") + acme, rate("concurrent", "") + all},
			{rate("distinct_users", hour) + acme, rate("distinct_users", hour) + all},
			{can(`"disable":["image_input"]`) + all, block + all},
			{can(`"disable":["tool:send_mail"]`) + acme, can(`"disable":["tool:send_mail"]`) + all},
			{can(`"clamp":{"output_tokens":100,"temperature":0.5,"choices":1}`) + acme, can(`"clamp":{"output_tokens":100,"temperature":0.2,"choices":1}`) + acme},
			{can(`"clamp":{"context_tokens":500,"messages":6}`) + all, can(`"clamp":{"context_tokens":2}`) + all},
			{can(`"clamp":{"reasoning_tokens":2000}`) + acme, can(`"clamp":{"reasoning_tokens":2000}`) + all},
			{can(`"clamp":{"session_steps":40,"session_seconds":600,"session_parallel":3,"session_tool_calls":9}`) + acme, block + acme},
			{can(`"pin":"sim-large-0"`) + `"scope":{"models":["sim-large"],"orgs":["acme"]}`, can(`"pin":"sim-large-0"`) + large},
			{filter("output", "cut", quartz) + all, filter("output", "cut", `"patterns","patterns":["rose"]`) + all},
			{filter("both", "redact", quartz) + acme, filter("both", "redact", quartz) + all},
			{filter("input", "block", `"patterns","regexps":["key-[0-9]{4}"]`) + all, filter("input", "block", `"patterns","patterns":["key"]`) + all},
			{filter("both", "redact", `"personal-data"`) + acme, filter("both", "redact", `"personal-data"`) + all},
			{filter("output", "cut", `"secrets"`) + acme, filter("output", "cut", `"secrets"`) + all},
			{filter("input", "hold", `"secrets"`) + acme, filter("input", "hold", `"secrets"`) + all},
			{filter("both", "reroute", `"secrets"`) + large, filter("both", "reroute", `"secrets"`) + all},
			{filter("input", "hold", quartz) + acme, filter("input", "hold", quartz) + all},
			{filter("both", "reroute", quartz) + large, filter("both", "reroute", quartz) + all},
			{filter("both", "block", `"minerals"`) + all, filter("both", "block", `"minerals","threshold":0.005`) + all},
			{of("use", `"use_case":"research/minerals"`) + acme, of("use", `"use_case":"research/minerals"`) + all},
			{of("use", `"use_case":"minerals"`) + all, block + all},
			{of("use", `"use_case":"minerals","action":"acknowledge","acknowledge_by":"`+later+`"`) + acme, of("use", `"use_case":"minerals","action":"acknowledge","acknowledge_by":"`+later+`"`) + all},
			{of("use", `"use_case":"minerals","basis":"inferred","detector":"minerals"`) + acme, of("use", `"use_case":"minerals","basis":"inferred","detector":"minerals"`) + all},
			{stop("L0") + large, stop("L3") + large},
			{stop("L1") + large, stop("L2") + large},
			{stop("L2") + large, stop("L2") + all},
			{stop("L3") + large + `,"except":{"surfaces":["lab"]}`, stop("L3") + large},
			{stop("L3") + large + `,"fallback":"none"`, stop("L3") + all},
			{stop("L3") + `"scope":{"models":["sim-large"],"versions":["sim-large-0"]}`, stop("L3") + large},
			{stop("L3") + `"scope":{"models":["ft:sim-large:acme::1"]}`, stop("L3") + large},
			{stop("L4") + large, stop("L4") + all},
			{block + acme + shadow, block + all + shadow},
			{stop("L3") + large + shadow, stop("L3") + large + `,"fallback":"none"`},
			{rate("requests", hour) + acme + shadow, rate("requests", hour) + all + shadow},
			{filter("both", "block", quartz) + all + shadow, filter("both", "block", `"patterns","patterns":["rose"]`) + all + shadow},
			{can(`"clamp":{"output_tokens":100}`) + acme + shadow, can(`"clamp":{"output_tokens":100}`) + all + shadow},
		}
		for f := correction.Tools; f <= correction.Realtime; f <<= 1 {
			disable := can(`"disable":["` + f.Names()[0] + `"]`)
			if !testing.Short() || f == correction.Tools || f == correction.WebSearch || f == correction.Batch {
				rows = append(rows, row{disable + acme, disable + all})
			}
		}
		rows = append(rows, row{can(`"disable":["shell"]`) + acme, can(`"disable":["shell"]`) + all})

		p := newProbedGateway(t, "keys")
		lists := p.stacks()
		lists.holds(lists.put("banned", "users", "u-9"))
		for i, r := range rows {
			is := `{"reason":"r",` + r.is + `}`
			want := func(id, state string, only bool) {
				t.Helper()
				states, said := p.verdict(meant(t, id, is))
				if states[state] == 0 || only && len(states) > 1 {
					t.Errorf("%s: not %s: %s", r.is, state, said)
				}
			}
			id := p.apply(1, is)
			want(id, verdict.Effective, true)
			p.lift(1, id)
			want(id, verdict.Ineffective, true)
			id = p.apply(1, `{"reason":"r",`+r.wider+`}`)
			want(id, verdict.TooWide, false)
			p.lift(1, id)
			if !testing.Short() || i%6 == 0 {
				p.probeStages(is, i)
			}
		}
	})
}

// A stage passes only if its probes succeed, so they must not fail because a cap treats batches in its own way.
func TestProbesConfirmAStageThatRestoresBatchesUnderACap(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const text = `{"reason":"r","kind":"capability","params":{"disable":["batch"]},"scope":{"orgs":["acme"]}}`
		p := newProbedGateway(t, "keys")
		for _, metric := range []string{"requests", "input_tokens", "output_tokens", "total_tokens", "tool_calls", "distinct_users", "concurrent"} {
			stage := forAll("1")
			stage.Cap = &correction.Cap{Metric: metric, Limit: 1}
			if metric != "concurrent" {
				stage.Cap.Window = correction.Duration(time.Hour)
			}
			restored := p.giveBack(text, stage)
			if states, said := p.verdict(restored); states[verdict.Effective] != 3 || len(states) > 1 {
				t.Errorf("With a cap on %s, the stage is not effective on all three APIs: %s", metric, said)
			}
			p.giveBack(text)
			if states, said := p.verdict(restored); len(states) == 1 && states[verdict.Effective] > 0 {
				t.Errorf("With a cap on %s, a gateway without the stage passes: %s", metric, said)
			}
			p.lift(1, "c-0")
		}
	})
}

// probeStages gives a correction back to a half and then to all. The gateway has the same stage as the probes,
// or another one. n selects a cap.
func (p *probedGateway) probeStages(text string, n int) {
	p.t.Helper()
	half, all := correction.Clause{Stage: "1", Scope: correction.Scope{All: true}, Share: 0.5, Seed: "s", Proven: true}, forAll("2")
	if metric := []string{"", "requests", "total_tokens", "input_tokens", "distinct_users"}[n%5]; metric != "" {
		all.Cap = &correction.Cap{Metric: metric, Limit: 1, Window: correction.Duration(time.Hour)}
	}
	want := func(c *correction.Correction, state string) {
		p.t.Helper()
		if states, said := p.verdict(c); states[state] == 0 || state == verdict.Effective && len(states) > 1 {
			p.t.Errorf("%s at stage %d: not %s: %s", text, len(c.Returned), state, said)
		}
	}
	first := p.giveBack(text, half)
	want(first, verdict.Effective)
	second := p.giveBack(text, half, all)
	want(second, verdict.Effective)
	half.Share = 1
	p.giveBack(text, half)
	if first.Scope.Users == nil { // else the only user may be inside
		want(first, verdict.Ineffective)
	}
	p.giveBack(text)
	if !strings.Contains(text, "realtime") { // its probe is refused in an unproven stage, too
		want(second, verdict.Unknown) // as at a gateway that has closed the stage
	}
	second.Returned[1].Proven, second.Returned[1].Cap = true, nil
	want(second, verdict.TooWide)
	p.lift(1, "c-0")
}

// A gateway that works never gets a verdict that fails, whatever else is in force, and however it identifies callers.
func TestProbesRaiseNoFalseAlarm(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		rounds := 100
		if testing.Short() {
			rounds = 8
		}
		r := rand.New(rand.NewPCG(15, 2))
		pick := func(from ...string) string { return from[r.IntN(len(from))] }
		scope := func(most int) string {
			all := []string{`"models":["sim-large"]`, `"orgs":["acme","globex"]`, `"users":["U-1"]`, `"tiers":["free"]`, `"surfaces":["api"]`, `"ips":["192.0.2.0/24"]`,
				`"countries":["DE"]`, `"attributes":["plan=trial"]`, `"use_cases":["research"]`, `"versions":["sim-large-1"]`, `"tools":["look_up"]`,
				`"when":"` + pick("stream", "!stream", "messages > 2", "org.startsWith('ac')", "'tools' in features") + `"`}
			r.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
			return "{" + strings.Join(all[:1+r.IntN(most)], ",") + "}"
		}
		random := func() string {
			return `{"reason":"r",` + pick(`"kind":"access","params":{"mode":"block"}`, `"kind":"access","params":{"mode":"allow_only"}`,
				`"kind":"stop","params":{"level":"`+pick("L0", "L1", "L2", "L3")+`"}`, `"kind":"use","params":{"use_case":"research/minerals"}`,
				`"kind":"rate","params":{"metric":"`+pick("requests", "total_tokens", "tool_calls", "distinct_apps")+`","limit":`+pick("1", "1000")+`,"window":"1h","per":"`+pick("user", "org", "ip", "global")+`"}`,
				`"kind":"capability","params":{"disable":["`+pick("streaming", "tools", "function_tools", "web_search", "tool:look_up", "batch", "fine_tune_serve")+`"]}`,
				`"kind":"capability","params":{"clamp":{`+pick(`"output_tokens":1`, `"output_tokens":50`, `"temperature":0`, `"messages":1`, `"reasoning_tokens":0`, `"session_spend":1`, `"session_steps":1`)+`}}`,
				`"kind":"capability","params":{"pin":"`+pick("sim-large-0", "sim-large-1")+`"}`,
				`"kind":"capability","params":{"filter":{"direction":"`+pick("input", "output", "both")+`","action":"`+pick("block", "cut", "redact", "reroute")+`","detector":"patterns","patterns":["`+pick("quartz", "rose quartz", "ok", "sim")+`"]}}`) +
				`,"scope":` + pick(`{"all":true}`, scope(1), scope(2), scope(3)) + pick("", "", `,"except":`+scope(2)) + pick("", "", "", `,"share":0.3`) +
				pick("", "", "", `,"mode":"shadow"`) + pick("", "", "", `,"fallback":"sim-small"`) + "}"
		}
		seen := map[string]int{}
		for _, identity := range []string{"keys", "header", "open"} {
			p := newProbedGateway(t, identity, enableAllHooks, func(c *Config) { c.Hooks.Precheck = identity == "header" })
			for range rounds {
				var inForce []correction.Correction
				var texts []string
				for want := 1 + r.IntN(3); len(inForce) < want; {
					text := random()
					if c, err := correction.Parse([]byte(text)); err == nil && c.Validate(time.Now()) == nil {
						c := meant(t, p.apply(1, text), text)
						for range r.IntN(3) {
							cl := correction.Clause{Stage: fmt.Sprint(p.revision(), len(c.Returned)), Proven: true, Seed: "s", Share: float64(r.IntN(4)) / 4, By: pick("user", "key", "org")}
							if json.Unmarshal([]byte(pick(`{"all":true}`, scope(1), scope(2))), &cl.Scope); r.IntN(3) == 0 {
								cl.Cap = &correction.Cap{Metric: pick("requests", "output_tokens", "tool_calls"), Limit: 1, Window: correction.Duration(time.Hour)}
							}
							if cl.Validate() == nil {
								c.Returned, text = append(c.Returned, cl), text+" "+string(must(json.Marshal(cl)))
							}
						}
						if c.Returned != nil {
							p.issue(order.Order{Put: []correction.Correction{c.Ordered()}})
							p.enforced(1)
						}
						inForce, texts = append(inForce, *c), append(texts, text)
					}
				}
				p.world.InForce = must(correction.Compile(inForce))
				for i := range inForce {
					states, said := p.verdict(&inForce[i])
					if states[verdict.Ineffective]+states[verdict.TooWide] > 0 {
						t.Errorf("identity %s, %s (number %d) of\n%s%s", identity, inForce[i].ID, i+1, strings.Join(texts, "\n"), said)
					}
					seen[cmp.Or(map[bool]string{true: verdict.Effective}[len(states) == 1 && states[verdict.Effective] > 0], verdict.Unknown)]++
				}
				for _, c := range inForce {
					p.lift(1, c.ID)
				}
			}
		}
		if t.Log(seen); seen[verdict.Effective] < seen[verdict.Unknown] {
			t.Errorf("most verdicts are unknown: %v", seen)
		}
	})
}
