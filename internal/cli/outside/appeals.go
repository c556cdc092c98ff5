package outside

import (
	"cmp"
	"context"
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
	cmd.Long = "Review the appeals that restricted callers send through the appeal_url of an error response. Deciding\nan appeal does not change any correction, so after you overturn a restriction, run the command that\nAndon prints. You can change your decision later. Up to 2,000 appeals can await a decision."
	return cmd
}

func (c *command) appealListCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use: "list", Short: "List appeals, newest first", Args: cobra.NoArgs,
		Example: "  andon callers appeals list --status waiting",
		RunE:    c.listAppeals,
	}
	f := cmd.Flags()
	f.String("status", "", "show only appeals with this status: waiting, upheld or overturned")
	f.String("correction", "", "show only appeals against the correction with this ID")
	f.String("after", "", "continue the list after this appeal ID")
	f.String("limit", "", "maximum number of appeals to list (default 50)")
	return cmd
}

func (c *command) listAppeals(cmd *cobra.Command, _ []string) error {
	request := ops.Call(ops.ListAppeals)
	for _, name := range []string{"status", "correction", "after", "limit"} {
		request = request.With(name, cmd.Flag(name).Value.String())
	}
	return term.List(c.Command, cmd, request, term.Listing[api.AppealList, api.Appeal]{
		Items:  func(list *api.AppealList) *[]api.Appeal { return &list.Appeals },
		Empty:  term.Textf("No appeals found."),
		Head:   []string{"ID", "RECEIVED", "STATUS", "SUBJECT", "CALLER"},
		Row:    c.formatAppealRow,
		Colors: []term.ColoredColumn{term.StatusColumn("STATUS")},
	})
}

func (c *command) formatAppealRow(v *api.Appeal) []string {
	subject := cmp.Or(strings.Join(v.Corrections, ", "), "request "+outcome(v))
	return []string{v.ID, words.Until(v.ReceivedAt, c.Now()), appealStatus(v), subject, term.Dash(caller(v.Call))}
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

// fetchCause says why the request of an appeal was not served, as far as its gateway still knows.
func (c *command) fetchCause(ctx context.Context, call *api.AppealedCall) term.Text {
	request, err := term.Fetch(ctx, c.Command, ops.Call(ops.ExplainRequest, call.Request))
	if err != nil || len(request.Decisions) == 0 {
		return term.Textf("Unknown. To ask the gateway that handled the request: %s", words.ExplainRequest.On(call.Request))
	}
	decision := &request.Decisions[0]
	switch {
	case decision.Detail != "":
		return term.TextOf(term.Prose(c.Cut(decision.Detail, 600)))
	case decision.Action == order.OutcomeFailed:
		return term.Textf("The model provider failed or ended the response early.")
	}
	return term.Textf("Not recorded")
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
			return term.Run(c.Command, cmd, ops.Call(ops.GetAppeal, args[0]), func(v *api.Appeal) error {
				c.printAppeal(cmd.Context(), v)
				return nil
			})
		},
	}
}

var lookups = map[string]string{
	appeal.Pending: "The gateway that handled the request has not responded yet.", appeal.Unknown: "No gateway has a record of the request.", appeal.Served: "No correction affected the request.",
}

