package term

import (
	"strconv"
	"strings"

	"andon/internal/lib/words"
)

// Tidy replaces control characters in a text and puts it on one line.
func Tidy(text string) string { return replaceControls(oneLine.Replace(text)) }

var oneLine = strings.NewReplacer("\n", " ", "\t", " ")

// Percent is words.Percent.
func Percent(share float64) string { return words.Percent(share) }

func Because(reason string) string {
	if reason == "" {
		return ""
	}
	return " (" + reason + ")"
}

func Dash[S ~string](s S) string {
	if s == "" {
		return "-"
	}
	return string(s)
}

func Entries(n uint64) string {
	if n == 1 {
		return "1 entry"
	}
	return strconv.FormatUint(n, 10) + " entries"
}

// WrapWords joins words and wraps the lines for a help text.
func WrapWords(words []string) string {
	var b strings.Builder
	width := 0
	for i, w := range words {
		if i > 0 {
			b.WriteByte(',')
			if width+len(w) > 76 {
				b.WriteString("\n ")
				width = 0
			}
			b.WriteByte(' ')
		}
		b.WriteString(w)
		width += len(w) + 2
	}
	return b.String()
}

// lineWidth is the width of wrapped lines, in characters.
const lineWidth = 118

// Wrapped prints a text in lines of at most lineWidth characters: the first line after
// prefix, the others after indent.
func (c *Command) Wrapped(prefix, indent, text string) {
	line := []rune(prefix)
	begin := len(line)
	for _, word := range strings.Fields(Tidy(text)) {
		w := []rune(word)
		for len(line)+1+len(w) > lineWidth {
			if len(line) > begin { // the rest of the word goes on the next line
				c.Printf("%s\n", strings.TrimRight(string(line), " "))
				line, begin = []rune(indent), len([]rune(indent))
				continue
			}
			n := lineWidth - len(line)
			c.Printf("%s\n", string(append(line, w[:n]...)))
			line, w = []rune(indent), w[n:]
		}
		if len(line) > begin {
			line = append(line, ' ')
		}
		line = append(line, w...)
	}
	c.Printf("%s\n", strings.TrimRight(string(line), " "))
}
