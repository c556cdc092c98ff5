package list

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"andon/correction"
	"andon/internal/lib/slicesx"
)

// This file tells a line such as "u-1 spam", which is an ID with other text and would match nobody,
// from a name such as "acme support". It also reads columns that spaces or bars separate.

var (
	// clearID matches an email address, an IP address, a UUID or hash, or a prefix with a code, such as u-1.
	clearID = regexp.MustCompile(`^(?:[^@]+@[^@]+\.[^@]+|[0-9]+(?:\.[0-9]+){3}(?:/[0-9]+)?|[0-9a-fA-F-]{24,}|[A-Za-z]\w*[-_|][\w|.-]*[0-9][\w|.-]*)$`)
	// dateOrTime matches words with digits that are no IDs.
	dateOrTime = regexp.MustCompile(`^(?:[0-9]{1,4}[-/.][0-9]{1,2}[-/.][0-9]{1,4}(?:T.*)?|[0-9]{1,2}:[0-9:.]+Z?)$`)
	// wideGap matches what separates aligned columns, whose values can contain single spaces.
	wideGap = regexp.MustCompile(`\s*\|\s*|\t\s*|[\s\x{a0}]{2,}`)
)

// noteColumns are the usual names of the columns beside the entries.
var noteColumns = []string{"reason", "note", "notes", "comment", "count", "date", "status", "ticket"}

// spacing is what the first lines of a text show about the words in its lines.
type spacing struct {
	ids      bool // most entries have a digit or an @, so any such word is probably an ID
	counts   bool // different names are each followed by a number
	aligned  bool // several spaces or a bar separate the columns
	columnar bool // the lines have columns that spaces or bars separate
}

// wordColumn is the column to read from lines whose columns spaces or bars separate.
type wordColumn struct {
	at     int    // from 0; -1: all columns
	header string // the line with the names of the columns; "": there is none
	ids    bool   // most of the first values have a digit or an @
}

// mayBeID reports whether a word has a digit or an @, and is not a date or a time.
func mayBeID(word string) bool {
	return strings.ContainsAny(word, digits+"@") && !dateOrTime.MatchString(word)
}

func isNumber(word string) bool { return strings.Trim(word, digits+"#.,") == "" }

// hasSpace reports whether a text may have a space or a no-break space. It is fast, because it sees every entry.
func hasSpace(text string) bool {
	return strings.IndexByte(text, ' ') >= 0 || strings.IndexByte(text, 0xa0) >= 0
}

// trimCells removes the punctuation around values, and drops those that are only a separator or a bullet.
func trimCells(cells []string) (values []string) {
	for _, cell := range cells {
		cell = strings.TrimRight(strings.TrimSpace(cell), ",;:")
		if len(cell) > 2 && slices.Contains([]string{"<>", "()", "[]", `""`, "''", "``"}, cell[:1]+cell[len(cell)-1:]) {
			cell = cell[1 : len(cell)-1]
		}
		if strings.Trim(cell, "-–—|:=>+*•/ ") != "" {
			values = append(values, cell)
		}
	}
	return values
}

// split returns the values in a line.
func (s spacing) split(line string) []string {
	if s.aligned {
		return trimCells(wideGap.Split(line, -1))
	}
	return trimCells(strings.FieldsFunc(line, unicode.IsSpace))
}

// hasIDWithText reports whether an entry looks like an ID together with other text.
func (s spacing) hasIDWithText(entry string) bool {
	if !hasSpace(entry) {
		return false
	}
	words := spacing{}.split(entry)
	if len(words) < 2 {
		return len(words) == 1 && clearID.MatchString(words[0]) && strings.ContainsFunc(entry, unicode.IsSpace)
	}
	for i, word := range words {
		isID := s.ids && mayBeID(word) && (i == 0 || s.counts || !isNumber(word))
		if isID || clearID.MatchString(word) && (i == 0 || strings.Contains(word, "@")) {
			return true
		}
	}
	return false
}

// HasIDWithText reports whether one entry clearly consists of an ID and other text, as in "u-1 spam".
func HasIDWithText(dimension, entry string) bool {
	return dimension != "attributes" && spacing{}.hasIDWithText(entry)
}

