package term

import (
	"fmt"
	"io"
	"regexp"
	"strings"
	"text/tabwriter"
	"time"
	"unicode/utf8"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"andon/internal/lib/words"
)

// Clean returns a writer that replaces control characters, so that reasons, names and model output
// cannot manipulate the terminal or reorder the visible text.
func Clean(w io.Writer) io.Writer { return cleaner{w} }

type cleaner struct{ w io.Writer }

// Write replaces control characters and bidirectional overrides. Since fmt passes whole texts, a
// character is never split between two calls.
func (c cleaner) Write(p []byte) (int, error) {
	out := make([]byte, 0, len(p))
	for b := p; len(b) > 0; {
		r, n := utf8.DecodeRune(b)
		b = b[n:]
		if words.Misleads(r) {
			r = utf8.RuneError
		}
		out = utf8.AppendRune(out, r)
	}
	if _, colored := c.w.(colorTerminal); colored {
		out = []byte(highlight(string(out)))
	}
	if _, err := c.w.Write(out); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Printf prints one piece of text for people. Commands in it reach the same control plane as this one. Lines that
// begin inside an argument are marked as quoted, unless the argument has the type Lines.
func (c *Command) Printf(format string, args ...any) { c.PrintfFor(You, format, args...) }

// Runner says who runs a printed command.
type Runner bool

const (
	You    Runner = false
	Others Runner = true // they have no use for your data folder, with your token
)

// PrintfFor is Printf for a text whose commands may be run by another person.
func (c *Command) PrintfFor(who Runner, format string, args ...any) {
	fmt.Fprint(Clean(c.Stdout), c.CommandsFor(who, c.lacking(Sprintf(format, args...))))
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

// Table prints rows in columns, with numbers aligned right. The first row is the heading.
func Table(w io.Writer, rows [][]string) {
	alignNumbers(rows)
	var table strings.Builder
	tw := tabwriter.NewWriter(&table, 0, 4, 2, ' ', 0)
	for _, r := range rows {
		for i, cell := range r {
			r[i] = strings.NewReplacer("\t", " ", "\n", " ").Replace(cell)
		}
		fmt.Fprintln(tw, strings.TrimRight(strings.Join(r, "\t"), "\t "))
	}
	_ = tw.Flush()
	fmt.Fprint(Clean(w), table.String())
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
			width = max(width, utf8.RuneCountInString(cell))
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
	const mark = "[exercise] "
	if exercise {
		return mark + c.Cut(s, n-len(mark))
	}
	return c.Cut(s, n)
}

// Clock formats a time for a table, in the zone in which commands read times: "11-26 14:05:30".
func (c *Command) Clock(t time.Time) string { return t.In(c.Now().Location()).Format("01-02 15:04:05") }
