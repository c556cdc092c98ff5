package main

import (
	"fmt"
	"strings"
	"sync"
	"time"
)

const chatPath = "/v1/chat/completions"

func smallBody() string {
	return `{"model":"sim-large","messages":[{"role":"system","content":"You are a helpful assistant."},{"role":"user","content":"Hello there, how are you?"}],"user":"user-bench"}`
}

// largeBody returns a conversation of about 220 KB, with escapes as in real text.
func largeBody() string {
	var s strings.Builder
	s.WriteString(`{"model":"sim-large","messages":[{"role":"system","content":"You are a helpful assistant."}`)
	words := `The harbour was quiet in the early light.\nShe said: \"We leave at eight\", and the boats lay still – nobody answered. `
	for i := 0; s.Len() < 220_000-1200; i++ {
		role := "user"
		if i%2 == 1 {
			role = "assistant"
		}
		fmt.Fprintf(&s, `,{"role":%q,"content":"%d %s"}`, role, i, strings.Repeat(words, 8))
	}
	s.WriteString(`,{"role":"user","content":"And then?"}],"user":"user-bench"}`)
	return s.String()
}

// oneByOne sends calls over one connection, one after the other, and returns how long each
// took.
func oneByOne(addr string, req []byte, n int) ([]time.Duration, error) {
	c, err := dial(addr)
	if err != nil {
		return nil, err
	}
	defer c.close()
	c.nc.SetDeadline(time.Now().Add(patience))
	for range min(20, n/4) { // warm up the proxy's connections and caches
		if err := c.call(req); err != nil {
			return nil, err
		}
	}
	took := make([]time.Duration, n)
	for i := range took {
		from := time.Now()
		if err := c.call(req); err != nil {
			return nil, err
		}
		took[i] = time.Since(from)
	}
	return took, nil
}

// latency returns the p50 of each round of calls over one connection, in nanoseconds.
func (b *bench) latency(profile string, f *field, body string, rounds, calls int) (samples, error) {
	s := samples{}
	return s, b.rounds(profile, rounds, f.targets, func(t *target) error {
		took, err := oneByOne(t.addr, t.request(body), calls)
		s.add(t.name, float64(median(took)))
		return err
	})
}

func smallRow(b *bench) (*result, error) {
	f, err := b.contenders("sim")
	if err != nil {
		return nil, err
	}
	took, err := b.latency("small", f, smallBody(), pick(b, 30, 6, 10), pick(b, 300, 150, 200))
	if err != nil {
		return nil, err
	}
	r := &result{detail: fmt.Sprintf("Calls over one connection, one after the other, less the %s of a direct call to the simulated provider.", nanoseconds(median(took[direct])))}
	r.add(figure{what: "added time of a small call, p50", unit: nanoseconds, of: took.added().medians(), peer: nginx, bound: 1.4})
	return r, nil
}

func largeRow(b *bench) (*result, error) {
	f, err := b.contenders("sim")
	if err != nil {
		return nil, err
	}
	took, err := b.latency("large", f, largeBody(), pick(b, 12, 2, 2), pick(b, 50, 20, 50))
	if err != nil {
		return nil, err
	}
	r := &result{detail: "The whole time of a call with a long conversation, over one connection. Most of it is the simulated provider, which parses the body."}
	r.add(figure{what: "a call with a 220 KB body, p50", unit: nanoseconds, of: took.medians(), peer: haproxy, bound: 1.1})
	return r, nil
}

// flood sends calls over several connections for some time, as fast as they are answered, and
// returns how many were answered per second.
func flood(addr string, conns int, lasting time.Duration, one func(*client) error) (rate float64, count int, err error) {
	cs := make([]*client, conns)
	for i := range cs {
		c, err := dial(addr)
		if err != nil {
			return 0, 0, err
		}
		defer c.close()
		c.nc.SetDeadline(time.Now().Add(lasting + 2*patience))
		if err := one(c); err != nil { // warms up
			return 0, 0, err
		}
		cs[i] = c
	}
	var wg sync.WaitGroup
	counts, errs := make([]int, conns), make([]error, conns)
	from := time.Now()
	until := from.Add(lasting)
	for i, c := range cs {
		wg.Go(func() {
			for n := 0; ; n++ {
				if now := time.Now(); now.After(until) {
					counts[i] = n
					return
				}
				if errs[i] = one(c); errs[i] != nil {
					return
				}
			}
		})
	}
	wg.Wait()
	took := time.Since(from)
	for i := range cs {
		if errs[i] != nil {
			return 0, 0, errs[i]
		}
		count += counts[i]
	}
	return float64(count) / took.Seconds(), count, nil
}

// workload returns the function that makes one call to a target.
type workload func(*target) func(*client) error

func smallCalls(t *target) func(*client) error {
	req := t.request(smallBody())
	return func(c *client) error { return c.call(req) }
}

// rates floods each target in turns. It returns their calls a second, and the nanoseconds of their
// processor time for a call. The latter is taken over all rounds, since the kernel counts in ticks.
func (b *bench) rates(profile string, ts []*target, rounds, conns int, lasting time.Duration, w workload) (rate, cost map[string]float64, err error) {
	rates, calls, before := samples{}, map[string]int{}, map[string]time.Duration{}
	for _, t := range ts {
		before[t.name] = t.spent()
	}
	err = b.rounds(profile, rounds, ts, func(t *target) error {
		rate, n, err := flood(t.addr, conns, lasting, w(t))
		rates.add(t.name, rate)
		calls[t.name] += n + conns // flood warms up each connection with a call
		return err
	})
	cost = map[string]float64{}
	for _, t := range ts {
		if t.name != direct {
			cost[t.name] = float64(t.spent()-before[t.name]) / float64(calls[t.name])
		}
	}
	return rates.medians(), cost, err
}

const callConns = 32

func throughputRow(b *bench) (*result, error) {
	r := &result{detail: fmt.Sprintf("Small calls over %d connections, to the simulated provider and to one that only writes a fixed answer.", callConns)}
	for _, p := range []struct {
		role, name string
		bound      float64
	}{{"sim", "simulated provider", 0.82}, {"provider", "fixed answer", 0.75}} {
		f, err := b.contenders(p.role)
		if err != nil {
			return nil, err
		}
		rate, cost, err := b.rates("throughput-"+p.role, b.loaded(f), pick(b, 7, 3, 3), callConns, pick[time.Duration](b, 300, 100, 200)*time.Millisecond, smallCalls)
		if err != nil {
			return nil, err
		}
		r.add(figure{what: "calls a second, " + p.name, unit: digits, more: true, of: rate, peer: nginx, bound: p.bound})
		r.add(figure{what: "processor time for a call, " + p.name, unit: nanoseconds, of: cost})
		b.clean()
	}
	return r, nil
}
