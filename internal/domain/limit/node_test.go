package limit

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// network runs Nodes in virtual time. Every message is encoded, and arrives one step later.
type network struct {
	t       testing.TB
	rng     *rand.Rand
	now     int64
	hosts   []*host
	named   map[string]*host
	transit []func()
	waiting []request
	loss    float64
	older   *Fleet // a gateway of an earlier release; nil: none

	admitted          log
	deliveries, bytes int // bytes leaves out Words
}

const networkStep = shareWait

type host struct {
	*Node
	down, cut bool // it does not run; it runs without the bus
	due       int64
	sent      int
	received  []string // notes
}

// request waits for quota as long as a gateway lets it.
type request struct {
	l     *Limiter
	key   Key
	spec  Spec
	ask   Ask
	until int64
}

func newNetwork(t testing.TB, size int) *network {
	w := &network{t: t, rng: rand.New(rand.NewPCG(uint64(size), 1)), now: int64(time.Hour), named: map[string]*host{}}
	w.grow(size)
	return w
}

func (w *network) grow(size int) {
	for len(w.hosts) < size {
		w.start(fmt.Sprint("gw-", len(w.hosts)), New())
		w.pass(networkStep, nil)
	}
	w.pass(3*time.Second, nil)
}

func (w *network) start(name string, l *Limiter) *host {
	h := &host{Node: NewNode(l, Process{name, fmt.Sprintf("r-%08x-", w.rng.Uint32())}, w.now)}
	w.hosts, w.named[name] = append(w.hosts, h), h
	return h
}

func (w *network) post(to []*host, size int, take func(*host)) {
	w.transit = append(w.transit, func() {
		for _, h := range to {
			if !h.down && !h.cut && w.rng.Float64() >= w.loss {
				w.deliveries, w.bytes = w.deliveries+1, w.bytes+size
				take(h)
				w.tick(h, false)
			}
		}
	})
}

func (w *network) postWords(words []Word) {
	for _, word := range words {
		w.post(w.hosts, 0, func(h *host) { h.TakeWord(word, w.now) })
		if w.older != nil {
			w.transit = append(w.transit, func() { w.postWords(w.older.Take(word, w.now)) })
		}
	}
}

func (w *network) tick(h *host, waiting bool) {
	out := h.Tick(w.now, waiting)
	if h.due = w.now + int64(Pace); h.Busy() {
		h.due = w.now + int64(hurry)
	}
	for _, data := range out.Notes {
		h.received = append(h.received, string(data))
	}
	if h.sent += len(out.Words) + len(out.Messages); h.cut {
		return
	}
	w.postWords(out.Words)
	for _, m := range out.Messages {
		data, _ := m.Encode()
		m, err := DecodeMessage(data)
		if err != nil {
			w.t.Fatalf("%v: %s", err, data)
		}
		to := w.hosts
		if m.To.Name != "" {
			to = []*host{w.named[m.To.Name]}
		}
		w.post(to, len(data), func(h *host) { h.Take(m, w.now) })
	}
}

func (w *network) pass(d time.Duration, each func()) {
	for end := w.now + int64(d); w.now < end; w.now += int64(networkStep) {
		for _, deliver := range cut(&w.transit, len(w.transit)) {
			deliver()
		}
		if each != nil {
			each()
		}
		w.waiting = slices.DeleteFunc(w.waiting, func(r request) bool {
			_, no, ok := r.l.Take(r.key, r.spec, r.l.Now(w.now), r.ask)
			if ok {
				w.admitted.add(w.now, r.ask.N)
			}
			return !no.Share || w.now >= r.until
		})
		for _, h := range w.hosts {
			if waiting := len(h.l.waiting) > 0; !h.down && (waiting || w.now >= h.due) {
				if waiting {
					<-h.Waiting()
				}
				w.tick(h, waiting)
			}
		}
		if w.older != nil {
			w.postWords(w.older.Tick(w.now, len(w.waiting) > 0))
		}
	}
}

func (w *network) request(l *Limiter, value string, spec Spec, ask Ask) {
	w.waiting = append(w.waiting, request{l, Key{Rule: "c-1", Value: value}, spec, ask, w.now + int64(400*time.Millisecond)})
}

