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
	"andon/internal/lib/words"
	"andon/internal/ops/kinds"
)

// overview is desired against observed, and what is in force.
type overview struct {
	Revision    uint64           `json:"revision"`
	Points      []api.Point      `json:"points"`
	Corrections []api.Correction `json:"corrections"`
	Trouble     string           `json:"trouble,omitempty"`
	Cluster     api.Cluster      `json:"cluster,omitzero"`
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
	o := &overview{Revision: max(ps.Revision, cs.Revision), Points: ps.Points, Corrections: []api.Correction{}, Trouble: ps.Trouble, Cluster: ps.Cluster}
	for _, v := range cs.Corrections {
		if !v.CurrentStatus.Ended() {
			o.Corrections = append(o.Corrections, v)
		}
	}
	return o, nil
}

func (c *command) statusCmd() *cobra.Command {
	var watch bool
	var from string
	cmd := &cobra.Command{
		Use: "status", Short: "Show what needs attention and which corrections are active", Args: cobra.NoArgs,
		Long: `Show what needs attention, who is on call, which corrections are active, and whether all gateways
are up to date. A "!" marks items that are overdue or failing. If you cannot handle an item yourself,
it names who can. Gateways are listed individually only if one of them has a problem.`,
		Example: "  andon status\n  andon status --watch",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if from != "" && !watch {
				return term.Usagef(term.QuoteAll([]string{"status", "--watch", "--from", from}), "--from resumes a stream of events, so it needs --watch.")
			}
			cl, err := c.Client()
			if err != nil {
				return err
			}
			if watch {
				return c.watch(cmd.Context(), cl, from)
			}
			o, err := c.status(cmd.Context(), cl)
			if err != nil {
				return err
			}
			if c.Output == "json" {
				return c.JSON(o)
			}
			next := chooseNext(o.Waiting)
			c.printLook(&o.outlook, next.Action.CommandOr(next.Do))
			c.printOverview(c.Stdout, &o.overview)
			c.PrintStep(next.Step, next.Action.CommandOr(next.Do))
			return nil
		},
	}
	cmd.Flags().BoolVar(&watch, "watch", false, "follow events live until you press Ctrl-C")
	cmd.Flags().StringVar(&from, "from", "", "with --watch: resume after the event with this `ID`")
	return cmd
}

func (c *command) printOverview(w io.Writer, o *overview) {
	cw := term.Clean(w)
	if len(o.Cluster.Nodes) > 0 {
		rows := [][]string{{"CONTROL PLANE", "ROLE", "VERSION", "ENTRIES"}}
		for _, n := range o.Cluster.Nodes {
			rows = append(rows, []string{n.Name, n.Role, term.Dash(n.Version), strconv.FormatUint(n.LedgerSize, 10)})
		}
		term.Table(w, rows)
		fmt.Fprintln(cw)
	}
	if slices.ContainsFunc(o.Points, hasProblem) {
		c.printPoints(w, o.Points, o.Revision)
		notAdopted(cw, o.Points)
		fmt.Fprintln(cw)
	}
	if len(o.Corrections) == 0 {
		fmt.Fprint(cw, noneInForce(o.Points)+" ")
	} else {
		c.printCorrections(w, o.Corrections)
		fmt.Fprintln(cw)
	}
	switch synced := slicesx.Count(o.Points, func(p api.Point) bool { return p.State == "synced" }); {
	case len(o.Points) == 0:
		fmt.Fprintln(cw, "No gateway is connected.")
	case synced < len(o.Points) && synced+slicesx.Count(o.Points, isReconnecting) == len(o.Points):
		fmt.Fprintf(cw, "The control plane has just started or taken over, and is waiting for %d of %d gateways to report. Gateways keep their last policy meanwhile.\n",
			len(o.Points)-synced, len(o.Points))
	case synced < len(o.Points):
		fmt.Fprintf(cw, "The latest policy is NOT enforced on %d of %d gateways.\n", len(o.Points)-synced, len(o.Points))
	case synced == 1:
		fmt.Fprintln(cw, "1 of 1 gateways is up to date.")
	default:
		fmt.Fprintf(cw, "%d of %d gateways are up to date.\n", synced, synced)
	}
	if limited := slicesx.Count(o.Points, func(p api.Point) bool { return p.Limits != "" }); limited > 0 {
		fmt.Fprintf(cw, "%d of %d gateways cannot fully enforce every correction.\n", limited, len(o.Points))
	}
}

