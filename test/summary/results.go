package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"andon/internal/lib/words"
)

// An event is one line of go test -json.
type event struct{ Action, Package, Test, Output string }

type name struct{ pkg, test string }

// tally counts the events of one test by their action, because -count runs a test several times.
type tally map[string]int

// followEvents prints the results as they arrive, and then the totals.
func followEvents(w io.Writer, events io.Reader) (hasFailed bool) {
	in := bufio.NewScanner(events)
	in.Buffer(nil, 16<<20)
	output := map[name][]string{}
	result := map[name]string{}
	tallies := map[name]tally{}
	for in.Scan() {
		var e event
		if json.Unmarshal(in.Bytes(), &e) != nil || e.Action == "" {
			fmt.Fprintln(w, in.Text()) // of the toolchain itself
			continue
		}
		n := name{e.Package, e.Test}
		if tallies[n] == nil {
			tallies[n] = tally{}
		}
		tallies[n][e.Action]++
		switch e.Action {
		case "build-output":
			fmt.Fprint(w, e.Output)
		case "run":
			if result[n] != "fail" { // With -count, this run may not finish although the previous one has.
				delete(result, n)
			}
		case "output":
			output[n] = append(output[n], e.Output)
			namesVersion := strings.HasPrefix(e.Output, "latest   ") // from make test-real LATEST=1
			if namesVersion || e.Test == "" && isClosingLine(e.Output) {
				fmt.Fprint(w, e.Output)
			}
		case "pass", "skip":
			if result[n] != "fail" { // With -count, a later run must not hide a failure.
				result[n] = e.Action
			}
			if e.Action == "pass" {
				delete(output, n)
			}
		case "fail":
			result[n] = "fail"
			for _, line := range output[n] {
				if e.Test != "" || !isClosingLine(line) {
					fmt.Fprint(w, line)
				}
			}
			if e.Test == "" {
				markUnfinished(w, e.Package, result, output)
			}
			delete(output, n)
		}
	}
	return reportTotals(w, result, output, tallies) || in.Err() != nil
}

// markUnfinished records and shows the tests of a failed package that have no result, as after a timeout or a crash.
func markUnfinished(w io.Writer, pkg string, result map[name]string, output map[name][]string) {
	for n, lines := range output {
		if n.pkg == pkg && result[n] == "" {
			result[n] = "unfinished"
			fmt.Fprint(w, strings.Join(lines, ""))
		}
	}
}

// isClosingLine reports whether a line is the last one that go test prints for a package.
func isClosingLine(line string) bool {
	return strings.HasPrefix(line, "ok  \t") || strings.HasPrefix(line, "FAIL\t") || strings.HasPrefix(line, "?   \t") || strings.HasPrefix(line, "---\t")
}

// reportTotals prints what ran, what failed and what was skipped.
func reportTotals(w io.Writer, result map[name]string, output map[name][]string, tallies map[name]tally) (hasFailed bool) {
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
			skipped[findReason(output[n])]++
		}
	}
	slices.Sort(failed)
	fmt.Fprintf(w, "\nresult   %d passed and %d failed, in %s\n", count["pass"], count["fail"], words.Plural(int64(packages), "package"))
	for _, f := range failed {
		fmt.Fprintln(w, "failed  ", f)
	}
	for _, why := range slices.Sorted(maps.Keys(skipped)) {
		fmt.Fprintf(w, "not run  %d (%s)\n", skipped[why], why)
	}
	if len(failed) == 0 && count["pass"]+count["skip"] == 0 {
		fmt.Fprintln(w, "No test has run. Check the options PACKAGES and ONLY.")
		return true
	}
	return len(failed) > 0
}

// findReason returns what a skipped test said. It passes over the log of a server that the test had started.
func findReason(lines []string) string {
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
