package prepare

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func (c *command) alertsCmd() *cobra.Command {
	cmd := term.Noun(nil, "alerts", "Alert your team in Slack, PagerDuty, Teams or a webhook",
		c.alertsListCmd(), c.alertsCreateCmd(), c.alertsTestCmd(), c.alertsDeleteCmd(),
		c.alertsManifestCmd(), c.alertsLinkCmd(), c.alertsUnlinkCmd())
	cmd.Long = `Manage the destinations where Andon alerts your team, for example about an outage or a destructive
agent. The control.alerts setting can have further destinations.

To try alerts with a local receiver, run: andon serve sim sink

Each kind of destination has default events that suit it. To choose others, give --events any of
these groups and events:

` + alertevent.FormatHelp() + `A webhook gets Standard Webhooks 1.0 messages, in order and at least once, even after a crash.
Each alert is a JSON object with a type (such as alert.page), a timestamp and data. The data has
key (for deduplication), says (a description), link (to the console), entry (in the audit log),
severity, action (the recommended one) and by (the operator).
A failover adds model, fallback and cause, and a correction adds change, correction, kind, scope,
except and expires_at.
For a page, data.page has person, phone, deputy, deputy_phone, roster, wakes,
instead_of and over_budget. When the problem ends, most events are sent again with ".over" added
to the type. Ignore such a message if its key is not open.

Because alerts may leave your company, they omit organizations, users, lists, titles and reasons.
The exceptions are a destination with --details, and the scope of a correction event. About a
marked incident, a chat or a pager gets only a link.
Only drill, split_view and endpoint alerts quote free text. Corrections in shadow mode send no
alerts, and exercises send only drill alerts.`
	cmd.Example = "  andon alerts list\n  andon alerts create chat --kind slack --secret-file slack-url.txt\n  andon alerts test pager"
	return cmd
}

func (c *command) alertsListCmd() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List destinations and their delivery status", Args: cobra.NoArgs,
		Example: "  andon alerts list",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.listAlertEndpoints(cmd) },
	}
}

func (c *command) listAlertEndpoints(cmd *cobra.Command) error {
	return term.List(c.Command, cmd, ops.Call(ops.ListAlerts), term.Listing[api.AlertList, api.AlertEndpoint]{
		Items:  func(list *api.AlertList) *[]api.AlertEndpoint { return &list.Alerts },
		Empty:  term.Textf("Andon is not sending alerts, because it has no destinations. To add one, run: %s", words.ListAlerts.With("create", "--help")),
		Head:   []string{"NAME", "KIND", "STATE", "QUEUED", "LAST DELIVERY", "SUBSCRIBED TO", "NOTE"},
		Row:    c.formatAlertEndpointRow,
		Colors: []term.ColoredColumn{term.StatusColumn("STATE")},
	})
}

func (c *command) formatAlertEndpointRow(e *api.AlertEndpoint) []string {
	last, waiting, events := "-", fmt.Sprint(e.Waiting), strings.Join(e.Events, " ")
	if e.Last != nil {
		last = words.Until(e.Last.At, c.Now())
	}
	if e.More {
		waiting += "+"
	}
	if len(e.Events) > 5 {
		events = words.Plural(int64(len(e.Events)), "event type")
	}
	if e.Every != 0 {
		events = "a heartbeat every " + e.Every.String()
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
	note = cmp.Or(note, e.AppTrouble)
	if e.Configured {
		note = cmp.Or(note, "set in control.alerts")
	}
	kind := string(e.Kind)
	if e.Details {
		kind += " (details)"
	}
	return []string{e.Name, kind, e.State, waiting, last, c.Cut(events, 30), c.Cut(note, 400)}
}

func (c *command) alertsTestCmd() *cobra.Command {
	return &cobra.Command{
		Use: "test NAME", Short: "Send a test alert to a destination and show the result", Args: checkDestinationName,
		Example: "  andon alerts test pager",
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
		c.printAcceptedTest(&got)
	} else {
		c.Printf("Destination %s did not accept the test alert: %s\n", got.Name, got.Error)
	}
	if err == nil && !got.Delivered {
		return term.Exits(term.ExitFailed, got.Error)
	}
	return err
}

func (c *command) printAcceptedTest(test *api.AlertTest) {
	took := words.Span(time.Duration(test.TookMS * float64(time.Millisecond)))
	advice := cmp.Or(test.Caveat, "Check that the people on call received it.")
	c.Printf("Destination %s accepted the test alert (HTTP %d) in %s. %s\n", test.Name, test.Status, took, advice)
	if test.Enabled {
		c.Printf("The destination was disabled, and is now enabled again.\n")
	}
}
