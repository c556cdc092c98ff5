package term

import (
	"math"
	"regexp"
	"strings"

	"github.com/charmbracelet/x/ansi"
)

// unfinishedCommand matches the beginning of a command inside a sentence, which belongs on one line with its end.
var unfinishedCommand = regexp.MustCompile(` [("]?andon( \S*[^\s),.;"])*$`)

// WrapText breaks a text into lines, and breaks a word only if it is longer than a line. If the text needs more than
// maxLines, the last line ends in an ellipsis. ansi.Wrap would also break IDs and flags at their hyphens.
func WrapText(text string, columns, maxLines int) (lines []string) {
	for {
		head := takeColumns(text, columns)
		if head == text {
			return append(lines, head)
		}
		if len(lines) == maxLines-1 {
			return append(lines, strings.TrimRight(takeColumns(text, columns-1), " ")+"…")
		}
		space := strings.LastIndexByte(text[:len(head)+1], ' ')
		word, _, _ := strings.Cut(text[space+1:], " ")
		if space > 0 && ansi.StringWidth(word) <= columns {
			head = text[:space]
		}
		if at := unfinishedCommand.FindStringIndex(head); at != nil && at[0] > 0 {
			head = head[:at[0]]
		}
		lines = append(lines, strings.TrimRight(head, " "))
		text = strings.TrimLeft(text[len(head):], " ")
	}
}

// takeColumns returns the beginning of a text that fits, or else its first character.
func takeColumns(text string, columns int) string {
	head := ansi.Truncate(text, columns, "")
	if head == "" {
		head, _ = ansi.FirstGraphemeCluster(text, ansi.GraphemeWidth)
	}
	return head
}

// WrapWords joins words and wraps the lines for a help text.
func WrapWords(words []string) string {
	const columns = 77
	return strings.Join(WrapText(strings.Join(words, ", "), columns, math.MaxInt), "\n  ")
}

// lineWidth is the width of wrapped lines, in columns.
const lineWidth = 118

// Wrapped prints a text in lines of at most lineWidth columns: the first line after prefix, the others after indent.
func (c *Command) Wrapped(prefix, indent, text string) {
	columns := lineWidth - max(ansi.StringWidth(prefix), ansi.StringWidth(indent))
	for _, line := range WrapText(strings.Join(strings.Fields(Tidy(text)), " "), columns, math.MaxInt) {
		c.Printf("%s\n", strings.TrimRight(prefix+line, " "))
		prefix = indent
	}
}
