package term

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"io"
	"regexp"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/charmbracelet/x/ansi"

	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
)

// Clean returns a writer that replaces control characters, so that reasons, names and model output
// cannot manipulate the terminal or reorder the visible text.
func Clean(w io.Writer) io.Writer { return cleaner{w} }

type cleaner struct{ w io.Writer }

// Write replaces control characters. Since fmt passes whole texts, a character is never split between two calls.
func (c cleaner) Write(p []byte) (int, error) {
	if _, err := io.WriteString(c.w, replaceControls(string(p))); err != nil {
		return 0, err
	}
	return len(p), nil
}

// replaceControls replaces control characters, bidirectional overrides and invalid UTF-8.
func replaceControls(text string) string {
	return strings.Map(func(r rune) rune {
		if words.Misleads(r) {
			return utf8.RuneError
		}
		return r
	}, text)
}

// JSON prints a value as JSON.
func (c *Command) JSON(v any) error {
	opts := []json.Options{json.Deterministic(true)}
	if c.Terminal {
		opts = append(opts, jsontext.WithIndent("  "))
	}
	b, err := json.Marshal(v, opts...)
	if err != nil {
		return fmt.Errorf("cannot write the output: %w", err)
	}
	_, err = fmt.Fprintf(c.Stdout, "%s\n", EscapeJSON(b))
	return err
}

// EscapeJSON escapes the control characters that JSON allows in strings, such as bidirectional overrides. The value
// stays the same.
func EscapeJSON(text []byte) []byte {
	out := make([]byte, 0, len(text))
	for _, r := range string(text) {
		if r > '~' && words.Misleads(r) {
			out = fmt.Appendf(out, `\u%04x`, r)
		} else {
			out = utf8.AppendRune(out, r)
		}
	}
	return out
}

// ColoredColumn says which type of value the cells under a heading have, and so gives them their color.
type ColoredColumn struct {
	heading string
	styleOf func(cell string) style
}

// StatusColumn returns the column with a heading, whose cells are a Status.
func StatusColumn(heading string) ColoredColumn {
	return ColoredColumn{heading, func(cell string) style { return styleOf(Status(cell)) }}
}

// SeverityColumn returns the column with a heading, whose cells begin with a severity, as "SEV-2 (assumed)" does.
func SeverityColumn(heading string) ColoredColumn {
	return ColoredColumn{heading, func(cell string) style {
		severity, _, _ := strings.Cut(cell, " ")
		return styleOf(incident.Severity(severity))
	}}
}

// Table prints rows in columns, with numbers aligned right. The first row is the heading.
func Table(w io.Writer, rows [][]string, colored ...ColoredColumn) {
	alignNumbers(rows)
	widths := map[int]int{}
	for i, row := range rows {
		for column, cell := range row {
			row[column] = Tidy(cell)
		}
		rows[i] = dropEmptyEnd(row)
		for column := range len(rows[i]) - 1 { // The last cell may be as long as it likes.
			widths[column] = max(widths[column], ansi.StringWidth(row[column]))
		}
	}
	painter := renderer{colors: hasColor(w)}
	var table strings.Builder
	for i, row := range rows {
		line := ""
		for column, cell := range row {
			padding := strings.Repeat(" ", max(0, widths[column]-ansi.StringWidth(cell))+2)
			if i > 0 && column < len(rows[0]) {
				cell = painter.paint(chooseStyle(colored, rows[0][column], cell), cell)
			}
			line += cell + padding
		}
		table.WriteString(strings.TrimRight(line, " ") + "\n")
	}
	_, _ = io.WriteString(w, table.String())
}

// dropEmptyEnd returns a row without the empty cells at its end.
func dropEmptyEnd(row []string) []string {
	for len(row) > 0 && strings.TrimSpace(row[len(row)-1]) == "" {
		row = row[:len(row)-1]
	}
	return row
}

// chooseStyle returns the style of a cell under a heading.
func chooseStyle(colored []ColoredColumn, heading, cell string) (chosen style) {
	for _, column := range colored {
		if column.heading == heading {
			chosen = column.styleOf(cell)
		}
	}
	return chosen
}

var numericCell = regexp.MustCompile(`^\$?[0-9][0-9,]*(\.[0-9]+)? ?(%|ms|s|m|h|d|min|[kMG]?B)?$`)

// alignNumbers pads the cells of each column that holds only numbers, so that they end in the same place.
func alignNumbers(rows [][]string) {
	for column := 0; len(rows) > 1 && column < len(rows[0]); column++ {
		width, numbers, others := 0, 0, 0
		for i, row := range rows {
			if column >= len(row) {
				continue
			}
			cell := row[column]
			width = max(width, ansi.StringWidth(cell))
			if numericCell.MatchString(cell) {
				numbers++
			} else if i > 0 && cell != "" && cell != "-" {
				others++
			}
		}
		for _, row := range rows {
			if column < len(row) && numbers > 0 && others == 0 {
				row[column] = fmt.Sprintf("%*s", width, row[column])
			}
		}
	}
}

// PrintDetail prints a line that few readers need. A terminal gets a short result without it, and a pipe or a file gets
// every fact.
func (c *Command) PrintDetail(format string, args ...any) {
	if !c.Terminal {
		c.Printf(format, args...)
	}
}

// Cut shortens a text for a table on a terminal. Output to a file or pipe is not cut, since the
// reader could not get the rest.
func (c *Command) Cut(s string, n int) string {
	if !c.Terminal {
		return s
	}
	return words.Shorten(s, n)
}

// Titled is Cut for the title of something that may belong to an exercise, and then says so.
func (c *Command) Titled(s string, n int, exercise bool) string {
	return c.Cut(MarkExercise(s, exercise), n)
}

// MarkExercise says before a text that it belongs to an exercise, if it does.
func MarkExercise(s string, exercise bool) string {
	if exercise {
		return "[exercise] " + s
	}
	return s
}

// Clock formats a time for a table, in the zone in which commands read times: "11-26 14:05:30".
func (c *Command) Clock(t time.Time) string { return t.In(c.Now().Location()).Format("01-02 15:04:05") }