// FindIDWithText returns the index of the first entry that looks like an ID with other text, or -1.
func FindIDWithText(dimension string, entries []string) int {
	if dimension == "attributes" {
		return -1
	}
	return slices.IndexFunc(entries, findSpacing(dimension, entries[:min(len(entries), looked)]).hasIDWithText)
}

// findSpacing examines the first lines of a text.
func findSpacing(dimension string, lines []string) (s spacing) {
	if dimension == "attributes" || len(lines) == 0 { // their values are free text
		return s
	}
	var withID, withCount int
	firstWords := map[string]bool{}
	for _, line := range lines {
		words := s.split(line)
		if slices.ContainsFunc(words, mayBeID) {
			withID++
		}
		if len(words) > 1 && isNumber(words[len(words)-1]) && !isTotal(dimension, line) {
			withCount++
			firstWords[words[0]] = true
		}
	}
	s.ids = withID > 1 && 2*withID > len(lines) || len(lines) == 1 && len(lines[0]) > 4 && isNumber(lines[0][:4])
	s.counts = 2*withCount > len(lines) && len(firstWords) == withCount
	s.aligned = isAligned(lines)
	s.columnar = s.aligned || slices.ContainsFunc(lines, s.hasIDWithText) || hasWordHeader(dimension, lines)
	return s
}

// isAligned reports whether most lines have columns that several spaces or a bar separate. A bar
// without spaces is also part of IDs such as auth0|17, so it counts only between an ID and a word.
func isAligned(lines []string) bool {
	aligned := slicesx.Count(lines, func(line string) bool {
		cells := spacing{aligned: true}.split(line)
		if len(cells) < 2 || strings.ContainsAny(cells[0], ",;") || strings.Contains(line, "\t") {
			return false
		}
		if strings.Contains(line, "  ") || strings.Contains(line, " | ") {
			return true
		}
		return clearID.MatchString(cells[0]) && !mayBeID(cells[1])
	})
	return aligned > 1 && 2*aligned > len(lines)
}

// hasWordHeader reports whether a text starts with a header such as "user reason".
func hasWordHeader(dimension string, lines []string) bool {
	names := strings.Fields(strings.ToLower(lines[0]))
	return len(lines) > 1 && hasSpace(lines[1]) && heading(dimension, names) >= 0 && slicesx.Overlap(names, noteColumns)
}

// isDelimited reports whether commas, semicolons or tabs separate the columns. They may instead be
// part of a note, as in "u-1 spam, scraping".
func (s spacing) isDelimited(lines []string) bool {
	comma := delimiter(lines)
	if comma == ' ' {
		return false
	}
	var delimited, noted int
	for _, line := range lines {
		first, _, found := strings.Cut(line, string(comma))
		if s.hasIDWithText(first) && first[0] != '"' {
			noted++
		}
		if found || quotedValue(line) {
			delimited++
		}
	}
	return delimited > 0 && (2*noted <= len(lines) || delimited == len(lines) && hasHeaderWord(lines[0]))
}

// hasHeaderWord reports whether a line has no ID, and so may name the columns.
func hasHeaderWord(line string) bool { return !strings.ContainsAny(line, digits+"@") }

