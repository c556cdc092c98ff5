package status

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/slicesx"
)

// overview is desired against observed, and what is in force.
type overview struct {
	Revision    uint64           `json:"revision"`
	Points      []api.Point      `json:"points"`
	Corrections []api.Correction `json:"corrections"`
	Trouble     string           `json:"trouble,omitempty"`
}

// overview reads it by the single routes.
func (c *command) overview(ctx context.Context, cl *term.Client) (*overview, error) {
	var ps api.PointList
	if err := cl.Do(ctx, http.MethodGet, "/points", nil, nil, &ps); err != nil {
		return nil, err
	}
	cs, err := cl.Corrections(ctx, false, "")
	if err != nil {
		return nil, err
	}
	o := &overview{Revision: max(ps.Revision, cs.Revision), Points: ps.Points, Corrections: []api.Correction{}, Trouble: ps.Trouble}
	for _, v := range cs.Corrections {
		if !v.CurrentStatus.Ended() {
			o.Corrections = append(o.Corrections, v)
		}
	}
	return o, nil
}

func (c *command) statusCmd() *cobra.Command {
	return &cobra.Command{
		Use: "status", Short: "What needs a person, whether gateways enforce the newest order, and the corrections in force", Args: cobra.NoArgs,
		Long: "First what needs a person, each with the command for it (* you can do it, ! it is overdue or wrong), and who is on call.\nThen the gateways: which order they should enforce, and which one they do. Then the corrections in force.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			cl, err := c.Client()
			if err != nil {
				return err
			}
			o, err := c.status(cmd.Context(), cl)
			if err != nil {
				return err
			}
			if c.Output == "json" {
				return c.JSON(o)
			}
			c.printLook(&o.outlook)
			c.printOverview(c.Stdout, &o.overview)
			return nil
		},
	}
}

func (c *command) printOverview(w io.Writer, o *overview) {
	cw := term.Clean(w)
	behind := slicesx.Count(o.Points, func(p api.Point) bool { return p.State != "synced" })
	fmt.Fprintf(cw, "revision %d, ", o.Revision)
	switch {
	case len(o.Points) == 0:
		fmt.Fprintf(cw, "no gateway is connected\n")
	case behind == 0 && len(o.Points) == 1:
		fmt.Fprintf(cw, "in force on the only gateway\n")
	case behind == 0:
		fmt.Fprintf(cw, "in force on all of %s\n", term.Plural(int64(len(o.Points)), "gateway"))
	default:
		fmt.Fprintf(cw, "NOT in force on %d of %s\n", behind, term.Plural(int64(len(o.Points)), "gateway"))
	}
	if len(o.Points) > 0 {
		fmt.Fprintln(cw)
		c.printPoints(w, o.Points, o.Revision)
		notAdopted(cw, o.Points)
	}
	fmt.Fprintln(cw)
	if len(o.Corrections) == 0 {
		fmt.Fprintln(cw, noneInForce(o.Points))
		return
	}
	c.printCorrections(w, o.Corrections)
}

// noneInForce says that the control plane has no corrections in force. A gateway may all the
// same enforce some that an earlier ledger had.
func noneInForce(ps []api.Point) string {
	var names []string
	for _, p := range ps {
		if p.Foreign {
			names = append(names, p.Name)
		}
	}
	if len(names) == 0 {
		return "no corrections in force"
	}
	return "no corrections in force here, but " + strings.Join(names, ", ") + " may enforce some that this control plane does not know (andon status)"
}

func (c *command) printPoints(w io.Writer, ps []api.Point, desired uint64) {
	now := c.Now()
	rows := [][]string{{"GATEWAY", "STATE", "DESIRED", "OBSERVED", "LEASE", "LIVE", "CREDENTIAL", "VERSION", "NOTE"}}
	for _, p := range ps {
		note := p.Error
		if note == "" && len(p.StandIns) > 0 {
			note = "enforces " + strings.Join(p.StandIns, ", ") + " in another form, which may be stricter: it runs an earlier release, update it"
		}
		version := c.Cut(term.Dash(p.Version), 40)
		if term.Older(p) { // builds from source all have the same version
			version += " (older)"
		}
		rows = append(rows, []string{
			p.Name, p.State, strconv.FormatUint(desired, 10), strconv.FormatUint(p.Revision, 10),
			term.Until(p.Lease, now), strconv.FormatInt(p.Live, 10), p.Credential, version, c.Cut(note, 200),
		})
	}
	term.Table(w, rows)
}

