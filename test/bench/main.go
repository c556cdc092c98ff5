// Command bench measures Andon against its performance targets and rewrites the measured tables of
// docs/reference/benchmarks.md, the README and test/bench/README.md.
// Every target is a ratio to a figure of the same run, and all requests use TLS on both sides of the proxy.
//
// Every row is measured, or says why it was not. The program listens on loopback only, and ends
// every process that it started, however it ends. After compiling, it takes about 15 minutes on two
// cores, or six with -quick.
//
// With -against, it compares this build with that of an earlier commit. That takes at least eight
// minutes, and changes no page.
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
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"andon/internal/lib/slicesx"
)

// options are the flags of a run.
type options struct {
	only    string
	quick   bool
	out     string
	against string // the commit to compare with; "": none
	profile string // folder for CPU profiles; "": none
	peers   bool
	exposed bool // Portkey may listen on all interfaces
}

// bench is the state of one run.
type bench struct {
	options
	ctx    context.Context
	dir    string // temporary folder
	with   *build // the Andon that is measured now
	load   string // load of the machine before the run
	files  uint64 // how many files a process may have open
	count  atomic.Int64
	silent bool // rounds are not shown as progress
	notRun []string
	due    time.Time           // when the current row should end
	parts  map[string][]string // files of the current row's profiles, by name

	blockTime time.Duration // the figure of the row "block", or 0 if it has not run

	stopping sync.Mutex
	mu       sync.Mutex
	children []*child
	ends     []func()
}

func main() {
	if len(os.Args) == 3 && os.Args[1] == childArg {
		if err := beChild(os.Args[2]); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	var o options
	flag.StringVar(&o.only, "only", "", "rows to measure, by name, separated by commas: "+names(rows))
	flag.BoolVar(&o.quick, "quick", false, "run fewer and smaller rounds: about six minutes instead of 15")
	flag.StringVar(&o.out, "o", "", "file for the result, besides stdout; without it, a full run rewrites the tables of "+manualPage)
	flag.StringVar(&o.profile, "cpuprofile", "", "folder for CPU profiles of Andon's processes in each row; their top lines are printed")
	flag.StringVar(&o.against, "against", "", "compare with the build of this commit; the default rows are "+names(comparedRows()))
	flag.BoolVar(&o.peers, "peers", false, "also install LiteLLM and Portkey into "+peersFolder+" and measure them, as the row "+peersRow.name)
	flag.BoolVar(&o.exposed, "expose-portkey", false, "with -peers, start Portkey even if no network namespace can be made; it then listens on all interfaces")
	flag.Parse()
	if err := run(o); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func run(o options) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if o.against != "" && (o.profile != "" || o.peers) {
		return errors.New("-against cannot be used together with -cpuprofile or -peers")
	}
	chosen, err := o.choose()
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "andon-bench-")
	if err != nil {
		return fmt.Errorf("make temporary folder: %w", err)
	}
	defer os.RemoveAll(dir)
	b, err := newBench(ctx, o, dir)
	if err != nil {
		return err
	}
	defer b.clean()
	measure := b.measure
	if o.against != "" {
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
	if o.out != "" {
		if err := writeReport(o.out, report); err != nil {
			return fmt.Errorf("write result: %w", err)
		}
	}
	if len(b.notRun) > 0 {
		fmt.Fprintln(os.Stderr, "not run  comparisons:", strings.Join(b.notRun, ", "))
	}
	return failed
}

// newBench returns a run that measures this build. When ctx ends, its children are stopped, so that
// measurements that wait for them return.
func newBench(ctx context.Context, o options, dir string) (*bench, error) {
	exe, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find the file of this program: %w", err)
	}
	b := &bench{options: o, ctx: ctx, dir: dir, with: &build{name: "this build", roles: exe}, load: load(), files: raiseFiles()}
	context.AfterFunc(ctx, b.clean)
	return b, writeCertificate(dir)
}

// outcome is a row with its result, or with the reason why it has none.
type outcome struct {
	row string
	*result
	err error
}

// measure measures rows and reports them. If it returns an error together with a report, the
// error lists the rows that failed.
func (b *bench) measure(chosen []row) (string, error) {
	if b.peers {
		if err := b.installPeers(); err != nil {
			return "", err
		}
	}
	planned := slicesx.Map(chosen, b.planned)
	began := time.Now()
	var outcomes []outcome
	var failed []error
	for i, r := range chosen {
		since := time.Now()
		fmt.Fprintf(os.Stderr, "[%2d/%d, %5s left] %-13s ", i+1, len(chosen), timeLeft(planned, i, since.Sub(began)), r.name)
		res, err := b.runRow(r)
		if b.ctx.Err() != nil {
			return "", b.ctx.Err()
		}
		o := outcome{r.name, res, err}
		outcomes = append(outcomes, o)
		fmt.Fprintf(os.Stderr, " %.1f s\n%s", time.Since(since).Seconds(), o.progress())
		if err == nil {
			err = b.writeProfiles()
		}
		if err != nil && !absent(err) {
			failed = append(failed, fmt.Errorf("%s: %w", r.name, err))
		}
	}
	took := time.Since(began)
	report := b.report(outcomes, took) // This comes first, because rewritten pages would count as changes to the commit.
	if b.shouldPublish() {
		failed = append(failed, writeSections(".", buildSections(outcomes, b.machine(took))))
	}
	return report, errors.Join(failed...)
}

// shouldPublish reports whether the run was complete and undisturbed, and has no other file for its results.
func (b *bench) shouldPublish() bool {
	return b.out == "" && b.only == "" && b.profile == "" && !b.quick && len(b.notRun) == 0
}

// timeLeft estimates how long the rows from the given one on take: as planned, corrected by how the
// earlier rows kept to the plan.
func timeLeft(planned []time.Duration, row int, elapsed time.Duration) time.Duration {
	var done, left time.Duration
	for i, d := range planned {
		if i < row {
			done += d
		} else {
			left += d
		}
	}
	const trust = 20 * time.Second // keeps the first short rows from deciding alone
	return time.Duration(float64(left) * float64(elapsed+trust) / float64(done+trust)).Round(time.Second)
}

// longestRow limits one run of a row. The longest takes about two minutes on an idle machine.
const longestRow = 5 * time.Minute

// runRow runs a row once and stops what it has started.
func (b *bench) runRow(r row) (*result, error) {
	b.parts = nil
	if d := b.planned(r); d > 0 {
		b.due = time.Now().Add(d)
	}
	limit := time.AfterFunc(longestRow, b.stopAll)
	res, err := r.run(b)
	if !limit.Stop() {
		err = fmt.Errorf("stopped after %s: is the machine busy with something else?", longestRow)
	}
	b.clean()
	if err != nil {
		return nil, err
	}
	return res, nil
}

// tick shows that a round has ended.
func (b *bench) tick() {
	if !b.silent {
		fmt.Fprint(os.Stderr, ".")
	}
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
