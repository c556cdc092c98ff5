package main

import (
	"errors"
	"fmt"
	"time"

	"andon/internal/lib/words"
)

// memoryRow holds many live streams and measures how much resident memory each costs the proxy.
func memoryRow(b *bench) (*result, error) {
	n := min(pick(b, 5000, 1500, 2000), (int(b.files)-1000)/2)
	f, err := b.contenders("sim")
	if err != nil {
		return nil, err
	}
	r := &result{}
	each, idle := map[string]float64{}, map[string]float64{}
	for _, t := range f.targets[1:] {
		// Make a few hundred calls first, so that one-time allocations are done.
		if _, err := oneByOne(t.addr, t.request(smallBody()), 300); err != nil {
			return nil, fmt.Errorf("%s: %w", t.name, err)
		}
		if idle[t.name] = float64(groupResident(t.child.pid())); idle[t.name] == 0 {
			return nil, errors.New("the resident memory of a process is not known on this system")
		}
		full, parts, err := holdStreams(b, t, f.provider, n)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", t.name, err)
		}
		each[t.name] = (full - idle[t.name]) / float64(n)
		r.detail += parts
		b.tick()
	}
	r.detail = fmt.Sprintf("Growth of resident memory with %s streams, without the kernel's socket buffers; 1 KB is 1,000 bytes.", words.Number(int64(n))) + r.detail
	r.add(figure{what: "memory of a live stream", unit: size, of: each, peer: nginx, bound: 1.5})
	return r, nil
}

// holdStreams returns a proxy's resident memory with n live streams, and for Andon a sentence about
// what it consists of. It stops the proxy.
func holdStreams(b *bench, t, provider *target, n int) (resident float64, parts string, err error) {
	var idle, live memory
	if t.name == andon {
		if err := t.child.ask(question{Do: "memory"}, &idle); err != nil {
			return 0, "", err
		}
	}
	var c *crowd
	err = b.profiled("memory", func() (err error) {
		c, err = hold([]string{t.addr}, t.request(streamBody("tokens=100000 interval=5s")), n)
		return err
	}, t.child)
	if err != nil {
		return 0, "", err
	}
	defer c.close()
	time.Sleep(pick(b, time.Second, 100*time.Millisecond, 200*time.Millisecond))
	resident = float64(groupResident(t.child.pid()))
	if err := c.expectEnd(); err != nil {
		return 0, "", err
	}
	if t.name != andon {
		c.close()
		t.child.stop() // the bare proxy would not notice that its clients have left until their next event
		_, err = drained(provider.addr)
		return resident, "", err
	}
	if err = t.child.ask(question{Do: "memory"}, &live); err == nil && b.profile != "" {
		err = t.child.ask(question{Do: "heap", File: b.profilePart("memory-heap")}, new(bool))
	}
	if err != nil {
		return 0, "", err
	}
	c.close()
	left := time.Now()
	gone, err := drained(provider.addr)
	each := func(with, without uint64) float64 { return (float64(with) - float64(without)) / float64(n) }
	return resident, fmt.Sprintf(" After a collection, a stream of Andon has %s of heap, %s of stack and %.1f goroutines. When all clients have left, the provider's side is closed within %s.",
		size(each(live.Heap, idle.Heap)), size(each(live.Stacks, idle.Stacks)), float64(live.Count-idle.Count)/float64(n), span(gone.Sub(left))), err
}
