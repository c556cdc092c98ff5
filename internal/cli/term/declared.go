package term

import (
	"strings"

	"github.com/spf13/cobra"

	"andon/internal/lib/slicesx"
)

// declaredKey is the annotation that holds the path under which a constructor declared a command.
const declaredKey = "andon.declared"

// Declare records the paths of commands and their subcommands before they are moved or renamed. The tables of this
// package are keyed by these names, so a command behaves the same under each of its spellings.
func Declare(cmds ...*cobra.Command) []*cobra.Command {
	for _, cmd := range cmds {
		if cmd.Annotations == nil {
			cmd.Annotations = map[string]string{}
		}
		cmd.Annotations[declaredKey] = cmd.CommandPath()
		Declare(cmd.Commands()...)
	}
	return cmds
}

// DeclaredPath returns the path that Declare recorded, such as "incident open" for andon incidents create.
func DeclaredPath(cmd *cobra.Command) string { return cmd.Annotations[declaredKey] }

// declaredNoun returns the first word of the declared path.
func declaredNoun(cmd *cobra.Command) string {
	noun, _, _ := strings.Cut(DeclaredPath(cmd), " ")
	return noun
}

// Descendants returns all commands below cmd, each before its subcommands.
func Descendants(cmd *cobra.Command) (all []*cobra.Command) {
	for _, sub := range cmd.Commands() {
		all = append(append(all, sub), Descendants(sub)...)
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

// below returns the subcommand with a name or alias.
func below(cmd *cobra.Command, name string) *cobra.Command {
	return slicesx.Find(cmd.Commands(), func(sub *cobra.Command) bool {
		return sub.Name() == name || sub.HasAlias(name)
	})
}
