package trigger

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"testing"
	"time"
)

// manyRules returns n rules with windows of 10 to 60 s: counts per user over all signals or over those of one
// of 50 filters, and a few of each other kind.
func manyRules(n int) (rules []Rule) {
	for i := range n {
		r := Rule{Name: fmt.Sprint(i), Match: x, Count: int64(20 + i%47), Window: time.Duration(60-i%51) * time.Second, Per: "user"}
		switch k := i % 100; {
		case k >= 50:
			r.Where = map[string]string{"source": fmt.Sprint("filter:c-", k-50)}
		case k == 49:
			r.Sum, r.Count = "spend", 100*r.Count
		case k == 48:
			r.Where, r.Distinct, r.Per = map[string]string{"source": "filter:c-1"}, "user", "model"
		case k == 47:
			r.Where, r.Of, r.Share, r.Per = map[string]string{"source": "filter:c-2"}, "x", 0.5, "model"
		case k == 46:
			r.Where, r.Then = map[string]string{"source": "filter:c-3"}, []Match{{Signal: "x", Where: map[string]string{"source": "filter:c-4"}}}
		}
		rules = append(rules, r)
	}
	return rules
}

// stream makes 100,000 signals a second, by random users. One in a hundred is by one of ten users, who keep every
// rule reached; each arrives up to a second after it was observed.
type stream struct {
	rnd            *rand.Rand
	users, sources []string
	s              Signal
}

func newStream(users int) *stream {
	g := &stream{rnd: rand.New(rand.NewPCG(1, 1)),
		s: Signal{Type: "x", Received: noon, Models: []string{"sim-large"}, Orgs: []string{"acme"}, Amounts: map[string]int64{"spend": Unit}}}
	for i := range users {
		g.users = append(g.users, fmt.Sprintf("~%016x", uint64(i)*0x9e3779b97f4a7c15))
	}
	for i := range 50 {
		g.sources = append(g.sources, fmt.Sprint("filter:c-", i))
	}
	return g
}

func (g *stream) next() *Signal {
	user := g.rnd.IntN(len(g.users))
	if g.rnd.IntN(100) == 0 {
		user %= 10
	}
	g.s.Received = g.s.Received.Add(10 * time.Microsecond)
	g.s.At, g.s.Users, g.s.Source = g.s.Received.Add(-time.Duration(g.rnd.IntN(100))*step), g.users[user:user+1], g.sources[g.rnd.IntN(len(g.sources))]
	return &g.s
}

func heapBytes() float64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc)
}

// BenchmarkTake counts signals of a million users, for one trigger and for a thousand, after two windows
// have filled the engine; with -short, after five seconds.
func BenchmarkTake(b *testing.B) {
	const users, perSecond = 1_000_000, 100_000
	seconds := 120
	if testing.Short() {
		seconds = 5
	}
	for _, n := range []int{1, 1000} {
		b.Run(fmt.Sprint("triggers=", n), func(b *testing.B) {
			g, i := newStream(users), 0
			before := heapBytes()
			e := newEngine(b, Config{Memory: 4 << 30}, manyRules(n)...)
			take := func() {
				s := g.next()
				if e.Take(s); i%perSecond == 0 {
					e.Advance(s.Received.Add(-time.Second))
					e.AskAgain()
				}
				i++
			}
			for range seconds * perSecond {
				take()
			}
			heap, counted := heapBytes()-before, float64(e.Bytes())
			b.ReportAllocs()
			for b.Loop() {
				take()
			}
			b.ReportMetric(heap/users, "heap-B/user")
			b.ReportMetric(counted/users, "counted-B/user")
			b.ReportMetric(b.Elapsed().Seconds()/float64(b.N)*perSecond*100, "%core")
		})
	}
}
