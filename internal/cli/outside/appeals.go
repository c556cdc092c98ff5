package outside

import (
	"cmp"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/recovery/appeal"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
	"andon/order"
)

func (c *command) appealsCmd() *cobra.Command {
	cmd := term.Noun(kinds.Appeal, "appeals", "Review appeals from restricted callers", c.appealListCmd(), c.appealShowCmd(),
		c.decideCmd("uphold", appeal.Upheld, "Reject an appeal and uphold the restriction", `--reason "the key is still being misused"`),
		c.decideCmd("overturn", appeal.Overturned, "Accept an appeal and show how to exempt the caller", `--reason "a nightly job, not misuse" --answer "We are sorry."`),
		c.outcomesCmd(), c.appealEraseCmd())
	cmd.Long = "A restricted caller can appeal through the appeal_url in the error response. Deciding an appeal\ndoes not change any correction, so after you overturn a restriction, run the command that Andon\nprints. You can change your decision later. Up to 2,000 appeals can await a decision."
	return cmd
}

func (c *command) appealListCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use: "list", Short: "List appeals, newest first", Args: cobra.NoArgs,
		Example: "  andon callers appeals list --status waiting",
		RunE: func(cmd *cobra.Command, _ []string) error {
			q := url.Values{}
			for _, name := range []string{"status", "correction", "after", "limit"} {
				if value := cmd.Flag(name).Value.String(); value != "" {
					q.Set(name, value)
				}
			}
			return term.ListPath(c.Command, cmd, "/appeals?"+q.Encode(), "appeals", "No appeals found.", []string{"ID", "RECEIVED", "STATUS", "SUBJECT", "CALLER"}, func(v *api.Appeal) []string {
				return []string{v.ID, words.Until(v.ReceivedAt, c.Now()), appealStatus(v), cmp.Or(strings.Join(v.Corrections, ", "), "request "+outcome(v)), term.Dash(caller(v.Call))}
			})
		},
	}
	f := cmd.Flags()
	f.String("status", "", "show only appeals with this status: waiting, upheld or overturned")
	f.String("correction", "", "show only appeals against the correction with this ID")
	f.String("after", "", "continue the list after this appeal ID")
	f.String("limit", "", "maximum number of appeals to list (default 50)")
	return cmd
}

// appealStatus is the status of an appeal, and says if its caller is restricted although it was overturned.
func appealStatus(v *api.Appeal) string {
	if len(v.Remedies) > 0 {
		return v.Status + ", still restricted"
	}
	return v.Status
}

// outcome says what became of the request of an appeal that is about no correction.
func outcome(v *api.Appeal) string {
	if v.Lookup != appeal.Served || v.Call == nil || v.Call.Action == order.ActionShadow {
		return v.Lookup
	}
	text := strings.ReplaceAll(term.Action(v.Call.Action), "_", " ")
	if appeal.NotServed(v) {
		text += ", not by a correction"
	}
	return text
}

// cause says why the request of an appeal was not served, as far as its gateway still knows.
func (c *command) cause(cmd *cobra.Command, call *api.AppealedCall) string {
	var r api.Request
	if c.FetchPath(cmd, "/requests/"+url.PathEscape(call.Request), &r) != nil || len(r.Decisions) == 0 {
		return "Unknown. To ask the gateway that handled the request: andon explain " + call.Request
	}
	switch d := &r.Decisions[0]; {
	case d.Detail != "":
		return c.Cut(d.Detail, 600)
	case d.Action == order.OutcomeFailed:
		return "The model provider failed or ended the response early."
	}
	return "Not recorded"
}

// caller names who made a request.
func caller(call *api.AppealedCall) string {
	if call == nil {
		return ""
	}
	var parts []string
	for _, p := range [][2]string{{"org", call.Org}, {"key", call.Key}, {"user", call.User}} {
		if p[1] != "" {
			parts = append(parts, p[0]+" "+p[1])
		}
	}
	return strings.Join(parts, ", ")
}

func (c *command) appealShowCmd() *cobra.Command {
	return &cobra.Command{
		Use: "show ID", Short: "Show an appeal and what happened to the caller's request", Args: term.Exactly(1),
		Example: "  andon callers appeals show ap-482019375561",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Show(c.Command, cmd, "/appeals/"+url.PathEscape(args[0]), func(v *api.Appeal) error {
				c.printAppeal(cmd, v)
				return nil
			})
		},
	}
}

var lookups = map[string]string{
	appeal.Pending: "The gateway that handled the request has not responded yet.", appeal.Unknown: "No gateway has a record of the request.", appeal.Served: "No correction affected the request.",
}

