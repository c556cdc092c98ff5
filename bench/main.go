// Command bench measures Andon against its performance targets, next to other proxies on the
// same machine in the same run, and writes docs/benchmarks.md.
//
// Every row is measured, or says why it was not. The program listens on loopback only, and ends
// every process that it started, however it ends. It takes less than eight minutes, or less
// than two with -quick.
//
// With -against, it compares this build with that of an earlier commit. That takes less than 15
// minutes and does not change docs/benchmarks.md.
//
// Proxies, gateways, control plane and provider run as separate processes. The load generator
// runs in this process and shares the machine's cores with them, so compare the numbers with
// each other, not with those of other machines.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// bench is the state of one run.
type bench struct {
	ctx     context.Context
	dir     string // temporary folder
	quick   bool
	only    string
	against string // the commit to compare with; "": none
	load    string // load of the machine before the run
	profile string // folder for CPU profiles; "": none
	files   uint64 // how many files a process may have open
	count   atomic.Int64
	years   *record // made when the first row needs it
	notRun  []string
	parts   map[string][]string // files of the current row's profiles, by name

	mu       sync.Mutex
	children []*child
	ends     []func()
}

// row is one line of the table. The title of its result says what it measures. If you change
// what that is, change the title, so that its figures are not compared with those of older
// builds.
type row struct {
	name string
	run  func(*bench) (*result, error)
}

var rows = []row{
	{"decide", decideRow},
	{"small", smallRow},
	{"throughput", throughputRow},
	{"streams", streamsRow},
	{"large", largeRow},
	{"stop", stopRow},
	{"stop10k", stop10kRow},
	{"block", blockRow},
	{"filter", filterRow},
	{"preview", previewRow},
	{"list", listRow},
	{"memory", memoryRow},
	{"command", commandRow},
	{"startup", startupRow},
	{"pages", pagesRow},
	{"verify", verifyRow},
	{"trigger", triggerRow},
}

func main() {
	if len(os.Args) == 3 && os.Args[1] == childArg {
		if err := beChild(os.Args[2]); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	only := flag.String("only", "", "rows to measure, by name, separated by commas: "+strings.Join(names(), ", "))
	quick := flag.Bool("quick", false, "run fewer and shorter rounds: under two minutes")
	out := flag.String("o", "", "file for the result, besides stdout (default: docs/benchmarks.md if every row is measured in full)")
	profile := flag.String("cpuprofile", "", "folder for CPU profiles of Andon's processes in each row; their top lines are printed")
	against := flag.String("against", "", "compare with the build of this commit; the default rows are "+strings.Join(compared, ", "))
	flag.Parse()
	if err := run(*only, *against, *quick, *out, *profile); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func names() []string {
	var ns []string
	for _, r := range rows {
		ns = append(ns, r.name)
	}
	return ns
}

func run(only, against string, quick bool, out, profile string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if against != "" && profile != "" {
		return errors.New("-cpuprofile and -against cannot be used together")
	}
	if against != "" && only == "" {
		only = strings.Join(compared, ",")
	}
	chosen, err := choose(only)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "andon-bench-")
	if err != nil {
		return fmt.Errorf("make temporary folder: %w", err)
	}
	defer os.RemoveAll(dir)
	b := &bench{ctx: ctx, dir: dir, quick: quick, only: only, against: against, load: load(), profile: profile, files: raiseFiles()}
	defer b.clean()
	// Stop the children when ctx ends, so that measurements that wait for them return.
	stopped := context.AfterFunc(ctx, b.clean)
	defer stopped()
	measure := b.measure
	if against != "" {
		measure = b.compare
	}
	report, failed := measure(chosen)
	if ctx.Err() != nil {
		return errors.New("interrupted")
	}
	if report == "" {
		return failed
	}
	fmt.Println(report)
	if out == "" && only == "" && !quick && profile == "" && len(b.notRun) == 0 {
		out = "docs/benchmarks.md"
	}
	if out != "" {
		if err := os.MkdirAll(filepath.Dir(out), 0o755); err != nil {
			return fmt.Errorf("write result: %w", err)
		}
		old, _ := os.ReadFile(out) // a new file has nothing to keep
		if _, kept, ok := strings.Cut(string(old), measuredElsewhere); ok {
			report = strings.TrimRight(report, "\n") + "\n" + measuredElsewhere + kept
		}
		if err := os.WriteFile(out, []byte(report), 0o644); err != nil {
			return fmt.Errorf("write result: %w", err)
		}
	}
	if len(b.notRun) > 0 {
		fmt.Fprintln(os.Stderr, "not run  comparisons:", strings.Join(b.notRun, ", "))
	}
	return failed
}

// measuredElsewhere begins the part of the report that has figures of Go benchmarks. A run keeps it,
// and all that follows.
const measuredElsewhere = "\n## The console\n"

// choose returns the rows named in a comma-separated list; all, if it is empty.
func choose(only string) ([]row, error) {
	if only == "" {
		return rows, nil
	}
	var chosen []row
	for n := range strings.SplitSeq(only, ",") {
		n = strings.TrimSpace(n)
		i := slices.IndexFunc(rows, func(r row) bool { return r.name == n })
		if i < 0 {
			return nil, fmt.Errorf("there is no row %q; there are %s", n, strings.Join(names(), ", "))
		}
		chosen = append(chosen, rows[i])
	}
	return chosen, nil
}

// measure measures rows and reports them. If it returns an error together with a report, the
// error lists the rows that failed.
func (b *bench) measure(chosen []row) (string, error) {
	began := time.Now()
	var results []*result
	for _, r := range chosen {
		if b.ctx.Err() != nil {
			return "", b.ctx.Err()
		}
		since := time.Now()
		fmt.Fprintf(os.Stderr, "%-11s ", r.name)
		res, err := r.run(b)
		b.clean()
		if err != nil {
			if b.ctx.Err() != nil {
				return "", b.ctx.Err()
			}
			res = &result{what: r.name, verdict: "not measured", detail: "Not measured: " + strings.ReplaceAll(err.Error(), b.dir, "…") + "."}
			var absent errAbsent
			if !errors.As(err, &absent) {
				res.failed = err
			}
		}
		res.name = r.name
		results = append(results, res)
		fmt.Fprintf(os.Stderr, "%s · %s · %s  (%.1f s)\n", res.measured, res.ratio, res.verdict, time.Since(since).Seconds())
		if err != nil {
			fmt.Fprintf(os.Stderr, "%-11s %v\n", "", err)
			b.parts = nil
		}
		res.failed = errors.Join(res.failed, b.writeProfiles())
	}
	var failed []error
	for _, r := range results {
		if r.failed != nil {
			failed = append(failed, fmt.Errorf("%s: %w", r.name, r.failed))
		}
	}
	return b.report(results, time.Since(began)), errors.Join(failed...)
}

// onEnd registers f to be called when the current row ends.
func (b *bench) onEnd(f func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.ends = append(b.ends, f)
}

// clean stops what a row has started.
func (b *bench) clean() {
	b.stopAll()
	b.mu.Lock()
	ends := b.ends
	b.ends = nil
	b.mu.Unlock()
	for i := len(ends) - 1; i >= 0; i-- {
		ends[i]()
	}
}

// pick returns full, or quick in a quick run.
func pick[T any](b *bench, full, quick T) T {
	if b.quick {
		return quick
	}
	return full
}
