package restrict

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

type rollbackOptions struct {
	request api.NewRollback
	file    string
	wait    string
	preview bool
	yes     bool
}

func (c *command) rollbackCmd() *cobra.Command {
	var o rollbackOptions
	cmd := &cobra.Command{
		Use:   "rollback CHANGE|MODEL",
		Short: "Undo a change of a model's version or a system prompt",
		Long: `Undo a changed system prompt or model version. With a model, undo that model's latest change.

For a version, Andon tests that the provider still serves the earlier one, and pins the model to it.

For a system prompt, Andon turns the changed lines back on every model, for the API keys that made
the change. You see the lines first, which needs the permission to read transcripts. The lines that
you confirm stay in the audit log. Without a terminal, confirm them with --yes.

To end a rollback, lift its correction.`,
		Example: `  andon rollback ch-12 --reason "wrong answers about refunds"
  andon rollback sim-large --preview
  andon rollback ch-12 --file earlier-prompt.txt`,
		Args: term.Exactly(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.request.Change = args[0]
			return c.runRollback(cmd, &o)
		},
	}
	f := cmd.Flags()
	f.StringVar(&o.request.Reason, "reason", "", "why the rollback is needed, for operators and the audit log")
	f.StringVar(&o.request.Incident, "incident", "", "ID of the incident that gets the correction and the count of affected requests")
	f.StringVar(&o.request.Org, "org", "", "undo the change only for this organization")
	f.StringVar(&o.file, "file", "", "`file` with the earlier system prompt, if gateways no longer have it (- for standard input)")
	f.BoolVar(&o.preview, "preview", false, "show the rollback without applying it")
	f.BoolVar(&o.yes, "yes", false, "do not ask for confirmation")
	term.MustNotBeEmpty(cmd, "file", "org")
	term.AddWait(cmd, &o.wait)
	return cmd
}

// rollbackTimeout leaves the control plane time to test a version of a model that thinks for minutes.
const rollbackTimeout = 6 * time.Minute

func (c *command) runRollback(cmd *cobra.Command, o *rollbackOptions) error {
	ctx := cmd.Context()
	cl, wait, err := c.Waiter(o.wait)
	if err != nil {
		return err
	}
	if o.file != "" {
		o.request.EarlierPrompt, err = c.ReadTextFile("--file", o.file, api.MaxRollbackFile)
		if err != nil {
			return err
		}
	}
	if transport, ok := cl.HTTP.Transport.(*http.Transport); ok {
		transport.ResponseHeaderTimeout = rollbackTimeout
	}
	p, err := term.Do(ctx, cl, ops.Send(ops.PreviewRollback, o.request))
	if err != nil {
		return err
	}
	isJSON := c.Output == "json"
	if o.preview && isJSON {
		return c.JSON(p)
	}
	if !isJSON {
		c.printRollback(&p, o.preview)
	}

	// A model may have a newer change by the time that the operator confirms this one.
	o.request.Change = p.Change.ID
	o.request.Confirm = p.Confirm
	switch {
	case o.preview:
		if c.printTrial(p.Command) {
			c.PrintNext(o.buildConfirmedCommand())
		}
		return nil
	case o.yes:
	case c.Interactive && !isJSON && o.file != "-":
		if !c.printTrial(p.Command) || !c.Confirm("Roll back?") {
			return c.reportCanceled()
		}
	case p.Confirm != "":
		return term.Usagef(o.buildConfirmedCommand(), "Nothing has changed, because you have not confirmed the lines. Check them, and add --yes.")
	}
	return c.applyRollback(ctx, cl, o.request, &p, wait)
}

// buildConfirmedCommand returns the command that applies the rollback which the operator has just seen.
func (o *rollbackOptions) buildConfirmedCommand() *words.Action {
	var args []string
	for _, flag := range [][]string{{"--file", o.file}, {"--incident", o.request.Incident}, {"--reason", o.request.Reason}} {
		if flag[1] != "" {
			args = append(args, flag...)
		}
	}
	return words.Rollback.On(o.request.Change, append(args, "--yes")...)
}

func (c *command) printRollback(p *api.RollbackPreview, isPreview bool) {
	c.Printf("Change %s: %s\n", p.Change.ID, term.Tidy(p.Change.Says))
	for _, step := range p.Steps {
		if isPreview {
			c.Printf("Preview: %s. Nothing has changed.\n", term.Tidy(step.Says))
		} else {
			c.Printf("You are about to %s.\n", term.Tidy(step.Says))
		}
		c.printPromptLines("Remove:", step.Removes)
		c.printPromptLines("Restore:", step.Restores)
		c.printPromptLines("Next to:", step.Keeps)
	}
	if p.Tested != "" {
		c.Printf("%s\n", term.Tidy(p.Tested))
	}
	if p.Confirm != "" {
		c.Printf("The rollback applies to every model. If you apply it, the audit log keeps these lines permanently.\n")
	}
	c.printRollbackNotes(p.Notes)
	c.printWarnings(p.Warnings)
}

// printPromptLines quotes each line, so that a caller's text can neither hide characters nor pass for Andon's output.
func (c *command) printPromptLines(label string, lines []string) {
	for _, line := range lines {
		c.Printf("  %-8s %q\n", label, line)
	}
}

func (c *command) printRollbackNotes(notes []string) {
	for _, note := range notes {
		c.PrintWarning("%s", term.Prose(term.Tidy(note)))
	}
}

func (c *command) applyRollback(ctx context.Context, cl *term.Client, request api.NewRollback, shown *api.RollbackPreview, wait time.Duration) error {
	result, err := term.Do(ctx, cl, ops.Send(ops.CreateRollback, request))
	if err != nil {
		return err
	}
	sent := time.Now() // The test request does not count toward --wait.
	if c.Output == "json" {
		_, err := c.Everywhere(ctx, cl, "the rollback", sent, wait)
		return cmp.Or(c.JSON(result), err)
	}
	for i := range result.Corrections {
		v := &result.Corrections[i]
		outcome := term.Outcome{Result: describeApplied(v, false), What: v.Title(), Undo: term.TextOf(words.Lift.On(v.ID))}
		err = cmp.Or(err, c.Settle(ctx, cl, v.ID, sent, wait, outcome))
	}
	c.printRollbackNotes(slices.DeleteFunc(result.Notes, func(note string) bool { return slices.Contains(shown.Notes, note) }))
	c.Next(ctx, request.Incident)
	return err
}