func (c *command) printAppeal(cmd *cobra.Command, v *api.Appeal) {
	c.Printf("%s  %s  received %s (%s)\n", v.ID, v.Status, v.ReceivedAt.Format(time.RFC3339), words.Until(v.ReceivedAt, c.Now()))
	if call := v.Call; call != nil {
		c.row("Request", call.Request+" to "+call.Model+": "+term.Action(call.Action)+" "+words.Until(call.At, c.Now()))
		c.row("Caller", cmp.Or(caller(call), "not identified")+" (someone else may have sent the appeal)")
	} else {
		c.row("Request", v.Request)
	}
	c.row("Lookup", lookups[v.Lookup])
	if appeal.NotServed(v) {
		c.row("Cause", c.cause(cmd, v.Call))
		if v.Call.Key != "" && v.Call.Action != order.OutcomeFailed {
			c.row("API key", "If API key "+v.Call.Key+" was revoked or has expired, the caller needs a new one: andon keys create --help")
		}
	}
	c.row("Corrections", strings.Join(v.Corrections, ", "))
	if d := v.Decision; d != nil {
		c.row("Decision", "by "+c.Person(d.By)+" "+words.Until(d.At, c.Now())+": "+d.Reason)
		c.row("Reply", term.Tidy(d.Answer))
	}
	c.row("Erased", strings.Join(v.Erased, ", "))
	if v.Text != "" || v.Contact != "" {
		c.Printf("Text of the appeal (unverified):\n")
	}
	if v.Contact != "" {
		c.quote("Contact: " + v.Contact)
	}
	if v.Text != "" {
		c.quote(v.Text)
	}
	if c.printRemedies(v); v.Status == appeal.Waiting {
		if len(v.Corrections) > 0 {
			c.Printf("To see the restriction: andon corrections %s\nTo accept the appeal: andon callers appeals overturn %s\n", v.Corrections[0], v.ID)
		}
		c.Printf("To reject the appeal: andon callers appeals uphold %s\n", v.ID)
	}
}

func (c *command) printRemedies(v *api.Appeal) {
	for _, r := range v.Remedies {
		if r.Approval != "" {
			c.Printf("The caller is still restricted (%s).\n  The change needs approval: andon approvals show %s\n", r.Says, r.Approval)
			continue
		}
		c.Printf("The caller is still restricted. %s:\n  %s\n", words.Capital(r.Says), r.Command)
	}
}

func (c *command) decideCmd(verb, outcome, short, example string) *cobra.Command {
	x := api.AppealDecision{Outcome: outcome}
	cmd := &cobra.Command{
		Use: verb + " ID --reason TEXT", Short: short, Args: term.Exactly(1),
		Example: "  andon callers appeals " + verb + " ap-482019375561 " + example,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.Need(&x.Reason, "--reason", "what your review found"); err != nil {
				return err
			}
			return term.Send(c.Command, cmd, http.MethodPost, "/appeals/"+url.PathEscape(args[0])+"/decide", x, func(v *api.Appeal) error {
				c.Printf("%s  %s  %s\n", v.ID, v.Status, strings.Join(v.Corrections, ", "))
				for _, o := range v.Origins {
					c.row("Origin", o.Kind+" "+o.Name)
				}
				if c.printRemedies(v); outcome == appeal.Overturned && v.Call == nil {
					c.Printf("Andon cannot suggest an exception because the caller is unknown. To exempt the caller yourself: andon corrections except --help\n")
				}
				return nil
			})
		},
	}
	f := cmd.Flags()
	term.RequireReason(f, &x.Reason, "internal reason for your decision, for the audit log")
	f.StringVar(&x.Answer, "answer", "", "reply shown to the person who appealed; do not name any caller in it")
	f.StringVar(&x.Correction, "correction", "", "ID of the appealed correction (default: all that affected the request)")
	return cmd
}

func (c *command) outcomesCmd() *cobra.Command {
	var since string
	cmd := &cobra.Command{
		Use: "outcomes", Short: "Count overturned restrictions for each detector and trigger", Args: cobra.NoArgs,
		Example: "  andon callers appeals outcomes --since 30d",
		RunE: func(cmd *cobra.Command, _ []string) error {
			path := "/appeals/outcomes"
			if since != "" {
				at, err := term.Past("--since", since, c.Now())
				if err != nil {
					return err
				}
				path += "?since=" + url.QueryEscape(at.Format(time.RFC3339))
			}
			return term.Show(c.Command, cmd, path, func(v *api.AppealOutcomes) error {
				c.Printf("Appeals: %d overturned, %d upheld, %d waiting.\n", v.Overturned, v.Upheld, v.Waiting)
				rows := [][]string{{"KIND", "NAME", "OVERTURNED", "UPHELD"}}
				for _, o := range v.Origins {
					rows = append(rows, []string{o.Kind, o.Name, strconv.Itoa(o.Overturned), strconv.Itoa(o.Upheld)})
				}
				if len(rows) > 1 {
					term.Table(c.Stdout, rows)
				}
				return nil
			})
		},
	}
	cmd.Flags().StringVar(&since, "since", "", "count only appeals decided since this time, such as 30d (default: all)")
	return cmd
}

func (c *command) appealEraseCmd() *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use: "erase ID --reason TEXT", Short: "Permanently erase an appeal's text and contact details", Args: term.Exactly(1),
		Long:    "Erase the personal data in an appeal, which is its text and contact details. The outcome is kept.\nAs with \"andon ledger erase\", you cannot undo this.",
		Example: `  andon callers appeals erase ap-482019375561 --reason "asked for by the appellant"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.Need(&reason, "--reason", "why you are erasing the appeal"); err != nil {
				return err
			}
			return term.EraseSubmitted(cmd.Context(), c.Command, ops.Call(ops.GetAppeal, args[0]), reason, false)
		},
	}
	term.RequireReason(cmd.Flags(), &reason, "reason for the change, for the audit log")
	return cmd
}