// load returns a function that sends requests to random gateways.
func (w *network) load(requests int, spec Spec) func() {
	return func() {
		for range requests {
			if h := w.hosts[w.rng.IntN(len(w.hosts))]; !h.down {
				w.request(h.l, "", spec, Ask{N: 1})
			}
		}
	}
}

// burst sends requests to one gateway at once, and returns how many it admits.
func (w *network) burst(l *Limiter, requests int, spec Spec) int {
	before := len(w.admitted.hits)
	for range requests {
		w.request(l, "", spec, Ask{N: 1})
	}
	w.pass(time.Second, nil)
	return len(w.admitted.hits) - before
}

// roles returns the aggregator, its deputy, and the other running gateways.
func (w *network) roles() (aggregator, deputy *host, rest []*host) {
	w.t.Helper()
	for _, h := range w.hosts {
		switch {
		case h.down:
		case h.aggregator != nil && aggregator != nil:
			w.t.Fatal("there are two aggregators")
		case h.aggregator != nil:
			aggregator = h
		case h.beacon.Deputy == h.self:
			deputy = h
		default:
			rest = append(rest, h)
		}
	}
	if aggregator == nil || deputy == nil {
		w.t.Fatal("the aggregator or its deputy is missing")
	}
	return aggregator, deputy, rest
}

func (w *network) cutAll(cut bool) {
	for _, h := range w.hosts {
		h.cut = cut
	}
}

func (w *network) want(what string, got, want int) {
	w.t.Helper()
	if got != want {
		w.t.Errorf("%s: %d, want %d", what, got, want)
	}
}

const largeFleet = SmallFleet + 8

var hourly = Spec{100, time.Hour}

func TestAggregator_IsExact(t *testing.T) {
	t.Parallel()
	for _, spec := range []Spec{{1, time.Second}, {7, time.Second}, {300, 2 * time.Second}, {500, time.Hour}, {5, 0}} {
		w := newNetwork(t, largeFleet)
		w.roles()
		w.loss = 0.01
		w.pass(5*time.Second, w.load(3, spec))
		if spec.Window == 0 { // the requests never end, so their claims have to be renewed
			w.pass(2*lost, nil)
			w.pass(time.Second, w.load(1, spec))
			spec.Window = time.Hour
		}
		w.want(fmt.Sprint("most in a window of ", spec), int(w.admitted.most(spec.Window)), int(spec.Limit))
		if spec.Window < time.Hour && len(w.admitted.hits) < 2*int(spec.Limit) {
			t.Errorf("%v: only %d admitted in several windows", spec, len(w.admitted.hits))
		}
	}
}

func TestAggregator_OneGatewayCanUseAWholeLimit(t *testing.T) {
	t.Parallel()
	w := newNetwork(t, largeFleet)
	w.want("admitted", w.burst(w.hosts[5].l, 150, hourly), 100)
}

func TestAggregator_CountsDistinctValuesOnce(t *testing.T) {
	t.Parallel()
	w := newNetwork(t, largeFleet)
	visit := func(hosts []*host, from, to int) int {
		w.admitted = log{}
		for _, h := range hosts {
			for user := from; user < to; user++ {
				w.request(h.l, "", Spec{10, 3 * time.Second}, Ask{N: 1, Each: true, Value: fmt.Sprint(user)})
			}
		}
		w.pass(time.Second, nil)
		return len(w.admitted.hits)
	}
	for range 5 {
		w.want("ten users on four gateways", visit(w.hosts[:4], 0, 10), 40)
	}
	w.want("further users", visit(w.hosts, 10, 20), 0)
	w.want("the ten users elsewhere", visit(w.hosts[4:5], 0, 10), 10)
	w.pass(4*time.Second, nil)
	w.want("further users, a window later", visit(w.hosts[:1], 10, 30), 10)
}

