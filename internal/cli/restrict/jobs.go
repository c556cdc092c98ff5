package restrict

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/domain/execution/sharedjob"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

// jobOptions are the flags of andon callers jobs.
type jobOptions struct {
	model      string
	state      string
	kind       string
	org        string
	correction string
	limit      int
}

func (c *command) jobsCmd() *cobra.Command {
	var o jobOptions
	cmd := &cobra.Command{
		Use: "jobs [--model M]", Short: "List batches and other background jobs at model providers", Args: cobra.NoArgs,
		Example: `  andon callers jobs --model sim-large --state running
  andon callers jobs --correction c-7`,
		RunE: func(cmd *cobra.Command, _ []string) error { return c.showJobs(cmd, o) },
	}
	f := cmd.Flags()
	f.StringVar(&o.model, "model", "", "show only jobs that use this model")
	f.StringVar(&o.state, "state", "", "show only jobs in this state: running, cancelling, cancelled, ended or kept")
	f.StringVar(&o.kind, "kind", "", "show only jobs of this kind, such as batch, file, fine_tuning_job or background_response")
	f.StringVar(&o.org, "org", "", "show only jobs that this organization started")
	f.StringVar(&o.correction, "correction", "", "show only jobs that the correction with this ID cancels")
	f.IntVar(&o.limit, "limit", 100, "maximum number of jobs to list, newest first (up to 1000)")
	term.MarkNoun(cmd, nil)
	return cmd
}

func (c *command) showJobs(cmd *cobra.Command, o jobOptions) error {
	request := ops.Call(ops.ListWorks).
		With("model", o.model).With("state", o.state).With("kind", o.kind).With("org", o.org).With("correction", o.correction)
	isFiltered := len(request.Message.Query) > 0
	return term.Run(c.Command, cmd, request.With("limit", strconv.Itoa(o.limit)), func(list *api.WorkList) error {
		c.printJobs(list, isFiltered)
		return nil
	})
}

func (c *command) printJobs(list *api.WorkList, isFiltered bool) {
	if list.Points == 0 && len(list.Works) == 0 {
		c.Printf("Background jobs cannot be listed, because no gateway is connected.\n")
		return
	}
	if list.Answered < list.Points {
		c.PrintWarning("Only %d of %d connected gateways responded, so some background jobs may be missing.", list.Answered, list.Points)
	}
	c.warnOfUnaskedGateways(list)
	switch {
	case len(list.Works) > 0:
	case list.Answered < list.Points || len(list.Disconnected) > 0:
		c.Printf("No background jobs were found, but there may be some at the gateways that did not respond.\n")
		return
	case isFiltered:
		c.Printf("No background jobs match. To list all jobs, run: %s\n", words.ListJobs.With())
		return
	default:
		c.Printf("The gateways know of no background jobs. They track only jobs that were started through them.\n")
		return
	}
	rows := [][]string{{"ID", "KIND", "MODEL", "ORG", "STARTED", "STATE", "CANCELLATION"}}
	for i := range list.Works {
		w := &list.Works[i]
		model := strings.Join(w.Models, ",")
		if w.AnyModel {
			model = "any of " + model
		}
		rows = append(rows, []string{c.Cut(w.ID, 48), w.Kind, c.Cut(model, 40), term.Dash(w.Org), words.Until(w.Created, c.Now()), w.State, term.StopWords(w)})
	}
	term.Table(c.Stdout, rows)
	if more := list.Total - len(list.Works); more > 0 {
		c.Printf("The table omits %s. To list more, add --limit %d.\n", words.Plural(int64(more), "more job"), order.MaxWorks)
	}
}

func (c *command) warnOfUnaskedGateways(list *api.WorkList) {
	if len(list.Disconnected) > 0 {
		c.PrintWarning("The background jobs of disconnected gateways are unknown, and may still be running: %s.", words.Few(list.Disconnected, 5))
	}
}

// reportCanceledJobs says what became of what was running at providers, once a stop is
// in force.
func (c *command) reportCanceledJobs(ctx context.Context, cl *term.Client, v *api.Correction, d *term.Draft, sent time.Time, wait time.Duration) {
	if d.Kind != correction.Stop || d.Mode == correction.Shadow || c.Output == "json" || wait == 0 || d.Params["level"] == "L0" || d.Params["level"] == "L1" {
		return
	}
	deadline := sent.Add(wait)
	var list api.WorkList
	for pause := 20 * time.Millisecond; ; pause = min(2*pause, 200*time.Millisecond) {
		var err error
		list, err = term.Do(ctx, cl, ops.Call(ops.ListWorks).With("correction", v.ID))
		if err != nil {
			return // the stop is valid; this only adds information
		}
		if list.Answered == list.Points && list.Revision >= v.Revision && list.Stops[order.StopPending] == 0 || !time.Now().Before(deadline) {
			break
		}
		if timex.Sleep(ctx, min(pause, time.Until(deadline))) != nil {
			return
		}
	}
	if list.Answered < list.Points {
		c.PrintWarning("Only %d of %d connected gateways reported their background jobs, so some jobs may still be running.", list.Answered, list.Points)
	}
	c.warnOfUnaskedGateways(&list)
	if list.Total == 0 {
		return
	}
	not := list.Total - list.Stops[order.StopCancelled] - list.Stops[order.StopEnded]
	text := fmt.Sprintf("Canceled %d of %s at providers.", list.Stops[order.StopCancelled], words.Plural(int64(list.Total), "background job"))
	if n := list.Stops[order.StopEnded]; n > 0 {
		text += fmt.Sprintf(" %d had already finished.", n)
	}
	if not > 0 {
		text += fmt.Sprintf(" %d could NOT be canceled.", not)
		for _, s := range sharedjob.Obstacles {
			if n := list.Stops[s.Stop]; n > 0 {
				text += fmt.Sprintf(" For %d of them, %s.", n, s.Why)
			}
		}
	}
	c.Printf("%s For details, run: %s\n", text, words.ListJobs.With().Flag("correction", v.ID))
}
