package term

import (
	"fmt"
	"io"
	"regexp"
	"strings"
)

// Signals, reports, callers' names and providers' errors are written by outsiders. So that none of their lines can
// pass for a line of Andon, Printf starts every line that an argument begins with a mark.

// quoteMark begins each line of a text that Andon has not written.
const quoteMark = "  | "

// quotedLine matches a line that has a mark. In the excerpt of a held request, > marks the lines with the match.
var quotedLine = regexp.MustCompile(`^ +[|>] `)

// Lines is an argument of Printf whose line breaks are Andon's own, and therefore get no mark. Build it with
// Sprintf, or from parts that have passed Tidy.
type Lines string

// Sprintf formats as fmt does, but marks each line that begins inside an argument.
func Sprintf(format string, args ...any) string {
	text := fmt.Sprintf(format, args...)
	if strings.Count(text, "\n") <= strings.Count(format, "\n") {
		return text
	}
	marked := make([]any, len(args))
	for i, arg := range args {
		switch arg.(type) {
		case Lines, int: // An int may be the width of another argument.
			marked[i] = arg
		default:
			marked[i] = markedArgument{arg}
		}
	}
	return fmt.Sprintf(format, marked...)
}

type markedArgument struct{ value any }

func (a markedArgument) Format(f fmt.State, verb rune) {
	_, _ = io.WriteString(f, markLines(fmt.Sprintf(fmt.FormatString(f, verb), a.value)))
}

// markLines marks every line of a text but the first.
func markLines(text string) string { return strings.ReplaceAll(text, "\n", "\n"+quoteMark) }

// PrintQuoted prints a text that an outsider has written, with a mark on every line.
func (c *Command) PrintQuoted(text string) {
	c.Printf(quoteMark+"%s\n", strings.TrimRight(text, "\n"))
}

// Warnf is Printf for standard error.
func (c *Command) Warnf(format string, args ...any) {
	fmt.Fprint(Clean(c.Stderr), Sprintf(format, args...))
}
