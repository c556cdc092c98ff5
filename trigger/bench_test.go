package trigger

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"runtime"
	"syscall"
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
	rnd     *rand.Rand
	users   int
	sources []string
	now     time.Time
	batch   []*Signal
}

// batchSize is how many signals a stream makes at a time: those of a millisecond.
const batchSize = 100

func newStream(users int) *stream {
	g := &stream{rnd: rand.New(rand.NewPCG(1, 1)), users: users, now: noon}
	for i := range 50 {
		g.sources = append(g.sources, fmt.Sprint("filter:c-", i))
	}
	for range batchSize {
		g.batch = append(g.batch, &Signal{Type: "x", Models: []string{"sim-large"}, Orgs: []string{"acme"}, Users: []string{""}, Amounts: map[string]int64{"spend": Unit}})
	}
	return g
}

func (g *stream) next() []*Signal {
	for _, s := range g.batch {
		user := g.rnd.IntN(g.users)
		if g.rnd.IntN(100) == 0 {
			user %= 10
		}
		var number [8]byte
		binary.BigEndian.PutUint64(number[:], uint64(user)*0x9e3779b97f4a7c15)
		s.Users[0] = string(hex.AppendEncode(append(make([]byte, 0, 17), '~'), number[:])) // a new string, as from the log
		g.now = g.now.Add(10 * time.Microsecond)
		s.Received, s.At, s.Source = g.now, g.now.Add(-time.Duration(g.rnd.IntN(100))*tick), g.sources[g.rnd.IntN(len(g.sources))]
	}
	return g.batch
}

func heapBytes() float64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc)
}

// processorTime returns how much of it the process has used, including the collector and page faults.
func processorTime(b *testing.B) time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// BenchmarkTake counts signals of a million users, for one trigger and for a thousand, within the default memory. It
// begins when two of the longest windows have filled the engine; with -short, after five seconds of signals. One
// iteration is a batch, and the times include making its signals.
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
			e := newEngine(b, Config{}, manyRules(n)...)
			take := func() {
				if e.TakeAll(g.next()); i%perSecond == 0 {
					e.Advance(g.now.Add(-time.Second))
					e.AskAgain()
				}
				i += batchSize
			}
			for range seconds * perSecond / batchSize {
				take()
			}
			b.ReportAllocs()
			began := processorTime(b)
			for b.Loop() {
				take()
			}
			each := float64(processorTime(b)-began) / float64(b.N*batchSize)
			b.ReportMetric(each, "cpu-ns/signal")
			b.ReportMetric(each*perSecond/1e9*100, "%core")
			b.ReportMetric((heapBytes()-before)/users, "heap-B/user")
			b.ReportMetric(float64(e.Bytes())/users, "counted-B/user")
			for name, v := range e.Status(g.now) {
				if v.Full {
					b.Fatalf("subjects of trigger %s share counts", name)
				}
			}
		})
	}
}
