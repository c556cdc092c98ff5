package term

import (
	"maps"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"andon/internal/lib/slicesx"
)

// Descendants returns all commands below cmd, each before its subcommands.
func Descendants(cmd *cobra.Command) (all []*cobra.Command) {
	for _, sub := range cmd.Commands() {
		all = append(all, sub)
		all = append(all, Descendants(sub)...)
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
	return slicesx.Find(cmd.Commands(), func(sub *cobra.Command) bool {
		return sub.Name() == name || sub.HasAlias(name)
	})
}

// CopyCommand returns a command with another name that does the same as the original, and has the same help and
// facts. Both share their flags. The copy has no aliases and no subcommands.
func CopyCommand(original *cobra.Command, name string) *cobra.Command {
	cmd := &cobra.Command{
		Use:         name + strings.TrimPrefix(original.Use, original.Name()),
		Short:       original.Short,
		Long:        original.Long,
		Example:     original.Example,
		Args:        original.Args,
		ValidArgs:   original.ValidArgs,
		RunE:        original.RunE,
		Annotations: maps.Clone(original.Annotations),
	}
	for _, key := range inheritedFacts {
		if value, ok := findFact(original, key); ok {
			setFact(cmd, key, value)
		}
	}
	cmd.Flags().SortFlags = original.Flags().SortFlags
	visitUnsorted(original.Flags(), func(f *pflag.Flag) { cmd.Flags().AddFlag(f) })
	return cmd
}
