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

	"andon/test/programs"
)

// writeReport writes a report to a file, and creates its folder if necessary.
func writeReport(file, report string) error {
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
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

// columns are the contenders in the table of results.
var columns = []string{andon, nginx, haproxy, envoy}

// progress returns the lines that are shown when a row has ended.
func (o *outcome) progress() string {
	if o.err != nil {
		return fmt.Sprintf("    not measured: %v\n", o.err)
	}
	var s strings.Builder
	for _, f := range o.figures {
		fmt.Fprintf(&s, "    %s: %s %s\n", f.what, f.unit(f.of[andon]), strings.Join(f.summary(), " "))
	}
	return s.String()
}

// oneLine returns an error as it fits into a cell of a table, without the temporary folder.
func (b *bench) oneLine(err error) string {
	line, _, _ := strings.Cut(err.Error(), "\n")
	return strings.NewReplacer(b.dir, "…", "|", "/").Replace(line)
}

// report returns all results of a run, as it prints them. Each number is in it once.
func (b *bench) report(outcomes []outcome, took time.Duration) string {
	results := [][]string{slices.Concat([]string{"Row", "Measure"}, columns, []string{"Ratio", "Target", "Verdict"})}
	var peers string
	for _, o := range outcomes {
		name := "`" + o.row + "`"
		switch {
		case o.err != nil:
			results = append(results, slices.Concat([]string{name}, make([]string, len(columns)+3), []string{"not measured: " + b.oneLine(o.err)}))
		case o.row == peersRow.name:
			peers = "\n## LLM gateways\n\n" + o.detail + "\n"
		default:
			for _, f := range o.figures {
				results = append(results, slices.Concat([]string{name, f.what}, f.cells(columns), f.summary()))
			}
		}
	}
	return table(results) + "\n" + describeRows(outcomes) + "\n" + b.machine(took) + peers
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
		{"Setup", ""},
		{"Hardware", describeProcessor() + ", memory: " + memory},
		{"Software", fmt.Sprintf("%s, %s %s/%s, %s, %s, Envoy %s", kernel(), runtime.Version(), runtime.GOOS, runtime.GOARCH,
			version("nginx", "-v"), version("haproxy", "-v"), programs.EnvoyVersion)},
		{"Run", run},
	})
}

func describeProcessor() string {
	return fmt.Sprintf("%d cores of %s", runtime.NumCPU(), first("/proc/cpuinfo", "model name"))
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
