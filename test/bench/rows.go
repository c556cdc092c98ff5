package main

import (
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"andon/internal/lib/slicesx"
)

// row is one measurement, which -only can name.
type row struct {
	name        string
	run         func(*bench) (*result, error)
	full, quick int    // seconds that are planned for it
	needs       string // the package that it runs as a program or, except for programPackage, as a test binary
	compared    bool   // whether -against measures it by default
}

const programPackage = "cmd/andon"

var rows = []row{
	{name: "small", run: smallRow, full: 6, quick: 2, compared: true},
	{name: "throughput", run: throughputRow, full: 30, quick: 5, compared: true},
	{name: "streams", run: streamsRow, full: 26, quick: 4, compared: true},
	{name: "large", run: largeRow, full: 6, quick: 2, compared: true},
	{name: "memory", run: memoryRow, full: 14, quick: 4, compared: true},
	{name: "stop", run: stopRow, full: 12, quick: 3, compared: true},
	{name: "stop10k", run: stop10kRow, full: 36, quick: 5, compared: true},
	{name: "block", run: blockRow, full: 8, quick: 3, compared: true},
	{name: "command", run: commandRow, full: 6, quick: 2, compared: true},
	{name: "list", run: listRow, full: 32, quick: 3, compared: true},
	{name: "decide", run: decideRow, full: 16, quick: 3, needs: "correction", compared: true},
	{name: "filter", run: filterRow, full: 5, quick: 2, needs: "internal/lib/detect", compared: true},
	{name: "preview", run: previewRow, full: 12, quick: 5, needs: "internal/gateway/record"},
	{name: "trigger", run: triggerRow, full: 11, quick: 3},
	{name: "startup", run: startupRow, full: 40, quick: 4, needs: programPackage},
	{name: "pages", run: pagesRow, full: 18, quick: 4, needs: programPackage},
	{name: "verify", run: verifyRow, full: 14, quick: 2, needs: programPackage},
}

func names(rs []row) string {
	ns := slicesx.Map(rs, func(r row) string { return r.name })
	return strings.Join(ns, ", ")
}

// comparedRows returns the rows that -against measures by default.
func comparedRows() []row {
	return slices.DeleteFunc(slices.Clone(rows), func(r row) bool { return !r.compared })
}

// choose returns the rows that the options ask for.
func (o *options) choose() ([]row, error) {
	var chosen []row
	switch {
	case o.only == "" && o.against != "":
		return comparedRows(), nil
	case o.only == "":
		chosen = slices.Clone(rows)
	default:
		for n := range strings.SplitSeq(o.only, ",") {
			n = strings.TrimSpace(n)
			if n == peersRow.name && o.peers {
				continue
			}
			i := slices.IndexFunc(rows, func(r row) bool { return r.name == n })
			if i < 0 {
				return nil, fmt.Errorf("there is no row %q; there are %s, and with -peers (PEERS=1) also %s", n, names(rows), peersRow.name)
			}
			chosen = append(chosen, rows[i])
		}
	}
	if o.peers {
		chosen = append(chosen, peersRow)
	}
	return chosen, nil
}

// pick returns the size of a measurement: in a full run, in a quick one, or in one turn of a
// comparison of two builds.
func pick[T any](b *bench, full, quick, turn T) T {
	switch {
	case b.against != "":
		return turn
	case b.quick:
		return quick
	}
	return full
}

// planned returns how long a row should take; 0 in a comparison of two builds.
func (b *bench) planned(r row) time.Duration {
	return time.Duration(pick(b, r.full, r.quick, 0)) * time.Second
}

// upTo yields the numbers of n rounds. On a slow machine it yields fewer, so that the row ends when it
// is due, but at least a third. Without a due time, as in a comparison, it yields all.
func (b *bench) upTo(n int) iter.Seq[int] {
	return func(yield func(int) bool) {
		began := time.Now()
		for i := range n {
			if !b.due.IsZero() && 3*i >= n && time.Since(began)/time.Duration(i) > time.Until(b.due) {
				return
			}
			if !yield(i) {
				return
			}
		}
	}
}
