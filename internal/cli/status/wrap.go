package status

import (
	"regexp"

	"github.com/charmbracelet/x/ansi"
)

var quotedArgument = regexp.MustCompile(`(?:'[^']*'|"[^"]*"|\\.|\S)+`)

// wrapCommand breaks a command between its arguments, with backslashes so that you can still paste it into a shell.
// It never breaks an argument.
func wrapCommand(command string, columns int) (lines []string) {
	const continuation = ` \`
	if ansi.StringWidth(command) <= columns {
		return []string{command}
	}
	arguments := quotedArgument.FindAllString(command, -1)
	line := arguments[0]
	for _, argument := range arguments[1:] {
		if ansi.StringWidth(line+" "+argument+continuation) > columns {
			lines = append(lines, line+continuation)
			line = argument
		} else {
			line += " " + argument
		}
	}
	return append(lines, line)
}
