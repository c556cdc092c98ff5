package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"andon/test/mutants/probe"
)

// recordTimeout limits a test whose duration is not known yet.
const recordTimeout = 3 * time.Minute

// testWorkers is how many tests run at once. Many tests wait for timers, so it exceeds the processors.
var testWorkers = 3 * runtime.NumCPU()

// A test is a top-level test function. It always runs in a process of its own.
type test struct {
	dir     string
	program string
	name    string
	// baseline is the test's run without a mutant.
	baseline result
}

func (t *test) String() string { return t.dir + " " + t.name }

type result struct {
	passed  bool
	elapsed time.Duration
	cpu     time.Duration
}

// runTest runs a test with one more environment variable. A panic or a timeout is a failure of the test.
func (w *workspace) runTest(ctx context.Context, t *test, timeout time.Duration, variable string) (result, error) {
	tmp, err := os.MkdirTemp(w.dir, "")
	if err != nil {
		return result{}, err
	}
	defer os.RemoveAll(tmp)
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	cmd, err := newSandbox(limited, t.program, "-test.short", "-test.failfast", "-test.run", "^"+t.name+"$")
	if err != nil {
		return result{}, err
	}
	cmd.Dir = t.dir
	cmd.Env = append(os.Environ(), variable, "TMPDIR="+tmp, "RAPID_SEED=1", "RAPID_NOFAILFILE=true", "RAPID_SHRINKTIME=1ms")
	start := time.Now()
	if err := cmd.Start(); err != nil {
		return result{}, fmt.Errorf("could not start a test in namespaces of its own: %w", err)
	}
	var failure *exec.ExitError
	err = cmd.Wait()
	if err != nil && !errors.As(err, &failure) && limited.Err() == nil {
		return result{}, err
	}
	state := cmd.ProcessState
	return result{state.Success(), time.Since(start), state.UserTime() + state.SystemTime()}, ctx.Err()
}

// recordTriggers runs every test without a mutant, and notes for each mutant which tests would trigger it.
// It ignores a test that fails twice, whose baseline then has not passed.
func (w *workspace) recordTriggers(ctx context.Context, tests []*test) error {
	var mu sync.Mutex
	errs := make([]error, len(tests))
	runParallel(ctx, testWorkers, len(tests), func(i int) {
		t := tests[i]
		trace, err := w.traceTest(ctx, t)
		if err == nil && !t.baseline.passed {
			trace, err = w.traceTest(ctx, t)
		}
		errs[i] = err
		if err != nil || !t.baseline.passed {
			return
		}
		mu.Lock()
		defer mu.Unlock()
		for _, m := range w.mutants {
			if trace[probe.ReachedOffset(m.id)] != 0 {
				m.reached = true
			}
			if trace[probe.TriggeredOffset(m.id)] != 0 {
				m.triggers = append(m.triggers, t)
			}
		}
	})
	return cmp.Or(ctx.Err(), cmp.Or(errs...))
}

// traceTest sets the test's baseline, and returns the trace that package probe has written.
func (w *workspace) traceTest(ctx context.Context, t *test) ([]byte, error) {
	path := t.program + "." + t.name
	if err := os.WriteFile(path, make([]byte, 2*probe.MaxMutants), 0o600); err != nil {
		return nil, err
	}
	defer os.Remove(path)
	var err error
	t.baseline, err = w.runTest(ctx, t, recordTimeout, probe.TraceVariable+"="+path)
	if err != nil {
		return nil, err
	}
	return os.ReadFile(path)
}

// A verdict is the result of running the tests that trigger a mutant.
type verdict struct {
	*mutant
	caughtBy *test // nil for a survivor
	testsRun int
}

// judgeMutant runs the tests that trigger a mutant until one catches it, or until their baselines add up to
// the budget of processor time. A budget of 0 is unlimited.
func (w *workspace) judgeMutant(ctx context.Context, m *mutant, budget time.Duration) (verdict, error) {
	v := verdict{mutant: m}
	var spent time.Duration
	for _, t := range orderTests(m) {
		if budget > 0 && spent > budget {
			break
		}
		spent += t.baseline.cpu
		v.testsRun++
		caught, err := w.catches(ctx, t, m)
		if err != nil {
			return v, err
		}
		if caught {
			v.caughtBy = t
			break
		}
	}
	return v, nil
}

// orderTests puts the tests of the mutant's own package first, and within each group the shortest.
func orderTests(m *mutant) []*test {
	distance := func(t *test) int {
		if t.dir == filepath.Dir(m.file) {
			return 0
		}
		return 1
	}
	return slices.SortedFunc(slices.Values(m.triggers), func(a, b *test) int {
		return cmp.Or(cmp.Compare(distance(a), distance(b)), cmp.Compare(a.baseline.cpu, b.baseline.cpu))
	})
}

// catches reports whether a test fails with the mutant, passes without it, and then fails with it again.
// One failure is not enough, because the test may be flaky or the machine overloaded.
func (w *workspace) catches(ctx context.Context, t *test, m *mutant) (bool, error) {
	timeout := 5*time.Second + 4*t.baseline.elapsed
	const noMutant = 0
	for _, id := range []int{m.id, noMutant, m.id} {
		run, err := w.runTest(ctx, t, timeout, fmt.Sprintf("%s=%d", probe.ActiveVariable, id))
		if err != nil {
			return false, err
		}
		if run.passed != (id == noMutant) {
			return false, nil
		}
	}
	return true, nil
}

// runParallel calls do for the numbers from 0 to count-1, and starts no more calls once the context has ended.
func runParallel(ctx context.Context, workers, count int, do func(i int)) {
	var started atomic.Int64
	var group sync.WaitGroup
	for range workers {
		group.Go(func() {
			for ctx.Err() == nil {
				i := int(started.Add(1)) - 1
				if i >= count {
					return
				}
				do(i)
			}
		})
	}
	group.Wait()
}