// isReconnecting reports whether a gateway has not reported to this control plane yet, but may still have a lease from
// the previous one. What it enforces is then unknown.
func isReconnecting(p api.Point) bool { return p.State == "sent" && p.LastSeen.IsZero() }

// hasProblem reports whether the table of gateways says something about this one that an operator should see.
func hasProblem(p api.Point) bool {
	return p.State != "synced" || p.Error != "" || p.Limits != "" || len(p.StandIns)+len(p.Emergencies) > 0 || term.Older(p)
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
		return "No active corrections."
	}
	return "The control plane has no active corrections, but these gateways may enforce corrections that it has no record of: " + strings.Join(names, ", ") + "."
}

func (c *command) printPoints(w io.Writer, ps []api.Point, desired uint64) {
	now := c.Now()
	rows := [][]string{{"GATEWAY", "STATE", "LATEST", "RECEIVED", "LEASE", "REQUESTS", "CREDENTIAL", "VERSION", "NOTE"}}
	for _, p := range ps {
		note := p.Error
		if note == "" && len(p.StandIns) > 0 {
			note = "This gateway runs an older release, so it enforces a possibly stricter substitute for " + strings.Join(p.StandIns, ", ") + ". Upgrade the gateway."
		}
		note = words.Join(" ", p.Limits, note)
		version := c.Cut(term.Dash(p.Version), 40)
		if term.Older(p) { // builds from source all have the same version
			version += " (older)"
		}
		received := strconv.FormatUint(p.Revision, 10)
		if p.LastSeen.IsZero() && p.Revision == 0 { // It has not reported to this control plane.
			received = "-"
		}
		rows = append(rows, []string{
			p.Name, p.State, strconv.FormatUint(desired, 10), received,
			words.Until(p.Lease, now), strconv.FormatInt(p.Live, 10), p.Credential, version, c.Cut(note, 200),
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
		fmt.Fprintf(w, "\nwarning: Emergency order %s is enforced by %s, but you cannot lift it until the control plane has recorded it.\n", id, strings.Join(held[id], ", "))
		fmt.Fprintf(w, "hint: If this persists, add the public key that signed the emergency order to the control plane's gateway.emergency_trust setting, and restart the control plane.\n")
	}
}

// hits says how many calls a correction has affected, and when the last one was.
func hits(v *api.Correction, now time.Time) string {
	switch h := v.Hits; {
	case h == nil && v.Counted != nil: // an older control plane
		return words.Number(*v.Counted)
	case h == nil:
		return "-"
	case h.Observed > 0:
		return words.Number(h.Calls) + " (" + words.Number(h.Observed) + " served in observe mode)"
	case h.Calls == 0 && h.Partial:
		return "0 in " + words.Span(now.Sub(h.Since))
	case h.Calls == 0:
		return "0"
	case h.Partial:
		return "at least " + words.Number(h.Calls) + ", " + words.Until(h.Last, now)
	default:
		return words.Number(h.Calls) + ", " + words.Until(h.Last, now)
	}
}

func (c *command) printCorrections(w io.Writer, vs []api.Correction) {
	now := c.Now()
	rows := [][]string{{"ID", "STATE", "CORRECTION", "ENFORCED", "VERDICT", "HITS", "OPERATOR", "ENDS", "REASON"}}
	for _, v := range vs {
		ends := "when lifted"
		if !v.DecideBy.IsZero() {
			ends = "when decided (due " + words.Until(v.DecideBy, now) + ")"
		} else if !v.ExpiresAt.IsZero() {
			ends = words.Until(v.ExpiresAt, now)
		}
		enforced := "-"
		if v.Effect.Points != nil {
			enforced = fmt.Sprintf("%d/%d", v.Effect.Enforcing, v.Effect.Desired)
		}
		if v.Effect.Limited > 0 {
			enforced += fmt.Sprintf(", %d limited", v.Effect.Limited)
		}
		switch {
		case !v.LiftedAt.IsZero():
			ends = words.Until(v.LiftedAt, now)
		case v.CurrentStatus.Scheduled():
			ends = "starts " + words.Until(v.StartsAt, now) + ", ends " + ends
		}
		state := v.State
		if v.Recovered {
			state += ", recovered"
		}
		if v.Exercise {
			state += ", exercise"
		}
		rows = append(rows, []string{v.ID, state, c.Cut(v.Title(), 80), enforced, describeVerdict(&v), hits(&v, now), term.Dash(c.Person(v.CreatedBy)), ends, c.Cut(v.Reason, 50)})
	}
	term.Table(w, rows)
	for _, v := range vs {
		for _, text := range v.Unspared() {
			fmt.Fprintf(term.Clean(w), "warning: Correction %s: %s\n", v.ID, term.Tidy(text))
		}
	}
	printDoubts(w, vs)
}

func (c *command) pointsCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use: "gateways", Short: "List and manage the gateways that enforce corrections", Args: term.NoneBelow,
		Long: "List the gateways and check that they are up to date. LATEST is the newest revision of the policy,\nand RECEIVED is the revision that the gateway has. REQUESTS counts its running requests.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.Show(c.Command, cmd, "/points", func(ps *api.PointList) error {
				c.printPoints(c.Stdout, ps.Points, ps.Revision)
				notAdopted(term.Clean(c.Stdout), ps.Points)
				return nil
			})
		},
	}
	cmd.AddCommand(&cobra.Command{
		Use: "delete NAME", Short: "Delete a gateway that is permanently shut down", Args: term.Exactly(1),
		Example: "  andon gateways delete gw-2",
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.DonePath(cmd, http.MethodDelete, "/points/"+url.PathEscape(args[0]), nil, map[string]any{"name": args[0], "removed": true}, "Deleted gateway "+args[0]+".")
		},
	}, c.showGatewayCmd(), c.revokeCmd(), c.credentialsCmd())
	term.MarkNoun(cmd, nil)
	term.OfferListAndShow(cmd, "gateways")
	return cmd
}

func (c *command) correctionsCmd() *cobra.Command {
	var all bool
	var search, kind string
	cmd := &cobra.Command{
		Use: "corrections [ID]", Short: "List, inspect and change corrections",
		Example: "  andon corrections c-12",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 1 {
				return term.Usagef("andon corrections show c-12", "You can show only one correction at a time. Pass a single ID.")
			}
			cl, err := c.Client()
			if err != nil {
				return err
			}
			if len(args) == 1 {
				return c.oneCorrection(cmd.Context(), cl, args[0])
			}
			cs, err := cl.CorrectionsLike(cmd.Context(), all, "", search, kind)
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
			if len(shown) == 0 && search+kind != "" {
				c.Printf("No corrections match your search.\n")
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
	f.BoolVar(&all, "all", false, "include lifted and expired corrections")
	f.StringVarP(&search, "search", "q", "", "show only corrections that contain these `words`")
	f.StringVar(&kind, "kind", "", "show only corrections of this kind: stop, access, use, capability or rate")
	term.MarkNoun(cmd, kinds.Correction)
	term.OfferListAndShow(cmd, "corrections")
	return cmd
}

// mostTexts bounds how many texts of a filter are shown to people.
const mostTexts = 20
