package list

import (
	"bufio"
	"bytes"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// This file recognizes what people and tools write around the entries of a list. Any of it can also
// be part of a name, so whatever is removed or only suspected is reported.

// isComment reports whether a line is a comment even in a table, where "#17" can be a value.
// Feeds of addresses also have comments that begin with a semicolon.
func (s *Set) isComment(line string) bool {
	if line == "" || line[0] != '#' && line[0] != ';' {
		return false
	}
	if s.dimension == ips {
		return len(line) == 1 || !strings.Contains(digits, line[1:2])
	}
	return line == "#" || strings.HasPrefix(line, "# ") || strings.HasPrefix(line, "##")
}

// cutComment returns a line without the comment at its end. Such a comment begins with a # between
// white space, so that "ann#1234" and "team #1" stay whole. No address has a #, or a semicolon after
// white space.
func (s *Set) cutComment(line string) string {
	isBlank := func(i int) bool { return i == len(line) || line[i] == ' ' || line[i] == '\t' }
	for i := 1; i < len(line); i++ {
		switch {
		case line[i] == '#' && (s.dimension == ips || isBlank(i-1) && isBlank(i+1)), line[i] == ';' && s.dimension == ips && line[i-1] == ' ':
			return strings.TrimSpace(line[:i])
		}
	}
	return line
}

// skipCommentHeader returns the text with empty lines instead of the comments at its beginning, and
// how many lines it has emptied. If the last comment names the columns, it stays as their header.
func (x *reading) skipCommentHeader(in *bufio.Reader, sample []byte) (rest *bufio.Reader, emptied int) {
	var size, lines, comments, headerLine int
	var header, first string
	for line := range bytes.Lines(sample) {
		text := strings.TrimSpace(string(line))
		if text != "" && !x.set.isComment(text) || !bytes.HasSuffix(line, []byte("\n")) {
			first = text
			break
		}
		if size, lines = size+len(line), lines+1; text != "" {
			comments++
		}
		if strings.Trim(text, "#;-= ") != "" {
			header, headerLine = strings.TrimPrefix(text, "# "), lines
		}
	}
	if comments == 0 || first == "" || x.set.isComment(first) {
		return in, 0
	}
	blank := strings.Repeat("\n", lines)
	if emptied = lines; x.namesColumns(header, first) {
		blank, comments, emptied = blank[:headerLine-1]+header+blank[headerLine-1:], comments-1, lines-1
	}
	x.Comments += comments
	in.Discard(size) // It cannot fail, because the bytes are in the buffer.
	return bufio.NewReaderSize(io.MultiReader(strings.NewReader(blank), in), bufferBytes), emptied
}

// namesColumns reports whether a comment is the header of the table that begins with a row.
func (x *reading) namesColumns(comment, row string) bool {
	t := table{comma: delimiter([]string{comment, x.set.cutComment(row)})}
	rows, err := t.sample([]byte(comment + "\n" + x.set.cutComment(row)))
	if err != nil || len(rows) < 2 || len(rows[0]) < 2 || len(rows[0]) != len(rows[1]) {
		return false
	}
	dimension, column := x.set.Dimension(), x.Format.Column
	if heading(dimension, rows[1]) >= 0 {
		return false // The table has a header of its own.
	}
	if number, err := strconv.Atoi(column); err == nil {
		return number > 0 && heading(dimension, []string{cellAt(rows[0], number-1)}) == 0
	}
	if column == "" {
		return heading(dimension, rows[0]) >= 0
	}
	return slices.ContainsFunc(rows[0], func(cell string) bool { return plainName(cell) == plainName(column) })
}

// markup matches entries with a bullet, a number, quotes, brackets or a comment around them.
var markup = regexp.MustCompile("^(?:[-*+•]\\s|[0-9]+[.)]\\s|[\\[\\]{}<|`“‘]|'.*'$|---$|//|; )|\\s(?:#|//|--\\s)|[:\\]}]$")

// hasMarkup reports whether an entry seems to have more than a name. Most entries are ruled out
// without the expression.
func hasMarkup(entry string) bool {
	if entry == "" {
		return false
	}
	first, last := entry[0]|0x20, entry[len(entry)-1]
	plain := ('a' <= first && first <= 'z' || '0' <= first && first <= '9') && last != ':' && last != ']' && last != '}'
	return (!plain || strings.IndexByte(entry, ' ') >= 0) && markup.MatchString(entry)
}
