package prepare

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func (c *command) alertsCmd() *cobra.Command {
	cmd := term.Noun(nil, "alerts", "List and test the endpoints that alert your team", c.alertsListCmd(), c.alertsTestCmd())
	cmd.Long = `List and test the endpoints that page your team, for example when a stop ends running requests.
Configure them in the control.alerts setting (url, secret, events). Andon delivers alerts as Standard
Webhooks 1.0 messages, in order and at least once, even after a crash.

To try alerts with a local receiver, run: andon serve sim sink

An endpoint can subscribe to these events:

  page         The person on call must look at a case. This needs a roster in the plan.
  case         A case is new, has become worse or has missed its deadline.
  incident     An incident is SEV-1 or SEV-2, or one of its cases has become worse.
  pull         An operator applied a hard stop, which ends running requests.
  glass        An operator skipped approvals with --break-glass.
  approval     A change needs approval, or a correction needs confirmation.
  decision     A decision must be made.
  overdue      A deadline has passed. The alert repeats after an hour, and then daily.
  ending       A correction is about to expire or has expired, or a mute has ended.
  restoration  A stage of a restoration has failed, has no data or is taking too long.
  probe        Test requests found a correction ineffective, too broad or bypassed.
  detector     A source of signals has raised mostly false alarms.
  drill        A drill is due or has ended, or an exercise has delivered a scripted event.
  gateway      A gateway refused a policy, has an unknown policy or shares its name with another.
  failover     A model's requests go to its fallback. The data has model, fallback and cause.
  correction   A correction began, changed or ended. Only endpoints that list this event get it.
               The data has change, correction, kind, scope, except and expires_at.
  split_view   A gateway has seen a different history of the audit log.
  filing       A filing was created, half its time has passed, or it is due in two hours.
  hold         A filter holds a request (at most every 10 minutes per caller and filter).
  actuator     An actuator is not confirmed in time, or its target came back.
  roster_gap   An on-call roster has a gap now or within 24 hours.
  revoked      A key, token or gateway credential was revoked.
  endpoint     Another alert endpoint was disabled.
  alarm        Andon has another problem, such as a full disk.

Each alert is a JSON object with a type (such as alert.page), a timestamp and data. The data has
key (for deduplication), says (a description), link (to the console), entry (in the audit log) and
by (the operator). For a page, data.page has person, phone, deputy, deputy_phone, roster, wakes,
instead_of and over_budget. When the problem ends, most events are sent again with ".over" added
to the type. Ignore such a message if its key is not open.

Because alerts may leave your company, they omit organizations, users, lists, titles and reasons.
The exception is the scope of a correction event.
Only drill, split_view and endpoint alerts quote free text. Corrections in shadow mode send no
alerts, and exercises send only drill alerts.`
	cmd.Example = "  andon config alerts list\n  andon config alerts test pager"
	return cmd
}

func (c *command) alertsListCmd() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List alert endpoints and their delivery status", Args: cobra.NoArgs,
		Example: "  andon config alerts list",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.listAlertEndpoints(cmd) },
	}
}

func (c *command) listAlertEndpoints(cmd *cobra.Command) error {
	return term.List(c.Command, cmd, ops.Call(ops.ListAlerts), term.Listing[api.AlertList, api.AlertEndpoint]{
		Items:  func(list *api.AlertList) *[]api.AlertEndpoint { return &list.Alerts },
		Empty:  term.Textf("Andon is not sending alerts, because the control.alerts setting has no endpoints."),
		Head:   []string{"NAME", "STATE", "QUEUED", "LAST DELIVERY", "EVENTS", "NOTE"},
		Row:    c.formatAlertEndpointRow,
		Colors: []term.ColoredColumn{term.StatusColumn("STATE")},
	})
}

func (c *command) formatAlertEndpointRow(e *api.AlertEndpoint) []string {
	last, waiting, events := "-", fmt.Sprint(e.Waiting), strings.Join(e.Events, " ")
	if e.Last != nil {
		last = fmt.Sprintf("entry %d, %s", e.Last.Entry, words.Until(e.Last.At, c.Now()))
	}
	if e.More {
		waiting += "+"
	}
	if len(e.Events) >= 9 {
		events = "all"
	}
	note := e.Error
	if e.State == "ready" && e.Untested {
		note = "untested: it has never accepted an alert"
	}
	if e.State == "failing" && !e.Failing.IsZero() {
		note = "first failed " + words.Until(e.Failing, c.Now())
		if !e.Next.IsZero() { // A failed test is not retried.
			note += ", next retry " + words.Until(e.Next, c.Now())
		}
		note += ": " + e.Error
	}
	return []string{e.Name, e.State, waiting, last, c.Cut(events, 30), c.Cut(note, 400)}
}

func (c *command) alertsTestCmd() *cobra.Command {
	return &cobra.Command{
		Use: "test NAME", Short: "Send a test alert to an endpoint and show the result", Args: term.Exactly(1),
		Example: "  andon config alerts test pager",
		RunE:    func(cmd *cobra.Command, args []string) error { return c.testAlertEndpoint(cmd, args[0]) },
	}
}

