package gateway

import (
	"slices"
	"strings"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/lib/bus"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// A filter that redacts an answer or a prompt counts each call once, and another one that has
// matched nothing counts none.
func TestRedactedCallsAreCounted(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s, p := startSim(t), newPlane(t)
		g := p.start(s, nil)
		filter := func(direction, word string) string {
			return p.apply(1, `{"kind":"capability","params":{"filter":{"direction":"`+direction+`","detector":"patterns","patterns":["`+word+`"],"action":"redact"}},"scope":{"models":["sim-large"]},"reason":"test"}`)
		}
		copper, other := filter("output", "copper"), filter("both", "zinc")
		for i, w := range spoken {
			text := `sim: text="one copper and two COPPER and more"`
			if all := joined(strings.Join(openStream(t, g, w.path, said(w.stream, text)).rest(t), "")); strings.Contains(strings.ToLower(all), "copper") {
				t.Errorf("%s: %s", w.name, all)
			}
			send(t, g, w.plainPath, said(w.plain, text))
			if hits := g.hits.Report(g.current.Load().Policy); hits[copper].Calls != int64(2*i+2) || hits[other].Calls != 0 {
				t.Errorf("%s: %v", w.name, hits)
			}
		}
		send(t, g, "/v1/chat/completions", chat("sim-large", `sim: text="two zinc coins"`))
		if hits := g.hits.Report(g.current.Load().Policy); hits[other].Calls != 1 {
			t.Errorf("a redacted prompt: %v", hits)
		}
	})
}

