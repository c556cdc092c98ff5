package observe

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"andon/internal/domain/spend"
	"andon/order"
	"andon/signaltype"
)

// plane is a control plane that stores each batch once.
type plane struct {
	t *testing.T

	mu       sync.Mutex
	fault    func(asked int) (request, answer bool) // which of them get lost
	asked    int
	last     map[string]uint64 // by boot
	got      []observation
	gaps     []order.SignalGap
	complete time.Time
	final    bool
}

func newPlane(t *testing.T) *plane { return &plane{t: t, last: map[string]uint64{}} }

func (p *plane) away(away bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.fault = func(int) (bool, bool) { return away, false }
}

// readProgress returns how long ago the gateway's signals were complete, and whether it has sent its last batch.
func (p *plane) readProgress() (lag time.Duration, final bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Since(p.complete), p.final
}

func (p *plane) ask(_ context.Context, data []byte) ([]byte, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	noRequest, noAnswer := false, false
	if p.asked++; p.fault != nil {
		noRequest, noAnswer = p.fault(p.asked)
	}
	if noRequest {
		return nil, errors.New("no responders")
	}
	b, err := order.OpenSignals(data)
	if err != nil {
		p.t.Error(err)
		return nil, err
	}
	ago := func(ms int64) time.Time { return time.Now().Add(-time.Duration(ms) * time.Millisecond) }
	if b.Number > p.last[b.Boot] {
		p.last[b.Boot], p.gaps = b.Number, append(p.gaps, b.Gaps...)
		for _, s := range b.Signals {
			if ago(s.Age).Before(p.complete) {
				p.t.Errorf("%+v comes after the gateway was complete up to %s", s, p.complete)
			}
			p.got = append(p.got, observation{GatewaySignal: s, at: ago(s.Age)})
		}
	}
	p.complete, p.final = ago(*b.Complete), b.Final
	if noAnswer {
		return nil, context.DeadlineExceeded
	}
	return json.Marshal(order.SignalsStored{Boot: b.Boot, Number: b.Number})
}

func (p *plane) listSignals(kind string) []observation {
	synctest.Wait()
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(p.got), func(s observation) bool { return s.Type != kind })
}

// totals returns how many observations of a type were counted, how many of these without names, and how many were lost.
func (p *plane) totals(kind string) (counted, unnamed, lost int64) {
	for _, s := range p.listSignals(kind) {
		counted += s.Count
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, g := range p.gaps {
		if g.Type == kind {
			unnamed, lost = unnamed+g.Unnamed, lost+g.Lost
		}
	}
	return counted, unnamed, lost
}

func pseudonym(user string) string {
	if user == "" {
		return ""
	}
	return "~" + user
}

// start runs a collector. stop stops it in order.
func (p *plane) start(dir, boot string, change func(*Collector)) (c *Collector, stop func()) {
	c = New(Config{Gateway: "gw-1", Boot: boot, Dir: dir, Pseudonym: pseudonym})
	if change != nil {
		change(c)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { c.Collect(ctx) })
	running.Go(func() { c.Deliver(ctx, p.ask) })
	stop = func() { cancel(); running.Wait() }
	p.t.Cleanup(stop)
	return c, stop
}

func matches(c *Collector, users int) {
	for i := range users {
		c.AddFor(fmt.Sprint("u", i), order.GatewaySignal{Type: signaltype.FilterMatched, Source: "filter:c-1", Model: "m", Org: "acme", Data: map[string]string{"mode": "enforce"}})
	}
}

// TestEachObservationArrivesOnce loses requests and answers.
func TestEachObservationArrivesOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPlane(t)
		p.fault = func(n int) (bool, bool) { return n%3 == 1, n%3 == 2 }
		c, _ := p.start(t.TempDir(), "a", nil)
		for range 500 {
			matches(c, 3)
			c.Ended(&Call{Model: "m", Org: "acme", Key: "k-1", User: "u", Outcome: "served", Charge: spend.Charge{Input: 7, Dollars: 0.001}})
			c.Ended(&Call{Model: "m", Org: "andon-drill"})
			c.Add(order.GatewaySignal{Type: signaltype.FilterMatched, Org: "andon-eval"})
			time.Sleep(30 * time.Millisecond)
		}
		time.Sleep(time.Minute)
		if counted, _, lost := p.totals(signaltype.FilterMatched); counted != 1500 || lost != 0 || len(p.listSignals(signaltype.FilterMatched)) > 700 {
			t.Errorf("%d counted in %d signals, %d lost", counted, len(p.listSignals(signaltype.FilterMatched)), lost)
		}
		calls := p.listSignals(signaltype.TrafficCalls)
		if len(calls) != 2 {
			t.Fatalf("%+v", calls)
		}
		mergeSignal(&calls[0].GatewaySignal, &calls[1].GatewaySignal)
		if s := calls[0]; s.Count != 500 || s.User != "~u" || s.Amounts[signaltype.Tokens] != 3500*signaltype.Unit || s.Amounts[signaltype.Spend] != signaltype.Unit/2 {
			t.Errorf("%+v", s)
		}
	})
}

func TestASignalLeavesAtOnceAndSilenceIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPlane(t)
		c, stop := p.start(t.TempDir(), "a", nil)
		time.Sleep(time.Minute + 300*time.Millisecond)
		c.Add(order.GatewaySignal{Type: signaltype.FilterMatched, Org: strings.Repeat("\xff\x01", 1<<20)})
		got := p.listSignals(signaltype.FilterMatched) // This waits until the signal was sent.
		lag, _ := p.readProgress()
		if len(got) != 1 || lag > 2*maxQueueDelay {
			t.Errorf("%d signals, complete %s ago", len(got), lag)
		}
		time.Sleep(time.Minute)
		synctest.Wait()
		if lag, final := p.readProgress(); lag > batchInterval+2*maxQueueDelay || final {
			t.Errorf("complete %s ago", lag)
		}
		if stop(); !p.final {
			t.Error("it did not say that it has stopped")
		}
	})
}

// A trigger with a threshold needs the last of several signals, however they are spread.
func TestSignals_FollowingOnesDoNotWaitForABatch(t *testing.T) {
	for _, pause := range []time.Duration{time.Millisecond, 30 * time.Millisecond, 300 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			p := newPlane(t)
			c, _ := p.start(t.TempDir(), "a", nil)
			for range 39 {
				matches(c, 1)
				time.Sleep(pause)
			}
			matches(c, 1)
			time.Sleep(drainInterval)
			counted, _, _ := p.totals(signaltype.FilterMatched)
			if counted != 40 {
				t.Errorf("with pauses of %s, %d of 40 observations have arrived", pause, counted)
			}
		})
	}
}

func TestSignals_OrdinaryRequestsDoNotDelayTheFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPlane(t)
		c, _ := p.start(t.TempDir(), "a", nil)
		c.Ended(&Call{Model: "m", Org: "acme"})
		time.Sleep(time.Millisecond) // The worker is now in its pause.
		matches(c, 1)
		if len(p.listSignals(signaltype.FilterMatched)) != 1 {
			t.Error("the signal waits")
		}
	})
}

func TestSignals_FloodIsBatchedAndDelaysNoOtherKind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, dir := newPlane(t), t.TempDir()
		c, _ := p.start(dir, "a", nil)
		const observations, pause = 2020, 5 * time.Millisecond
		for range observations {
			matches(c, 1)
			time.Sleep(pause)
		}
		c.Add(order.GatewaySignal{Type: signaltype.SessionRunaway})
		time.Sleep(drainInterval)
		counted, _, _ := p.totals(signaltype.FilterMatched)
		if counted != observations || len(p.listSignals(signaltype.SessionRunaway)) != 1 {
			t.Errorf("%d observations have arrived, or the other signal waits", counted)
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.asked > burstBatches+5*10 {
			t.Errorf("%d batches in 10 seconds", p.asked)
		}
		files, _ := filepath.Glob(filepath.Join(dir, "*"+batchSuffix))
		if len(files) > 0 {
			t.Errorf("batches were written to disk: %v", files)
		}
	})
}

