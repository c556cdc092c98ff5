package term

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
)

// NoReason is recorded for an ordinary command without a reason.
const NoReason = "no reason given"

// AddReason adds the flag --reason to a command that works without one.
func AddReason(cmd *cobra.Command, reason *string) {
	cmd.Flags().StringVar(reason, "reason", NoReason, "reason for the change, for the audit log")
}

// Need makes sure that a flag or an argument has a text. A person at a terminal is asked for one
// that is missing, so that printed commands can leave it out. says is an example, or what it says.
func (c *Command) Need(text *string, name, says string) error {
	if strings.TrimSpace(*text) == "" && c.Interactive && c.Output != "json" {
		*text = c.ask(strings.TrimPrefix(name, "--") + " (" + says + "): ")
	}
	switch {
	case strings.TrimSpace(*text) != "":
		return nil
	case !strings.HasPrefix(name, "--"):
		return Usagef("", "The argument %s is required: %s.", name, says)
	}
	return Usagef(name+` "`+says+`"`, "The flag %s is required.", name)
}

// Confirm asks a yes-or-no question. The default is no.
func (c *Command) Confirm(question string) bool {
	a := strings.ToLower(c.ask(question + " [y/N] "))
	return a == "y" || a == "yes"
}

// ask returns the line that answers a question. It reads no further, since another question may
// follow.
func (c *Command) ask(question string) string {
	c.printCollectedHints() // They may change the answer.
	fmt.Fprint(Clean(c.Stderr), question)
	var line []byte
	for b := make([]byte, 1); len(line) < maxLine; line = append(line, b[0]) {
		if _, err := io.ReadFull(c.Stdin, b); err != nil || b[0] == '\n' {
			return strings.TrimSpace(string(line))
		}
	}
	return ""
}
