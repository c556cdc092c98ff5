package main

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"
)

// manual is the page that a full run writes.
const manual = "docs/reference/benchmarks.md"

// measuredElsewhere begins the part of the page that has figures of Go benchmarks. A run keeps it,
// and all that follows.
const measuredElsewhere = "\n## The console\n"

// writeReport writes a report to a file, and keeps the file's hand-written sections.
func writeReport(file, report string) error {
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	old, _ := os.ReadFile(file) // a new file has nothing to keep
	if _, kept, ok := strings.Cut(string(old), measuredElsewhere); ok {
		report = strings.TrimRight(report, "\n") + "\n" + measuredElsewhere + kept
	}
	return os.WriteFile(file, []byte(report), 0o644)
}

// table formats cells as a Markdown table; the first row is the heading.
func table(rows [][]string) string {
	var s strings.Builder
	for i, r := range rows {
		s.WriteString("| " + strings.Join(r, " | ") + " |\n")
		if i == 0 {
			s.WriteString(strings.Repeat("|---", len(r)) + "|\n")
		}
	}
	return s.String()
}

// sideBySide formats figures as a table with a column for each contender that has a number.
func sideBySide(figures []*figure, names []string) string {
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return !slices.ContainsFunc(figures, func(f *figure) bool { _, ok := f.of[name]; return ok })
	})
	lines := [][]string{append([]string{""}, names...)}
	for _, f := range figures {
		line := []string{f.what}
		for _, name := range names {
			cell := ""
			if v, ok := f.of[name]; ok {
				cell = f.unit(v)
			}
			line = append(line, cell)
		}
		lines = append(lines, line)
	}
	return table(lines)
}

// progress returns the lines that are shown when a row has ended.
func (o *outcome) progress() string {
	if o.err != nil {
		return fmt.Sprintf("    not measured: %v\n", o.err)
	}
	var s strings.Builder
	for _, f := range o.figures {
		if f.peer != "" {
			fmt.Fprintf(&s, "    %s: %s\n", f.what, strings.Join(f.summary(), " · "))
		}
	}
	return s.String()
}

// oneLine returns an error as it fits into a cell of a table, without the temporary folder.
func (b *bench) oneLine(err error) string {
	line, _, _ := strings.Cut(err.Error(), "\n")
	return strings.NewReplacer(b.dir, "…", "|", "/").Replace(line)
}

// report returns the generated part of the manual's page. Each number is in it once.
func (b *bench) report(outcomes []outcome, took time.Duration) string {
	summary := [][]string{{"row", "what", andon, "beside", "ratio", "target", "verdict"}}
	var ratios, unjudged []*figure
	var details, peers string
	for _, o := range outcomes {
		switch {
		case o.err != nil:
			summary = append(summary, []string{"`" + o.row + "`", "", "", "", "", "", "not measured: " + b.oneLine(o.err)})
			continue
		case o.row == peersRow.name:
			peers = o.detail
			continue
		}
		details += fmt.Sprintf("- `%s`: %s\n", o.row, o.detail)
		for _, f := range o.figures {
			if f.peer == "" {
				unjudged = append(unjudged, f)
				continue
			}
			summary = append(summary, append([]string{"`" + o.row + "`", f.what}, f.summary()...))
			if others := f.otherRatios(); len(others.of) > 1 {
				ratios = append(ratios, others)
			}
		}
	}
	s := introduction + table(summary)
	if len(ratios) > 0 {
		s += "\n## Other proxies\n\nThe same ratios for the others. The bare Go proxy is the practical limit for Andon.\n\n" + sideBySide(ratios, append([]string{direct}, proxies...))
	}
	if len(unjudged) > 0 {
		s += "\nFigures without a target:\n\n" + sideBySide(unjudged, append([]string{andon, direct}, proxies...))
	}
	if peers != "" {
		s += "\n## LLM gateways\n\n" + peers + "\n"
	}
	return s + "\n## The machine\n\n" + b.machine(took) + "\n## Method\n\n" + method + "\n" + details + "\n## Running it\n\n" + table(commands)
}

// otherRatios returns the ratios of all proxies but Andon to a figure's peer.
func (f *figure) otherRatios() *figure {
	others := &figure{what: f.what, unit: digits, of: map[string]float64{}}
	for _, name := range append([]string{direct}, proxies...) {
		if ratio, ok := f.ratio(name); ok {
			others.of[name] = ratio
		}
	}
	return others
}

const introduction = "# Benchmarks\n\n" +
	"`make bench` writes this page. Each target is a ratio to another proxy or to a yardstick of the same run, since absolute figures mostly measure the machine.\n\n"

