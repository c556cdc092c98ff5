package gateway

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"andon/correction"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
	wiresample "andon/internal/wire/sample"
	"andon/order"
)

const (
	stopOfLarge  = `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"fallback":"none","reason":"test"}`
	quartzFilter = `{"kind":"capability","params":{"filter":{"direction":"both","detector":"patterns","patterns":["rose quartz"],"action":"block"}},"scope":{"all":true},"reason":"test"}`
)

func forAll(stage string) correction.Clause {
	return correction.Clause{Stage: stage, Scope: correction.Scope{All: true}}
}

// restoring is a gateway whose control plane gives the correction c-0 back.
type restoring struct {
	*plane
	g      *Gateway
	stages map[string]order.Stage // of the last heartbeat; under mu
}

func newRestoring(t *testing.T) *restoring {
	r := &restoring{plane: newPlane(t)}
	r.onBeat = func(b order.Beat, _ *order.Lease) { r.stages = b.Stages }
	return r
}

// giveBack puts a correction in force as c-0, with these clauses.
func (p *plane) giveBack(text string, clauses ...correction.Clause) *correction.Correction {
	p.t.Helper()
	c := meant(p.t, "c-0", text)
	c.Returned = clauses
	p.issue(order.Order{Put: []correction.Correction{c.Ordered()}})
	p.enforced(1)
	return c
}

// counts waits until a heartbeat has these counts for a stage, and a latency for each call that was served.
func (r *restoring) counts(stage string, want order.StageCounts) {
	r.t.Helper()
	var got order.StageCounts
	defer func() {
		if r.t.Failed() {
			r.t.Logf("stage %s has %+v", stage, got)
		}
	}()
	r.await(fmt.Sprintf("the counts %+v", want), func() bool {
		r.g.agent.Announce()
		s, reported := r.stages[stage]
		var timed int64
		for _, n := range s.Latency {
			timed += n
		}
		got = s.StageCounts
		got.Latency = nil
		return reported && timed == got.Served && reflect.DeepEqual(got, want)
	})
}

func (r *restoring) chat(status int, text string) answer {
	r.t.Helper()
	a := send(r.t, r.g, "/v1/chat/completions", chat("sim-large", text))
	if a.status != status {
		r.t.Fatalf("%s: status %d, not %d: %s", text, a.status, status, a.body)
	}
	return a
}

func TestAStageCountsOnlyThoseWhomItGaveBack(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newRestoring(t)
		r.g = r.start(startSim(t), func(c *Config) { c.Identity = settings.Identity{Mode: "header", TrustedProxies: []string{"127.0.0.1"}} })
		call := func(org, text string, status int) {
			t.Helper()
			if a := send(t, r.g, "/v1/chat/completions", chat("sim-large", text), "Andon-Org", org); a.status != status {
				t.Fatalf("%s, %s: %d %s", org, text, a.status, a.body)
			}
		}
		first, second := forAll("1"), forAll("2")
		first.Scope, first.Proven, second.Scope = correction.Scope{Orgs: []string{"acme"}}, true, correction.Scope{Orgs: []string{"acme", "globex"}}
		r.giveBack(stopOfLarge, first, second)
		call("acme", "hello", 200)
		call("globex", "hello", 200)
		call("globex", "sim: error=500", 500)
		call("globex", "sim: error=400", 400)
		call("initech", "hello", 503)
		send(t, r.g, "/v1/chat/completions", chat("sim-small", "hello"), "Andon-Org", "globex")
		send(t, r.g, "/v1/messages/count_tokens", chat("sim-large", "hello"), "Andon-Org", "globex")
		if a := sendProbe(t, r.g, r.signProbe(r.g, probeOf("openai", wiresample.Spec{Model: "sim-large", Text: "hello"}, order.ProbeCaller{Org: "globex"}))); a.Status != 200 {
			t.Errorf("a probe inside the stage: %+v", a)
		}
		r.apply(1, `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["globex"]},"reason":"test"}`)
		call("globex", "hello", 403)
		r.counts("1", order.StageCounts{Served: 1})
		r.counts("2", order.StageCounts{Served: 1, Errors: 1, Refused: 1})
	})
}

