package list

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// This file recognises what a spreadsheet has besides ids. Such a text may be an id all the same,
// so it is loaded, and reported.

// totals are the labels that spreadsheets and people give to the rows that they add to a table.
var totals = []string{"total", "totals", "subtotal", "sum", "summe", "gesamt", "gesamtergebnis", "(blank)"}

// isTotal reports whether a value is the label of a row of totals, such as "Total", "Total: 3",
// "Total users" or "acme Total".
func isTotal(dimension, value string) bool {
	is := func(word string) bool {
		return slices.ContainsFunc(totals, func(t string) bool { return len(t) == len(word) && strings.EqualFold(t, word) })
	}
	first, rest, several := strings.Cut(value, " ")
	if is(strings.TrimSuffix(first, ":")) {
		return !several || strings.ContainsAny(rest, digits) || heading(dimension, []string{strings.TrimSuffix(rest, ":")}) == 0
	}
	return several && is(strings.TrimSuffix(rest[strings.LastIndexByte(rest, ' ')+1:], ":"))
}

const digits = "0123456789"

// noCaller reports whether a row below the header seems to be one of totals, or the header again.
func (t *table) noCaller(dimension string, row []string) bool {
	if t.column < 0 {
		return slices.ContainsFunc(row, func(cell string) bool { return isTotal(dimension, strings.TrimSpace(cell)) })
	}
	entry := strings.TrimSpace(cellAt(row, t.column))
	if entry == "" { // the row is skipped
		return false
	}
	// Beside a label, only a number is a total: an org can have the name of a label.
	label := slices.IndexFunc(row, func(cell string) bool { return strings.TrimSpace(cell) != "" })
	return t.width > 0 && entry == t.name || isTotal(dimension, entry) ||
		isTotal(dimension, strings.TrimSpace(row[label])) && strings.Trim(entry, digits+".,") == ""
}

// decimal matches numbers that a spreadsheet has written with a decimal comma.
var decimal = regexp.MustCompile(`^[0-9]+,(?:00?|[0-9]+E\+[0-9]+)$`)

var grouped = regexp.MustCompile(`^[1-9][0-9]{0,2}(?:,[0-9]{3})+$`)

// Grouped reports whether a text looks like a number with commas as thousands separators.
func Grouped(text string) bool { return strings.Contains(text, ",") && grouped.MatchString(text) }

// checkCell notes a value that seems to have thousands separators or several entries. It refuses one
// with a line break or a tab, which no entry can have.
func (x *reading) checkCell(cell string) error {
	switch {
	case strings.ContainsAny(cell, "\r\n\t"):
		return &LineError{Line: x.line, Detail: fmt.Sprintf("the cell %.60q contains a line break or a tab; put each list entry in its own row", cell)}
	case Grouped(cell):
		x.Grouped.add(x.line)
	case strings.ContainsAny(cell, ",;") && x.set.Dimension() != "attributes" && !decimal.MatchString(cell):
		if x.Several.add(x.line); x.Several.Count == 1 {
			x.SeveralFirst = strings.Clone(cell)
		}
	}
	return nil
}

// unknownHeading returns the first of a text's first entries if it seems to be the name of their
// column; else "". Unlike all others, it then has no digit or @, or has a blank.
func unknownHeading(dimension string, entries []string) string {
	like := func(e string) bool { return strings.ContainsAny(e, digits+"@") }
	if len(entries) == 0 || like(entries[0]) {
		return ""
	}
	first := entries[0]
	rest := slices.DeleteFunc(slices.Clone(entries[1:]), func(e string) bool { return isTotal(dimension, e) })
	blank := func(e string) bool { return strings.Contains(e, " ") }
	if heading(dimension, entries[:1]) == 0 || len(entries) == 1 && slices.Contains(alone, plainName(first)) ||
		len(rest) > 1 && (!slices.ContainsFunc(rest, func(e string) bool { return !like(e) }) || blank(first) && !slices.ContainsFunc(rest, blank)) {
		return first
	}
	return ""
}
