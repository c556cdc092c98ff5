package term

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// otherNumber returns the plural of a singular name, and the reverse.
func otherNumber(name string) string {
	switch stem, plural := strings.CutSuffix(name, "s"); {
	case strings.HasSuffix(name, "ies"):
		return strings.TrimSuffix(name, "ies") + "y"
	case plural:
		return stem
	case strings.HasSuffix(name, "y"):
		return strings.TrimSuffix(name, "y") + "ies"
	}
	return name + "s"
}

// sameFlags maps flags to those that mean the same in other commands.
var sameFlags = map[string][]string{
	"reason":      {"note", "text"},
	"note":        {"reason"},
	"for":         {"expires"},
	"expires":     {"for"},
	"common-text": {"common"},
}

// spellFlags makes a command, and those below it that args name, accept each flag in singular and plural,
// with underscores, and by the name that it has in other commands: --roles for --role, --public_reason for
// --public-reason, --reason for --note. above are the flags that it inherits.
func spellFlags(cmd *cobra.Command, args []string, above map[string]bool) {
	inherited := map[string]bool{}
	for name := range above {
		inherited[name] = true
	}
	visitUnsorted(cmd.PersistentFlags(), func(f *pflag.Flag) { inherited[f.Name] = true })
	own := map[string]bool{}
	visitUnsorted(cmd.Flags(), func(f *pflag.Flag) { own[f.Name] = true })
	cmd.Flags().SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		if own[name] {
			return pflag.NormalizedName(name)
		}
		plain := strings.ReplaceAll(name, "_", "-")
		for _, spelt := range append([]string{name, plain, otherNumber(plain)}, sameFlags[plain]...) {
			if own[spelt] && !inherited[name] {
				return pflag.NormalizedName(spelt)
			}
		}
		return pflag.NormalizedName(name)
	})
	for _, sub := range cmd.Commands() {
		if slices.ContainsFunc(args, func(arg string) bool { return hasName(sub, arg) }) {
			spellFlags(sub, args, inherited)
		}
	}
}

// visitUnsorted calls visit for each flag. Every start of the program visits the flags of all commands, and
// sorting them would take longer than the visits.
func visitUnsorted(flags *pflag.FlagSet, visit func(*pflag.Flag)) {
	sorted := flags.SortFlags
	flags.SortFlags = false
	flags.VisitAll(visit)
	flags.SortFlags = sorted
}
