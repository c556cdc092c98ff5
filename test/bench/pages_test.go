//go:build slow

package main

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	allPages        = []string{manualPage, targetsPage, frontPage}
	measuredSection = regexp.MustCompile(`(?s)(<!-- measured: \w+ -->\n).*?(<!-- end of )`)
)

func readPages(t *testing.T, root string, pages ...string) (all string) {
	t.Helper()
	for _, page := range pages {
		text, err := os.ReadFile(filepath.Join(root, page))
		if err != nil {
			t.Fatal(err)
		}
		all += string(text)
	}
	return all
}

func markStale(text string) string { return measuredSection.ReplaceAllString(text, "${1}STALE\n$2") }

// copyPages returns a folder with the repository's pages, in which every measured section says STALE.
func copyPages(t *testing.T) string {
	t.Helper()
	root := t.TempDir()
	for _, page := range allPages {
		if err := writeReport(filepath.Join(root, page), markStale(readPages(t, "../..", page))); err != nil {
			t.Fatal(err)
		}
	}
	return root
}

// inventOutcomes returns an outcome for each row, with the figures that are published from it.
func inventOutcomes() (outcomes []outcome) {
	for _, row := range rows {
		r := &result{detail: "How."}
		for _, published := range publishedTables {
			for _, line := range published.lines {
				if line.row == row.name {
					r.add(figure{what: line.what, unit: nanoseconds, of: beside(5e5, envoy, 2e6), peer: envoy, bound: 1})
				}
			}
		}
		outcomes = append(outcomes, outcome{row: row.name, result: r})
	}
	return outcomes
}

func TestPages_FullRunRewritesEverySectionAndNoProse(t *testing.T) {
	root := copyPages(t)
	before := readPages(t, root, allPages...)
	withPeers := append(inventOutcomes(), outcome{row: peersRow.name, result: &result{detail: "The peers' table."}})
	peersFailed := append(inventOutcomes(), outcome{row: peersRow.name, err: errors.New("no port")})
	for _, outcomes := range [][]outcome{withPeers, peersFailed, inventOutcomes()} {
		if err := writeSections(root, buildSections(outcomes, "The setup.")); err != nil {
			t.Fatal(err)
		}
	}
	after := readPages(t, root, allPages...)
	if markStale(after) != before {
		t.Error("text outside the markers has changed")
	}
	for text, want := range map[string]bool{
		"STALE": false, "| not measured |": false, "The peers' table.": true, "The setup.": true,
		"first event, median | 0.500 ms |  |  | 2.00 ms |\n":                     true,
		"running streams (p99) | 0.500 ms | 0.25 × Envoy |\n":                    true,
		"| `memory` | memory per open stream | 0.25 × Envoy | ≤ 1 | reached |\n": true,
	} {
		if strings.Contains(after, text) != want {
			t.Errorf("the pages have %q: %t, want %t", text, !want, want)
		}
	}
}

func TestPages_OneFailureDoesNotLoseTheRun(t *testing.T) {
	root := copyPages(t)
	outcomes := inventOutcomes()
	outcomes[0] = outcome{row: "small", err: errors.New("no port")}
	sections := slices.Insert(buildSections(outcomes, ""), 0, section{manualPage, "unknown", ""})
	if err := writeSections(root, sections); err == nil {
		t.Error("a missing marker was not reported")
	}
	page := readPages(t, root, manualPage)
	if !strings.Contains(page, "| Short chat | not measured |") || !strings.Contains(page, "| Coding agent | 500,000 |") {
		t.Errorf("the page is now:\n%s", page)
	}
}
