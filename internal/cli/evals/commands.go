// Package evals has the command andon evals: the regression cases of incidents.
//
// A run takes place in the control plane and does not depend on the command that follows it. That command
// exits with 1 unless the run has passed.
package evals

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/go-json-experiment/json/jsontext"
	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/domain/recovery/evaluation/casefile"
	"andon/internal/lib/bounded"
	"andon/internal/lib/textfile"
	"andon/internal/lib/words"
	"andon/internal/ops/kinds"
)

// command is one command of this package.
type command struct{ *term.Command }

// New returns the command andon evals.
func New(t *term.Command) *cobra.Command {
	c := &command{t}
	cmd := term.Noun(kinds.Eval, "evals", "Test a fix with the prompts that caused an incident", c.addCmd(), c.runCmd(), c.lsCmd(), c.showCmd(), c.stopCmd(), c.exampleCmd())
	cmd.Long = "An eval is a set of saved prompts that tests whether a fix works. Until an incident's evals pass,\nAndon does not lift its corrections in stages, and warns you if you lift them all at once."
	cmd.Example = "  andon evals example > moon.yaml\n  andon evals create i-1 moon.yaml\n  andon evals run ev-1 --reason \"test the fix\""
	return cmd
}

func path(id string) string { return "/evaluations/" + url.PathEscape(id) }

func (c *command) exampleCmd() *cobra.Command {
	return &cobra.Command{
		Use: "example", Short: "Print an example eval that works with the simulated provider", Args: cobra.NoArgs, Example: "  andon evals example > moon.yaml",
		RunE: func(*cobra.Command, []string) error {
			if c.Output == "json" {
				return c.JSON(map[string]string{"source": casefile.Example})
			}
			c.Printf("%s", term.Lines(casefile.Example))
			return nil
		},
	}
}

func (c *command) addCmd() *cobra.Command {
	var o api.EvaluationDataset
	cmd := &cobra.Command{
		Use: "create INCIDENT FILE", Short: "Save prompts that test the fix for an incident", Args: term.Exactly(2),
		Example: "  andon evals create i-7 moon.yaml\n  andon evals create i-7 capitals.jsonl --match contains",
		Long:    createHelp,
		RunE: func(cmd *cobra.Command, args []string) error {
			data, err := bounded.ReadFile(args[1], 2*casefile.MaxSize) // UTF-16 has twice the size.
			if err == nil {
				data, err = textfile.Decode(data)
			}
			if err != nil {
				return term.WithHint(fmt.Errorf("cannot read the eval file: %w", err), "To start from an example: andon evals example > eval.yaml")
			}
			isDataset := casefile.IsDataset(args[1], data)
			if !isDataset || len(data) > casefile.MaxSize { // The control plane converts a dataset.
				if _, err := casefile.Read(args[1], data); err != nil {
					return term.WithHint(err, casefile.Hint)
				}
			}
			return term.Send(c.Command, cmd, http.MethodPost, "/evaluations", api.NewEvaluation{Incident: args[0], Source: string(data), File: args[1], Dataset: o}, func(v *api.EvaluationView) error {
				c.Printf("Created eval %s (%s) for incident %s.\n", v.ID, v.Name, v.Incident)
				if c.printCase(v); isDataset && o.Match == "" && o.FailIf == "" {
					c.Printf("Each response must equal the expected text of its row, unless the row has its own check. To change this, use --match.\n")
				}
				c.printNextStep(cmd.Context(), v)
				return nil
			})
		},
	}
	cmd.Flags().StringVar(&o.Name, "name", "", "name of the eval (default: the file name)")
	cmd.Flags().StringVar(&o.Model, "model", "", "model to test (default: the incident's model)")
	cmd.Flags().StringVar(&o.IncidentVersion, "incident-version", "", "model version that misbehaved (default: the version that callers get)")
	cmd.Flags().StringVar(&o.FixVersion, "fix-version", "", "model version with the fix (default: the version that callers get)")
	cmd.Flags().StringVar(&o.Match, "match", "", "how to compare a response with the expected text: equals (default), contains, icontains, starts-with or regex; prefix not- to negate")
	cmd.Flags().StringVar(&o.FailIf, "fail-if", "", "CEL expression that marks a response as failed, such as '!refused'; applies to every row")
	cmd.Flags().StringVar(&o.Rows, "rows", "", "range of dataset rows to use, such as 21-40")
	cmd.Flags().StringSliceVar(&o.Ignore, "ignore", nil, "dataset columns or fields to ignore")
	return cmd
}

func (c *command) lsCmd() *cobra.Command {
	var incident string
	cmd := &cobra.Command{
		Use: "list", Short: "List evals and whether they pass, newest first", Args: cobra.NoArgs, Example: "  andon evals list --incident i-7",
		RunE: func(cmd *cobra.Command, _ []string) error {
			at := "/evaluations"
			if incident != "" {
				at += "?incident=" + url.QueryEscape(incident)
			}
			return term.ListPath(c.Command, cmd, at, "evaluations", "No evals found. To see how to write one: andon evals example", []string{"ID", "NAME", "INCIDENT", "MODEL", "PASSING", "RESULT"},
				func(v *api.EvaluationView) []string {
					return []string{v.ID, v.Name, v.Incident, v.Model, v.Holds, v.Why}
				})
		},
	}
	cmd.Flags().StringVar(&incident, "incident", "", "list only the evals of this incident")
	return cmd
}