func (c *command) printAppeal(ctx context.Context, v *api.Appeal) {
	c.Printf("%s  %s  received %s (%s)\n", v.ID, term.Status(v.Status), v.ReceivedAt.Format(time.RFC3339), words.Until(v.ReceivedAt, c.Now()))
	if call := v.Call; call != nil {
		c.row("Request", call.Request+" to "+call.Model+": "+term.Action(call.Action)+" "+words.Until(call.At, c.Now()))
		c.row("Caller", cmp.Or(caller(call), "not identified")+" (someone else may have sent the appeal)")
	} else {
		c.row("Request", v.Request)
	}
	c.row("Lookup", lookups[v.Lookup])
	if appeal.NotServed(v) {
		c.printTextRow("Cause", c.fetchCause(ctx, v.Call))
		if v.Call.Key != "" && v.Call.Action != order.OutcomeFailed {
			c.printTextRow("API key", term.Textf("If API key %s was revoked or has expired, the caller needs a new one: %s",
				v.Call.Key, words.CreateKey.With("--help")))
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
	c.printRemedies(v)
	if v.Status != appeal.Waiting {
		return
	}
	if len(v.Corrections) > 0 {
		c.Printf("To see the restriction: %s\n", words.ListCorrections.On(v.Corrections[0]))
		c.Printf("To accept the appeal: %s\n", overturnAppeal.On(v.ID))
	}
	c.Printf("To reject the appeal: %s\n", upholdAppeal.On(v.ID))
}

func (c *command) printRemedies(v *api.Appeal) {
	for _, r := range v.Remedies {
		if r.Approval != "" {
			c.Printf("The caller is still restricted (%s).\n  The change needs approval: %s\n", term.Prose(r.Says), words.ShowApproval.On(r.Approval))
			continue
		}
		c.Printf("The caller is still restricted. %s:\n  %s\n", term.Prose(words.Capital(r.Says)), term.ActionOr(r.Action, r.Command))
	}
}

func (c *command) decideCmd(verb, outcome, short, example string) *cobra.Command {
	x := api.AppealDecision{Outcome: outcome}
	cmd := &cobra.Command{
		Use: verb + " ID --reason TEXT", Short: short, Args: term.Exactly(1),
		Example: "  andon callers appeals " + verb + " ap-482019375561 " + example,
		RunE:    func(cmd *cobra.Command, args []string) error { return c.decideAppeal(cmd, args[0], x) },
	}
	f := cmd.Flags()
	term.RequireReason(f, &x.Reason, "internal reason for your decision, for the audit log")
	f.StringVar(&x.Answer, "answer", "", "reply shown to the person who appealed; do not name any caller in it")
	f.StringVar(&x.Correction, "correction", "", "ID of the appealed correction (default: all that affected the request)")
	return cmd
}

func (c *command) decideAppeal(cmd *cobra.Command, id string, decision api.AppealDecision) error {
	if err := c.Need(&decision.Reason, "--reason", "what your review found"); err != nil {
		return err
	}
	return term.Run(c.Command, cmd, ops.Send(ops.DecideAppeal, decision, id), func(v *api.Appeal) error {
		c.Printf("%s  %s  %s\n", v.ID, term.Status(v.Status), strings.Join(v.Corrections, ", "))
		for _, origin := range v.Origins {
			c.row("Origin", origin.Kind+" "+origin.Name)
		}
		c.printRemedies(v)
		if decision.Outcome == appeal.Overturned && v.Call == nil {
			c.Printf("Andon cannot suggest an exception because the caller is unknown. To exempt the caller yourself: %s\n", words.Except.With("--help"))
		}
		return nil
	})
}

func (c *command) outcomesCmd() *cobra.Command {
	var since string
	cmd := &cobra.Command{
		Use: "outcomes", Short: "Count overturned restrictions for each detector and trigger", Args: cobra.NoArgs,
		Example: "  andon callers appeals outcomes --since 30d",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.showOutcomes(cmd, since) },
	}
	cmd.Flags().StringVar(&since, "since", "", "count only appeals decided since this time, such as 30d (default: all)")
	return cmd
}

func (c *command) showOutcomes(cmd *cobra.Command, since string) error {
	request := ops.Call(ops.GetAppealOutcomes)
	if since != "" {
		at, err := term.Past("--since", since, c.Now())
		if err != nil {
			return err
		}
		request = request.With("since", at.Format(time.RFC3339))
	}
	return term.Run(c.Command, cmd, request, c.printOutcomes)
}

func (c *command) printOutcomes(v *api.AppealOutcomes) error {
	c.Printf("Appeals: %d overturned, %d upheld, %d waiting.\n", v.Overturned, v.Upheld, v.Waiting)
	if len(v.Origins) == 0 {
		return nil
	}
	rows := [][]string{{"KIND", "NAME", "OVERTURNED", "UPHELD"}}
	for _, origin := range v.Origins {
		rows = append(rows, []string{origin.Kind, origin.Name, strconv.Itoa(origin.Overturned), strconv.Itoa(origin.Upheld)})
	}
	term.Table(c.Stdout, rows)
	return nil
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