// findWordColumn chooses the column of a text whose columns spaces or bars separate. It returns nil
// if the text has no such columns, or if neither its header nor the operator says which one to read.
func (x *reading) findWordColumn(lines []string) (*wordColumn, error) {
	column := x.Format.Column
	number, _ := strconv.Atoi(column)
	if len(lines) == 0 || x.spacing.isDelimited(lines) || !slices.ContainsFunc(lines, hasSpace) && !x.spacing.aligned {
		return nil, nil
	}
	if !x.spacing.columnar && number < 2 {
		x.Unsplit = number == 1 && !slices.ContainsFunc(lines, func(line string) bool { return !hasSpace(line) })
		return nil, nil
	}
	if column == "" && !x.Strict {
		return nil, nil
	}
	if column == AllColumns {
		x.Report.Column = column
		return &wordColumn{at: -1}, nil
	}
	rows := slicesx.Map(lines, x.spacing.split)
	c := &wordColumn{at: number - 1}
	name := column
	for i, row := range rows {
		if !hasHeaderWord(lines[i]) || i > 2 {
			break
		}
		if at := x.findWordHeading(row, number); at >= 0 && len(row) > 1 {
			c.at, c.header, name = at, lines[i], row[at]
			rows = rows[i+1:]
			break
		}
	}
	if c.at < 0 && column == "" {
		return nil, nil
	}
	if c.at < 0 || !slices.ContainsFunc(rows, func(row []string) bool { return len(row) > c.at }) {
		return nil, &LineError{Line: 1, Detail: fmt.Sprintf("there is no column %.40q in the line %.100q; use a name from the header, or the column's number", column, lines[0])}
	}
	c.ids = 2*slicesx.Count(rows, func(row []string) bool { return mayBeID(cellAt(row, c.at)) }) > len(rows)
	x.Report.Column = name
	return c, nil
}

// findWordHeading returns the column that a row names if the row is the header, and otherwise -1.
// number is the requested column, or 0 if it was not requested by its number.
func (x *reading) findWordHeading(row []string, number int) int {
	dimension := x.set.Dimension()
	at := heading(dimension, row)
	switch {
	case number > 0 && at >= 0 && number <= len(row):
		return number - 1
	case number > 0:
		return -1
	case x.Format.Column != "":
		at, _ = named(row, x.Format.Column) // The operator is then told that there is no such column.
		return at
	case at < 0 || unclear(dimension, row, at, nil) != "":
		return -1
	case x.spacing.aligned || slicesx.Overlap(slicesx.Map(row, plainName), noteColumns):
		return at
	}
	return -1
}

// takeWords adds the entry in the chosen column of a line.
func (x *reading) takeWords(line string) error {
	c := x.wordColumn
	if c.header != "" && (x.Above == 0 || line == c.header) { // The header, or a title above it.
		if line == c.header {
			x.Above++
		}
		return nil
	}
	values := x.spacing.split(line)
	if len(values) == 0 {
		return nil
	}
	if isTotal(x.set.Dimension(), line) {
		x.Totals.add(x.line)
	}
	if c.at >= len(values) {
		x.Empty.add(x.line)
		return nil
	}
	if c.at >= 0 {
		if c.ids && !mayBeID(values[c.at]) && slices.ContainsFunc(values, clearID.MatchString) && !x.spacing.aligned {
			return &LineError{Line: x.line, Detail: fmt.Sprintf("column %s of %.60q is %.40q, but the line has its ID in another place; separate the columns with tabs or commas", x.Report.Column, line, values[c.at])}
		}
		values = values[c.at : c.at+1]
	}
	for _, value := range values {
		if err := x.refuseIDWithText(value); err != nil {
			return err
		}
		if err := x.take(value); err != nil {
			return lineError(x.line, err)
		}
	}
	return nil
}

// isIDWithText reports whether an entry that is about to be added would match nobody because of its other text.
func (x *reading) isIDWithText(entry string) bool {
	if x.set.Dimension() == "attributes" {
		return false
	}
	_, entry = correction.SplitPair(entry)
	if x.spacing.aligned && x.wordColumn == nil && len(x.spacing.split(entry)) > 1 {
		return true
	}
	return x.spacing.hasIDWithText(entry) && !isTotal(x.set.Dimension(), entry)
}

// refuseIDWithText refuses an entry without quotation marks that looks like an ID with other text.
func (x *reading) refuseIDWithText(entry string) error {
	isRange := x.set.dimension == ips && strings.Contains(entry, " - ") // A column would select one of its ends.
	if !x.Strict || x.Lines || isRange || !x.isIDWithText(entry) {
		return nil
	}
	return &LineError{Line: x.line, Table: true, Detail: fmt.Sprintf("%.60q looks like an ID with other text, and would match no caller; "+
		"remove the text or choose the column that contains the %s, or load each line as one entry if the names really contain spaces", entry, x.set.Dimension())}
}
