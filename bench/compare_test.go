package main

import (
	"context"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// singleReports splits a report of all rows into reports of one row each, as single runs print
// them.
func singleReports(t *testing.T, path string) map[string]string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	parts := strings.Split(string(data), "\n## ")
	summary := strings.Split(parts[0][strings.Index(parts[0], "| what"):], "\n")
	single := map[string]string{}
	for i, r := range rows {
		if !strings.HasPrefix(summary[2+i], "|") {
			break // the report is older than the last rows
		}
		single[r.name] = strings.Join([]string{summary[0], summary[1], summary[2+i], "", "## " + parts[2+i]}, "\n")
	}
	return single
}

func read1(t *testing.T, text string) *printed {
	t.Helper()
	p, err := readReport(text)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestFiguresOfAnOldReport(t *testing.T) {
	want := map[string][]float64{
		"decide": {751, 693, 1406, 0}, "small": {0.061}, "throughput": {22161, 39.3}, "streams": {4978, 143, 0.075, 0.191}, "large": {1.64},
		"stop": {11.1, 15.6, 19.5, 5000}, "stop10k": {152, 181, 184, 50000}, "block": {3.78, 9.97, 7.40}, "filter": {198, 130, 0.030}, "preview": {721},
		"list": {8.10, 1.80, 11.2}, "memory": {39.6}, "command": {1.03, 3.24}, "startup": {6.04}, "pages": {11.7}, "verify": {8.77},
	}
	for row, text := range singleReports(t, "testdata/4d5ee7b.md") {
		p := read1(t, text)
		var got []float64
		for _, f := range figures[row] {
			n, err := p.find(&f)
			if err != nil {
				t.Errorf("%s, %s: %v", row, f.name, err)
			}
			got = append(got, n.value)
		}
		if !slices.Equal(got, want[row]) {
			t.Errorf("%s: %v, want %v", row, got, want[row])
		}
	}
}

// TestFiguresOfTheCurrentReport finds labels that were changed in a row but not in figures.
// Such a change would break all comparisons.
func TestFiguresOfTheCurrentReport(t *testing.T) {
	for row, text := range singleReports(t, "../docs/benchmarks.md") {
		if len(figures[row]) == 0 {
			t.Errorf("%s has no figures to compare", row)
		}
		p, err := readReport(text)
		if err != nil {
			continue // it was not measured
		}
		for _, f := range figures[row] {
			if _, err := p.find(&f); err != nil {
				t.Errorf("%s, %s: %v", row, f.name, err)
			}
		}
	}
}

func TestReportWithoutFigures(t *testing.T) {
	const head = "| what | target | measured | ratio | verdict |\n|---|---|---|---|---|\n"
	for text, want := range map[string]string{
		"":                              "no report",
		"usage of bench:\n  -only rows": "no report",
		head:                            "no report",
		head + "| stop10k |  |  |  | not measured |\n\n## Stop10k\n\nNot measured: open streams: i/o timeout\nand more": "not measured: open streams: i/o timeout",
	} {
		if p, err := readReport(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %+v, %v; want %q", text, p, err, want)
		}
	}
}

func TestColumnsMayMove(t *testing.T) {
	p := read1(t, "| what | target | measured |\n|---|---|---|\n| small | | +1 ms |\n\n|  | p99 | added to direct | p50 |\n|---|---|---|---|\n| nginx | 1 ms | 2 ms | 3 ms |\n| andon | 4 ms | 1,005.50 ms | 6 ms |\n")
	n, err := p.find(&figures["small"][0])
	if err != nil || n.value != 1005.5 || math.Abs(n.step-0.01) > 1e-9 {
		t.Errorf("%+v, %v", n, err)
	}
	for _, f := range []figure{{line: []string{andon}, column: "gone", cell: "#"}, {line: []string{"gone"}, column: "p50", cell: "#"}, {line: []string{andon}, column: "p50", cell: "# µs"}} {
		if n, err := p.find(&f); err == nil {
			t.Errorf("%+v: found %+v", f, n)
		}
	}
}

func TestJudgeSpread(t *testing.T) {
	whole := func(vs ...float64) (ns []number) {
		for _, v := range vs {
			ns = append(ns, number{value: v})
		}
		return ns
	}
	rounded := func(vs ...float64) (ns []number) {
		for _, v := range vs {
			ns = append(ns, number{v, 0.001})
		}
		return ns
	}
	for _, c := range []struct {
		old, this []number
		more      bool
		want      string
	}{
		{whole(100, 110), whole(105), false, within},
		{whole(110, 100), whole(100), false, within},
		{whole(100, 110), whole(111), false, worseThan},
		{whole(100, 110), whole(99), false, better},
		{whole(100, 110), whole(111), true, better},
		{whole(100, 110), whole(99), true, worseThan},
		{whole(0, 0), whole(0), false, within},
		{whole(0, 0), whole(1), false, worseThan},                 // allocations
		{whole(50000, 50000), whole(49999), true, worseThan},      // typed ends
		{whole(100, 110, 105), whole(200, 109), false, worseThan}, // the mean of the two in the middle
		{whole(100, 110, 105, 104), whole(200, 109, 108), false, within},
		{rounded(0.061, 0.061), rounded(0.062), false, within},
		{rounded(0.061, 0.061), rounded(0.063), false, worseThan},
		{rounded(0.061, 0.061), rounded(0.060), true, within},
	} {
		if got := judgeSpread(c.old, c.this, c.more); got != c.want {
			t.Errorf("old %v, this build %v, more is better %t: %s, want %s", c.old, c.this, c.more, got, c.want)
		}
	}
}

// TestChanceOfWorse checks how often equal builds differ by chance, as the report says.
func TestChanceOfWorse(t *testing.T) {
	for old, once := range map[int]float64{2: 3, 3: 5, 4: 7, 5: 12} {
		r := rand.New(rand.NewPCG(1, 2))
		draw := func(n int) (ns []number) {
			for range n {
				ns = append(ns, number{value: 100 + r.NormFloat64()})
			}
			return ns
		}
		const tries = 20_000
		count := 0
		for range tries {
			if judgeSpread(draw(old), draw(old-1), false) == worseThan {
				count++
			}
		}
		if got := tries / float64(count); math.Abs(got-once) > 0.5 {
			t.Errorf("%d old runs: once in %.1f times, the report says %g", old, got, once)
		}
	}
}

// script returns a build whose program is a shell script.
func script(t *testing.T, name, text string) *build {
	t.Helper()
	path := filepath.Join(t.TempDir(), "bench")
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+text), 0o700); err != nil {
		t.Fatal(err)
	}
	return &build{name: name, program: path, dir: t.TempDir(), old: name != "this build"}
}