// faults are ways to lose the aggregator. traffic runs meanwhile.
var faults = map[string]func(w *network, traffic func()){
	"aggregator": func(w *network, _ func()) { a, _, _ := w.roles(); a.down = true },
	"deputy_then_aggregator": func(w *network, traffic func()) {
		a, deputy, _ := w.roles()
		deputy.down = true
		w.pass(3*time.Second, traffic)
		a.down = true
	},
	"bus": func(w *network, traffic func()) {
		w.cutAll(true)
		w.pass(6*time.Second, traffic)
		w.cutAll(false)
	},
}

func TestAggregator_FailoverForgetsNoCount(t *testing.T) {
	t.Parallel()
	for name, fault := range faults {
		w := newNetwork(t, 3)
		w.burst(w.hosts[2].l, 10, hourly) // before there is an aggregator
		w.pass(2*pause, nil)              // it returns its unused part
		w.hosts[2].down = true
		w.grow(largeFleet)
		a, deputy, rest := w.roles()
		for _, h := range []*host{a, deputy, rest[0], rest[1]} {
			w.burst(h.l, 10, hourly)
		}
		rest[0].down = true
		fault(w, nil)
		w.pass(4*time.Second, nil)
		w.want("left after losing the "+name, w.burst(rest[2].l, 100, hourly), 50)
	}
}

func TestAggregator_LostWithItsDeputy(t *testing.T) {
	t.Parallel()
	w := newNetwork(t, largeFleet)
	a, deputy, rest := w.roles()
	w.burst(rest[0].l, 60, hourly)
	a.down, deputy.down = true, true
	w.pass(5*time.Second, nil)
	w.want("left", w.burst(rest[1].l, 100, hourly), 40)
}

func TestAggregator_ReturnsFromAPause(t *testing.T) {
	t.Parallel()
	w := newNetwork(t, largeFleet)
	a, _, rest := w.roles()
	a.down = true
	w.pass(4*time.Second, nil)
	w.burst(rest[0].l, 30, hourly)
	w.burst(rest[1].l, 30, hourly)
	rest[0].down, a.down = true, false
	w.pass(3*time.Second, nil)
	w.want("left", w.burst(a.l, 100, hourly), 40)
}

// measureExcess returns by how much a limit is exceeded during a fault. In the worst case, one gateway
// has used the limit up and the others have never asked about it.
func measureExcess(w *network, spec Spec, worst bool, fault func(*network, func())) int64 {
	traffic := w.load(1+len(w.hosts)/20, spec)
	if worst {
		w.burst(w.hosts[9].l, int(spec.Limit), spec)
	} else {
		w.pass(500*time.Millisecond, traffic)
	}
	fault(w, traffic)
	w.pass(5*time.Second, traffic)
	return w.admitted.most(spec.Window) - spec.Limit
}

func TestAggregator_FailoverStaysWithinItsBound(t *testing.T) {
	t.Parallel()
	for name, fault := range faults {
		if excess := measureExcess(newNetwork(t, largeFleet), hourly, true, fault); excess < 0 || excess > hourly.Limit+largeFleet {
			t.Errorf("losing the %s: excess %d", name, excess)
		}
	}
}

func TestAggregator_ALongOutageEndsTheRationing(t *testing.T) {
	t.Parallel()
	w := newNetwork(t, largeFleet)
	w.burst(w.hosts[4].l, 30, hourly)
	w.burst(w.hosts[5].l, 10, hourly)
	w.cutAll(true)
	w.want("rationed", w.burst(w.hosts[5].l, 100, hourly), 60/largeFleet)
	w.pass(time.Duration(rationFor), nil)
	w.want("later", w.burst(w.hosts[5].l, 100, hourly), 60-60/largeFleet)
}

func TestAggregator_ARestartedGatewayCountsOnce(t *testing.T) {
	t.Parallel()
	for _, disk := range []bool{true, false} {
		w := newNetwork(t, largeFleet)
		_, _, rest := w.roles()
		w.burst(rest[0].l, 30, hourly)
		l := New()
		if disk {
			if _, err := l.Restore(rest[0].l.Keep(nil, w.now, 1), w.now); err != nil {
				t.Fatal(err)
			}
		}
		rest[0].down = true
		w.start(rest[0].self.Name, l)
		w.want(fmt.Sprint("left, with a disk: ", disk), w.burst(l, 100, hourly), 70)
	}
}

