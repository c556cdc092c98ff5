package term

import (
	"io"
	"regexp"
	"strings"
)

// The ANSI codes of the styles.
const (
	bold   = "1"
	red    = "31"
	green  = "32"
	yellow = "33"
)

// highlights says which parts of a line get a style: the second group of each pattern. A status is colored only if it
// fills a whole column, so "not verified" is never green.
var highlights = []struct {
	pattern *regexp.Regexp
	style   string
}{
	{regexp.MustCompile(`^( *(?:next|undo|try): )(andon .*)()`), bold},
	{regexp.MustCompile(`^( *)(error:|Stopped\b|Blocking:|NOT READY)()`), red},
	{regexp.MustCompile(`^( *)([Ww]arning:|Needs your attention|Waiting\b)()`), yellow},
	{regexp.MustCompile(`()\b(SEV-[12])\b()`), red},
	{regexp.MustCompile(`(?im)(  )(failed|stopped|ineffective|overdue)(  |$)`), red},
	{regexp.MustCompile(`(?im)(  )(waiting|pending|paused|doubtful)(  |$)`), yellow},
	{regexp.MustCompile(`(?im)(  )(verified|passed)(  |$)`), green},
}

// colorTerminal marks a writer to which Clean adds color.
type colorTerminal struct{ io.Writer }

// UsesColor reports whether standard output may have color.
func (c *Command) UsesColor() bool {
	if !c.Terminal {
		return false
	}
	_, disabled := c.Lookup("NO_COLOR")
	return !disabled
}

func (c *Command) enableColor() {
	if !c.UsesColor() {
		return
	}
	c.Stdout = colorTerminal{c.Stdout}
	if c.Interactive { // Standard error is a terminal too.
		c.Stderr = colorTerminal{c.Stderr}
	}
}

// highlight adds color to a text, except to the lines that an outsider has written.
func highlight(text string) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		if !quotedLine.MatchString(line) {
			for _, h := range highlights {
				line = h.pattern.ReplaceAllString(line, "${1}\x1b["+h.style+"m${2}\x1b[0m${3}")
			}
		}
		out.WriteString(line)
	}
	return out.String()
}
