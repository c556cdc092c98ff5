package main

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// figure is a number of a row that a comparison of two builds shows. It is parsed from the
// printed report, since older builds have no other output.
type figure struct {
	name   string   // includes the unit
	line   []string // the first cells of its table line; nil: the row's line in the summary
	column string   // the heading of its column
	cell   string   // the cell's text, with "#" for the number
	more   bool     // higher is better
}

// compared are the rows that a comparison measures by default.
var compared = []string{"decide", "small", "streams", "list", "block", "stop10k"}

// figures lists the figures of each row. If you change a label in a report, change it here,
// too. Such a figure can no longer be compared with older builds.
var figures = map[string][]figure{
	"decide": {
		{name: "one correction lists all ids, ns", line: []string{"one correction lists all ids, one all prefixes; nobody is refused by them"}, column: "median of batches", cell: "# ns"},
		{name: "one correction for each id, ns", line: []string{"1,101,000 corrections, one for each id and prefix; nobody is refused by them"}, column: "median of batches", cell: "# ns"},
		{name: "slowest of four cases, ns", column: "measured", cell: "# ns at the worst"},
		{name: "allocations", column: "measured", cell: "# allocations"},
	},
	"small": {{name: "added time, p50, ms", line: []string{andon}, column: "added to direct", cell: "# ms"}},
	"throughput": {
		{name: "calls a second", line: []string{andon}, column: "calls a second", cell: "#", more: true},
		{name: "processor time for a call, µs", line: []string{andon}, column: "its processor time for one", cell: "# µs"},
	},
	"streams": {
		{name: "streams a second", line: []string{andon}, column: "streams a second", cell: "#", more: true},
		{name: "processor time for a stream, µs", line: []string{andon}, column: "its processor time for one", cell: "# µs"},
		{name: "delay of an event, p50, ms", line: []string{andon}, column: "delay p50", cell: "# ms"},
		{name: "delay of an event, p99, ms", line: []string{andon}, column: "p99", cell: "# ms"},
	},
	"large":   {{name: "p50, ms", line: []string{andon}, column: "p50", cell: "# ms"}},
	"stop":    stopFigures,
	"stop10k": stopFigures,
	"block": {
		{name: "refused everywhere, since accepted, p50, ms", line: []string{"the last of the 8 gateways, since the command was accepted", "1,000"}, column: "p50", cell: "# ms"},
		{name: "refused everywhere, since accepted, p99, ms", line: []string{"the last of the 8 gateways, since the command was accepted", "1,000"}, column: "p99", cell: "# ms"},
		{name: "refused everywhere, since sent, p50, ms", line: []string{"the last of the 8 gateways, since the command was sent", "1,000"}, column: "p50", cell: "# ms"},
	},
	"filter": {
		{name: "chunks of 4 KiB, MB/s", column: "measured", cell: "# MB/s in chunks of 4 KiB", more: true},
		{name: "chunks of 64 bytes, MB/s", column: "measured", cell: "# of 64 bytes", more: true},
		{name: "added time to the first token, ms", column: "measured", cell: "first token # ms"},
	},
	"preview": {{name: "slowest, ms", column: "measured", cell: "# ms"}},
	"list": {
		{name: "upload until in effect, s", column: "measured", cell: "# s"},
		{name: "p99 of calls meanwhile ÷ before", column: "ratio", cell: "p99 × #"},
		{name: "memory for an id, bytes", column: "measured", cell: "# bytes"},
	},
	"memory": {{name: "a live stream, KB", column: "measured", cell: "# KB"}},
	"command": {
		{name: "p50, ms", column: "measured", cell: "p50 # ms"},
		{name: "p99, ms", column: "measured", cell: "p99 # ms"},
	},
	"startup": {{name: "slowest, s", column: "measured", cell: "# s"}},
	"pages":   {{name: "slowest page, p50, ms", column: "measured", cell: "# ms"}},
	"verify":  {{name: "slowest, s", column: "measured", cell: "# s"}},
	"trigger": {{name: "p99, ms", column: "measured", cell: "p99 # ms"}},
}

var stopFigures = []figure{
	{name: "all ends written, since accepted, ms", line: []string{andon, "command accepted"}, column: "last byte written, p99 / all", cell: "/ # ms"},
	{name: "end read, since accepted, p99, ms", line: []string{andon, "command accepted"}, column: "p99", cell: "# ms"},
	{name: "end read, since sent, p99, ms", line: []string{andon, "command sent"}, column: "p99", cell: "# ms"},
	{name: "streams with the typed end", line: []string{andon, "command accepted"}, column: "with the typed end", cell: "# of", more: true},
}

// printed is a parsed report of a single row.
type printed struct {
	title  string       // what the row measures
	tables [][][]string // cells by table and line; the first line is the heading
}

// readReport parses what a build prints when it measures one row. If the row was not measured,
// it returns an error with the reason.
func readReport(text string) (*printed, error) {
	p := &printed{}
	within := false
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if !strings.HasPrefix(line, "|") {
			within = false
			continue
		}
		if strings.HasPrefix(line, "|---") {
			continue
		}
		if !within {
			p.tables, within = append(p.tables, nil), true
		}
		cells := strings.Split(strings.TrimSuffix(line[1:], "|"), "|")
		for i := range cells {
			cells[i] = strings.TrimSpace(cells[i])
		}
		last := &p.tables[len(p.tables)-1]
		*last = append(*last, cells)
	}
	if len(p.tables) == 0 || len(p.tables[0]) != 2 || len(p.tables[0][1]) < 3 {
		return nil, errors.New("it printed no report of one row")
	}
	row := p.tables[0][1]
	if row[2] == "" {
		_, why, _ := strings.Cut(text, "\nNot measured: ")
		why, _, _ = strings.Cut(why, "\n")
		return nil, errors.New("not measured: " + why)
	}
	p.title = row[0]
	return p, nil
}

// number is a figure as printed.
type number struct {
	value float64
	step  float64 // by how much it may differ because of rounding; 0 for a whole number
}

// find returns a figure of the report.
func (p *printed) find(f *figure) (number, error) {
	for _, t := range p.tables {
		column := slices.Index(t[0], f.column)
		if column < 0 {
			continue
		}
		for _, line := range t[1:] {
			if len(line) == len(t[0]) && slices.Equal(line[:min(len(f.line), len(line))], f.line) {
				return readNumber(line[column], f.cell)
			}
		}
	}
	return number{}, fmt.Errorf("no table has a column %q and a line %q", f.column, strings.Join(f.line, " | "))
}

func readNumber(cell, around string) (number, error) {
	m := regexp.MustCompile(strings.Replace(regexp.QuoteMeta(around), "#", `(-?\d[\d,]*(?:\.(\d+))?)`, 1)).FindStringSubmatch(cell)
	if m == nil {
		return number{}, fmt.Errorf("%q is not of the form %q", cell, around)
	}
	v, err := strconv.ParseFloat(strings.ReplaceAll(m[1], ",", ""), 64)
	n := number{value: v}
	if m[2] != "" {
		n.step = math.Pow10(-len(m[2]))
	}
	return n, err
}