// TestAnOutageMovesNoSignal: what waited, also across a restart, arrives with its time, and not as a burst.
func TestAnOutageMovesNoSignal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, dir := newPlane(t), t.TempDir()
		p.away(true)
		var want []time.Time
		for _, boot := range []string{"a", "b"} {
			c, stop := p.start(dir, boot, nil)
			for range 6 {
				matches(c, 60)
				want = append(want, time.Now())
				time.Sleep(5 * time.Minute)
			}
			if boot == "a" {
				stop()
				time.Sleep(time.Hour)
			}
		}
		p.away(false)
		time.Sleep(maxBackoff + batchInterval)
		got := p.listSignals(signaltype.FilterMatched)
		if len(got) != 60*len(want) || len(p.gaps) > 0 {
			t.Fatalf("%d signals, gaps %+v", len(got), p.gaps)
		}
		for i, s := range got {
			if s.at.Sub(want[i/60]).Abs() > 5*time.Millisecond {
				t.Fatalf("signal %d was observed at %s, and is dated %s", i, want[i/60], s.at)
			}
		}
		if left, _ := filepath.Glob(filepath.Join(dir, "*"+batchSuffix)); len(left) > 0 {
			t.Errorf("left on disk: %v", left)
		}
	})
}

// TestAKilledGatewayReportsItsGap starts from a copy of the folder of a running gateway, with one file damaged.
func TestAKilledGatewayReportsItsGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old, dir, copied := newPlane(t), t.TempDir(), t.TempDir()
		old.away(true)
		c, _ := old.start(dir, "a", nil)
		for range 3 {
			matches(c, 200)
			time.Sleep(2*time.Second + time.Millisecond)
		}
		matches(c, 1) // too late
		synctest.Wait()
		if err := os.CopyFS(copied, os.DirFS(dir)); err != nil {
			t.Fatal(err)
		}
		files, _ := filepath.Glob(filepath.Join(copied, "*"+batchSuffix))
		var second order.SignalBatch
		data, err := os.ReadFile(files[1])
		if err := errors.Join(err, json.Unmarshal(data, &second), os.WriteFile(files[1], data[:10], 0o600)); err != nil {
			t.Fatal(err)
		}
		p := newPlane(t)
		p.start(copied, "b", nil)
		time.Sleep(batchInterval)
		counted, _, _ := p.totals(signaltype.FilterMatched)
		if int(counted) != 600-len(second.Signals) || len(p.gaps) != 2 || p.gaps[0].Cause != order.GapKilled || p.gaps[1].Cause != order.GapDamaged {
			t.Errorf("%d counted, gaps %+v", counted, p.gaps)
		}
	})
}

// TestCountedAndLostMakeWhatWasSent fills the disk's share, or the memory's if the disk takes nothing.
func TestCountedAndLostMakeWhatWasSent(t *testing.T) {
	for _, disk := range []string{"works", "fails"} {
		t.Run(disk, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p, dir := newPlane(t), filepath.Join(t.TempDir(), "signals")
				if disk == "fails" {
					if err := os.WriteFile(dir, nil, 0o600); err != nil {
						t.Fatal(err)
					}
				}
				p.away(true)
				const most = 64 << 10
				c, _ := p.start(dir, "a", func(c *Collector) { c.outbox.maxDisk, c.outbox.maxMemory = most, most })
				sent := int64(0)
				for range 200 {
					matches(c, 20)
					sent += 20
					time.Sleep(20 * time.Second)
				}
				if synctest.Wait(); c.outbox.disk+c.outbox.memory > most*3/2 {
					t.Errorf("%d bytes wait on disk and %d in memory", c.outbox.disk, c.outbox.memory)
				}
				p.away(false)
				time.Sleep(maxBackoff + 2*batchInterval)
				matches(c, 1)
				time.Sleep(2 * batchInterval)
				counted, unnamed, lost := p.totals(signaltype.FilterMatched)
				nameless, got := int64(0), p.listSignals(signaltype.FilterMatched)
				for _, s := range got {
					if s.User == "" {
						nameless += s.Count
					}
				}
				if counted+lost != sent+1 || lost == 0 || unnamed == 0 || unnamed != nameless || got[len(got)-1].User == "" {
					t.Errorf("of %d: %d counted, %d lost; %d unnamed, %d without a user", sent+1, counted, lost, unnamed, nameless)
				}
			})
		})
	}
}

