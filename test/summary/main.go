// Summary runs the "go test -json" command in its arguments, for .ci/test.sh. It shows the closing line of each package
// and the output of what failed. It ends with what ran, what did not and why, and where the time went.
package main

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"time"
)

var (
	started      = flag.Int64("started", time.Now().Unix(), "when the setup began, in seconds since 1970")
	compileGraph = flag.String("compile-graph", "", "the file that -debug-actiongraph wrote while the tests were compiled")
	testGraph    = flag.String("test-graph", "", "the file that the command's -debug-actiongraph names")
)

func main() {
	flag.Parse()
	hasFailed, err := runTests(exec.Command(flag.Arg(0), flag.Args()[1:]...))
	if err != nil {
		fmt.Fprintln(os.Stderr, "summary:", err)
	}
	if hasFailed || err != nil {
		os.Exit(1)
	}
}

func runTests(cmd *exec.Cmd) (hasFailed bool, err error) {
	began := time.Unix(*started, 0)
	setup := time.Since(began)
	cmd.Stderr = os.Stderr
	events, err := cmd.StdoutPipe()
	if err != nil {
		return false, err
	}
	if err := cmd.Start(); err != nil {
		return false, fmt.Errorf("cannot start the tests: %w", err)
	}
	stopSampling := sampleChildren(cmd.Process.Pid)
	hasFailed = followEvents(os.Stdout, events)
	events.Close() // If followEvents gave up early, the command must not block on its output.
	hasFailed = cmd.Wait() != nil || hasFailed
	programs := stopSampling()

	total := time.Since(began)
	fmt.Printf("time     %.1f s: %.1f s to set up and compile, %.1f s to link and test\n", total.Seconds(), setup.Seconds(), (total - setup).Seconds())

	if _, err := os.Stat(*testGraph); err != nil && hasFailed {
		return true, nil // The go command has given up before it built anything.
	}
	compiled, err := readActions(*compileGraph)
	if err != nil {
		return hasFailed, err
	}
	tested, err := readActions(*testGraph)
	if err != nil {
		return hasFailed, err
	}
	used := cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	fmt.Print(describeProcessorTime(compiled, tested, used, programs))
	return hasFailed, nil
}
