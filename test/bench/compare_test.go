//go:build slow

package main

import (
	"context"
	"errors"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"
)

// series returns n values that rise by one from first on.
func series(first float64, n int) (vs []float64) {
	for i := range n {
		vs = append(vs, first+float64(i))
	}
	return vs
}

// TestChanceOfRanks compares the formula with a count of all orders of 6 and 6 values.
func TestChanceOfRanks(t *testing.T) {
	const n = 6
	type split struct {
		as, bs []float64
		apart  float64
	}
	var all []split
	for mask := range 1 << (2 * n) {
		var s split
		wins := 0
		for v := range 2 * n {
			if mask>>v&1 == 1 {
				s.as, wins = append(s.as, float64(v)), wins+len(s.bs)
			} else {
				s.bs = append(s.bs, float64(v))
			}
		}
		if s.apart = math.Abs(float64(wins - n*n/2)); len(s.as) == n {
			all = append(all, s)
		}
	}
	for _, s := range all {
		count := 0.0
		for _, other := range all {
			if other.apart >= s.apart {
				count++
			}
		}
		if got, want := chanceOfRanks(s.as, s.bs), count/float64(len(all)); math.Abs(got-want) > 1e-12 {
			t.Fatalf("%v and %v: %g, want %g", s.as, s.bs, got, want)
		}
	}
}

func TestJudgeDifference(t *testing.T) {
	const n = fewestPasses
	for name, c := range map[string]struct {
		was, is []float64
		more    bool
		want    string
		suspect bool
	}{
		"the same runs":     {series(100, n), series(100, n), false, within, false},
		"slower":            {series(100, n), series(110, n), false, worseThan, true},
		"faster":            {series(110, n), series(100, n), false, better, false},
		"more calls":        {series(100, n), series(110, n), true, better, false},
		"fewer calls":       {series(110, n), series(100, n), true, worseThan, true},
		"negligibly slower": {series(1000, n), series(1010, n), false, within, false},
		"too few runs":      {series(100, n-1), series(200, n-1), false, within, true},
		"maybe slower":      {series(100, n), series(104, n), false, within, true},
		"one slow run":      {series(100, n), append(series(100, n-1), 900), false, within, false},
		"always zero":       {make([]float64, n), make([]float64, n), false, within, false},
	} {
		if got, suspect := judgeDifference(c.was, c.is, c.more); got != c.want || suspect != c.suspect {
			t.Errorf("%s: %s, suspect %t; want %s, %t", name, got, suspect, c.want, c.suspect)
		}
	}
}

// TestEqualBuildsRarelyDiffer checks the rate that the report states, with noise that is large and skewed.
func TestEqualBuildsRarelyDiffer(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, n := range []int{fewestPasses, mostPasses} {
		draw := func() []float64 {
			vs := make([]float64, n)
			for i := range vs {
				vs[i] = math.Exp(r.NormFloat64())
			}
			return vs
		}
		const tries = 16_000
		count := 0
		for range tries {
			if verdict, _ := judgeDifference(draw(), draw(), false); verdict != within {
				count++
			}
		}
		if count == 0 || count > 3*tries/rarely/2 {
			t.Errorf("%d runs: %d of %d comparisons differ; the report says one in %d", n, count, tries, rarely)
		}
	}
}

// A comparison of one row must have enough runs to find a slowdown of 1.4 times in noise like that of the row "stop".
func TestNoisySlowdownIsFound(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	draw := func(typical float64) []float64 {
		runs := make([]float64, mostPasses)
		for i := range runs {
			runs[i] = typical * math.Exp(0.3*random.NormFloat64())
		}
		return runs
	}
	found := 0
	for range 100 {
		verdict, _ := judgeDifference(draw(1), draw(1.4), false)
		if verdict == worseThan {
			found++
		}
	}
	if found < 95 {
		t.Errorf("%d of 100 comparisons find the slowdown, want at least 95", found)
	}
}

func TestBuildsTakeTurns(t *testing.T) {
	for name, c := range map[string]struct {
		fails   string // the build whose third run fails
		runs    int
		want    []string
		blaming bool
	}{
		"both work": {runs: 8, want: []string{"| small | time | 8 | 104 ns | 204 ns | 1.96 | 0.97–1.03 | 1.93–1.99 | **worse** |", "`make bench AGAINST=0ld ONLY=small`",
			"| small | ratio to nginx | 8 | 2.08 | 4.08 |", "In a run of `small` with this build: 3 streams had no typed end."}},
		"the old one fails": {fails: "0ld", runs: 2, want: []string{"not compared: 0ld: no port"}},
		"this one fails":    {fails: "this build", runs: 2, want: []string{"not compared: this build: no port"}, blaming: true},
	} {
		t.Run(name, func(t *testing.T) {
			b := &bench{ctx: t.Context(), dir: t.TempDir()}
			old, this := &build{name: "0ld"}, &build{name: "this build"}
			var order []*build
			runs, base := map[*build]float64{}, map[*build]float64{old: 100, this: 200}
			cmp := &comparison{row: row{name: "small", run: func(b *bench) (*result, error) {
				order = append(order, b.with)
				if runs[b.with]++; runs[b.with] == 3 && b.with.name == c.fails {
					return nil, errors.New("no port")
				}
				r := &result{}
				r.add(figure{what: "time", unit: nanoseconds, of: map[string]float64{andon: base[b.with] + runs[b.with] - 0.25, nginx: 50}, peer: nginx}).
					require(runs[this] != 5, "%d streams had no typed end", 3)
				return r, nil
			}}}
			for range 8 {
				b.takeTurns(cmp, old, this)
			}
			if len(cmp.old) != c.runs || len(cmp.new) != c.runs {
				t.Errorf("%d old and %d new runs, want %d each", len(cmp.old), len(cmp.new), c.runs)
			}
			if !slices.Equal(order[:5], []*build{old, this, this, old, old}) {
				t.Error("the builds do not alternate in going first")
			}
			if (cmp.failed != nil) != c.blaming {
				t.Errorf("failed: %v", cmp.failed)
			}
			got := b.comparisonReport([]*comparison{cmp}, old.name, time.Second)
			for _, want := range c.want {
				if !strings.Contains(got, want) {
					t.Errorf("no %q in\n%s", want, got)
				}
			}
		})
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
