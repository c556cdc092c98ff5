package gateway

import (
	"strings"
	"sync"
	"testing"
	"time"
)

// While a sweep still has callers to tell, a stream that it has told does none of its closing
// work, even if its provider wakes it.
func TestAToldStreamWaitsForTheEndOfTheSweep(t *testing.T) {
	pr, say, left := puppet(t)
	p := newPlane(t)
	g := p.start(startSim(t), toProvider(pr, ""))
	const event = `data: {"choices":[{"index":0,"delta":{"content":"Hello."}}]}` + "\n\n"
	st := openLate(t, g, "/v1/chat/completions", chat("sim-large", "x", `,"stream":true`))
	say <- event
	st().next(t)
	var c *call
	g.live.all(func(running *call) { c = running })
	c.out.Lock() // the event has been written
	last := &g.live.shards[len(g.live.shards)-1].mu
	last.Lock()
	c.out.Unlock()
	finishSweep := sync.OnceFunc(last.Unlock)
	defer finishSweep()

	p.issue(orderOf(`{"kind":"stop","params":{"level":"L3"},"fallback":"none","scope":{"models":["sim-large"]},"reason":"test"}`))
	if end := st().next(t); !strings.Contains(end, `"error"`) {
		t.Fatalf("the caller got %s", end)
	}
	say <- event
	select {
	case <-left:
		t.Fatal("the provider's connection was closed during the sweep")
	case <-time.After(100 * time.Millisecond):
	}
	finishSweep()
	select {
	case <-left:
	case <-time.After(generous):
		t.Error("the provider's connection stays open")
	}
}
