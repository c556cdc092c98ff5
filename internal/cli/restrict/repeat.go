package restrict

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"andon/internal/cli/term"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/order"
)

// repeatCommand returns the typed command for a hint, with edit applied to each operand. It leaves out secrets, the
// flags in drop, and the connection flags, which are added again when the hint is printed.
func repeatCommand(cmd *cobra.Command, typed []string, edit func(string) string, drop ...string) *words.Action {
	drop = append(drop, "server", "dev", "ca", "token")
	var args []string
	for i, flags := 0, true; i < len(typed); i++ {
		arg, first := typed[i], i
		name, _, hasValue := strings.Cut(strings.TrimPrefix(arg, "--"), "=")
		flag := cmd.Flags().Lookup(name)
		if flags = flags && arg != "--"; !flags || flag == nil || !strings.HasPrefix(arg, "--") {
			if edit != nil {
				arg = edit(arg)
			}
			args = append(args, arg)
			continue
		}
		if !hasValue && flag.NoOptDefVal == "" && i+1 < len(typed) {
			i++
		}
		if !slices.Contains(drop, name) {
			args = append(args, typed[first:i+1]...)
		}
	}
	return term.CommandLine(slicesx.Map(args, order.HideSecrets)...)
}

// suggestApplying ends a preview with the same command without --preview.
func (c *command) suggestApplying(cmd *cobra.Command) {
	c.PrintNext(repeatCommand(cmd, c.Args, nil, "preview"))
}

// suggestTool rewords the error of a disable that names no feature, because the user probably meant a tool.
func (c *command) suggestTool(cmd *cobra.Command, args []string, err error) error {
	problem, rejected := err.(*term.Problem)
	if !errors.Is(err, errNoScope) && (!rejected || !strings.HasPrefix(problem.Where(), "params.disable[")) {
		return err
	}
	names, _ := bareArgs(&args)
	if cmd.Name() != "disable" || len(names) == 0 || slices.ContainsFunc(names, looksLikeFeature) {
		return err
	}
	name := names[0]
	hint := term.Textf("To list the features, run: %s", disableFeature.With("--help"))
	// Names of models usually have a hyphen, and names of tools usually do not.
	if at := slices.IndexFunc(names, func(n string) bool { return !strings.Contains(n, "-") }); at >= 0 && slices.Contains(c.Args, names[at]) {
		name = names[at]
		addPrefix := func(arg string) string {
			if arg == name {
				return "tool:" + arg
			}
			return arg
		}
		hint = term.TextOf(repeatCommand(cmd, c.Args, addPrefix))
	}
	detail := fmt.Sprintf(`%q is not a built-in feature. For a tool, add "tool:".`, name)
	if !rejected {
		return term.Usagef(hint, "%s", detail)
	}
	problem.Detail = detail
	problem.Hint = hint.Plain()
	return problem
}
