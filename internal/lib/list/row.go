package list

import (
	"bytes"
	"encoding/csv"
	"fmt"
	"io"
	"slices"
	"strings"
)

// sound returns an error for a row that was read without one and is still not what its author meant:
// a value that a stray quotation mark has extended over the next lines, or more values than the
// header has, which shifts them. text is the row as it stands in the file.
func (t *table) sound(row []string, in *csv.Reader, text []byte) error {
	line, _ := in.FieldPos(0)
	if slices.ContainsFunc(row, func(cell string) bool { return strings.Contains(cell, "\n") }) {
		again := t.reader(bytes.NewReader(text))
		again.LazyQuotes = false
		if _, err := again.Read(); err != nil {
			return &LineError{Line: line, Detail: fmt.Sprintf("a quotation mark is not closed, which would merge %d lines into one row; remove the mark, or double it to escape it", bytes.Count(text, []byte("\n")))}
		}
	}
	if t.width > 0 && len(row) > t.width && strings.TrimSpace(strings.Join(row[t.width:], "")) != "" {
		return &LineError{Line: line, Detail: fmt.Sprintf("the row %.60q has %d values, but the header has %d; put each entry in its own row, and quote any value that contains %q", strings.Join(row, string(t.comma)), len(row), t.width, string(t.comma))}
	}
	return nil
}

// joined returns the further lines of a row, counted from its first, if at least half of them have
// as many values as the table has columns. Two stray quotation marks make valid CSV of the rows
// between them. text is the row as it stands in the file.
func (t *table) joined(row []string, text []byte, width int) (below []int) {
	if !slices.ContainsFunc(row, func(cell string) bool { return strings.Contains(cell, "\n") && strings.ContainsRune(cell, t.comma) }) {
		return nil
	}
	like := 0
	for i, line := range strings.Split(strings.Trim(string(text), "\r\n"), "\n") {
		if i == 0 || strings.TrimSpace(line) == "" {
			continue
		}
		below = append(below, i)
		// Prose has no tabs, so with them a row may also lack its last values.
		if n := strings.Count(line, string(t.comma)); n > 0 && (n == width-1 || t.comma == '\t') {
			like++
		}
	}
	if 2*like < len(below) {
		return nil
	}
	return below
}

// source is the text of a table. It keeps what was read and not cut off yet.
type source struct {
	r    io.Reader
	kept []byte
	at   int64 // offset of kept
}

func (s *source) Read(p []byte) (int, error) {
	n, err := s.r.Read(p)
	s.kept = append(s.kept, p[:n]...)
	return n, err
}

// cut returns the text between two offsets, which is valid until the next Read, and forgets it.
func (s *source) cut(from, to int64) []byte {
	text := s.kept[from-s.at : to-s.at]
	s.kept, s.at = s.kept[to-s.at:], to
	return text
}
