package gateway

import (
	"strings"
	"testing"
	"time"

	"andon/order"
)

// A filter that redacts an answer or a prompt counts each call once, and another one that has
// matched nothing counts none.
func TestRedactedCallsAreCounted(t *testing.T) {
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
		if hits, _ := g.hits.Report(g.current.Load().policy); hits[copper].Calls != int64(2*i+2) || hits[other].Calls != 0 {
			t.Errorf("%s: %v", w.name, hits)
		}
	}
	send(t, g, "/v1/chat/completions", chat("sim-large", `sim: text="two zinc coins"`))
	if hits, _ := g.hits.Report(g.current.Load().policy); hits[other].Calls != 1 {
		t.Errorf("a redacted prompt: %v", hits)
	}
}

// Each correction reports what it has done, or in shadow mode would have, until it is lifted.
func TestHitsAreCountedOneByOne(t *testing.T) {
	s, p := startSim(t), newPlane(t)
	g := p.start(s, asProxy)
	acme := p.apply(1, `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"mode":"shadow","reason":"r"}`)
	all := p.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"mode":"shadow","reason":"r"}`)
	real := p.apply(1, `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["initech"]},"reason":"r"}`)
	for _, org := range []string{"acme", "globex", "globex", "initech", "initech"} {
		v := visitor{org: org, key: "k-1", from: "203.0.113.9", body: chat("sim-large", "hello")}
		if a := v.send(t, g); (a.status == 200) == (org == "initech") {
			t.Fatal(a.status, a.body)
		}
	}
	hits, shadows := g.hits.Report(g.current.Load().policy)
	if shadows[acme] != 1 || shadows[all] != 3 || len(shadows) != 2 || hits[all].Calls != 3 || hits[real].Calls != 2 || hits[real].Last.IsZero() || hits[real].LastMinute == nil {
		t.Errorf("%v %v", hits, shadows)
	}
	p.lift(1, acme)
	if hits, shadows = g.hits.Report(g.current.Load().policy); len(shadows) != 1 || hits[acme].Calls != 1 || shadows[all] != 3 {
		t.Errorf("after a lift: %v %v", hits, shadows)
	}
	if hits, _ = g.hits.Report(g.current.Load().policy); len(hits) != 2 {
		t.Errorf("the report after that: %v", hits)
	}
}

// The first hits of a correction do not wait for the next regular heartbeat.
func TestFirstHitsAreReportedEarly(t *testing.T) {
	s, p := startSim(t), newPlane(t)
	var reported map[string]order.Hits
	p.onBeat = func(b order.Beat, l *order.Lease) { reported, l.TTL = b.Hits, 60*l.TTL }
	g := p.start(s, func(c *Config) { c.Lease = time.Hour })
	id := p.apply(1, `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"reason":"r"}`)
	for n := range int64(2) {
		send(t, g, "/v1/chat/completions", chat("sim-large", "hello"))
		p.await("the hit is reported", func() bool { return reported[id].Calls == n+1 })
	}
}