// TestOverloadIsCounted adds more than the queues hold, and more users than a period has rows for.
func TestOverloadIsCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPlane(t)
		calls := func(c *Collector, from, to int) {
			for i := from; i < to; i++ {
				c.Ended(&Call{Model: "m", Key: "k-1", User: fmt.Sprint(i)})
			}
		}
		c, _ := p.start(t.TempDir(), "a", func(c *Collector) { calls(c, 0, callQueueSize+5); matches(c, observationQueueSize+7) })
		time.Sleep(batchInterval)
		calls(c, -100, 0)
		time.Sleep(trafficPeriod + batchInterval)
		if counted, unnamed, lost := p.totals(signaltype.TrafficCalls); counted != callQueueSize+100 || unnamed != 100 || lost != 5 {
			t.Errorf("calls: %d counted, %d unnamed, %d lost", counted, unnamed, lost)
		}
		if counted, _, lost := p.totals(signaltype.FilterMatched); counted != observationQueueSize || lost != 7 {
			t.Errorf("matches: %d counted, %d lost", counted, lost)
		}
	})
}

func TestRunawaySessions(t *testing.T) {
	for name, c := range map[string]struct {
		session func(i int) Session
		want    []string
	}{
		"by its id":              {func(int) Session { return Session{ID: "s", Conversation: 1, Begins: true} }, []string{"501", "1002", "2001"}},
		"by its first message":   {func(i int) Session { return Session{Conversation: 1, Begins: i == 0} }, []string{"501", "1002", "2001"}},
		"a chain of responses":   {func(i int) Session { return Session{Continues: fmt.Sprint(i), Answer: fmt.Sprint(i + 1)} }, []string{"501", "1002", "2001"}},
		"the same task each day": {func(i int) Session { return Session{Conversation: 1, Begins: i%100 == 0} }, nil},
		"many sessions":          {func(i int) Session { return Session{ID: fmt.Sprint(i % 10)} }, nil},
	} {
		var table sessions
		var got []string
		for i := range 1000 {
			if s, ok := table.countRequest(&Call{Org: "acme", ToolCalls: 3, Session: c.session(i)}); ok {
				got = append(got, s.Data["tool_calls"])
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: signals at %v, want %v", name, got, c.want)
		}
	}
}

func TestUnusualHours(t *testing.T) {
	type hours struct {
		n                int
		requests, tokens int64
	}
	for name, c := range map[string]struct {
		use  []hours
		want int // signals
	}{
		"ten times":               {[]hours{{30, 100, 0}, {1, 1000, 0}}, 1},
		"nine times":              {[]hours{{30, 200, 0}, {1, 1800, 0}}, 0},
		"below the floor":         {[]hours{{30, 1, 10}, {1, 999, 999_999}}, 0},
		"tokens":                  {[]hours{{30, 1, 10}, {1, 1, 1_000_000}}, 1},
		"in its first day":        {[]hours{{23, 1, 0}, {1, 5000, 0}}, 0},
		"as six days ago":         {[]hours{{1, 5000, 0}, {6 * 24, 10, 0}, {1, 5000, 0}}, 0},
		"as nine days ago":        {[]hours{{1, 5000, 0}, {9 * 24, 10, 0}, {1, 5000, 0}}, 1},
		"each hour for one day":   {[]hours{{30, 10, 0}, {72, 5000, 0}}, 24},
		"back after a long pause": {[]hours{{30, 10, 0}, {8 * 24, 0, 0}, {1, 5000, 0}}, 0},
	} {
		now, dir, got := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC), t.TempDir(), 0
		var table *baselines
		for _, h := range c.use {
			table = new(baselines) // as after a restart
			table.loadFile(Config{Dir: dir}, now)
			for range h.n {
				for _, part := range []int64{h.requests, 0} {
					if h.requests > 0 {
						got += len(table.countTraffic(&order.GatewaySignal{Key: "k-1", User: "u-1", Count: part, Amounts: map[string]int64{signaltype.Tokens: min(part, 1) * h.tokens * signaltype.Unit}}, now))
					}
				}
				now = now.Add(time.Hour)
			}
			table.saveAndWait()
		}
		if got != c.want {
			t.Errorf("%s: %d signals, want %d", name, got, c.want)
		}
	}
}

// BenchmarkEnded measures what a call costs in the queue and in the worker together.
func BenchmarkEnded(b *testing.B) {
	c := New(Config{Dir: b.TempDir(), Pseudonym: pseudonym})
	call := Call{Model: "sim-large", Org: "acme", Key: "k-1", User: "u-1", Outcome: "served", Charge: spend.Charge{Input: 30}}
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		if c.Ended(&call); i%1024 == 0 {
			c.worker.drainQueues()
		}
	}
}
