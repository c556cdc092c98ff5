package status

import (
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/order"
)

func (c *command) explainCmd() *cobra.Command {
	return &cobra.Command{
		Use: "explain [REQUEST | user=NAME…]", Short: "What became of a request, or what holds a caller",
		Long: `What became of a request, and why it was refused, cut or changed. REQUEST is the
andon-request-id of the answer. It asks all connected gateways, and names those that did not
answer.

Or what holds a caller, on which model: name the caller by user, org, key, app, tier, ip or
another condition of corrections. It decides as a gateway would now. Whatever keys tell about
the caller is added to what you give.`,
		Example: `  andon explain r-0a1b2c3d-1
  andon explain user=mallory
  andon explain org=acme app=support-bot model=sim-large`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if slices.ContainsFunc(args, func(a string) bool { return strings.Contains(a, "=") }) {
				return c.explainCaller(cmd, args)
			}
			if len(args) != 1 {
				return term.Usagef("andon explain r-0a1b2c3d-1, or andon explain user=mallory", "give the id of a request, or say who calls")
			}
			if a := args[0]; !strings.HasPrefix(a, "r-") {
				return term.Usagef("andon explain "+term.Conditions(a, "user", "org", "key"), "%q is not the id of a request, such as r-0a1b2c3d-1", a)
			}
			return term.Show(c.Command, cmd, "/requests/"+url.PathEscape(args[0]), func(e *api.Request) error {
				for _, d := range e.Decisions {
					c.printDecision(&d)
				}
				if len(e.Silent) > 0 {
					c.Printf("  not answered by %s\n", c.Cut(strings.Join(e.Silent, ", "), 200))
				}
				if len(e.Corrections) > 0 {
					c.Printf("\n")
					c.printCorrections(c.Stdout, e.Corrections)
				}
				return nil
			})
		},
	}
}

func (c *command) printDecision(d *order.Decision) {
	what := term.Action(d.Action)
	switch status := strconv.Itoa(d.Status) + " " + http.StatusText(d.Status); {
	case d.Status == 0:
	case d.Action != order.ActionCut:
		what += " with " + status
	case d.Status >= http.StatusBadRequest:
		what += " with the error " + status
	default: // A decision from the record has only the status of the response.
		what += " after its response began with " + status
	}
	c.Printf("%s  %s\n", d.RequestID, what)
	c.Printf("  at %s (%s) on %s", d.At.UTC().Format("2006-01-02T15:04:05.000Z"), term.Until(d.At, c.Now()), d.Gateway)
	if d.Revision > 0 { // else it is recalled from the record
		c.Printf(" under revision %d", d.Revision)
	}
	c.Printf("\n")
	who := []string{"model " + d.Model}
	if d.API != "" {
		who = slices.Insert(who, 0, d.API)
	}
	served := d.ServedBy
	if served == d.Model || d.Action == "refused" { // then it says nothing, or what was not
		served = ""
	}
	for _, p := range [][2]string{{"org", d.Org}, {"key", d.Key}, {"user", order.Pseudonym(d.User)}, {"served by", served}} {
		if p[1] != "" {
			who = append(who, p[0]+" "+p[1])
		}
	}
	c.Printf("  %s\n", strings.Join(who, ", "))
	if len(d.Corrections) > 0 {
		c.Printf("  because of %s\n", strings.Join(d.Corrections, ", "))
	}
	if d.Detail != "" {
		c.Printf("  %s\n", c.Cut(d.Detail, 600))
	}
}