func (c *command) showCmd() *cobra.Command {
	var follow bool
	cmd := &cobra.Command{
		Use: "show ID", Short: "Show an eval and its results, by ID or name", Args: term.Exactly(1), Example: "  andon evals show ev-1",
		RunE: func(cmd *cobra.Command, args []string) error {
			if follow {
				return c.followRun(cmd.Context(), http.MethodGet, path(args[0]), nil)
			}
			return term.Show(c.Command, cmd, path(args[0]), func(v *api.EvaluationView) error {
				c.printAll(v)
				c.printNextStep(cmd.Context(), v)
				return nil
			})
		},
	}
	cmd.Flags().BoolVar(&follow, "follow", false, "wait for the current run to end, and exit with 1 unless it passes")
	return cmd
}

func (c *command) stopCmd() *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use: "stop ID", Short: "Stop an eval and turn off its automatic runs", Args: term.Exactly(1), Example: "  andon evals stop ev-1",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Send(c.Command, cmd, http.MethodPost, path(args[0])+"/stop?reason="+url.QueryEscape(reason), nil, func(v *api.EvaluationView) error {
				c.Printf("Stopped eval %s. It sends no more requests and is no longer exempt from any correction.\nundo: andon evals run %s --reason \"test the fix\"\n", v.ID, v.ID)
				return nil
			})
		},
	}
	cmd.Flags().StringVar(&reason, "reason", "", "reason for stopping the eval, recorded in the audit log")
	return cmd
}

func (c *command) runCmd() *cobra.Command {
	var x api.RunEvaluation
	var lasts string
	var dollars float64
	var glass bool
	cmd := &cobra.Command{
		Use: "run ID", Short: "Run an eval on the faulty model version and on the fix", Args: term.Exactly(1),
		Long:    runHelp,
		Example: "  andon evals run ev-1 --reason \"test the fix\"\n  andon evals run ev-1 --calls 500 --dollars 20 --reason \"a rare failure\"",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if lasts != "" {
				if x.For, err = term.Lasting("--for", lasts); err != nil {
					return err
				}
			}
			if cmd.Flags().Changed("dollars") {
				x.Dollars = &dollars
			}
			return c.followRun(cmd.Context(), http.MethodPost, path(args[0])+"/run"+term.BreakGlassQuery(glass), x)
		},
	}
	cmd.Flags().StringVar(&x.Reason, "reason", "", "reason for the run; required if the eval must be exempted from a correction")
	cmd.Flags().IntVar(&x.Calls, "calls", 0, "maximum number of requests to send (default: from the plan, or 200)")
	cmd.Flags().StringVar(&lasts, "for", "", "how long the eval stays exempt from corrections (default: from the plan, or 1h)")
	cmd.Flags().Float64Var(&dollars, "dollars", 0, "maximum cost of the requests in dollars, or 0 for no limit (default: from the plan)")
	term.AddBreakGlass(cmd, &glass)
	return cmd
}

// pace is the time between two questions about a run.
const pace = 200 * time.Millisecond

// followRun sends a request that returns an eval, and follows the latest run to its end.
func (c *command) followRun(ctx context.Context, method, at string, body any) error {
	cl, err := c.Client()
	if err != nil {
		return err
	}
	var raw jsontext.Value // a newer control plane may send more fields
	var v api.EvaluationView
	ask := func(method, at string, body any) error {
		if err := cl.Do(ctx, method, at, nil, body, &raw); err != nil {
			return err
		}
		v = api.EvaluationView{}
		return term.Unmarshal(raw, &v)
	}
	if err := ask(method, at, body); err != nil {
		return err
	}
	people, id, last := c.Output != "json", v.ID, ""
	if people && v.Allowance != nil && len(v.Allowance.Except) > 0 {
		c.printAllowance(&v)
	}
	for len(v.Results) > 0 && v.Results[0].EndedAt.IsZero() {
		if now := progress(&v); people && c.Terminal && now != last {
			last = now
			c.Printf("  %s\n", now)
		}
		select {
		case <-ctx.Done():
			err = ctx.Err()
		case <-time.After(pace):
			err = ask(http.MethodGet, path(id), nil)
		}
		if err != nil {
			return term.WithHint(err, "The eval keeps running without this command. To see its result: andon evals show "+id)
		}
	}
	if people {
		if c.printVerdict(&v); v.Holds == evaluation.Yes {
			c.Next(ctx, v.Incident)
		} else {
			c.PrintNextString(words.ShowEval.On(v.ID).Command())
		}
	} else if err := c.JSON(raw); err != nil {
		return err
	}
	if len(v.Results) == 0 || v.Results[0].State != evaluation.Passed {
		return term.Exits(term.ExitFailed, "the eval has not passed")
	}
	return nil
}