func TestTakingAClauseAwayEndsWhatRuns(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r, s := newRestoring(t), startSim(t)
		r.g = r.start(s, pass)
		r.giveBack(stopOfLarge, forAll("1"))
		var streams []*stream
		for _, w := range spoken {
			streams = append(streams, openStream(t, r.g, w.path, said(w.stream, "sim: tokens=100000 interval=20ms")))
			streams[len(streams)-1].next(t)
		}
		session := openRealtime(t, r.g, "?model=sim-large", nil)
		batch := idOf(t, newBatch(t, r.g, idOf(t, upload(t, r.g, "batch", line("1", chat("sim-large", slow))))))
		r.counts("1", order.StageCounts{Served: 1})
		if a := send(t, r.g, "/v1/realtime/client_secrets", `{"session":{"type":"realtime","model":"sim-large"}}`); a.status != 503 {
			t.Errorf("a session that could not be ended: %d %s", a.status, a.body)
		}

		narrow := forAll("1") // under the same name, so that the stage is still reported
		narrow.Scope = correction.Scope{Orgs: []string{"globex"}}
		r.giveBack(stopOfLarge, narrow)
		for i, one := range streams {
			if all := strings.Join(one.rest(t), ""); !strings.Contains(all, "c-0") {
				t.Errorf("%s: %s", spoken[i].name, all)
			}
		}
		if all := strings.Join(session.rest(), ""); !strings.Contains(all, "c-0") {
			t.Errorf("the session: %s", all)
		}
		r.awaitWork(batch, stopped(order.StopCancelled))
		r.counts("1", order.StageCounts{Served: 1, Refused: 1, Cut: int64(len(streams)) + 1})
	})
}

func TestACapIsARateLimit(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newRestoring(t)
		r.g = r.start(startSim(t), nil)
		r.settled()
		cl := forAll("1")
		cl.Cap = &correction.Cap{Metric: "requests", Limit: 2, Window: correction.Duration(time.Hour)}
		r.giveBack(stopOfLarge, cl)
		r.chat(200, "hello")
		r.chat(200, "hello")
		if a := r.chat(429, "hello"); !strings.Contains(a.body, `"correction_id":"c-0"`) || a.header.Get("Retry-After") == "" {
			t.Errorf("beyond the cap: %s", a.body)
		}
		r.giveBack(strings.Replace(stopOfLarge, `"fallback":"none",`, "", 1), cl)
		if a := r.chat(200, "hello"); a.header.Get("Andon-Model") != "sim-small" {
			t.Errorf("beyond the cap, the fallback of the stop does not answer: %v", a.header)
		}
		r.counts("1", order.StageCounts{Served: 2, Refused: 2})

		// The cap of a limit has a count of its own.
		limit := `{"kind":"rate","params":{"metric":"requests","limit":1,"window":"1h"},"scope":{"all":true},"reason":"test"}`
		r.giveBack(limit)
		r.chat(200, "hello")
		r.chat(429, "hello")
		cl.Stage = "2"
		r.giveBack(limit, cl)
		r.chat(200, "hello")
		r.chat(200, "hello")
		r.chat(429, "hello")
	})
}

func TestAFilterThatWasGivenBackCountsItsFinds(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newRestoring(t)
		r.g = r.start(startSim(t), pass)
		const inPrompt, inBoth = "rose quartz sim: text=ok", `sim: text="it is rose quartz, they say"`
		var want order.StageCounts
		for _, c := range []struct {
			direction, text string
			finds           int64
		}{{"both", "hello", 0}, {"input", inPrompt, 1}, {"output", inPrompt, 0}, {"output", inBoth, 1}, {"both", inBoth, 1}} {
			r.giveBack(strings.Replace(quartzFilter, "both", c.direction, 1), forAll("1"))
			for _, w := range spoken {
				all := strings.Join(openStream(t, r.g, w.path, said(w.stream, c.text)).rest(t), "")
				a := send(t, r.g, w.plainPath, said(w.plain, c.text))
				if a.status != 200 || strings.Contains(all, "andon_correction") || c.text == inBoth && !strings.Contains(joined(all), "rose quartz") {
					t.Fatalf("%s, %s: %d %s\n%s", w.name, c.text, a.status, a.body, all)
				}
				want.Served, want.Checked, want.Finds = want.Served+2, want.Checked+2, want.Finds+2*c.finds
			}
			r.counts("1", want)

			session := openRealtime(t, r.g, "?model=sim-large", nil)
			session.send(inText, says(c.text), respond)
			session.text()
			want.Finds += c.finds
			r.counts("1", want) // while the session runs
			session.conn.Close(websocket.StatusNormalClosure, "")
			want.Served, want.Checked = want.Served+1, want.Checked+1
			r.counts("1", want)
		}
		r.chat(400, "sim: error=400") // is no sample

		// What the filter cannot read does not count as harmless.
		session := openRealtime(t, r.g, "?model=sim-large", nil)
		session.send(`{"type":"input_audio_buffer.append","audio":"AAAA"}`, inText, says("hello"), respond)
		session.text()
		session.conn.Close(websocket.StatusNormalClosure, "")
		idOf(t, newBatch(t, r.g, idOf(t, upload(t, r.g, "batch", line("1", chat("sim-large", "hello"))))))
		want.Served, want.Unchecked = want.Served+2, 2
		r.counts("1", want)
	})
}

