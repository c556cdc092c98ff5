package restrict

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/order"
)

func (c *command) worksCmd() *cobra.Command {
	var model, state, kind, org, by string
	var limit int
	cmd := &cobra.Command{
		Use: "jobs [--model M]", Short: "List batches and other background jobs at model providers", Args: cobra.NoArgs,
		Example: `  andon callers jobs --model sim-large --state running
  andon callers jobs --correction c-7`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			q := term.Query(map[string]string{"model": model, "state": state, "kind": kind, "org": org, "correction": by})
			q.Set("limit", strconv.Itoa(limit))
			return term.Show(c.Command, cmd, "/works?"+q.Encode(), func(list *api.WorkList) error {
				q.Del("limit")
				c.works(list, len(q) > 0)
				return nil
			})
		},
	}
	f := cmd.Flags()
	f.StringVar(&model, "model", "", "show only jobs that use this model")
	f.StringVar(&state, "state", "", "show only jobs in this state: running, cancelling, cancelled, ended or kept")
	f.StringVar(&kind, "kind", "", "show only jobs of this kind, such as batch, file, fine_tuning_job or background_response")
	f.StringVar(&org, "org", "", "show only jobs that this organization started")
	f.StringVar(&by, "correction", "", "show only jobs that the correction with this ID cancels")
	f.IntVar(&limit, "limit", 100, "maximum number of jobs to list, newest first (up to 1000)")
	term.MarkNoun(cmd, nil)
	return cmd
}

// works prints a list of works; some tells whether not all were asked for.
func (c *command) works(list *api.WorkList, some bool) {
	if list.Points == 0 {
		c.Printf("Background jobs cannot be listed, because no gateway is connected.\n")
		return
	}
	if list.Answered < list.Points {
		c.Printf("warning: Only %d of %d connected gateways responded, so some background jobs may be missing.\n", list.Answered, list.Points)
	}
	switch {
	case len(list.Works) > 0:
	case some:
		c.Printf("No background jobs match. To list all jobs, run: andon callers jobs\n")
		return
	default:
		c.Printf("There are no background jobs at any provider.\n")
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

// worksAfter says what became of what was running at providers, once a stop is
// in force.
func (c *command) worksAfter(ctx context.Context, cl *term.Client, v *api.Correction, d *term.Draft, sent time.Time, wait time.Duration) {
	if d.Kind != correction.Stop || d.Mode == correction.Shadow || c.Output == "json" || wait == 0 || d.Params["level"] == "L0" || d.Params["level"] == "L1" {
		return
	}
	deadline := sent.Add(wait)
	var list api.WorkList
	for pause := 20 * time.Millisecond; ; pause = min(2*pause, 200*time.Millisecond) {
		list = api.WorkList{}
		if err := cl.Do(ctx, http.MethodGet, "/works?correction="+url.QueryEscape(v.ID), nil, nil, &list); err != nil {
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
		c.Printf("warning: Only %d of %d connected gateways reported their background jobs, so some jobs may still be running.\n", list.Answered, list.Points)
	}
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
		for _, s := range []struct{ stop, why string }{{order.StopFailing, "the provider refused, and Andon is retrying"}, {order.StopPending, "the cancellation has not been sent yet"},
			{order.StopNoCall, "the provider has no API for canceling"}, {order.StopCaller, "canceling requires the caller's own credential"}} {
			if n := list.Stops[s.stop]; n > 0 {
				text += fmt.Sprintf(" For %d of them, %s.", n, s.why)
			}
		}
	}
	c.Printf("%s For details, run: andon callers jobs --correction %s\n", text, v.ID)
}
