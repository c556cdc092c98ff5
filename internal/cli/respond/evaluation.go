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
		Use: "evaluation NAME --score NUMBER", Short: "Report the result of an external eval, such as one run in CI", Args: term.Exactly(1),
		Long: `Report the result of an eval that you ran outside Andon. Your plan's triggers see each score as an
evaluation.finished signal. A result below --min, above --max or marked --failed also becomes an
evaluation.failed signal, which opens a case for triage.`,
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
					return term.Usagef("Use a value such as --"+f.flag+" 0.95.", "The value of --%s must be a number, not %q.", f.flag, f.text)
				}
				*f.to = &n
			}
			if body.Score == nil && !body.Failed {
				return term.Usagef("Add a score such as --score 0.93, or --failed if the run produced no score.", "The result of the eval is missing.")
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
			} else if c.Printf("%s.\n", v.Says); v.Case != "" {
				c.Printf("next: andon cases show %s\n", v.Case)
			}
			if err == nil && check && !v.Passed {
				return term.Exits(term.ExitFailed, "the eval failed")
			}
			return err
		},
	}
	f := cmd.Flags()
	f.StringVar(&body.Model, "model", "", "the `model` that was evaluated")
	f.StringVar(&score, "score", "", "the eval's score, as a `number`")
	f.StringVar(&least, "min", "", "fail the eval if the score is below this `number`")
	f.StringVar(&most, "max", "", "fail the eval if the score is above this `number`")
	f.BoolVar(&body.Failed, "failed", false, "mark the eval as failed, with or without a score")
	f.StringVar(&body.Run, "run", "", "`ID` of the eval run; results with the same ID count only once")
	f.StringVar(&body.URL, "url", "", "`URL` of a page with the run's details")
	f.StringVar(&body.Text, "text", "", "details for the operator who triages a failure")
	f.StringVar(&severity, "severity", "", "severity of a failure, SEV-1 to SEV-4 (default SEV-3)")
	f.BoolVar(&body.Exercise, "exercise", false, "mark the result as part of an exercise")
	f.BoolVar(&check, "check", false, "exit with code 1 if the eval failed, after storing the result")
	return cmd
}