func (c *command) testAlertEndpoint(cmd *cobra.Command, name string) error {
	got, err := term.Fetch(cmd.Context(), c.Command, ops.Call(ops.TestAlert, name))
	if err != nil {
		return err
	}
	if c.Output == "json" {
		err = c.JSON(got)
	} else if got.Delivered {
		c.Printf("Endpoint %s accepted the test alert (HTTP %d) in %s. Check that the people on call received it.\n", got.Name, got.Status, words.Span(time.Duration(got.TookMS*float64(time.Millisecond))))
		if got.Enabled {
			c.Printf("The endpoint was disabled, and is now enabled again.\n")
		}
	} else {
		c.Printf("Endpoint %s did not accept the test alert: %s\n", got.Name, got.Error)
	}
	if err == nil && !got.Delivered {
		return term.Exits(term.ExitFailed, got.Error)
	}
	return err
}

func (c *command) onCallCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use: "on-call", Short: "Show who is on call now and next, and any gaps in coverage", Args: term.NoneBelow,
		Example: "  andon operators on-call",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.GetOnCall), c.printOnCall)
		},
	}
	cmd.AddCommand(c.onCallTakeCmd())
	term.MarkNoun(cmd, nil)
	return cmd
}

func (c *command) onCallTakeCmd() *cobra.Command {
	var b api.TakeShift
	var lasts string
	cmd := &cobra.Command{
		Use: "take COLLEAGUE", Short: "Take over the shift of a colleague who is on call now", Args: term.Exactly(1),
		Long:    "Go on call instead of a colleague until their shift ends. Use --for to cover their later shifts too.\nYou need the role that the roster requires. Your colleague can take the shift back with the same\ncommand.",
		Example: "  andon operators on-call take lead-1 --reason \"lead-1 is sick\"",
		RunE: func(cmd *cobra.Command, args []string) error {
			b.From = args[0]
			if lasts != "" {
				duration, err := term.Lasting("--for", lasts)
				if err != nil {
					return err
				}
				b.For = duration
			}
			return term.Run(c.Command, cmd, ops.Send(ops.TakeShift, b), c.printOnCall)
		},
	}
	cmd.Flags().StringVar(&b.Roster, "roster", "", "name of the on-call roster to change (default: all rosters)")
	cmd.Flags().StringVar(&lasts, "for", "", "how long you cover for your colleague, such as 3d (default: until the shift ends)")
	cmd.Flags().StringVar(&b.Reason, "reason", "", "reason for taking the shift, recorded in the audit log")
	return cmd
}

// channels returns how to reach contacts: "desk: phone +49 30 1234, email desk@acme.example".
func channels(all []api.Channel) string {
	text, last := "", ""
	for _, x := range all {
		switch {
		case text == "":
			text = x.Contact + ": "
		case x.Contact != last:
			text += "; " + x.Contact + ": "
		default:
			text += ", "
		}
		text, last = text+x.Kind+" "+x.Address, x.Contact
	}
	return text
}

func (c *command) printOnCall(o *api.OnCall) error {
	switch {
	case o.Plan == 0:
		c.Printf("There are no on-call rosters, because no plan is active.\n")
		c.PrintNext(words.FirstPlan())
		return nil
	case len(o.Rosters) == 0:
		c.Printf("The active plan has no on-call rosters. Add them to its rosters section.\n")
		return nil
	}
	now := c.Now()
	rows := [][]string{{"ROSTER", "ROLE", "ON CALL", "UNTIL", "NEXT"}}
	for _, r := range o.Rosters {
		on, change := strings.Join(r.OnCall, ", "), "-"
		on = cmp.Or(on, "NO ONE")
		if !r.Until.IsZero() {
			change = r.Until.UTC().Format("Mon 15:04 UTC") + " (" + words.Until(r.Until, now) + ")"
		}
		then := strings.Join(r.Then, ", ")
		if then == "" && !r.Until.IsZero() {
			then = "no one"
		}
		if r.Trouble != "" {
			on, change, then = "?", "-", r.Trouble
		}
		rows = append(rows, []string{r.Name, string(r.Role), c.Cut(on, 30), change, c.Cut(then, 30)})
	}
	term.Table(c.Stdout, rows)
	for _, r := range o.Rosters {
		for _, x := range r.Taken {
			why := ""
			if x.Reason != "" {
				why = ": " + x.Reason
			}
			c.Printf("On roster %s, %s is on call instead of %s until %s%s\n", r.Name, x.By, x.From, x.Until.UTC().Format("Mon 15:04 UTC"), why)
		}
	}
	for _, r := range o.Rosters {
		if len(r.Reach) > 0 {
			c.Printf("To reach roster %s, contact %s\n", r.Name, channels(r.Reach))
		}
	}
	for _, g := range o.Gaps {
		c.PrintWarning("%s.", words.Capital(strings.TrimSuffix(words.Gap(g.Whom, g.From, g.To, g.Now, now), ".")))
	}
	for _, p := range o.People {
		where := "on roster " + p.Roster
		if p.Now {
			where = "on call now for roster " + p.Roster
		}
		c.Printf("%s (%s) %s\n", p.Name, where, term.Prose(p.Trouble))
	}
	if len(o.Gaps) > 0 {
		c.Printf("hint: To close a gap in on-call coverage, add a shift to the plan's rosters and apply the plan.\n")
	}
	return nil
}