// notAdopted names the emergency orders that gateways obey and the control plane
// has not taken over: nothing else here shows them, and nobody can lift them.
func notAdopted(w io.Writer, ps []api.Point) {
	held := map[string][]string{}
	for _, p := range ps {
		for _, id := range p.Emergencies {
			held[id] = append(held[id], p.Name)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(held)) {
		fmt.Fprintf(w, "\nEMERGENCY ORDER %s is obeyed by %s, and is not in the ledger: it cannot be lifted yet\n", id, strings.Join(held[id], ", "))
		fmt.Fprintf(w, "  if this stays, add the public key that signed it to gateway.emergency_trust of the control plane too, and restart it\n")
	}
}

// hits says how many calls a correction has affected, and when the last one was.
func hits(v *api.Correction, now time.Time) string {
	switch h := v.Hits; {
	case h == nil && v.Counted != nil: // an older control plane
		return term.Number(*v.Counted)
	case h == nil:
		return "-"
	case h.Calls == 0 && h.Partial:
		return "0 in " + term.Span(now.Sub(h.Since))
	case h.Calls == 0:
		return "0"
	case h.Partial:
		return "at least " + term.Number(h.Calls) + ", " + term.Until(h.Last, now)
	default:
		return term.Number(h.Calls) + ", " + term.Until(h.Last, now)
	}
}

func (c *command) printCorrections(w io.Writer, vs []api.Correction) {
	now := c.Now()
	rows := [][]string{{"ID", "STATE", "DOES", "REACHES", "ENFORCED", "PROBES", "HITS", "BY", "ENDS", "REASON"}}
	for _, v := range vs {
		ends := "when lifted"
		if !v.DecideBy.IsZero() {
			ends = "when decided (due " + term.Until(v.DecideBy, now) + ")"
		} else if !v.ExpiresAt.IsZero() {
			ends = term.Until(v.ExpiresAt, now)
		}
		enforced := "-"
		if v.Effect.Points != nil {
			enforced = fmt.Sprintf("%d/%d", v.Effect.Enforcing, v.Effect.Desired)
		}
		switch {
		case !v.LiftedAt.IsZero():
			ends = term.Until(v.LiftedAt, now)
		case v.CurrentStatus.Scheduled():
			ends = "begins " + term.Until(v.StartsAt, now) + ", ends " + ends
		}
		state := v.State
		if v.Recovered {
			state += ", recovered"
		}
		if v.Exercise {
			state += ", exercise"
		}
		rows = append(rows, []string{v.ID, state, v.Does(), c.Cut(v.Reaches(), 60), enforced, verdictCell(v.Verified, v.CurrentStatus.Ended()), hits(&v, now), term.Dash(c.Person(v.CreatedBy)), ends, c.Cut(v.Reason, 50)})
	}
	term.Table(w, rows)
	for _, v := range vs {
		for _, text := range v.Unspared() {
			fmt.Fprintf(term.Clean(w), "warning: %s: %s\n", v.ID, term.Tidy(text))
		}
	}
}

func (c *command) pointsCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use: "gateways", Short: "The gateways: state, revision, lease", Args: term.NoneBelow,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.Show(c.Command, cmd, "/points", func(ps *api.PointList) error {
				c.printPoints(c.Stdout, ps.Points, ps.Revision)
				notAdopted(term.Clean(c.Stdout), ps.Points)
				return nil
			})
		},
	}
	cmd.AddCommand(&cobra.Command{
		Use: "remove NAME", Short: "Take a gateway off the list that will not come back", Args: term.Exactly(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.Done(cmd, http.MethodDelete, "/points/"+url.PathEscape(args[0]), nil, map[string]any{"name": args[0], "removed": true}, args[0]+"  removed")
		},
	}, c.revokeCmd(), c.credentialsCmd())
	return cmd
}

func (c *command) correctionsCmd() *cobra.Command {
	var all bool
	var words, kind string
	cmd := &cobra.Command{
		Use: "corrections [ID]", Short: "The corrections in force, or one of them in full",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 1 {
				return term.Usagef("andon corrections c-12", "one id at most")
			}
			cl, err := c.Client()
			if err != nil {
				return err
			}
			if len(args) == 1 {
				return c.oneCorrection(cmd.Context(), cl, args[0])
			}
			cs, err := cl.CorrectionsLike(cmd.Context(), all, "", words, kind)
			if err != nil {
				return err
			}
			shown := []api.Correction{}
			for _, v := range cs.Corrections {
				if all || !v.CurrentStatus.Ended() {
					shown = append(shown, v)
				}
			}
			if c.Output == "json" {
				return c.JSON(shown)
			}
			if len(shown) == 0 && words+kind != "" {
				c.Printf("none like that\n")
				return nil
			}
			if len(shown) == 0 {
				var ps api.PointList
				_ = cl.Do(cmd.Context(), http.MethodGet, "/points", nil, nil, &ps) // it only adds to the answer
				c.Printf("%s\n", noneInForce(ps.Points))
				return nil
			}
			c.printCorrections(c.Stdout, shown)
			return nil
		},
	}
	f := cmd.Flags()
	f.BoolVar(&all, "all", false, "lifted and expired ones too")
	f.StringVarP(&words, "search", "q", "", "only those that contain these `words`")
	f.StringVar(&kind, "kind", "", "only of this kind: stop, access, use, capability or rate")
	return cmd
}

// mostTexts bounds how many texts of a filter are shown to people.
const mostTexts = 20
