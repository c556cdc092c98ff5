package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/procfs"
)

const (
	sampleInterval  = 250 * time.Millisecond
	slowestPackages = 8
)

// An action is one step of the go command, as -debug-actiongraph records it. A cached action has used no time.
type action struct {
	Mode    string
	Package string
	Objdir  string // A test program is linked into this folder.

	CmdUser time.Duration
	CmdSys  time.Duration
}

func readActions(file string) ([]action, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("cannot tell where the processor time went: %w", err)
	}
	var actions []action
	err = json.Unmarshal(data, &actions) // Unlike version 2, this package reads durations as the go command writes them.
	return actions, err
}

// sumTime returns the processor time of the actions with one mode.
func sumTime(actions []action, mode string) (sum time.Duration) {
	for _, a := range actions {
		if a.Mode == mode {
			sum += a.CmdUser + a.CmdSys
		}
	}
	return sum
}

// sampleChildren watches the children of a process until stop is called, which returns the processor time of each by
// the folder of its program. The result is empty on a system without /proc.
//
// The go command does not report that time for a test program, and starting it through -exec would turn off the cache
// of test results. So the last moments of each program are missed.
func sampleChildren(parent int) (stop func() map[string]time.Duration) {
	stopping := make(chan struct{})
	result := make(chan map[string]time.Duration)
	go func() {
		used := map[string]time.Duration{}
		ticks := time.Tick(sampleInterval)
		for {
			select {
			case <-ticks:
				recordChildren(parent, used)
			case <-stopping:
				result <- used
				return
			}
		}
	}()
	return func() map[string]time.Duration {
		close(stopping)
		return <-result
	}
}

// recordChildren ignores errors, because a process can end at any moment.
func recordChildren(parent int, used map[string]time.Duration) {
	processes, _ := procfs.AllProcs()
	for _, process := range processes {
		stat, err := process.Stat()
		if err != nil || stat.PPID != parent {
			continue
		}
		program, err := process.Executable()
		if err != nil || program == "" {
			continue
		}
		// This counts the programs that a test has started and waited for, too.
		stat.UTime += uint(stat.CUTime)
		stat.STime += uint(stat.CSTime)
		used[filepath.Dir(program)] = time.Duration(stat.CPUTime() * float64(time.Second))
	}
}

// describeProcessorTime returns the summary's last lines. The actions are those of the compilation and of go test.
// used is the time of go test with all its children, and programs is the result of sampleChildren.
func describeProcessorTime(compiled, tested []action, used time.Duration, programs map[string]time.Duration) string {
	compiling := sumTime(compiled, "build") + sumTime(tested, "build")
	linking := sumTime(tested, "link")
	testing := used - sumTime(tested, "build") - linking
	var text strings.Builder
	fmt.Fprintf(&text, "cpu      %.1f s: %.1f s to compile, %.1f s to link, %.1f s for the tests and the go command\n",
		(compiling + linking + testing).Seconds(), compiling.Seconds(), linking.Seconds(), testing.Seconds())

	byPackage := map[string]time.Duration{}
	for _, a := range tested {
		if spent := programs[filepath.Clean(a.Objdir)]; a.Mode == "link" && spent >= time.Second {
			byPackage[strings.TrimSuffix(a.Package, ".test")] = spent
		}
	}
	names := slices.SortedFunc(maps.Keys(byPackage), func(a, b string) int { return cmp.Compare(byPackage[b], byPackage[a]) })
	for _, name := range names[:min(slowestPackages, len(names))] {
		fmt.Fprintf(&text, "slowest  %4.0f s of cpu in %s\n", byPackage[name].Seconds(), strings.TrimPrefix(name, "andon/"))
	}
	return text.String()
}
