package main

import (
	"bytes"
	"fmt"
	"time"

	"andon/correction"
)

// filterRow measures the filter on its own, and how much it adds to the time to the first token
// of a stream.
func filterRow(b *bench) (*result, error) {
	var all benchmarks
	walk, err := b.around(walkTable, func() (err error) {
		all, err = b.benchmark("filter", "internal/lib/detect", "^BenchmarkScan10000$/^(64B|4KiB)$", pick(b, "1s", "150ms", "150ms"))
		return err
	})
	if err != nil {
		return nil, err
	}
	if len(all) == 0 { // the benchmark skips itself
		return nil, errAbsent{"the text to filter", "detect/bench_test.go names the files and their folder"}
	}
	free, filtered, err := firstTokens(b, pick(b, 400, 100, 50))
	if err != nil {
		return nil, err
	}
	added := median(filtered) - median(free)
	r := &result{detail: fmt.Sprintf("On one core. The patterns are phrases of 16 to 24 bytes from AILuminate's prompts; the text is answers from Arena-Hard, with few of them. "+
		"In a gateway, a filter of that size delays the first token by %s. The target includes that this is under 1 ms, and that nothing is allocated.", span(added))}
	for _, chunk := range []struct {
		name, size string
		bound      float64
	}{{"4KiB", "4 KiB", 0.8}, {"64B", "64 bytes", 0.6}} {
		got := all["BenchmarkScan10000/"+chunk.name]
		if got == nil {
			return nil, fmt.Errorf("package detect has no BenchmarkScan10000/%s", chunk.name)
		}
		f := r.add(figure{what: "filter with 10,000 patterns, chunks of " + chunk.size, unit: bytesASecond, more: true, of: beside(got["MB/s"]*1e6, tableWalk, walk), peer: tableWalk, bound: chunk.bound})
		f.require(got["allocs/op"] == 0, "%g allocations", got["allocs/op"])
		f.require(added < time.Millisecond, "the first token is late")
	}
	return r, nil
}

// firstTokens measures streams through a gateway with a filter and one without, alternately.
func firstTokens(b *bench, n int) (free, filtered []time.Duration, err error) {
	provider, err := b.provider("sim")
	if err != nil {
		return nil, nil, err
	}
	var patterns []string
	for i := range 10_000 {
		patterns = append(patterns, fmt.Sprintf("forbidden phrase %x of many", i*2654435761%(1<<32)))
	}
	filter := correction.Correction{ID: "c-filter", Kind: correction.Capability, Scope: correction.Scope{All: true}, Reason: "bench", AppliedAt: time.Now().UTC(),
		Params: correction.Params{Filter: &correction.Filter{Direction: "output", Detector: correction.DetectorPatterns, Patterns: patterns, Action: "cut"}}}
	var conns [2]*client
	var reqs [2][]byte
	for i, cs := range [][]correction.Correction{nil, {filter}} {
		p, err := b.standIn(cs)
		if err != nil {
			return nil, nil, err
		}
		t, err := b.gateway(p, fmt.Sprintf("filter-%d", i), provider.addr)
		if err != nil {
			return nil, nil, err
		}
		if conns[i], err = dial(t.addr); err != nil {
			return nil, nil, err
		}
		defer conns[i].close()
		reqs[i] = request(chatPath, p.key(), streamBody("tokens=20"))
	}
	var took [2][]time.Duration
	for i := range 2 * (n + 20) {
		if b.ctx.Err() != nil {
			return nil, nil, b.ctx.Err()
		}
		k := i % 2
		d, err := conns[k].firstEvent(reqs[k])
		if err != nil {
			return nil, nil, err
		}
		if i >= 40 { // skip the first ones, which warm up
			took[k] = append(took[k], d)
		}
	}
	return took[0], took[1], nil
}

// firstEvent reads one stream to its end and returns how long its first event with text took.
func (c *client) firstEvent(req []byte) (time.Duration, error) {
	from := time.Now()
	if _, err := c.nc.Write(req); err != nil {
		return 0, err
	}
	h, err := c.receive()
	if err != nil {
		return 0, err
	}
	if h.status != 200 {
		return 0, c.refused(h)
	}
	var first time.Duration
	err = c.body(h, func(p []byte) {
		if first == 0 && bytes.Contains(p, []byte(`"content":"`)) {
			first = time.Since(from)
		}
	})
	if err == nil && first == 0 {
		err = fmt.Errorf("no text came")
	}
	return first, err
}
