package restrict

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"andon/internal/cli/term"
)

// suggestApplying ends a preview with the same command without --preview.
func (c *command) suggestApplying(cmd *cobra.Command) {
	c.PrintNext(term.RepeatCommand(cmd, c.Args, nil, "preview"))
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
		hint = term.TextOf(term.RepeatCommand(cmd, c.Args, addPrefix))
	}
	detail := fmt.Sprintf(`%q is not a built-in feature. For a tool, add "tool:".`, name)
	if !rejected {
		return term.Usagef(hint, "%s", detail)
	}
	problem.Detail = detail
	problem.Hint = hint.Plain()
	return problem
}
