// Command summary runs the "go test -json" command in its arguments. It shows the closing line of each
// package and the output of what failed. It ends with what ran, what did not and why, the time that it
// took, and the slowest packages.
package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"
)

type event struct {
	Action, Package, Test, Output string
	ImportPath, FailedBuild       string
	Elapsed                       float64 // seconds
}

type name struct{ pkg, test string }

// tally counts the events of one test by their action, because -count runs a test several times.
type tally map[string]int

func main() {
	started := flag.Int64("started", time.Now().Unix(), "when the setup began, in seconds since 1970")
	flag.Parse()
	setup := time.Since(time.Unix(*started, 0))

	cmd := exec.Command(flag.Arg(0), flag.Args()[1:]...)
	cmd.Stderr = os.Stderr
	events, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		log.Fatal(err)
	}
	seconds, bad := follow(events)
	events.Close() // If follow gave up early, the command must not block on its output.
	bad = cmd.Wait() != nil || bad

	total := time.Since(time.Unix(*started, 0))
	fmt.Printf("time     %.0f s: %.0f s to set up and compile, %.0f s to link and test\n", total.Seconds(), setup.Seconds(), (total - setup).Seconds())
	reportSlowest(seconds)
	if bad {
		os.Exit(1)
	}
}

// follow prints the results as they arrive, and then the totals. It returns how long each package ran.
func follow(events io.Reader) (seconds map[string]float64, bad bool) {
	seconds = map[string]float64{}
	in := bufio.NewScanner(events)
	in.Buffer(nil, 16<<20)
	output := map[name][]string{}
	result := map[name]string{}
	tallies := map[name]tally{}
	for in.Scan() {
		var e event
		if json.Unmarshal(in.Bytes(), &e) != nil || e.Action == "" {
			fmt.Println(in.Text()) // of the toolchain itself
			continue
		}
		n := name{e.Package, e.Test}
		if e.Test == "" && e.Elapsed > 0 {
			seconds[e.Package] = e.Elapsed
		}
		if tallies[n] == nil {
			tallies[n] = tally{}
		}
		tallies[n][e.Action]++
		switch e.Action {
		case "build-output":
			fmt.Print(e.Output)
		case "run":
			if result[n] != "fail" { // With -count, this run may not finish although the previous one has.
				delete(result, n)
			}
		case "output":
			output[n] = append(output[n], e.Output)
			namesVersion := strings.HasPrefix(e.Output, "latest   ") // from make test-real LATEST=1
			if namesVersion || e.Test == "" && closing(e.Output) {
				fmt.Print(e.Output)
			}
		case "pass", "skip":
			if result[n] != "fail" { // With -count, a later run must not hide a failure.
				result[n] = e.Action
			}
			if e.Action == "pass" {
				delete(output, n)
			}
		case "fail":
			result[n], bad = "fail", true
			for _, line := range output[n] {
				if e.Test != "" || !closing(line) {
					fmt.Print(line)
				}
			}
			if e.Test == "" {
				markUnfinished(e.Package, result, output)
			}
			delete(output, n)
		}
	}
	return seconds, report(result, output, tallies) || bad || in.Err() != nil
}

// markUnfinished records and shows the tests of a failed package that have no result, as after a timeout or a crash.
func markUnfinished(pkg string, result map[name]string, output map[name][]string) {
	for n, lines := range output {
		if n.pkg == pkg && result[n] == "" {
			result[n] = "unfinished"
			fmt.Print(strings.Join(lines, ""))
		}
	}
}

func reportSlowest(seconds map[string]float64) {
	packages := slices.SortedFunc(maps.Keys(seconds), func(a, b string) int { return cmp.Compare(seconds[b], seconds[a]) })
	var slowest []string
	for _, p := range packages[:min(5, len(packages))] {
		slowest = append(slowest, fmt.Sprintf("%s %.0f s", strings.TrimPrefix(p, "andon/"), seconds[p]))
	}
	if len(slowest) > 0 {
		fmt.Println("slowest ", strings.Join(slowest, ", "))
	}
}

// closing tells the last line that go test prints for a package.
func closing(line string) bool {
	return strings.HasPrefix(line, "ok  \t") || strings.HasPrefix(line, "FAIL\t") || strings.HasPrefix(line, "?   \t") || strings.HasPrefix(line, "---\t")
}

func report(result map[name]string, output map[name][]string, tallies map[name]tally) (bad bool) {
	count := map[string]int{}
	packages := 0
	var failed []string
	skipped := map[string]int{} // by reason
	for n, r := range result {
		if n.test == "" {
			if r != "skip" { // a package without tests
				packages++
			}
			if r == "fail" {
				failed = append(failed, n.pkg)
			}
			continue
		}
		count[r]++
		switch r {
		case "fail":
			line := n.pkg + " " + n.test
			if runs := tallies[n]["run"]; runs > 1 {
				line += fmt.Sprintf(" (%d of %d runs)", tallies[n]["fail"], runs)
			}
			failed = append(failed, line)
		case "unfinished":
			failed = append(failed, n.pkg+" "+n.test+" (did not finish)")
		case "skip":
			skipped[reason(output[n])]++
		}
	}
	slices.Sort(failed)
	fmt.Printf("\nran      %d packages, %d tests passed, %d failed\n", packages, count["pass"], count["fail"])
	for _, f := range failed {
		fmt.Println("failed  ", f)
	}
	for _, why := range slices.Sorted(maps.Keys(skipped)) {
		fmt.Printf("not run  %d (%s)\n", skipped[why], why)
	}
	if len(failed) == 0 && count["pass"]+count["skip"] == 0 {
		fmt.Println("No test has run. Check the options, such as PACKAGES, ONLY and COUNT.")
		return true
	}
	return len(failed) > 0
}

// reason returns what a skipped test said. It passes over the log of a server that the test had started.
func reason(lines []string) string {
	for _, line := range lines {
		message := strings.TrimSpace(line)
		if _, afterFile, found := strings.Cut(message, ".go:"); found {
			_, message, _ = strings.Cut(afterFile, ": ")
		}
		fromGoTest := strings.HasPrefix(message, "===") || strings.HasPrefix(message, "--- SKIP")
		fromServer := strings.HasPrefix(message, "time=")
		if message != "" && !fromGoTest && !fromServer {
			return message
		}
	}
	return "no reason was given"
}
