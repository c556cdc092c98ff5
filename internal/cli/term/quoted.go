package term

import (
	"regexp"
	"strings"
)

// Signals, reports, callers' names and providers' errors are written by outsiders. So that none of their lines can
// pass for a line of Andon, Printf starts every line that an argument begins with a mark.

// quoteMark begins each line of a text that Andon has not written.
const quoteMark = "  | "

// quotedLine matches a line that has a mark. In the excerpt of a held request, > marks the lines with the match.
var quotedLine = regexp.MustCompile(`^ +[|>] `)

// Lines is an argument of Printf whose line breaks are Andon's own, and therefore get no mark. Build it from parts
// that have passed Tidy, or use a Text.
type Lines string

// markLines marks every line of a text but the first.
func markLines(text string) string { return strings.ReplaceAll(text, "\n", "\n"+quoteMark) }

// PrintQuoted prints a text that an outsider has written, with a mark on every line.
func (c *Command) PrintQuoted(text string) {
	c.Printf(quoteMark+"%s\n", strings.TrimRight(text, "\n"))
}
