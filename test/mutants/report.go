package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"
)

// describe says what became of a mutant.
func (v verdict) describe() string {
	switch {
	case v.caughtBy != nil:
		return "caught by " + v.caughtBy.String()
	case !v.reached:
		return "survived: no test reaches it"
	case len(v.triggers) == 0:
		return "survived: tests reach it, but it changes no value in them"
	case v.testsRun < len(v.triggers):
		return fmt.Sprintf("survived: the budget ended after %d of the %d tests that trigger it", v.testsRun, len(v.triggers))
	default:
		return fmt.Sprintf("survived: all tests that trigger it pass (%d)", len(v.triggers))
	}
}

func printVerdict(v verdict) {
	fmt.Printf("%s %s\n    - %s\n    + %s\n", v.name, v.describe(), v.original, v.mutated)
}

// printTotals prints one row for each subject, one for each kind, and the sum.
func printTotals(out io.Writer, selected []*mutant, verdicts []verdict) {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\n\tmutants\tuntriggered\tsampled\tcaught\tscore")
	for _, s := range subjects {
		printRow(table, s.name, selected, verdicts, func(m *mutant) bool { return m.subject.name == s.name })
	}
	for _, kind := range kinds {
		printRow(table, "kind "+kind, selected, verdicts, func(m *mutant) bool { return m.kind == kind })
	}
	printRow(table, "total", selected, verdicts, func(*mutant) bool { return true })
	table.Flush()
}

func printRow(out io.Writer, label string, selected []*mutant, verdicts []verdict, inRow func(*mutant) bool) {
	var all, untriggered, sampled, caught int
	for _, m := range selected {
		if !inRow(m) {
			continue
		}
		all++
		if len(m.triggers) == 0 {
			untriggered++
		}
	}
	if all == 0 {
		return
	}
	for _, v := range verdicts {
		if !inRow(v.mutant) {
			continue
		}
		sampled++
		if v.caughtBy != nil {
			caught++
		}
	}
	score := "-"
	if sampled > 0 {
		score = fmt.Sprintf("%d%%", 100*caught/sampled)
	}
	fmt.Fprintf(out, "%s\t%d\t%d\t%d\t%d\t%s\n", label, all, untriggered, sampled, caught, score)
}

// writeUntriggered writes a file for each subject with the mutants that no test triggers, which are certain to survive.
func writeUntriggered(dir string, selected []*mutant) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for _, s := range subjects {
		own := slices.DeleteFunc(slices.Clone(selected), func(m *mutant) bool { return m.subject.name != s.name })
		if len(own) == 0 {
			continue
		}
		if err := os.WriteFile(filepath.Join(dir, s.name+".txt"), []byte(listUntriggered(own)), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// listUntriggered groups the mutants that no test triggers by their file and function.
func listUntriggered(mutants []*mutant) string {
	var out strings.Builder
	var previous string
	for _, m := range mutants {
		if len(m.triggers) > 0 {
			continue
		}
		heading := m.file + " " + m.function
		if heading != previous {
			fmt.Fprintf(&out, "\n%s\n", heading)
			previous = heading
		}
		status := "not reached"
		if m.reached {
			status = "reached"
		}
		fmt.Fprintf(&out, "  %s (%s)\n    - %s\n    + %s\n", filepath.Base(m.name), status, m.original, m.mutated)
	}
	return out.String()
}