const method = `Every proxy, gateway, control plane and provider is a process of its own on loopback, and shares the cores with the load generator. Contenders take turns in short rounds,
in changing order; a figure is the median over the rounds, of which a slow machine gets fewer. "Direct" is the provider without a proxy. No proxy writes an access log.

| contender or yardstick | what it is |
|---|---|
| Andon | identifies callers by key and follows a control plane over the network; unless a row says otherwise, 1,000 corrections of all kinds are active that do not apply to the load |
| nginx | a worker for each core, kept connections to the provider, ` + "`proxy_buffering off`" + ` |
| HAProxy | two threads, ` + "`http-reuse always`" + ` |
| bare Go proxy | a goroutine for each connection on ` + "`net.Conn`" + `, which finds the end of each message and copies its bytes |
| ` + reverse + ` | Go's ` + "`net/http/httputil`" + `, with enough idle connections and a buffer pool |
| ` + memoryRead + ` | at a random place of 64 MB; its address depends on the read before |
| ` + tableWalk + ` | an automaton that only looks up its next state, in the first-level cache |
| ` + diskSync + ` | writing one page of a file and calling ` + "`fsync`" + ` |
`

var commands = [][]string{
	{"command", "what it does", "on two cores, after compiling"},
	{"`make bench`", "measures every row and writes this page, up to \"The console\"", "5 minutes"},
	{"`make bench QUICK=1`", "fewer rounds, with fewer streams, ids, incidents and corrections", "1 minute"},
	{"`make bench ONLY=small,stop`", "only these rows", ""},
	{"`make bench PROFILE=DIR`", "also writes CPU profiles of Andon's processes for each row into `DIR`, and prints their top lines", ""},
	{"`make bench PEERS=1`", "also measures LiteLLM and Portkey, installed into `" + peersFolder + "`; needs Python 3 and npm", "2 minutes more"},
	{"`make bench AGAINST=COMMIT`", "runs that commit's Andon and this one in turns under the same load, and tests each difference for significance", "8 minutes"},
}

// machine returns a table of the machine, the software and the run.
func (b *bench) machine(took time.Duration) string {
	run := fmt.Sprintf("%s at commit %s, %s, took %s", b.command(), commit(), time.Now().UTC().Format("2006-01-02 15:04 UTC"), took.Round(time.Second))
	if b.load != "" {
		run += "; load average before it " + b.load
	}
	memory, kb := "unknown", 0.0
	if _, err := fmt.Sscanf(first("/proc/meminfo", "MemTotal"), "%g kB", &kb); err == nil {
		memory = digits(kb/(1<<20)) + " GiB"
	}
	return table([][]string{
		{"", ""},
		{"hardware", fmt.Sprintf("%s, cores: %d, memory: %s", first("/proc/cpuinfo", "model name"), runtime.NumCPU(), memory)},
		{"software", fmt.Sprintf("%s, %s %s/%s, %s, %s", kernel(), runtime.Version(), runtime.GOOS, runtime.GOARCH, version("nginx", "-v"), version("haproxy", "-v"))},
		{"run", run},
	})
}

// load returns the load average of the last minute, or "" if it is unknown.
func load() string {
	data, err := os.ReadFile("/proc/loadavg")
	if err != nil {
		return ""
	}
	one, _, _ := strings.Cut(string(data), " ")
	return one
}

// first returns the value of the first line "name : value" in a file.
func first(path, name string) string {
	f, err := os.Open(path)
	if err != nil {
		return "unknown"
	}
	defer f.Close()
	for in := bufio.NewScanner(f); in.Scan(); {
		if k, v, ok := strings.Cut(in.Text(), ":"); ok && strings.TrimSpace(k) == name {
			return strings.TrimSpace(v)
		}
	}
	return "unknown"
}

func kernel() string {
	out, err := exec.Command("uname", "-sr").Output()
	if err != nil {
		return "unknown"
	}
	return strings.TrimSpace(string(out))
}

// version returns the first line that a program prints about its version.
func version(program, flag string) string {
	path, err := find(program, "")
	if err != nil {
		return program + " not installed"
	}
	out, err := exec.Command(path, flag).CombinedOutput()
	if err != nil {
		return "unknown"
	}
	line, _, _ := strings.Cut(strings.TrimSpace(string(out)), "\n")
	line, _, _ = strings.Cut(line, " - https")
	return strings.TrimPrefix(line, "nginx version: ")
}

func commit() string {
	out, err := exec.Command("git", "rev-parse", "--short=12", "HEAD").Output()
	if err != nil {
		return "unknown"
	}
	text := strings.TrimSpace(string(out))
	if dirty, err := exec.Command("git", "status", "--porcelain", "--untracked-files=no").Output(); err == nil && len(dirty) > 0 {
		text += " with changes"
	}
	return text
}

// command returns the command line of the run, without the output file.
func (b *bench) command() string {
	c := "go run ./test/bench"
	if b.quick {
		c += " -quick"
	}
	if b.only != "" {
		c += " -only " + b.only
	}
	if b.peers {
		c += " -peers"
	}
	if b.against != "" {
		c += " -against " + b.against
	}
	return "`" + c + "`"
}
