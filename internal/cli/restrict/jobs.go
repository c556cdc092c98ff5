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
	"andon/order"
)

func (c *command) worksCmd() *cobra.Command {
	var model, state, kind, org, by string
	var limit int
	cmd := &cobra.Command{
		Use: "works [--model M]", Short: "Background jobs at providers: batches, fine-tuning jobs, responses", Args: cobra.NoArgs,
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
	f.StringVar(&model, "model", "", "jobs of this model")
	f.StringVar(&state, "state", "", "running, cancelling, cancelled, ended or kept")
	f.StringVar(&kind, "kind", "", "batch, file, fine_tuning_job, background_response, …")
	f.StringVar(&org, "org", "", "jobs that this organisation started")
	f.StringVar(&by, "correction", "", "jobs that this correction cancels, by its id")
	f.IntVar(&limit, "limit", 100, "most jobs to list, the newest first, up to 1000")
	return cmd
}

// works prints a list of works; some tells whether not all were asked for.
func (c *command) works(list *api.WorkList, some bool) {
	if list.Points == 0 {
		c.Printf("not known: no gateway is connected\n")
		return
	}
	if list.Answered < list.Points {
		c.Printf("%d of %d connected gateways answered; background jobs of the others are not shown\n", list.Answered, list.Points)
	}
	switch {
	case len(list.Works) > 0:
	case some:
		c.Printf("no such job is at a provider; all are in: andon callers jobs\n")
		return
	default:
		c.Printf("no background job is at a provider\n")
		return
	}
	rows := [][]string{{"ID", "KIND", "MODEL", "ORG", "BEGAN", "STATE", "STOP"}}
	for i := range list.Works {
		w := &list.Works[i]
		model := strings.Join(w.Models, ",")
		if w.AnyModel {
			model = "any of " + model
		}
		rows = append(rows, []string{c.Cut(w.ID, 48), w.Kind, c.Cut(model, 40), term.Dash(w.Org), term.Until(w.Created, c.Now()), w.State, term.StopWords(w)})
	}
	term.Table(c.Stdout, rows)
	if more := list.Total - len(list.Works); more > 0 {
		c.Printf("and %d more: --limit %d\n", more, order.MaxWorks)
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
		c.Printf("background jobs at providers: only %d of %d connected gateways answered, so some may be missing\n", list.Answered, list.Points)
	}
	if list.Total == 0 {
		return
	}
	not := list.Total - list.Stops[order.StopCancelled] - list.Stops[order.StopEnded]
	text := fmt.Sprintf("background jobs at providers: %d were running, %d cancelled", list.Total, list.Stops[order.StopCancelled])
	if n := list.Stops[order.StopEnded]; n > 0 {
		text += fmt.Sprintf(", %d had ended", n)
	}
	if not > 0 {
		text += fmt.Sprintf(", %d NOT cancelled", not)
		for _, s := range []struct{ stop, why string }{{order.StopFailing, "the provider refused, and is asked again"}, {order.StopPending, "not sent yet"},
			{order.StopNoCall, "the provider has no way to cancel them"}, {order.StopCaller, "only the caller's own credential can cancel them"}} {
			if n := list.Stops[s.stop]; n > 0 {
				text += fmt.Sprintf("; %d: %s", n, s.why)
			}
		}
	}
	c.Printf("%s (andon callers jobs --correction %s)\n", text, v.ID)
}