func TestComparisonReport(t *testing.T) {
	reports := singleReports(t, "testdata/4d5ee7b.md")
	prints := func(text string) string { return "cat <<'END'\n" + text + "\nEND\n" }
	small := reports["small"]
	for name, c := range map[string]struct {
		old, this string
		want      []string
		fails     bool
	}{
		"same": {prints(small), prints(small), []string{"| small | 2 old, 1 new | added time, p50, ms | 0.061 | 0.061 | 1.00 | 1.00–1.00 | within |"}, false},
		"slower": {prints(small), prints(strings.ReplaceAll(small, "0.061 ms", "0.122 ms")),
			[]string{"| 0.061 | 0.122 | 2.00 | 1.00–1.00 | **worse** |", "`make bench AGAINST=0ld ONLY=small`"}, false},
		"other title": {prints(small), prints(strings.Replace(small, "one connection", "two connections", 1)),
			[]string{"| small | 1 old, 1 new |", "not comparable: the row measures something else: added time of a small plain call, two connections, p50; before: added"}, false},
		"other label":      {prints(small), prints(strings.ReplaceAll(small, "added to direct", "more")), []string{`not comparable: this build's report: no table has a column "added to direct"`}, false},
		"no such row":      {"echo 'bench: there is no row \"small\"; there are others' >&2; exit 1", prints(small), []string{`not comparable: 0ld: there is no row "small"; there are others`}, false},
		"this build fails": {prints(small), "echo 'bench: no port' >&2; exit 1", []string{"not measured: this build: no port"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			b := &bench{ctx: t.Context(), dir: t.TempDir()}
			old, this := script(t, "0ld", c.old), script(t, "this build", c.this)
			row := &comparison{row: "small"}
			b.measureWith(row, old)
			b.measureBoth(row, this, old)
			got := b.comparisonReport([]*comparison{row}, old, time.Second)
			for _, want := range c.want {
				if !strings.Contains(got, want) {
					t.Errorf("no %q in\n%s", want, got)
				}
			}
			if (row.failed != nil) != c.fails {
				t.Errorf("failed: %v", row.failed)
			}
		})
	}
}

func TestFigureOfZero(t *testing.T) {
	p := read1(t, singleReports(t, "testdata/4d5ee7b.md")["decide"])
	cells, _ := compareFigure(&figures["decide"][3], []*printed{p, p}, []*printed{p})
	if want := []string{"0", "0", "–", "–", within}; !slices.Equal(cells, want) {
		t.Errorf("%q, want %q", cells, want)
	}
}

// TestInterruptEndsWhatRuns checks that interrupting the benchmark also ends the processes that
// a program has started.
func TestInterruptEndsWhatRuns(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	b := &bench{ctx: ctx, dir: t.TempDir()}
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	r.SetReadDeadline(time.Now().Add(patience))
	done := make(chan error)
	go func() {
		defer w.Close()
		done <- b.program(ctx, ".", w, w, "sh", "-c", "sleep 300 & echo started; wait")
	}()
	if _, err := r.Read(make([]byte, 100)); err != nil {
		t.Fatal(err)
	}
	interrupt()
	if err := <-done; err == nil {
		t.Error("no error")
	}
	if _, err := io.ReadAll(r); err != nil { // returns when no process has the pipe open
		t.Error("something still runs:", err)
	}
}

func TestCommitThatCannotBeBuilt(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("git is not installed")
	}
	t.Chdir(t.TempDir())
	b := &bench{ctx: t.Context(), dir: t.TempDir()}
	fails := func(commit, want string) {
		t.Helper()
		if _, err := b.buildOld(commit); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", commit, err, want)
		}
	}
	fails("HEAD", "not a git repository")
	for _, args := range [][]string{{"init", "-q"}, {"-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "-q", "--allow-empty", "-m", "empty"}} {
		if out, err := exec.Command("git", args...).CombinedOutput(); err != nil {
			t.Fatalf("git %v: %v: %s", args, err, out)
		}
	}
	fails("HEAD", "has no benchmarks")
	fails("4d5ee7b", `no commit "4d5ee7b"`)
	fails("--all", `no commit "--all"`)
}
