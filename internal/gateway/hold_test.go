package gateway

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/go-json-experiment/json"

	"andon/correction"
	"andon/internal/lib/bus"
	"andon/order"
)

// A held call continues when its filter is lifted or has expired, and stays held while another
// filter requires it.
func TestAHeldCallGoesOnOnceItsFilterIsGone(t *testing.T) {
	t.Parallel()
	s := startSim(t)
	p := newPlane(t)
	g := p.start(s, nil)
	held := make(chan order.Hold, 64)
	p.bus.Subscribe(order.SubjectHold, func(m bus.Msg) {
		var h order.Hold
		if err := json.Unmarshal(m.Data, &h); err != nil {
			t.Error(err)
		}
		held <- h
	})
	// next waits until one of these corrections holds a call, or no longer does.
	next := func(over bool, by ...string) string {
		t.Helper()
		for {
			select {
			case h := <-held:
				if h.Over() == over && strings.Contains(strings.Join(by, " ")+" ", h.Correction+" ") {
					return h.Correction
				}
			case <-time.After(generous):
				t.Fatalf("no call is held by %v (over: %v)", by, over)
			}
		}
	}
	hold := func(direction, words, rest string) string {
		return p.apply(1, fmt.Sprintf(`{"kind":"capability","params":{"filter":{"direction":%q,"detector":"patterns","patterns":[%q],"action":"hold"}},"scope":{"models":["sim-large"]}%s,"reason":"test"}`, direction, words, rest))
	}
	const text = `sim: text="it begins and then doubtful words come and more follows"`
	for _, direction := range []string{"input", "output"} {
		for _, w := range spoken {
			for _, stream := range []bool{true, false} {
				name := fmt.Sprintf("%s, %s, stream %v", direction, w.name, stream)
				ask := func() chan string {
					done := make(chan string, 1)
					go func() {
						if stream {
							done <- joined(strings.Join(openStream(t, g, w.path, said(w.stream, text)).rest(t), ""))
						} else {
							done <- send(t, g, w.plainPath, said(w.plain, text)).body
						}
					}()
					return done
				}
				goesOn := func(how string, done chan string) {
					t.Helper()
					select {
					case all := <-done:
						if !strings.Contains(all, "doubtful words come and more follows") {
							t.Errorf("%s, %s: %s", name, how, all)
						}
					case <-time.After(generous):
						t.Fatalf("%s, %s: still held", name, how)
					}
				}
				one, two := hold(direction, "doubtful words", ""), hold(direction, "words come", "")
				done := ask()
				first := next(false, one, two)
				second := map[string]string{one: two, two: one}[first]
				p.lift(1, first)
				next(true, first)
				next(false, second)
				p.lift(1, second)
				goesOn("lifted", done)
				short := hold(direction, "doubtful words", fmt.Sprintf(`,"expires_at":%q`, time.Now().Add(300*time.Millisecond).Format(time.RFC3339Nano)))
				goesOn("expired", ask())
				p.lift(1, short)
			}
		}
	}
	// The person who has to decide is told that a stop has ended the call.
	id := hold("input", "doubtful words", "")
	done := make(chan answer, 1)
	go func() { done <- send(t, g, "/v1/chat/completions", chat("sim-large", "doubtful words")) }()
	next(false, id)
	p.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"fallback":"none","reason":"test"}`)
	next(true, id)
	if a := <-done; a.status != 503 {
		t.Errorf("stopped while it waits: %d %s", a.status, a.body)
	}
}

// If a filter's percentage or list shrinks, it releases the calls to which it no longer
// applies, and only those.
func TestAHeldCallGoesOnOnceItsFilterLeavesItOut(t *testing.T) {
	t.Parallel()
	s := startSim(t)
	p := newPlane(t)
	g := p.start(s, nil)
	put := func(id, scope string) string {
		c, err := correction.Parse([]byte(`{"kind":"capability","params":{"filter":{"direction":"both","detector":"patterns","patterns":["doubtful words"],"action":"hold"}},"scope":` + scope + `,"reason":"test"}`))
		if err != nil {
			t.Fatal(err)
		}
		c.ID = id
		p.issue(order.Order{Put: []correction.Correction{c}})
		p.enforced(1)
		return fmt.Sprintf("c-%d", p.revision())
	}
	id := put("", `{"all":true}`)
	ask := func(model string) chan answer {
		done := make(chan answer, 1)
		go func() { done <- send(t, g, "/v1/chat/completions", chat(model, "doubtful words")) }()
		return done
	}
	large, small := ask("sim-large"), ask("sim-small")
	p.await("two held calls", func() bool { n, _ := g.holds.Count(); return n == 2 })
	put(id, `{"models":["sim-small"]}`)
	select {
	case a := <-large:
		if a.status != 200 {
			t.Errorf("%d %s", a.status, a.body)
		}
	case <-time.After(generous):
		t.Fatal("a call is held by a filter that does not reach it")
	}
	select {
	case a := <-small:
		t.Errorf("a call that the filter reaches goes on: %d %s", a.status, a.body)
	case <-time.After(100 * time.Millisecond):
	}
	p.lift(1, id)
	if a := <-small; a.status != 200 {
		t.Errorf("%d %s", a.status, a.body)
	}
}
