package term

import (
	"strings"

	"github.com/spf13/cobra"

	"andon/internal/lib/slicesx"
)

// Descendants returns all commands below cmd, each before its subcommands.
func Descendants(cmd *cobra.Command) []*cobra.Command { return appendDescendants(nil, cmd) }

func appendDescendants(all []*cobra.Command, cmd *cobra.Command) []*cobra.Command {
	for _, sub := range cmd.Commands() {
		all = appendDescendants(append(all, sub), sub)
	}
	return all
}

// Descend returns the command that the leading words of a line name, and the rest of the line. Unlike cobra's Find,
// it does not merge flags, which would slow down every start of the program.
func Descend(cmd *cobra.Command, line string) (found *cobra.Command, rest string) {
	first, after, _ := strings.Cut(strings.TrimLeft(line, " "), " ")
	if sub := below(cmd, first); sub != nil {
		return Descend(sub, after)
	}
	return cmd, line
}

// descendWords is Descend for a line that is split into its words.
func descendWords(cmd *cobra.Command, args []string) (found *cobra.Command, rest []string) {
	for len(args) > 0 {
		sub := below(cmd, args[0])
		if sub == nil {
			break
		}
		cmd, args = sub, args[1:]
	}
	return cmd, args
}

// below returns the subcommand with a name or alias.
func below(cmd *cobra.Command, name string) *cobra.Command {
	return slicesx.Find(cmd.Commands(), func(sub *cobra.Command) bool { return hasName(sub, name) })
}

// hasName reports whether a command has a name or alias.
func hasName(cmd *cobra.Command, name string) bool {
	return strings.HasPrefix(cmd.Use, name) && cmd.Name() == name || cmd.HasAlias(name) // The prefix is quicker to check.
}
