package soak

import (
	"context"
	"encoding/csv"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The measures of each process, and the parts of data folders.
const (
	heap        = "live heap"
	resident    = "resident memory"
	goroutines  = "goroutines"
	descriptors = "file descriptors"

	ledgerFile   = "ledger"
	ledgerLog    = "ledger's write-ahead log"
	usageLog     = "usage table's write-ahead log"
	signalLog    = "signal log"
	callerFiles  = "callers for campaigns"
	records      = "state cache, evidence and bundles"
	baselineFile = "baselines"
	otherFiles   = "other files"
)

// The series that describe the run.
const (
	seconds   = "seconds"
	entries   = "ledger entries"
	calls     = "calls"
	users     = "users of each gateway"
	processor = "processor seconds" // of all processes, this one included
)

// samples holds series of the same length, by name, and writes each sample as a line of CSV.
type samples struct {
	names []string
	of    map[string][]float64
	csv   *csv.Writer
}

type reading struct {
	name  string
	value float64
}

func (s *samples) len() int { return len(s.of[seconds]) }

func (s *samples) last(name string) float64 { return s.of[name][s.len()-1] }

func (s *samples) add(sample []reading) error {
	if s.of == nil {
		s.of = map[string][]float64{}
		for _, r := range sample {
			s.names = append(s.names, r.name)
		}
		s.csv.Write(s.names)
	}
	var line []string
	for _, r := range sample {
		s.of[r.name] = append(s.of[r.name], r.value)
		line = append(line, strconv.FormatFloat(r.value, 'f', -1, 64))
	}
	return s.csv.WriteAll([][]string{line})
}

// named returns the name of the series with a measure of a process.
func named(process, measure string) string { return process + ": " + measure }

// sample measures everything once.
func (f *fleet) sample(ctx context.Context, began time.Time, loads []*load) ([]reading, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	n, err := f.entries(ctx)
	if err != nil {
		return nil, fmt.Errorf("count the ledger's entries: %w", err)
	}
	all := []reading{
		{seconds, float64(time.Since(began).Milliseconds()) / 1000}, {entries, n}, {calls, float64(f.calls.Load())},
		{users, float64(f.users.Load() / int64(len(f.gateways)))}, {processor, f.processorTime().Seconds()},
	}
	for _, p := range f.measured() {
		h, err := held(p.PID) // first, since the collection may return memory to the system
		if err != nil {
			return nil, fmt.Errorf("measure %s: %w", p.name, err)
		}
		f.measuring.Lock()
		u, err := p.Usage(ctx)
		f.measuring.Unlock()
		if err != nil {
			return nil, fmt.Errorf("measure %s: %w", p.name, err)
		}
		values := disk(p.data)
		values[heap], values[resident], values[goroutines], values[descriptors] = float64(u.Heap), h.resident, float64(u.Goroutines), h.descriptors
		for _, m := range f.measures(p) {
			all = append(all, reading{named(p.name, m), values[m]})
		}
	}
	for _, l := range loads {
		done, _ := l.counts()
		all = append(all, reading{l.name, float64(done)})
	}
	return all, nil
}

func (f *fleet) measures(p *process) []string {
	if p == f.control {
		return []string{heap, resident, goroutines, descriptors, ledgerFile, ledgerLog, usageLog, signalLog, callerFiles, records, otherFiles}
	}
	return []string{heap, resident, goroutines, descriptors, baselineFile, otherFiles}
}

func (f *fleet) processorTime() time.Duration {
	own, _ := held(os.Getpid())
	sum := own.processor
	for _, p := range f.started {
		if p.died() == nil {
			h, _ := held(p.cmd.Process.Pid)
			sum += h.processor
		}
	}
	return sum
}

// disk returns the bytes of each part of a data folder. Files that go away meanwhile are left out.
func disk(dir string) map[string]float64 {
	parts := map[string]float64{}
	fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return nil
		}
		if info, err := d.Info(); err == nil {
			parts[partOf(name)] += float64(info.Size())
		}
		return nil
	})
	return parts
}

func partOf(name string) string {
	switch {
	case name == "ledger.db":
		return ledgerFile
	case name == "ledger.db-wal":
		return ledgerLog
	case name == "usage.db-wal":
		return usageLog
	case strings.HasPrefix(name, "signals/"):
		return signalLog
	case strings.HasPrefix(name, "campaigns/callers-"):
		return callerFiles
	case slices.Contains([]string{"cache", "evidence", "peers"}, strings.Split(name, "/")[0]):
		return records
	case strings.HasPrefix(filepath.Base(name), "baselines-"):
		return baselineFile
	}
	return otherFiles
}

// What a gateway keeps about each end user, until its tables are full: the baseline of
// gateway/observe, and the pseudonym of domain/record.
const (
	mostUsers     = 1 << 17
	heapOfUser    = 350
	tableStep     = 5e6 // their maps double
	baselineBytes = 182 // on disk, written once an hour
)

// What a control plane stores about each caller, to find campaigns. It writes a file only every ten minutes, so the
// files still grow after the warm-up.
const (
	mostCallers = 400_000
	callerBytes = 32
)

// The signal log folds its totals of traffic when they are ten minutes old, one whole file at a time. So after the
// warm-up, it may grow at only a share of its earlier rate.
const (
	signalFileBytes = 16 << 20
	foldedShare     = 0.1
)

// heapOfRecent is what a control plane keeps only in memory, in bytes for each entry that this load writes: the
// verdicts and counts of the last 10,000 ended corrections, and a day's dedup keys of signals. A restart loses it.
const heapOfRecent = 70

// mostState limits the bytes of heap for each entry that count as state. A restart also loads whatever else the
// control plane has stored, which must not excuse a leak.
const mostState = 400

// ruleFor returns the rule for a measure of a process. from is the first sample after the warm-up, and
// state the bytes of heap that a control plane computes from each entry of the ledger.
func (s *samples) ruleFor(process, measure string, from int, state float64) rule {
	const mb = 1e6
	memory := rule{each: heapOfUser, step: tableStep, per: s.of[users], most: mostUsers, unit: "user"}
	if process == "control" {
		memory = rule{each: min(state, mostState) + heapOfRecent, per: s.of[entries], unit: "entry"}
	}
	asInWarmUp := func(per, unit string) rule {
		return rule{amount: mb, each: ratio(s.of[named(process, measure)], s.of[per], from), per: s.of[per], unit: unit}
	}
	switch measure {
	case heap:
		memory.amount, memory.share = mb, 0.03
		return memory
	case resident: // the collector lets the heap grow to twice its live size
		memory.amount, memory.share, memory.each = 8*mb, 0.1, 2*memory.each
		return memory
	case goroutines, descriptors:
		return rule{amount: 10}
	case ledgerFile:
		return asInWarmUp(entries, "entry")
	case records: // The first snapshots are small, because the gateways have little to report yet.
		half := from / 2
		return rule{amount: mb, each: ratio(s.of[named(process, measure)][half:], s.of[entries][half:], from-half), per: s.of[entries], unit: "entry"}
	case signalLog:
		folded := asInWarmUp(calls, "call")
		folded.amount = signalFileBytes
		folded.each *= foldedShare
		return folded
	case ledgerLog, usageLog:
		return rule{bound: 8 * mb}
	case callerFiles: // One of the files exists twice while it is written.
		return rule{bound: mostCallers*callerBytes + mb}
	case baselineFile: // the old file and the new one, while it is written
		return rule{bound: 2 * mostUsers * baselineBytes}
	}
	return rule{amount: mb}
}
