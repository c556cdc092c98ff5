package status

import (
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/cli/transcript"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

func (c *command) explainCmd() *cobra.Command {
	var o transcript.Options
	cmd := &cobra.Command{
		Use: "explain [REQUEST | user=NAME…]", Short: "Explain what happened to a request, or what restricts a caller",
		Long: `Find out why a request was refused, interrupted or changed. REQUEST is the value of the
andon-request-id response header. Andon asks all connected gateways, and lists any that did not
respond.

To see which corrections apply to a caller on each model, describe the caller with conditions such
as user=, org=, key=, app=, tier= or ip=. Andon adds what it knows from the caller's API keys, and
shows what a gateway would decide right now.

` + transcript.Help,
		Example: `  andon explain r-0a1b2c3d-1
  andon explain user=mallory
  andon explain org=acme app=support-bot model=sim-large
  andon explain r-0a1b2c3d-1 --transcript --incident i-1 --reason "deleted a bucket"`,
		RunE: func(cmd *cobra.Command, args []string) error { return c.explain(cmd, args, &o) },
	}
	o.AddFlags(cmd, "show the conversation that the request sent, and its response")
	return cmd
}

// providerID matches what providers call a response, such as chatcmpl-… or msg_…. Other words are usually callers.
var providerID = regexp.MustCompile(`^(chatcmpl|cmpl|resp|msg|gen)[-_]|^[\w-]{22,}$`)

func (c *command) explain(cmd *cobra.Command, args []string, o *transcript.Options) error {
	if err := o.Check(cmd); err != nil {
		return err
	}
	if slices.ContainsFunc(args, func(a string) bool { return strings.Contains(a, "=") }) {
		if o.IsWanted {
			return term.Usagef("Pass a request ID, or remove --transcript.", "A caller has no transcript, but each of its requests can have one.")
		}
		return c.explainCaller(cmd, args)
	}
	if len(args) != 1 {
		return term.Usagef(words.ExplainRequest.On("r-0a1b2c3d-1"), "Specify one request ID, or describe a caller with a condition such as user=NAME.")
	}
	id := args[0]
	if !api.IsRequestID(id) && (o.IsWanted || !providerID.MatchString(id)) {
		hint := term.Textf("%s %s", words.ExplainRequest.With(), term.Conditions(id, "user", "org", "key"))
		return term.Usagef(hint, "%q is not a request ID, such as r-0a1b2c3d-1. To look up a caller, say whether it is a user, organization or API key.", id)
	}
	if o.IsWanted {
		return o.Show(c.Command, cmd, api.TranscriptRead{Request: id})
	}
	return term.Run(c.Command, cmd, ops.Call(ops.ExplainRequest, id), c.printExplainedRequest)
}

func (c *command) printExplainedRequest(e *api.Request) error {
	for _, d := range e.Decisions {
		c.printDecision(&d)
	}
	for _, h := range e.Holds {
		term.Row(c.Command, "Held", term.Textf("%s by filter %s. %s", h.ID, h.Correction, term.Prose(h.Describe())))
	}
	if len(e.Silent) > 0 {
		c.PrintWarning("The result may be incomplete, because these gateways did not respond: %s.", c.Cut(strings.Join(e.Silent, ", "), 200))
	}
	if len(e.Corrections) > 0 {
		c.Printf("\n")
		c.printCorrections(c.Stdout, e.Corrections)
	}
	if len(e.Decisions) > 0 && e.Decisions[0].User != "" {
		unmask := words.Unmask.With(order.Pseudonym(e.Decisions[0].User), "--reason", "investigate request "+e.Decisions[0].RequestID)
		c.PrintHint("To see the user's name: %s", unmask)
	}
	if len(e.Decisions) > 0 && e.Decisions[0].Session != "" {
		session := api.Agent{ID: e.Decisions[0].Session, Org: e.Decisions[0].Org}
		c.PrintHint("To see what its agent session has done: %s", session.ShowAction())
	}
	return nil
}

// describeDecision says what was done to a request, and with which status.
func describeDecision(d *order.Decision) string {
	action := term.Action(d.Action)
	status := strconv.Itoa(d.Status) + " " + http.StatusText(d.Status)
	switch {
	case d.Hook != "" && d.Action == order.OutcomeServed:
		return describeCheckOutcome(d.Action)
	case d.Hook != "" || d.Status == 0:
		return action
	case d.Action != order.ActionCut:
		return action + " with " + status
	case d.Status >= http.StatusBadRequest:
		return action + " with the error " + status
	}
	return action + " after its response began with " + status // A decision from the record has only the status of the response.
}

func (c *command) printDecision(d *order.Decision) {
	c.Printf("%s  %s\n", d.RequestID, describeDecision(d))
	term.Row(c.Command, "Time", d.At.UTC().Format("2006-01-02T15:04:05.000Z")+" ("+words.Until(d.At, c.Now())+")")
	gateway := d.Gateway
	if d.Revision > 0 { // else it is recalled from the record
		gateway += ", policy revision " + strconv.FormatUint(d.Revision, 10)
	}
	term.Row(c.Command, "Gateway", gateway)
	if d.Hook != "" {
		term.Row(c.Command, "Hook", term.Tidy(d.DescribeCheck()))
	} else {
		term.Row(c.Command, "API", d.API)
	}
	term.Row(c.Command, "Model", d.Model)
	served := d.ServedBy
	if served == d.Model || d.Action == "refused" || d.Hook != "" { // then it says nothing, or what was not
		served = ""
	}
	term.Row(c.Command, "Served by", served)
	term.Row(c.Command, "Version", term.Tidy(d.ServedVersion))
	term.Row(c.Command, "Prompt hash", d.SystemPrompt)
	if d.Declined != nil && *d.Declined {
		term.Row(c.Command, "Response", "The model declined to answer.")
	}
	term.Row(c.Command, "Trouble", order.DescribeTrouble(d.Trouble))
	term.Row(c.Command, "Organization", d.Org)
	term.Row(c.Command, "API key", d.Key)
	term.Row(c.Command, "User", order.Pseudonym(d.User))
	term.Row(c.Command, "Session", term.Tidy(d.Session))
	term.Row(c.Command, "Tool calls", describeTools(d.Tools, d.ToolsIncomplete))
	term.Row(c.Command, "Corrections", strings.Join(d.Corrections, ", "))
	term.Row(c.Command, "Details", c.Cut(d.Detail, 600))
}
