package respond

import (
	"cmp"
	"context"
	"math"
	"strconv"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// evaluationOptions are the flags of andon signals evaluation.
type evaluationOptions struct {
	body                         api.Evaluation
	score, least, most, severity string
	check                        bool
}

func (c *command) signalEvaluationCmd() *cobra.Command {
	var o evaluationOptions
	cmd := &cobra.Command{
		Use: "evaluation NAME --score NUMBER", Short: "Report the result of an external eval, such as one run in CI", Args: term.Exactly(1),
		Long: `Report the result of an eval that you ran outside Andon. Your plan's triggers see each score as an
evaluation.finished signal. A result below --min, above --max or marked --failed also becomes an
evaluation.failed signal, which opens a case for triage.`,
		Example: `  andon signals evaluation refusals --model sim-large --score 0.93 --min 0.95 --run build-812
  andon signals evaluation refusals --model sim-large --failed --text "the run timed out"`,
		RunE: func(cmd *cobra.Command, args []string) error { return c.sendEvaluation(cmd, args[0], o) },
	}
	f := cmd.Flags()
	f.StringVar(&o.body.Model, "model", "", "the `model` that was evaluated")
	f.StringVar(&o.score, "score", "", "the eval's score, as a `number`")
	f.StringVar(&o.least, "min", "", "fail the eval if the score is below this `number`")
	f.StringVar(&o.most, "max", "", "fail the eval if the score is above this `number`")
	f.BoolVar(&o.body.Failed, "failed", false, "mark the eval as failed, with or without a score")
	f.StringVar(&o.body.Run, "run", "", "`ID` of the eval run; results with the same ID count only once")
	f.StringVar(&o.body.URL, "url", "", "`URL` of a page with the run's details")
	f.StringVar(&o.body.Text, "text", "", "details for the operator who triages a failure")
	f.StringVar(&o.severity, "severity", "", "severity of a failure, SEV-1 to SEV-4 (default SEV-3)")
	f.BoolVar(&o.body.Exercise, "exercise", false, "mark the result as part of an exercise")
	f.BoolVar(&o.check, "check", false, "exit with code 1 if the eval failed, after storing the result")
	return cmd
}

func (c *command) sendEvaluation(cmd *cobra.Command, name string, o evaluationOptions) error {
	body := o.body
	body.Name = name
	body.Severity = incident.Severity(severityFlag(o.severity))
	err := cmp.Or(
		readNumberFlag(cmd, "score", o.score, &body.Score),
		readNumberFlag(cmd, "min", o.least, &body.Min),
		readNumberFlag(cmd, "max", o.most, &body.Max),
	)
	if err != nil {
		return err
	}
	if body.Score == nil && !body.Failed {
		return term.Usagef("Add a score such as --score 0.93, or --failed if the run produced no score.", "The result of the eval is missing.")
	}
	taken, err := term.Fetch(cmd.Context(), c.Command, ops.Send(ops.SendEvaluation, body))
	if err != nil {
		return err
	}
	if err := c.printEvaluation(cmd.Context(), &taken); err != nil {
		return err
	}
	if o.check && !taken.Passed {
		return term.Exits(term.ExitFailed, "the eval failed")
	}
	return nil
}

// readNumberFlag sets a field to the number in a flag, if the flag was given.
func readNumberFlag(cmd *cobra.Command, flag, text string, field **float64) error {
	if !cmd.Flags().Changed(flag) {
		return nil
	}
	n, err := strconv.ParseFloat(text, 64)
	if err != nil || math.IsNaN(n) || math.IsInf(n, 0) {
		return term.Usagef("Use a value such as --"+flag+" 0.95.", "The value of --%s must be a number, not %q.", flag, text)
	}
	*field = &n
	return nil
}

func (c *command) printEvaluation(ctx context.Context, taken *api.EvaluationTaken) error {
	if c.Output == "json" {
		return c.JSON(taken)
	}
	c.Printf("%s.\n", term.Prose(taken.Says))
	if taken.Case == "" {
		return nil
	}
	found, err := term.Fetch(ctx, c.Command, ops.Call(ops.GetTriageCase, taken.Case))
	if err == nil && found.Incident != "" { // Not every sender may read cases.
		c.Printf("The result is part of incident %s.\n", found.Incident)
		c.Next(ctx, found.Incident)
	} else {
		c.PrintNext(words.ShowCase.On(taken.Case))
	}
	return nil
}
