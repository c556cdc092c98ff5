package gateway

import (
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// While a sweep still has callers to tell, a stream that it has told does none of its closing
// work, even if its provider wakes it.
// This test needs the real clock, because it holds a mutex of the sweep while time passes.
func TestAToldStreamWaitsForTheEndOfTheSweep(t *testing.T) {
	t.Parallel()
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

// Streams that one sweep ends share the text of their last event, but no request's id.
func TestTheEndOfAStreamNamesOnlyItsOwnRequest(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), func(c *Config) { c.AppealURL = "https://acme.example/appeal?request=" + settings.RequestMark })
		var streams []*stream
		for _, api := range talks {
			body := strings.NewReplacer(`"x"`, `"sim: tokens=9 stall=2"`, `,"tools":[TOOLS]`, "").Replace(api.request)
			for range 2 * runtime.GOMAXPROCS(0) { // more than the sweep has workers
				st := openStream(t, g, api.path, body)
				st.next(t)
				streams = append(streams, st)
			}
		}
		p.apply(1, `{"kind":"stop","params":{"level":"L3"},"fallback":"none","scope":{"models":["sim-large"]},"reason":"test"}`)
		ids := regexp.MustCompile(g.boot + `\w+`)
		for _, st := range streams {
			own, end := st.resp.Header.Get("Andon-Request-Id"), strings.Join(st.rest(t), "")
			if named := slices.Compact(ids.FindAllString(end, -1)); !slices.Equal(named, []string{own}) || !strings.Contains(end, "request="+own) {
				t.Errorf("the end of %s names %v: %s", own, named, end)
			}
		}
	})
}

func TestHeartbeatsSayHowManyCallsARevisionEnded(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		var cuts map[uint64]int
		p.onBeat = func(b order.Beat, _ *order.Lease) { cuts = b.Cuts }
		g := p.start(startSim(t), nil)
		openStream(t, g, "/v1/chat/completions", chat("sim-large", "sim: tokens=9 stall=2", `,"stream":true`)).next(t)
		p.apply(1, `{"kind":"stop","params":{"level":"L3"},"fallback":"none","scope":{"models":["sim-large"]},"reason":"test"}`)
		stop := p.revision()
		p.await("a heartbeat with the count", func() bool { return len(cuts) == 1 && cuts[stop] == 1 })
	})
}
