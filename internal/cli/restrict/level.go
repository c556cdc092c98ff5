package restrict

import (
	"regexp"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

var stopLevelPattern = regexp.MustCompile(`^L[0-6]$`)

func (c *command) levelCmd() *cobra.Command {
	var o changeOptions
	cmd := &cobra.Command{
		Use: "level ID LEVEL", Short: "Change an active stop between the levels L2, L3 and L4",
		Long: `Change the level of a stop without ending it. Its callers stay stopped, and it keeps its ID, its
restoration criteria and its history. LEVEL is L2, L3 or L4.

Lower a stop from L4 to L3 before you run an eval, because L4 allows no exceptions. A lower level
needs the same approvals as a lift, but no evals or criteria. The command exits with code 3 while
it waits for approval. A later lift still follows the rules for the higher level.

A higher level applies immediately, under the rules for a new stop at that level, and ends running
requests. You cannot raise a stop to L4 while it has exceptions or is being lifted in stages.`,
		Example: `  andon corrections level c-12 L3 --reason "test the fix"
  andon corrections level c-12 L4 --reason "the fix does not work"`,
		Args: term.Exactly(2),
		RunE: func(cmd *cobra.Command, args []string) error { return c.setLevel(cmd, args[0], args[1], &o) },
	}
	term.AddReason(cmd, &o.reason)
	term.AddBreakGlass(cmd, &o.glass)
	o.evidence.Add(cmd)
	addPreview(cmd, &o.preview)
	term.AddWait(cmd, &o.wait)
	return cmd
}

func (c *command) setLevel(cmd *cobra.Command, id, text string, o *changeOptions) error {
	level := term.StopLevel(text)
	if stopLevelPattern.MatchString(term.StopLevel(id)) && !stopLevelPattern.MatchString(level) {
		return term.Usagef(words.ChangeLevel.On(text, id), "Put the stop's ID before the level.")
	}
	if o.preview {
		return c.previewChange(cmd, []string{id}, api.ChangeAsk{Do: "level", Level: level}, o.glass)
	}
	request := ops.Send(ops.ChangeStopLevel, api.NewLevel{Level: level, Reason: o.reason}, id)
	return c.changeOne(cmd.Context(), words.ChangeLevel, id, request, o)
}
