package status

import (
	"context"
	"errors"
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
	"andon/internal/ops"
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

// probeOptions are the flags of andon corrections probe.
type probeOptions struct {
	url  string
	here bool
}

func (c *command) probeCmd() *cobra.Command {
	var o probeOptions
	cmd := &cobra.Command{
		Use: "probe [ID…]", Short: "Verify corrections by sending test requests through every gateway",
		Long: `Check that corrections work. Andon sends test requests (probes) as a restricted caller and as
similar callers who should be unaffected. Probes never reach a provider and do not count toward
limits or traffic. Without IDs, Andon tests the 20 newest active corrections.

Each gateway and API gets a result. The exit code is 1 unless every result is effective.

  effective    the correction restricts the right callers and no others
  ineffective  a caller who should be restricted was served
  too wide     a caller who should be unaffected was restricted
  bypassed     a public address in your plan does not lead to one of your gateways, or a usage
               source has counted output of a stopped model
  unknown      there was no response within 2 seconds, or the test was inconclusive

A stop of a whole model also gets a result from each usage source that counts the model. That result
is unknown until the source's counts have settled, which does not change the exit code.

The control plane sends the probes. Use --from-here or --url to send them from this machine and see
what callers on its network see. Those results are printed but not stored.

A correction is called verified only if Andon has no other doubt. Otherwise, its doubts are listed.`,
		Example: `  andon corrections probe c-12
  andon corrections probe --from-here
  andon corrections probe c-12 --url https://api.example.com`,
		RunE: func(cmd *cobra.Command, args []string) error { return c.probeCorrections(cmd.Context(), args, o) },
	}
	cmd.Flags().BoolVar(&o.here, "from-here", false, "send the test requests from this machine to each gateway's own address")
	cmd.Flags().StringVar(&o.url, "url", "", "send the test requests from this machine to this `address`, such as your public API URL")
	return cmd
}

// prober sends the probes for one correction, and returns their result.
type prober func(ctx context.Context, id string) (api.Verified, error)

func (c *command) probeCorrections(ctx context.Context, ids []string, o probeOptions) error {
	if o.url != "" && !isBaseURL(o.url) {
		return term.Usagef(words.Probe.With("--url", "https://api.example.com"),
			"The --url value %q is not a gateway's base URL. It must start with http:// or https:// and name a host.", o.url)
	}
	cl, err := c.Client()
	if err != nil {
		return err
	}
	if !o.here && o.url == "" {
		return c.probe(ctx, cl, ids, func(ctx context.Context, id string) (api.Verified, error) {
			request := ops.Call(ops.ProbeCorrection, id)
			request.Message.Body = struct{}{} // Earlier releases also send an empty object.
			return term.Do(ctx, cl, request)
		})
	}
	from := sender{url: o.url}
	if err := from.open(c, cl); err != nil {
		return err
	}
	defer from.client.CloseIdleConnections()
	return c.probe(ctx, cl, ids, from.probe)
}

func isBaseURL(text string) bool {
	u, err := url.Parse(text)
	return err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != ""
}

func (c *command) probe(ctx context.Context, cl *term.Client, ids []string, one prober) (err error) {
	named := len(ids) > 0
	var list api.CorrectionList
	if !named {
		newest := ops.Call(ops.ListCorrections).
			With("state", "active").
			With("order", "newest").
			WithFlag("brief", true).
			With("limit", strconv.Itoa(mostProbed))
		list, err = term.Do(ctx, cl, newest)
		if err != nil {
			return err
		}
		for _, v := range slices.Backward(list.Corrections) {
			ids = append(ids, v.ID)
		}
	}
	out, effective := probed{Corrections: []probedCorrection{}}, true
	for _, id := range ids {
		v, err := one(ctx, id)
		if p := (*term.Problem)(nil); !named && errors.As(err, &p) && p.Code == "not_in_force" {
			continue
		} else if err != nil {
			return err
		}
		after, err := term.Do(ctx, cl, ops.Call(ops.GetCorrection, id))
		if err != nil {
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
	found, err := term.Do(ctx, cl, ops.Call(ops.GetProbes))
	if err != nil {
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
		c.Printf("Only the %d newest corrections were tested. To see the latest results of the others, run: %s\n", mostProbed, words.ListCorrections.With("list"))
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
		if doubt.Code != api.DoubtProbeFailed && (doubt.Code != api.DoubtSourceBypassed || v.Source == "") { // The result above says the same.
			c.Printf("  %s\n", term.Prose(term.Tidy(doubt.Text)))
		}
	}
	if assessment != nil && assessment.Limits != "" {
		c.Printf("%s\n", assessment.Limits)
	}
	if i := slices.IndexFunc(v.Points, func(p api.VerifiedPoint) bool { return p.Via == "itself" && p.State == verdict.Effective }); i >= 0 {
		c.PrintWarning("Gateway %s sent the test requests to itself, so its network path was not tested (%s).", v.Points[i].Name, term.Prose(v.Points[i].Why))
	}
	if v.Next != nil {
		c.Printf("%s.\n", term.Prose(strings.TrimSuffix(words.Capital(v.Next.Says), ".")))
		c.PrintNextText(term.ActionOr(v.Next.Action, v.Next.Command))
	}
}

func (c *command) printProbed(points []api.VerifiedPoint) {
	rows := [][]string{{"TARGET", "API", "ROUTE", "RESULT", "RESTRICTED CALLER", "OTHER CALLERS"}}
	for _, p := range points {
		p.Affected = p.Describe()
		if p.Via == probe.ViaPublic {
			p.Name = "surface " + p.Name
		}
		rows = append(rows, []string{p.Name, term.Dash(p.Wire), term.Dash(p.Via), verdict.Words(p.State), p.Affected, term.Dash(p.Neighbour)})
	}
	if len(points) > 0 {
		term.Table(c.Stdout, rows, term.StatusColumn("RESULT"))
	}
}

// verifiedWords says the result of probes in one line, with its age unless now is zero.
func verifiedWords(v *api.Verified, now time.Time) term.Text {
	text := term.ProbeResult(v.State)
	if v.State == verdict.Effective && v.Gateways > 0 {
		text += " on " + strconv.Itoa(v.Effective) + " of " + words.Plural(int64(v.Gateways), "gateway")
	}
	if !now.IsZero() && !v.At.IsZero() && v.Source == "" {
		text += ", probed " + words.Until(v.At, now)
	}
	return term.JoinTexts(": ", term.TextOf(term.Status(text)), term.TextOf(term.Prose(v.Why)))
}
