package failures

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const pageFile = "../../docs/handbook/when-andon-fails.md"

// The rows, by the text of their first cell.
const (
	controlDown      = "All control planes are down"
	busDown          = "Your NATS cluster is down"
	databaseDown     = "PostgreSQL is down"
	clickHouseDown   = "ClickHouse is down"
	classifierDown   = "A classifier is down"
	controlDiskFull  = "The control plane's disk is full"
	gatewayDiskFull  = "A gateway's disk is full"
	gatewayDiskHangs = "A gateway's disk hangs"
	gatewayRevoked   = "A gateway's credential is revoked"
	clocksDiffer     = "The gateways' clocks are ten minutes behind"
	logBlocked       = "Nothing reads the log"
	clockSetBack     = "The control plane's clock is set back"
)

// The rows that each of the two tests has to cause.
var (
	virtualRows = []string{controlDown, busDown, clickHouseDown, classifierDown, clockSetBack, clocksDiffer, gatewayRevoked}
	processRows = []string{databaseDown, controlDiskFull, gatewayDiskFull, gatewayDiskHangs, logBlocked}
)

// row has the cells of one failure by their headings, without the targets of links.
type row map[string]string

const failureHeading = "Failure"

var link = regexp.MustCompile(`\[([^\]]*)\]\([^)]*\)`)

// readTable returns the rows of the page's first table.
func readTable(t *testing.T) (rows []row) {
	t.Helper()
	page, err := os.ReadFile(pageFile)
	failOnError(t, err)
	_, table, _ := strings.Cut(link.ReplaceAllString(string(page), "$1"), "\n\n|")
	table, _, _ = strings.Cut(table, "\n\n")
	lines := strings.Split(table, "\n")
	if len(lines) < 3 {
		t.Fatalf("%s has no table", pageFile)
	}
	headings := splitCells(lines[0])
	for _, line := range lines[2:] {
		cells := splitCells(line)
		if len(cells) != len(headings) {
			t.Fatalf("this row does not have %d cells: %s", len(headings), line)
		}
		next := row{}
		for i, heading := range headings {
			next[heading] = cells[i]
		}
		rows = append(rows, next)
	}
	return rows
}

func splitCells(line string) []string { return strings.Split(strings.Trim(line, "| "), " | ") }

func findRow(t *testing.T, failure string) row {
	t.Helper()
	for _, r := range readTable(t) {
		if r[failureHeading] == failure {
			return r
		}
	}
	t.Fatalf("%s has no row %q", pageFile, failure)
	return nil
}

// This test needs no build tag, so a change of any cell is noticed at once.
func TestFailures_EveryCellHasACheck(t *testing.T) {
	t.Parallel()
	var failures []string
	for _, r := range readTable(t) {
		failures = append(failures, r[failureHeading])
		if len(r) != len(columns)+1 {
			t.Fatalf("the table has the columns %q, but only %d of them have checks", slices.Sorted(maps.Keys(r)), len(columns))
		}
		for _, c := range columns {
			c.findCheck(t, r)
		}
	}
	caused := slices.Concat(virtualRows, processRows)
	slices.Sort(failures)
	slices.Sort(caused)
	if !slices.Equal(failures, caused) {
		t.Errorf("the table has the rows %q, but the tests cause %q", failures, caused)
	}
}

func failOnError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
