package respond

import (
	"math"
	"net/http"
	"strconv"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/monitoring/incident"
)

func (c *command) signalEvaluationCmd() *cobra.Command {
	var body api.Evaluation
	var score, least, most, severity string
	var check bool
	cmd := &cobra.Command{
		Use: "evaluation NAME --score NUMBER", Aliases: []string{"eval"}, Short: "Send the result of an evaluation, such as from CI", Args: term.Exactly(1),
		Long: `Send the result of an evaluation. Triggers of the plan see each result as evaluation.finished.
A result that fails --min or --max is also an evaluation.failed, and opens a triage case.`,
		Example: `  andon signals evaluation refusals --model sim-large --score 0.93 --min 0.95 --run build-812
  andon signals evaluation refusals --model sim-large --failed --text "the run timed out"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			for _, f := range []struct {
				flag, text string
				to         **float64
			}{{"score", score, &body.Score}, {"min", least, &body.Min}, {"max", most, &body.Max}} {
				if !cmd.Flags().Changed(f.flag) {
					continue
				}
				n, err := strconv.ParseFloat(f.text, 64)
				if err != nil || math.IsNaN(n) || math.IsInf(n, 0) {
					return term.Usagef("--"+f.flag+" 0.95", "--%s: %q is not a number", f.flag, f.text)
				}
				*f.to = &n
			}
			if body.Score == nil && !body.Failed {
				return term.Usagef("--score 0.93, or --failed if the run gave no score", "a result is needed")
			}
			body.Name, body.Severity = args[0], incident.Severity(severityFlag(severity))
			cl, err := c.Client()
			if err != nil {
				return err
			}
			var v api.EvaluationTaken
			if err := cl.Do(cmd.Context(), http.MethodPost, "/signals/evaluation", nil, body, &v); err != nil {
				return err
			}
			if c.Output == "json" {
				err = c.JSON(v)
			} else if c.Printf("%s\n", v.Says); v.Case != "" {
				c.Printf("its case: andon cases show %s\n", v.Case)
			}
			if err == nil && check && !v.Passed {
				return term.Exits(term.ExitFailed, "the evaluation failed")
			}
			return err
		},
	}
	f := cmd.Flags()
	f.StringVar(&body.Model, "model", "", "the `model` that was evaluated")
	f.StringVar(&score, "score", "", "its score, a `number`")
	f.StringVar(&least, "min", "", "a score below this `number` fails")
	f.StringVar(&most, "max", "", "a score above this `number` fails")
	f.BoolVar(&body.Failed, "failed", false, "it failed whatever its score, or gave none")
	f.StringVar(&body.Run, "run", "", "`id` of the run; a result that is sent again with it counts once")
	f.StringVar(&body.URL, "url", "", "`address` of the run's details")
	f.StringVar(&body.Text, "text", "", "what an operator should know if it failed")
	f.StringVar(&severity, "severity", "", "of a failure, SEV-1 to SEV-4 (default SEV-3)")
	f.BoolVar(&body.Exercise, "exercise", false, "it is part of an exercise")
	f.BoolVar(&check, "check", false, "exit with 1 if it failed, after the result is stored")
	return cmd
}