func TestClassifiersCheckAStageInTheBackground(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r, m := newRestoring(t), newModeration(t)
		r.g = r.start(startSim(t), func(c *Config) {
			c.Detectors = []settings.Detector{{Name: "harm", Type: "moderation", URL: m.URL + "/v1", Model: "m", Category: "violence", Timeout: time.Minute}}
		})
		filter := `{"kind":"capability","params":{"filter":{"direction":"output","detector":"harm","action":"cut","on_error":"pass"}},"scope":{"all":true},"reason":"test"}`
		watched := forAll("watched")
		watched.Watch = []string{"harm"}
		for text, cl := range map[string]correction.Clause{filter: forAll("filter"), stopOfLarge: watched} {
			r.giveBack(text, cl)
			m.fails.Store(false)
			r.chat(200, "hello")
			r.chat(200, "sim: text=dangerous")
			openStream(t, r.g, spoken[0].path, said(spoken[0].stream, `sim: text="it is dangerous"`)).rest(t)
			r.counts(cl.Stage, order.StageCounts{Served: 3, Checked: 3, Finds: 2})
			m.fails.Store(true)
			r.chat(200, "hello")
			r.counts(cl.Stage, order.StageCounts{Served: 4, Checked: 3, Finds: 2, Unchecked: 1})
		}
		watched.Stage, watched.Watch = "missing", []string{"missing"}
		r.giveBack(stopOfLarge, watched)
		r.chat(200, "hello")
		r.counts("missing", order.StageCounts{Served: 1, Unchecked: 1})
	})
}

func TestAGatewayWithoutItsControlPlaneClosesTheStage(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r, s, data := newRestoring(t), startSim(t), t.TempDir()
		var stop func()
		r.g, stop = r.launch(s, func(c *Config) { c.Data = data })
		defer func() { stop() }()
		cl := forAll("1")
		r.giveBack(stopOfLarge, cl)
		running := openStream(t, r.g, spoken[0].path, said(spoken[0].stream, "sim: tokens=100000 interval=20ms"))
		running.next(t)
		cl.Unwatched = correction.Duration(correction.MinUnwatched)
		r.giveBack(stopOfLarge, cl)
		r.setSilent(true)
		if all := strings.Join(running.rest(t), ""); !strings.Contains(all, "c-0") {
			t.Errorf("the stream: %s", all)
		}
		r.chat(503, "hello")

		stop()
		r.g, stop = r.launch(s, func(c *Config) { c.Data, c.Lease = data, 3*time.Second })
		r.chat(503, "hello")
		r.setSilent(false)
		r.await("a lease, and the report", func() bool { return !r.g.lease.Over(r.g.clock.Mono()) && r.stages["1"].Closed })
		r.counts("1", order.StageCounts{})
		r.chat(503, "hello")

		r.giveBack(stopOfLarge, forAll("1"))
		r.await("an open stage", func() bool { return !r.stages["1"].Closed })
		r.chat(200, "hello")
	})
}

func TestUnproven_ListsOnlyRulesThatWouldRefuse(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		given        correction.Correction
		proven, want bool
	}{
		"a stop":                {given: correction.Correction{Kind: correction.Stop}, want: true},
		"a proven stage":        {given: correction.Correction{Kind: correction.Stop}, proven: true},
		"a stop in shadow mode": {given: correction.Correction{Kind: correction.Stop, Mode: correction.Shadow}},
		"a rate limit":          {given: correction.Correction{Kind: correction.Rate}},
		"a pin":                 {given: correction.Correction{Kind: correction.Capability, Params: correction.Params{Pin: "v1"}}},
		"an instruction":        {given: correction.Correction{Kind: correction.Capability, Params: correction.Params{Instruct: &correction.Instruction{}}}},
	} {
		returned := correction.Return{Rule: &correction.Rule{Correction: &tc.given}, Clause: &correction.Clause{Proven: tc.proven}}
		if got := len(unproven(&correction.Verdict{Returned: []correction.Return{returned}})) > 0; got != tc.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
