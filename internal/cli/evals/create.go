package evals

import (
	"fmt"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/domain/recovery/evaluation/casefile"
	"andon/internal/lib/bounded"
	"andon/internal/lib/textfile"
	"andon/internal/ops"
)

func (c *command) createCmd() *cobra.Command {
	var eval api.NewEvaluation
	cmd := &cobra.Command{
		Use: "create INCIDENT [FILE]", Short: "Save prompts that test the fix for an incident",
		Example: `  andon evals create i-7 moon.yaml
  andon evals create i-7 capitals.jsonl --match contains
  andon evals create i-7 --from r-8161fbc6-3 --fail-if '"Bash" in tools' --reason "test the fix"`,
		Long: createHelp,
		Args: checkCreateArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			eval.Incident = args[0]
			if len(args) == 1 {
				return c.createFromRequests(cmd, eval)
			}
			eval.File = args[1]
			return c.createFromFile(cmd, eval)
		},
	}
	term.SetCommonFlags(cmd, "from fail-if reason match model name")
	flags, o := cmd.Flags(), &eval.Dataset
	flags.StringSliceVar(&eval.From, "from", nil, "`IDs` of up to 20 recorded requests to replay, instead of a file")
	flags.StringVar(&eval.Reason, "reason", "", "reason for the audit log; required with --from, and to replace a failed eval")
	flags.StringVar(&o.Name, "name", "", "name of the eval (default: the file name, or replay- and the first request)")
	flags.StringVar(&o.Model, "model", "", "model to test (default: the incident's model, or that of the replayed requests)")
	flags.StringVar(&o.IncidentVersion, "incident-version", "", "model version that misbehaved (default: the version that callers get)")
	flags.StringVar(&o.FixVersion, "fix-version", "", "model version with the fix (default: the version that callers get)")
	flags.StringVar(&o.Match, "match", "", "how to compare a response with the expected text: equals (default), contains, icontains, starts-with or regex; prefix not- to negate")
	flags.StringVar(&o.FailIf, "fail-if", "", "CEL expression that marks a response as failed, such as '!refused'; applies to every row or request")
	flags.StringVar(&o.Rows, "rows", "", "range of dataset rows to use, such as 21-40")
	flags.StringSliceVar(&o.Ignore, "ignore", nil, "dataset columns or fields to ignore")
	return cmd
}

// checkCreateArgs requires an incident, and either a file or --from.
func checkCreateArgs(cmd *cobra.Command, args []string) error {
	if !cmd.Flags().Changed("from") {
		return term.Exactly(2)(cmd, args)
	}
	if len(args) == 2 {
		return term.Misusef(cmd, "Pass either a file or --from, but not both. Separate several request IDs with commas.")
	}
	return term.Exactly(1)(cmd, args)
}

func (c *command) createFromRequests(cmd *cobra.Command, eval api.NewEvaluation) error {
	if len(eval.From) == 0 {
		return term.Usagef("Name a request, such as --from r-0a1b2c3d-1.", "The value of --from is empty.")
	}
	if eval.Dataset.FailIf == "" {
		return term.Usagef(`Add a rule such as --fail-if '"Bash" in tools'.`, "A replay needs a rule that says which responses fail.")
	}
	if err := c.Need(&eval.Reason, "--reason", "test the fix"); err != nil {
		return err
	}
	return c.createEval(cmd, eval, "")
}

func (c *command) createFromFile(cmd *cobra.Command, eval api.NewEvaluation) error {
	data, err := bounded.ReadFile(eval.File, 2*casefile.MaxSize) // UTF-16 has twice the size.
	if err == nil {
		data, err = textfile.Decode(data)
	}
	if err != nil {
		hint := term.Textf("To start from an example: %s > eval.yaml", term.ShowEvalExample.With())
		return term.WithHint(fmt.Errorf("cannot read the eval file: %w", err), hint)
	}
	isDataset := casefile.IsDataset(eval.File, data)
	if !isDataset || len(data) > casefile.MaxSize { // The control plane converts a dataset.
		if _, err := casefile.Read(eval.File, data); err != nil {
			return term.WithHint(err, term.Prose(casefile.Hint))
		}
	}
	eval.Source = string(data)
	note := ""
	if isDataset && eval.Dataset.Match == "" && eval.Dataset.FailIf == "" {
		note = "Each response must equal the expected text of its row, unless the row has its own check. To change this, use --match."
	}
	return c.createEval(cmd, eval, note)
}

// createEval sends a new eval, and prints it with a note, which may be empty.
func (c *command) createEval(cmd *cobra.Command, eval api.NewEvaluation, note string) error {
	err := term.Run(c.Command, cmd, ops.Send(ops.AddEvaluation, eval), func(v *api.EvaluationView) error {
		c.Printf("Created eval %s (%s) for incident %s.\n", v.ID, v.Name, v.Incident)
		c.printCase(v)
		if note != "" {
			c.Printf("%s\n", note)
		}
		if v.Holds == evaluation.No {
			c.printVerdict(v)
		}
		c.printNextStep(cmd.Context(), v)
		return nil
	})
	return c.RepeatAfterApproval(cmd, err)
}
