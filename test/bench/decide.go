package main

import (
	"errors"
	"fmt"
	"strings"
)

// decideRow runs the benchmarks of the decision core.
func decideRow(b *bench) (*result, error) {
	var all benchmarks
	// Compiling a correction for each id takes seconds, so only a full run has those cases.
	cases := pick(b, "(OneRule|ManyRules)(Hit|Miss)", "OneRuleHit", "OneRuleHit")
	read, err := b.around(readMemory, func() (err error) {
		all, err = b.benchmark("decide", "correction", "^BenchmarkDecide"+cases+"$", pick(b, "300000x", "100000x", "100000x"))
		return err
	})
	if err != nil {
		return nil, err
	}
	slowest, name := all.highest("median-ns/op")
	if slowest == 0 {
		return nil, errors.New("package correction has no benchmarks of Decide")
	}
	r := &result{detail: fmt.Sprintf("Also active: 100,000 blocked prefixes and 1,000 scoped corrections. The ids are in one correction or in one each, and the caller is listed or not; "+
		"the slowest case counts, here `%s`. Calls rotate over 4,096 requests, so that caches are cold. The target includes that nothing is allocated.", name)}
	f := r.add(figure{what: "`Decide` with 1 M blocked ids", unit: nanoseconds, of: beside(slowest, memoryRead, read), peer: memoryRead, bound: 4})
	allocs, _ := all.highest("allocs/op")
	f.require(allocs == 0, "%g allocations", allocs)
	return r, nil
}

// previewRow measures the preview over a full record of calls.
func previewRow(b *bench) (*result, error) {
	const requests = 1e6
	var all benchmarks
	read, err := b.around(readMemory, func() (err error) {
		all, err = b.benchmark("preview", "internal/gateway/record", "^BenchmarkPreviewMillion$"+pick(b, "", "/limit_per_user", ""), "1x")
		return err
	})
	if err != nil {
		return nil, err
	}
	slowest, name := all.highest("ns/op")
	if slowest == 0 {
		return nil, errors.New("package gateway/record has no benchmarks of the preview")
	}
	_, name, _ = strings.Cut(name, "/")
	r := &result{detail: fmt.Sprintf("The slowest of the kinds of correction in `BenchmarkPreviewMillion` counts, here %q.", strings.ReplaceAll(name, "_", " "))}
	const yardstick = memoryRead + " for each"
	r.add(figure{what: "preview over 1 M recorded requests", unit: nanoseconds, of: beside(slowest, yardstick, read*requests), peer: yardstick, bound: 15})
	return r, nil
}