func TestNode_IdleGatewaysSendNothing(t *testing.T) {
	t.Parallel()
	for _, size := range []int{1, 3, largeFleet} {
		w := newNetwork(t, size)
		w.pass(recovers, nil)
		idle := w.hosts
		if size > SmallFleet {
			_, _, idle = w.roles()
		}
		for _, h := range idle {
			h.sent = 0
		}
		w.pass(20*time.Second, nil)
		for _, h := range idle {
			w.want("messages", h.sent, 0)
			w.want("peers", h.Peers(), size-1)
		}
		w.load(1000, hourly)()
		w.pass(time.Second, w.load(1, hourly))
		w.want("admitted after the silence", len(w.admitted.hits), 100)
	}
}

func TestNode_SpreadsNotesToAllOthers(t *testing.T) {
	t.Parallel()
	for _, size := range []int{3, largeFleet} {
		w := newNetwork(t, size)
		if size > SmallFleet {
			faults["aggregator"](w, nil)
		}
		sender := w.hosts[size-1]
		sender.Spread([]byte("note"))
		w.pass(3*time.Second, nil)
		for _, h := range w.hosts {
			if got := slices.Equal(h.received, []string{"note"}); got != (h != sender && !h.down) {
				t.Errorf("%s of %d has received %q", h.self.Name, size, h.received)
			}
		}
	}
}

// measureTraffic returns the deliveries and bytes per second while each gateway gets ten requests a second.
func measureTraffic(w *network, users int) (deliveries, bytes float64) {
	w.deliveries, w.bytes = 0, 0
	w.pass(2*time.Second, func() {
		for range len(w.hosts) / 20 {
			w.request(w.hosts[w.rng.IntN(len(w.hosts))].l, fmt.Sprint(w.rng.IntN(users)), Spec{1e6, time.Minute}, Ask{N: 1})
		}
	})
	return float64(w.deliveries) / 2, float64(w.bytes) / 2
}

func TestAggregator_TrafficGrowsLinearly(t *testing.T) {
	t.Parallel()
	deliveries, bytes := measureTraffic(newNetwork(t, 20), 200)
	if d, b := measureTraffic(newNetwork(t, 100), 1000); d > 6*deliveries || b > 6*bytes {
		t.Errorf("five times the gateways cause %.1f times the deliveries and %.1f times the bytes", d/deliveries, b/bytes)
	}
}

func TestDecodeMessage_RejectsBadInput(t *testing.T) {
	t.Parallel()
	const from = `{"from":{"name":"gw-1"},`
	for _, text := range []string{``, `{}`, from + `"size":-1}`, from + `"entries":[{"n":-1}]}`, from + `"entries":[{"q":9000000000000000000}]}`} {
		if _, err := DecodeMessage([]byte(text)); err == nil {
			t.Errorf("accepted %s", text)
		}
	}
}

// BenchmarkSharedLimits counts in virtual time, so its figures do not depend on the machine.
func BenchmarkSharedLimits(b *testing.B) {
	for _, size := range []int{100, 300, 1000} {
		run := func(name string, measure func(*testing.B, *network)) {
			b.Run(fmt.Sprint(size, "/", name), func(b *testing.B) {
				for b.Loop() {
					measure(b, newNetwork(b, size))
				}
				b.ReportMetric(0, "ns/op")
			})
		}
		run("traffic", func(b *testing.B, w *network) {
			deliveries, bytes := measureTraffic(w, 10*size)
			b.ReportMetric(deliveries, "deliveries/s")
			b.ReportMetric(bytes, "bytes/s")
		})
		excess := func(name string, worst bool, fault func(*network, func())) {
			run(name, func(b *testing.B, w *network) {
				spec := Spec{10 * int64(size), time.Minute}
				b.ReportMetric(100*float64(measureExcess(w, spec, worst, fault))/float64(spec.Limit), "%excess")
			})
		}
		excess("healthy", false, func(*network, func()) {})
		excess("aggregator_lost", false, faults["aggregator"])
		excess("bus_lost", false, faults["bus"])
		excess("bus_lost_worst_case", true, faults["bus"])
	}
}
