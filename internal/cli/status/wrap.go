package status

import (
	"regexp"
	"strings"
	"unicode"

	"golang.org/x/text/width"
)

// countColumns returns how many columns of a terminal a text takes.
func countColumns(text string) (columns int) {
	for _, r := range text {
		columns += measureRune(r)
	}
	return columns
}

func measureRune(r rune) int {
	const emojiSelector = '\ufe0f' // It widens the character before it.
	kind := width.LookupRune(r).Kind()
	switch {
	case r != emojiSelector && unicode.Is(unicode.Mn, r):
		return 0
	case kind == width.EastAsianWide || kind == width.EastAsianFullwidth:
		return 2
	}
	return 1
}

// splitAtColumn splits a text after the last character that fits. The head has at least one character.
func splitAtColumn(text string, columns int) (head, rest string) {
	for i, r := range text {
		columns -= measureRune(r)
		if columns < 0 && i > 0 {
			return text[:i], text[i:]
		}
	}
	return text, ""
}

// unfinishedCommand matches the beginning of a command inside a sentence, which belongs on one line with its end.
var unfinishedCommand = regexp.MustCompile(` [("]?andon( \S*[^\s),.;"])*$`)

// wrapText breaks a text into lines, between words if that fills at least half of the line. If the text needs more than
// maxLines, the last line ends in an ellipsis.
func wrapText(text string, columns, maxLines int) (lines []string) {
	for {
		head, rest := splitAtColumn(text, columns)
		if rest == "" {
			return append(lines, head)
		}
		if len(lines) == maxLines-1 {
			head, _ = splitAtColumn(text, columns-1)
			return append(lines, strings.TrimRight(head, " ")+"…")
		}
		space := strings.LastIndexByte(head, ' ')
		if rest[0] != ' ' && space > len(head)/2 {
			head = head[:space]
		}
		if at := unfinishedCommand.FindStringIndex(head); at != nil && at[0] > 0 {
			head = head[:at[0]]
		}
		lines = append(lines, strings.TrimRight(head, " "))
		text = strings.TrimLeft(text[len(head):], " ")
	}
}

var quotedArgument = regexp.MustCompile(`(?:'[^']*'|"[^"]*"|\\.|\S)+`)

// wrapCommand breaks a command between its arguments, with backslashes so that you can still paste it into a shell.
// It never breaks an argument.
func wrapCommand(command string, columns int) (lines []string) {
	const continuation = ` \`
	if countColumns(command) <= columns {
		return []string{command}
	}
	arguments := quotedArgument.FindAllString(command, -1)
	line := arguments[0]
	for _, argument := range arguments[1:] {
		if countColumns(line+" "+argument+continuation) > columns {
			lines = append(lines, line+continuation)
			line = argument
		} else {
			line += " " + argument
		}
	}
	return append(lines, line)
}
