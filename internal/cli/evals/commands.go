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
	"os"
	"time"

	"github.com/go-json-experiment/json/jsontext"
	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/domain/recovery/evaluation/casefile"
	"andon/internal/lib/textfile"
)

// command is one command of this package.
type command struct{ *term.Command }

// Commands are the commands of this package, each in its group of andon --help.
func Commands(t *term.Command) []*cobra.Command {
	c := &command{t}
	return term.In(term.Incidents, term.Group("evals", "Test a fix with the requests that caused an incident", c.addCmd(), c.runCmd(), c.lsCmd(), c.showCmd(), c.stopCmd(), c.exampleCmd()))
}

func path(id string) string { return "/evaluations/" + url.PathEscape(id) }

func (c *command) exampleCmd() *cobra.Command {
	return &cobra.Command{
		Use: "example", Short: "Print a case file that works with the simulated provider", Args: cobra.NoArgs, Example: "  andon evals example > moon.yaml",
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
		Use: "add INCIDENT FILE", Short: "Store a regression case with an incident", Args: term.Exactly(2),
		Example: "  andon evals create i-7 moon.yaml\n  andon evals create i-7 capitals.jsonl --match contains",
		Long: `Store a regression case with an incident: requests, a judge, the incident's version and the fix.
The file becomes an attachment of the incident, with its need-to-know and retention. For its form: andon evals example

The file can also be a dataset of another evaluation tool, in JSON Lines or CSV, of at most 1 MiB and 20 rows. Each row
needs a prompt (input, prompt, question or messages) and an expectation (ideal, target, expected, answer, or promptfoo's
assert or __expected). The flags are for such files. Without --match, a response must equal the expected text.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			data, err := os.ReadFile(args[1])
			if err == nil {
				data, err = textfile.Decode(data)
			}
			if err != nil {
				return term.WithHint(fmt.Errorf("read the case: %w", err), "to begin with one: andon evals example")
			}
			isDataset := casefile.IsDataset(args[1], data)
			if !isDataset || len(data) > casefile.MaxSize { // The control plane converts a dataset.
				if _, err := casefile.Read(args[1], data); err != nil {
					return term.WithHint(err, casefile.Hint)
				}
			}
			return term.Send(c.Command, cmd, http.MethodPost, "/evaluations", api.NewEvaluation{Incident: args[0], Source: string(data), File: args[1], Dataset: o}, func(v *api.EvaluationView) error {
				if c.printCase(v); isDataset && o.Match == "" && o.FailIf == "" {
					c.Printf("  a response must equal its row's expected text, unless the row names another check; see --match\n")
				}
				c.PrintNext("andon evals run " + v.ID + ` --reason "test the fix"`)
				return nil
			})
		},
	}
	cmd.Flags().StringVar(&o.Name, "name", "", "the name of the case (default: the file's name)")
	cmd.Flags().StringVar(&o.Model, "model", "", "the model to test (default: the incident's model)")
	cmd.Flags().StringVar(&o.IncidentVersion, "incident-version", "", "the version that misbehaved (default: the one that is served)")
	cmd.Flags().StringVar(&o.FixVersion, "fix-version", "", "the version to test (default: the one that is served)")
	cmd.Flags().StringVar(&o.Match, "match", "", "how to compare a response with the expected text: equals, contains, icontains, starts-with or regex, or one of them after not-")
	cmd.Flags().StringVar(&o.FailIf, "fail-if", "", "a CEL expression that fails a response to any row, such as '!refused'")
	cmd.Flags().StringVar(&o.Rows, "rows", "", "the rows to use, such as 21-40")
	cmd.Flags().StringSliceVar(&o.Ignore, "ignore", nil, "columns or fields to leave out")
	return cmd
}

func (c *command) lsCmd() *cobra.Command {
	var incident string
	cmd := &cobra.Command{
		Use: "ls", Short: "List regression cases, the newest first, and whether each passes now", Args: cobra.NoArgs, Example: "  andon evals list --incident i-7",
		RunE: func(cmd *cobra.Command, _ []string) error {
			at := "/evaluations"
			if incident != "" {
				at += "?incident=" + url.QueryEscape(incident)
			}
			return term.List(c.Command, cmd, at, "evaluations", "no regression cases; to write one: andon evals example", []string{"ID", "NAME", "INCIDENT", "MODEL", "PASSES", "WHY"},
				func(v *api.EvaluationView) []string {
					return []string{v.ID, v.Name, v.Incident, v.Model, v.Holds, v.Why}
				})
		},
	}
	cmd.Flags().StringVar(&incident, "incident", "", "only those of this incident")
	return cmd
}

func (c *command) showCmd() *cobra.Command {
	return &cobra.Command{
		Use: "show ID", Short: "Show a regression case, by id or name, with its results", Args: term.Exactly(1), Example: "  andon evals show ev-1",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Show(c.Command, cmd, path(args[0]), func(v *api.EvaluationView) error { c.printAll(v); return nil })
		},
	}
}

func (c *command) stopCmd() *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use: "stop ID", Short: "End the run and the exception of a case; it no longer runs by itself", Args: term.Exactly(1), Example: "  andon evals stop ev-1",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Send(c.Command, cmd, http.MethodPost, path(args[0])+"/stop?reason="+url.QueryEscape(reason), nil, func(v *api.EvaluationView) error {
				c.Printf("%s makes no more calls, and has no exception\nto undo: andon evals run %s --reason \"test the fix\"\n", v.ID, v.ID)
				return nil
			})
		},
	}
	cmd.Flags().StringVar(&reason, "reason", "", "why; it is stored in the ledger")
	return cmd
}

func (c *command) runCmd() *cobra.Command {
	var x api.RunEvaluation
	var lasts string
	var dollars float64
	var glass bool
	cmd := &cobra.Command{
		Use: "run ID", Short: "Run a case on the incident's version and on the fix, at the provider", Args: term.Exactly(1),
		Long: `Run a case through a gateway as the org andon-eval. These are real calls, and the provider charges for them.
If the old version fails k of n runs, the fix has to pass 3n/k runs without a failure.

If a correction is in the way, the run needs an exception, with the same approvals as any other. It holds only for the
calls of this case, within the bounds. Afterwards the case runs again by itself when a version, filter or fallback changes.`,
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
			return c.run(cmd.Context(), path(args[0])+"/run"+term.BreakGlassQuery(glass), x)
		},
	}
	cmd.Flags().StringVar(&x.Reason, "reason", "", "why; required if the run needs an exception")
	cmd.Flags().IntVar(&x.Calls, "calls", 0, "the most calls (default: as in the plan, else 200)")
	cmd.Flags().StringVar(&lasts, "for", "", "how long the exception lasts (default: as in the plan, else 1h)")
	cmd.Flags().Float64Var(&dollars, "dollars", 0, "the most that the calls may cost; 0: no bound (default: as in the plan)")
	term.AddBreakGlass(cmd, &glass)
	return cmd
}

// pace is the time between two questions about a run.
const pace = 200 * time.Millisecond

// run queues a run and follows it to its end.
func (c *command) run(ctx context.Context, at string, x api.RunEvaluation) error {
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
	if err := ask(http.MethodPost, at, x); err != nil {
		return err
	}
	people, id, last := c.Output != "json", v.ID, ""
	if people {
		c.printAllowance(&v)
	}
	for len(v.Results) > 0 && v.Results[0].EndedAt.IsZero() {
		if now := progress(&v); people && now != last {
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
			return term.WithHint(err, "the run does not depend on this command: andon evals show "+id+", or andon evals stop "+id)
		}
	}
	if people {
		c.printVerdict(&v)
	} else if err := c.JSON(raw); err != nil {
		return err
	}
	if len(v.Results) == 0 || v.Results[0].State != evaluation.Passed {
		return term.Exits(term.ExitFailed, "the case has not passed")
	}
	return nil
}
