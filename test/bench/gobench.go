package main

import (
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
)

// benchmarks holds the figures of Go benchmarks by name and unit.
type benchmarks map[string]map[string]float64

// benchmark runs Go benchmarks of a package. The test binary of either build runs in the folder of
// this build's package, so that both find the same input files.
func (b *bench) benchmark(row, pkg, pattern, lasting string) (benchmarks, error) {
	args := []string{"-test.run", "^$", "-test.bench", pattern, "-test.benchtime", lasting, "-test.timeout", longestRow.String()}
	if b.profile != "" {
		args = append(args, "-test.cpuprofile", b.profilePart(row))
	}
	out, err := b.output(filepath.Join(b.with.source, b.with.packageDir(pkg)), b.with.programs[pkg], args...)
	if err != nil {
		return nil, fmt.Errorf("run benchmarks of %s: %w: %s", pkg, err, out)
	}
	return readBenchmarks(out)
}

// readBenchmarks parses the output of a test binary.
func readBenchmarks(out string) (benchmarks, error) {
	all := benchmarks{}
	for line := range strings.Lines(out) {
		f := strings.Fields(line)
		if len(f) < 4 || !strings.HasPrefix(f[0], "Benchmark") || !strings.Contains(line, "ns/op") {
			continue
		}
		name := f[0]
		if i := strings.LastIndexByte(name, '-'); i > 0 {
			name = name[:i]
		}
		all[name] = map[string]float64{}
		for i := 2; i+1 < len(f); i += 2 {
			v, err := strconv.ParseFloat(f[i], 64)
			if err != nil {
				return nil, fmt.Errorf("read benchmark %q: %w", line, err)
			}
			all[name][f[i+1]] = v
		}
	}
	return all, nil
}

// highest returns the highest figure of a unit, and the name of its benchmark.
func (all benchmarks) highest(unit string) (value float64, name string) {
	for n, figures := range all {
		if name == "" || figures[unit] > value {
			value, name = figures[unit], n
		}
	}
	return value, name
}
