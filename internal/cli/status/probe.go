package status

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/execution/probe"
	"andon/internal/domain/execution/probe/verdict"
	"andon/internal/lib/words"
)

// mostProbed is how many corrections andon corrections probe takes if none is named.
const mostProbed = 20

// probed is the JSON output of andon corrections probe.
type probed struct {
	Corrections []probedCorrection  `json:"corrections"`
	Surfaces    []api.VerifiedPoint `json:"surfaces"`
}

type probedCorrection struct {
	ID         string          `json:"id"`
	Verified   api.Verified    `json:"verified"`
	Assessment *api.Assessment `json:"assessment,omitempty"`
}

func (c *command) probeCmd() *cobra.Command {
	var from sender
	var here bool
	cmd := &cobra.Command{
		Use: "probe [ID…]", Short: "Verify corrections by sending test requests through every gateway",
		Long: `Check that corrections work. Andon sends test requests (probes) as a restricted caller and as
similar callers who should be unaffected. Probes never reach a provider and do not count toward
limits or traffic. Without IDs, Andon tests the 20 newest active corrections.

Each gateway and API gets a result. The exit code is 1 unless every result is effective.

  effective    the correction restricts the right callers and no others
  ineffective  a caller who should be restricted was served
  too wide     a caller who should be unaffected was restricted
  bypassed     a public address in your plan does not lead to one of your gateways
  unknown      there was no response within 2 seconds, or the test was inconclusive

The control plane sends the probes. Use --from-here or --url to send them from this machine and see
what callers on its network see. Those results are printed but not stored.

A correction is called verified only if Andon has no other doubt. Otherwise, its doubts are listed.`,
		Example: `  andon corrections probe c-12
  andon corrections probe --from-here
  andon corrections probe c-12 --url https://api.example.com`,
		RunE: func(cmd *cobra.Command, ids []string) error {
			if u, err := url.Parse(from.url); from.url != "" && (err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "") {
				return term.Usagef("andon corrections probe --url https://api.example.com", "The --url value %q is not a gateway's base URL. It must start with http:// or https:// and name a host.", from.url)
			}
			cl, err := c.Client()
			if err != nil {
				return err
			}
			one := func(ctx context.Context, id string) (v api.Verified, err error) {
				err = cl.Do(ctx, http.MethodPost, "/corrections/"+url.PathEscape(id)+"/probe", nil, struct{}{}, &v)
				return v, err
			}
			if here || from.url != "" {
				if err := from.open(c, cl); err != nil {
					return err
				}
				defer from.client.CloseIdleConnections()
				one = from.probe
			}
			return c.probe(cmd, ids, one)
		},
	}
	cmd.Flags().BoolVar(&here, "from-here", false, "send the test requests from this machine to each gateway's own address")
	cmd.Flags().StringVar(&from.url, "url", "", "send the test requests from this machine to this `address`, such as your public API URL")
	return cmd
}

func (c *command) probe(cmd *cobra.Command, ids []string, one func(context.Context, string) (api.Verified, error)) error {
	named := len(ids) > 0
	var list api.CorrectionList
	if !named {
		if err := c.FetchPath(cmd, "/corrections?state=active&order=newest&brief=true&limit="+strconv.Itoa(mostProbed), &list); err != nil {
			return err
		}
		for _, v := range slices.Backward(list.Corrections) {
			ids = append(ids, v.ID)
		}
	}
	out, effective := probed{Corrections: []probedCorrection{}}, true
	for _, id := range ids {
		v, err := one(cmd.Context(), id)
		if p := (*term.Problem)(nil); !named && errors.As(err, &p) && p.Code == "not_in_force" {
			continue
		} else if err != nil {
			return err
		}
		var after api.Correction
		if err := c.FetchPath(cmd, "/corrections/"+url.PathEscape(id), &after); err != nil {
			return err
		}
		out.Corrections = append(out.Corrections, probedCorrection{id, v, after.Assessment})
		effective = effective && v.State == verdict.Effective
		if c.Output != "json" {
			if len(out.Corrections) > 1 {
				c.Printf("\n")
			}
			c.printVerified(id, &v, after.Assessment)
		}
	}
	var found api.Probes
	if err := c.FetchPath(cmd, "/probes", &found); err != nil {
		return err
	}
	out.Surfaces = found.Surfaces
	if len(ids) == 0 {
		effective = !slices.ContainsFunc(found.Surfaces, func(p api.VerifiedPoint) bool { return p.State != verdict.Effective })
	}
	switch {
	case c.Output == "json":
		if err := c.JSON(out); err != nil {
			return err
		}
	case len(ids) == 0:
		c.Printf("There are no active corrections to test.\n")
		c.printProbed(found.Surfaces)
	case list.Next != "":
		c.Printf("Only the %d newest corrections were tested. To see the latest results of the others, run: andon corrections list\n", mostProbed)
	}
	if !effective {
		return term.Exits(term.ExitFailed, "the test requests did not confirm that every correction is effective")
	}
	return nil
}

// printVerified prints the result of a correction's probes, and then its assessment. That is nil if the control plane
// is older.
func (c *command) printVerified(id string, v *api.Verified, assessment *api.Assessment) {
	if assessment.IsVerified() && v.State == verdict.Effective {
		c.Printf("%s  verified on %d of %s\n", id, v.Effective, words.Plural(int64(v.Gateways), "gateway"))
	} else {
		c.Printf("%s  %s\n", id, verifiedWords(v, time.Time{}))
	}
	c.printProbed(v.Points)
	if assessment != nil && !assessment.IsVerified() {
		c.Printf("The correction's verdict is %s.\n", assessment.Verdict)
	}
	for _, doubt := range assessment.ListDoubts() {
		if doubt.Code != api.DoubtProbeFailed {
			c.Printf("  %s\n", term.Tidy(doubt.Text))
		}
	}
	if i := slices.IndexFunc(v.Points, func(p api.VerifiedPoint) bool { return p.Via == "itself" && p.State == verdict.Effective }); i >= 0 {
		c.Printf("warning: Gateway %s sent the test requests to itself, so its network path was not tested (%s).\n", v.Points[i].Name, v.Points[i].Why)
	}
	if v.Next != nil {
		c.Printf("%s.\n", strings.TrimSuffix(words.Capital(v.Next.Says), "."))
		c.Printf("next: %s\n", v.Next.Action.CommandOr(v.Next.Command))
	}
}

func (c *command) printProbed(points []api.VerifiedPoint) {
	rows := [][]string{{"TARGET", "API", "ROUTE", "RESULT", "RESTRICTED CALLER", "OTHER CALLERS"}}
	for _, p := range points {
		p.Affected = cmp.Or(p.Affected, p.Why)
		if p.Via == probe.ViaPublic {
			p.Name = "surface " + p.Name
		}
		rows = append(rows, []string{p.Name, term.Dash(p.Wire), term.Dash(p.Via), verdict.Words(p.State), p.Affected, term.Dash(p.Neighbour)})
	}
	if len(points) > 0 {
		term.Table(c.Stdout, rows)
	}
}

// verifiedWords says the result of probes in one line, with its age unless now is zero.
func verifiedWords(v *api.Verified, now time.Time) string {
	text := term.ProbeResult(v.State)
	if v.State == verdict.Effective && v.Gateways > 0 {
		text += " on " + strconv.Itoa(v.Effective) + " of " + words.Plural(int64(v.Gateways), "gateway")
	}
	if !now.IsZero() && !v.At.IsZero() {
		text += ", probed " + words.Until(v.At, now)
	}
	if v.Why != "" {
		text += ": " + v.Why
	}
	return text
}
