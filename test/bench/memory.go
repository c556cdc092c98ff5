package main

import (
	"errors"
	"fmt"
	"time"

	"andon/internal/lib/words"
)

// memoryRow holds many live streams and measures how much resident memory each costs the proxy.
func memoryRow(b *bench) (*result, error) {
	n := min(pick(b, 3000, 3000, 1500), (int(b.files)-1000)/2)
	f, err := b.contenders("sim")
	if err != nil {
		return nil, err
	}
	r := &result{}
	each, idle := map[string]float64{}, map[string]float64{}
	for _, t := range f.proxies {
		warming, err := b.connect(t, smallLoad, http1, 4) // so that one-time allocations are done
		if err == nil {
			_, err = flood(warming, 100*time.Millisecond)
		}
		if err != nil {
			return nil, t.explain(err)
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
	r.detail = fmt.Sprintf("The growth of resident memory with %s streams, without the kernel's socket buffers.", words.Number(int64(n))) + r.detail
	r.add(figure{what: streamMemory, unit: size, of: each, peer: envoy, bound: 0.75})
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
		c, err = hold([]string{t.addr}, t.request(chatPath, streamBody("tokens=100000 interval=5s")), n)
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
		t.child.stop()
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
	_, err = drained(provider.addr)
	each := func(with, without uint64) float64 { return (float64(with) - float64(without)) / float64(n) }
	return resident, fmt.Sprintf(" After a garbage collection, Andon has %s of heap and %s of stack per stream.",
		size(each(live.Heap, idle.Heap)), size(each(live.Stacks, idle.Stacks))), err
}