// Each correction reports what it has done, or in shadow mode would have, until it is lifted.
func TestHitsAreCountedOneByOne(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s, p := startSim(t), newPlane(t)
		g := p.start(s, asProxy)
		all := p.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"mode":"shadow","reason":"r"}`)
		real := p.apply(1, `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["initech"]},"reason":"r"}`)
		withoutAcme := g.current.Load().Policy
		acme := p.apply(1, `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"mode":"shadow","reason":"r"}`)
		for _, org := range []string{"acme", "globex", "globex", "initech", "initech"} {
			v := visitor{org: org, key: "k-1", from: "203.0.113.9", body: chat("sim-large", "hello")}
			if a := v.send(t, g); (a.status == 200) == (org == "initech") {
				t.Fatal(a.status, a.body)
			}
		}
		hits := g.hits.Report(g.current.Load().Policy)
		if hits[acme].Calls != 1 || hits[all].Calls != 3 || hits[real].Calls != 2 || hits[real].Last.IsZero() || hits[real].LastMinute == nil {
			t.Errorf("%v", hits)
		}
		// After a real lift, the gateway's own heartbeat could take the last report first.
		if hits = g.hits.Report(withoutAcme); hits[acme].Calls != 1 || hits[all].Calls != 3 {
			t.Errorf("after a lift: %v", hits)
		}
		if hits = g.hits.Report(withoutAcme); len(hits) != 2 {
			t.Errorf("the report after that: %v", hits)
		}
	})
}

// The first hits of a correction do not wait for the next regular heartbeat.
func TestFirstHitsAreReportedEarly(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s, p := startSim(t), newPlane(t)
		var reported map[string]order.Hits
		p.onBeat = func(b order.Beat, l *order.Lease) { reported, l.TTL = b.Hits, 60*l.TTL }
		g := p.start(s, func(c *Config) { c.Lease = time.Hour })
		id := p.apply(1, `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"reason":"r"}`)
		for n := range int64(2) {
			send(t, g, "/v1/chat/completions", chat("sim-large", "hello"))
			p.await("the hit is reported", func() bool { return reported[id].Calls == n+1 })
		}
	})
}

// However many decisions a call takes, it is one hit of each correction that its record names, and of a filter
// that has held it.
func TestHitsAgreeWithTheRecord(t *testing.T) {
	t.Parallel()
	const large, all = `,"scope":{"models":["sim-large"]}`, `,"scope":{"all":true}`
	filter := func(direction, action string) string {
		return `"kind":"capability","params":{"filter":{"direction":"` + direction + `","detector":"patterns","patterns":["banana"],"action":"` + action + `"}}`
	}
	const (
		stop   = `"kind":"stop","params":{"level":"L3"},"fallback":"sim-small"` + large
		clamp  = `"kind":"capability","params":{"clamp":{"output_tokens":50}}` + all
		shadow = `"kind":"access","params":{"mode":"block"},"mode":"shadow"` + all
		text   = `sim: text="one banana and more"`
	)
	reroute := filter("output", "reroute") + `,"fallback":"sim-small"` + large
	plain := func(t *testing.T, g *Gateway, _ *plane) { send(t, g, "/v1/chat/completions", chat("sim-large", text)) }
	stream := func(t *testing.T, g *Gateway, _ *plane) {
		send(t, g, "/v1/chat/completions", chat("sim-large", text, `,"stream":true`))
	}
	cut := func(t *testing.T, g *Gateway, p *plane) {
		st := openStream(t, g, "/v1/chat/completions", streamed[0].body)
		st.next(t)
		p.apply(1, `{"kind":"access","params":{"mode":"block"}`+all+`,"reason":"r"}`)
		st.rest(t)
	}
	held := func(t *testing.T, g *Gateway, p *plane) {
		p.apply(1, `{`+filter("output", "hold")+large+`,"reason":"r"}`)
		holds, done := make(chan bool, 8), make(chan bool)
		p.bus.Subscribe(order.SubjectHold, func(bus.Msg) { holds <- true })
		go func() { defer close(done); plain(t, g, p) }()
		select {
		case <-holds:
		case <-time.After(generous):
			t.Error("the call is not held")
		}
		p.apply(1, `{"kind":"access","params":{"mode":"block"}`+all+`,"reason":"r"}`)
		<-done
	}
	realtime := func(answer string) func(*testing.T, *Gateway, *plane) {
		return func(t *testing.T, g *Gateway, _ *plane) {
			c := openRealtime(t, g, "?model=sim-large", nil)
			for range 2 {
				c.send(says("one banana"))
				c.want(answer)
			}
			c.conn.CloseNow()
		}
	}
	type calls map[string]func(*testing.T, *Gateway, *plane)
	both := calls{"plain": plain, "stream": stream}
	for name, tc := range map[string]struct {
		corrections []string
		calls       calls
	}{
		"fallback, block":          {[]string{stop, filter("output", "block") + large}, both},
		"fallback, hold":           {[]string{stop, clamp}, calls{"plain": held}},
		"fallback, clamp, redact":  {[]string{stop, clamp, filter("output", "redact") + all}, both},
		"fallback, shadow":         {[]string{stop, shadow}, both},
		"fallback, clamp, cut":     {[]string{stop, clamp}, calls{"stream": cut}},
		"fallback stopped":         {[]string{stop, `"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-small"]}`}, both},
		"clamp, block":             {[]string{clamp, filter("output", "block") + large}, both},
		"clamp, shadow, retry":     {[]string{clamp, shadow, reroute}, both},
		"prompt and answer redact": {[]string{strings.Replace(filter("both", "redact"), "banana", `banana","removed`, 1) + all}, both},
		"realtime, redact":         {[]string{filter("input", "redact") + all}, calls{"session": realtime("conversation.item.done")}},
		"realtime, block":          {[]string{filter("input", "block") + all}, calls{"session": realtime("error")}},
	} {
		for how, call := range tc.calls {
			t.Run(name+"/"+how, func(t *testing.T) {
				bubble.Run(t, func(t *testing.T) {
					p := newPlane(t)
					g := p.start(startSim(t), nil)
					var ids []string
					for _, c := range tc.corrections {
						ids = append(ids, p.apply(1, `{`+c+`,"reason":"r"}`))
					}
					call(t, g, p)
					wantOneHitEach(t, g, p, ids)
				})
			})
		}
	}
}

// wantOneHitEach checks the hits against the record of the only call, which has to name ids.
func wantOneHitEach(t *testing.T, g *Gateway, p *plane, ids []string) {
	t.Helper()
	var got []order.RecordedRequest
	p.await("the record of the call", func() bool {
		got = about[order.Requests](t, p, order.SubjectRequests, order.RequestsAsk{Limit: 10}).Requests
		return len(got) == 1
	})
	named := slices.Concat(got[0].Corrections, got[0].Shadows)
	g.current.Load().Policy.Each(func(r *correction.Rule) bool {
		if f := r.Correction.Params.Filter; f != nil && f.Action == "hold" { // The record names it only if it has refused the call.
			named = merged(named, []string{r.Correction.ID})
		}
		return true
	})
	hits := g.hits.Report(g.current.Load().Policy)
	if len(hits) != len(named) {
		t.Errorf("hits %v, but the record names %v", hits, named)
	}
	for _, id := range slices.Concat(ids, named) {
		if h := hits[id]; h.Calls != 1 || *h.LastMinute != 1 {
			t.Errorf("%s has %d hits; the record: %+v", id, h.Calls, got[0])
		}
	}
}
