package status

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/execution/stoprows"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

// overview is desired against observed, and what is in force.
type overview struct {
	Revision    uint64           `json:"revision"`
	Points      []api.Point      `json:"points"`
	Corrections []api.Correction `json:"corrections"`
	Trouble     string           `json:"trouble,omitempty"`
	Cluster     api.Cluster      `json:"cluster,omitzero"`

	Budgets *api.BudgetSummary `json:"budgets,omitzero"`
}

// overview reads it by the single routes.
func (c *command) overview(ctx context.Context, cl *term.Client) (*overview, error) {
	ps, err := term.Do(ctx, cl, ops.Call(ops.ListPoints))
	if err != nil {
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
	var watch, showAll bool
	var from string
	cmd := &cobra.Command{
		Use: "status", Short: "Show what needs attention and which corrections are active", Args: cobra.NoArgs,
		Long: `Show what needs attention, who is on call, which corrections are active, and whether all gateways
are up to date. A "!" marks items that are overdue or failing. If you cannot handle an item yourself,
it names who can. Gateways are listed individually only if one of them has a problem.

On a terminal, the status fits 30 rows and 100 columns, and says how much it has to omit. It lists
the most urgent items first. Among corrections, stops of models come first, and then those that have
failed or are unverified.

In a pipe or a file, or with --all, the status omits nothing and wraps no lines. It then lists
corrections oldest first, with their operators and reasons.`,
		Example: "  andon status\n  andon status --all\n  andon status --watch",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return c.showStatus(cmd.Context(), watch, showAll, from)
		},
	}
	cmd.Flags().BoolVar(&watch, "watch", false, "follow events live until you press Ctrl-C")
	cmd.Flags().BoolVar(&showAll, "all", false, "show everything, even if it does not fit one screen")
	cmd.Flags().BoolVar(&showAll, "chores", false, "list chores instead of folding them into one line; implies --all")
	cmd.Flags().StringVar(&from, "from", "", "with --watch: resume after the event with this `ID`")
	return cmd
}

func (c *command) showStatus(ctx context.Context, watch, showAll bool, from string) error {
	if from != "" && !watch {
		return term.Usagef(term.ShowStatus.With("--watch", "--from", from), "--from resumes a stream of events, so it needs --watch.")
	}
	cl, err := c.Client()
	if err != nil {
		return err
	}
	if watch {
		return c.watch(ctx, cl, from)
	}
	if c.Output == "json" {
		whole, err := c.readForJSON(ctx, cl)
		if err != nil {
			return err
		}
		return c.JSON(whole)
	}
	read := c.readForScreen
	foldsBudgets := !showAll
	if showAll || !c.Terminal { // A script or a saved file cannot ask for the rest.
		showAll = true
		read = c.readForTable
	}
	s, err := read(ctx, cl)
	if err != nil {
		return err
	}
	setup := fetchSetup(ctx, cl, s)
	if foldsBudgets && s.Budgets != nil { // There can be hundreds, and one line sums them up.
		s.Corrections = slices.DeleteFunc(s.Corrections, func(v api.Correction) bool {
			return v.IsBudget() && !v.CurrentStatus.Scheduled() && stoprows.RankAssessment(v.Assessment) == stoprows.Other
		})
	}
	c.printStatus(s, showAll, setup)
	return nil
}

func tabulateNodes(cluster *api.Cluster) [][]string {
	rows := [][]string{{"CONTROL PLANE", "ROLE", "VERSION", "ENTRIES"}}
	for _, n := range cluster.Nodes {
		rows = append(rows, []string{n.Name, n.Role, term.Dash(n.Version), strconv.FormatUint(n.LedgerSize, 10)})
	}
	return rows
}

// printOverview prints the control planes, gateways and corrections with all their columns.
func (c *command) printOverview(w io.Writer, o *overview) {
	if len(o.Cluster.Nodes) > 0 {
		term.Table(w, tabulateNodes(&o.Cluster))
		c.Fprintf(w, "\n")
	}
	if slices.ContainsFunc(o.Points, hasProblem) {
		term.Table(w, c.tabulateGateways(o.Points, o.Revision))
		c.Fprintf(w, "\n")
	}
	if len(o.Corrections) > 0 {
		c.printCorrectionTable(w, o.Corrections)
		c.printDoubts(w, o.Corrections, api.DoubtOlderGateway) // A problem above says it.
		c.Fprintf(w, "\n")
	}
	c.printSentences(w, describeEnforcement(o))
}

// describeEnforcement returns the lines that say whether all gateways enforce the latest policy.
func describeEnforcement(o *overview) []string {
	lines := []string{describeSync(o.Points)}
	switch {
	case len(o.Corrections) > 0:
	case slices.ContainsFunc(o.Points, func(p api.Point) bool { return p.Foreign }):
		lines = slices.Insert(lines, 0, noneInForce(o.Points))
	case o.Budgets != nil:
		lines[0] = "No active corrections other than budgets. " + lines[0]
	default:
		lines[0] = noneInForce(o.Points) + " " + lines[0]
	}
	if limited := slicesx.Count(o.Points, func(p api.Point) bool { return p.LimitsWarning() != "" }); limited > 0 {
		lines = append(lines, fmt.Sprintf("%d of %d gateways cannot fully enforce every correction.", limited, len(o.Points)))
	}
	return append(lines, describeRecording(o.Points)...)
}

// describeSync says how many gateways have the latest policy.
func describeSync(ps []api.Point) string {
	behind := slicesx.Count(ps, func(p api.Point) bool { return p.State != "synced" })
	switch {
	case len(ps) == 0:
		return "No gateway is connected."
	case behind > 0 && behind == slicesx.Count(ps, isReconnecting):
		return fmt.Sprintf("The control plane has just started or taken over, and is waiting for %d of %d gateways to report. Gateways keep their last policy meanwhile.",
			behind, len(ps))
	case behind > 0:
		return fmt.Sprintf("The latest policy is NOT enforced on %d of %d gateways.", behind, len(ps))
	case len(ps) == 1:
		return "1 of 1 gateways is up to date."
	}
	return fmt.Sprintf("%d of %d gateways are up to date.", len(ps), len(ps))
}

// describeRecording returns a line with the gateways that record transcripts, if there are any.
func describeRecording(ps []api.Point) []string {
	var names []string
	for _, p := range ps {
		if p.Transcripts {
			names = append(names, p.Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("Transcripts are recorded on %d of %d gateways: %s.", len(names), len(ps), words.Few(names, 10))}
}

// printSentences prints each sentence on a line of its own.
func (c *command) printSentences(w io.Writer, sentences []string) {
	for _, sentence := range sentences {
		c.Fprintf(w, "%s\n", sentence)
	}
}

// isReconnecting reports whether a gateway has not reported to this control plane yet, but may still have a lease from
// the previous one. What it enforces is then unknown.
func isReconnecting(p api.Point) bool { return p.State == "sent" && p.LastSeen.IsZero() }

// hasProblem reports whether the table of gateways says something about this one that an operator should see.
func hasProblem(p api.Point) bool {
	return p.State != "synced" || p.Error != "" || p.LimitsWarning() != "" || len(p.Emergencies) > 0 || p.IsOlder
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

func (c *command) tabulateGateways(ps []api.Point, desired uint64) [][]string {
	now := c.Now()
	rows := [][]string{{"GATEWAY", "STATE", "LATEST", "RECEIVED", "LEASE", "REQUESTS", "CREDENTIAL", "VERSION", "NOTE"}}
	for _, p := range ps {
		note := p.Error
		if p.Overload != nil {
			note = words.Join(" ", "An overload has recently refused "+words.Plural(p.Overload.Requests, "request")+".", note)
		}
		note = words.Join(" ", p.LimitsWarning(), note)
		version := markOlder(c.Cut(term.Dash(p.Version), 40), p.IsOlder)
		received := strconv.FormatUint(p.Revision, 10)
		if p.LastSeen.IsZero() && p.Revision == 0 { // It has not reported to this control plane.
			received = "-"
		}
		rows = append(rows, []string{
			p.Name, p.State, strconv.FormatUint(desired, 10), received,
			words.Until(p.Lease, now), strconv.FormatInt(p.Live, 10), p.Credential, version, c.Cut(note, 200),
		})
	}
	return rows
}

// hits says how many calls a correction has affected, and when the last one was.
func hits(v *api.Correction, now time.Time) string {
	switch h := v.Hits; {
	case h == nil:
		return "-"
	case h.Observed == 0 && h.DescribeChecks() != "":
		return h.DescribeChecks()
	case h.Observed > 0:
		return words.Number(h.Calls) + " (" + words.Number(h.Observed) + " served in observe mode)"
	case h.Calls == 0 && h.Partial:
		return "none in the last " + words.Span(now.Sub(h.Since))
	case h.Calls == 0:
		return "0"
	case h.Partial:
		return "at least " + words.Number(h.Calls) + " (last: " + words.Until(h.Last, now) + ")"
	default:
		return words.Number(h.Calls) + " (last: " + words.Until(h.Last, now) + ")"
	}
}

// printCorrectionTable prints corrections with all their columns.
func (c *command) printCorrectionTable(w io.Writer, vs []api.Correction) {
	term.Table(w, c.tabulateCorrections(stoprows.Merge(vs)), term.StatusColumn("STATE"), term.StatusColumn("VERDICT"))
}

// printCorrections prints corrections with their warnings and doubts.
func (c *command) printCorrections(w io.Writer, vs []api.Correction) {
	c.printCorrectionTable(w, vs)
	c.warnOfExceptions(w, vs)
	c.printDoubts(w, vs)
}

const endsWhenLifted = "when lifted"

func (c *command) tabulateCorrections(vs []api.Correction) [][]string {
	now := c.Now()
	rows := [][]string{{"ID", "STATE", "CORRECTION", "ENFORCED", "VERDICT", "HITS", "OPERATOR", "ENDS", "REASON"}}
	for i := range vs {
		v := &vs[i]
		ends := endsWhenLifted
		if !v.DecideBy.IsZero() {
			ends = "when decided (due " + words.Until(v.DecideBy, now) + ")"
		} else if !v.ExpiresAt.IsZero() {
			ends = words.Until(v.ExpiresAt, now)
		} else if !v.PostponedExpiry.IsZero() {
			ends = "expiry postponed"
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
		title := addOutcomes(c.Cut(v.Title(), 80)+stoprows.DescribeCopies(v.Held), v)
		rows = append(rows, []string{v.ID, state, title, enforced, describeVerdict(v), hits(v, now), term.Dash(c.Person(v.CreatedBy)), ends, c.Cut(v.Reason, 50)})
	}
	return rows
}

// addOutcomes adds the results of a failover to its title. They come first, unless they are unknown.
func addOutcomes(title string, v *api.Correction) string {
	switch {
	case v.OutcomesSay == "":
		return title
	case v.Outcomes == nil:
		return title + ". " + v.OutcomesSay
	}
	return v.OutcomesSay + " (" + title + ")"
}

func (c *command) gatewaysCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use: "gateways", Short: "List and manage the gateways that enforce corrections", Args: term.NoneBelow,
		Long: "List the gateways and check that they are up to date. LATEST is the newest revision of the policy,\nand RECEIVED is the revision that the gateway has. REQUESTS counts its running requests.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.ListPoints), func(ps *api.PointList) error {
				term.Table(c.Stdout, c.tabulateGateways(ps.Points, ps.Revision))
				if err := c.warnOfEmergencyOrders(cmd.Context(), ps.Points); err != nil {
					return err
				}
				c.printSentences(c.Stdout, describeRecording(ps.Points))
				c.suggestDeletingStale(ps.Points)
				return nil
			})
		},
	}
	cmd.AddCommand(&cobra.Command{
		Use: "delete NAME...", Short: "Delete gateways that are permanently shut down", Args: cobra.MinimumNArgs(1),
		Example: "  andon gateways delete gw-2\n  andon gateways delete pod-a pod-b pod-c",
		RunE:    c.deleteGateways,
	}, c.showGatewayCmd(), c.revokeCmd(), c.credentialsCmd())
	term.MarkNoun(cmd, nil)
	term.OfferListAndShow(cmd, "gateways")
	return cmd
}

// deleteGateways deletes gateways in the given order, prints one result for each, and stops at the first error.
func (c *command) deleteGateways(cmd *cobra.Command, names []string) error {
	for _, name := range names {
		result := map[string]any{"name": name, "removed": true}
		err := term.Done(c.Command, cmd, ops.Call(ops.RemovePoint, name), result, term.Textf("Deleted gateway %s.", name))
		if err != nil {
			return err
		}
	}
	return nil
}

// suggestDeletingStale says what to do about stale gateways, if there are any.
func (c *command) suggestDeletingStale(gateways []api.Point) {
	var stale []string
	for _, gateway := range gateways {
		if gateway.State == "stale" {
			stale = append(stale, gateway.Name)
		}
	}
	if len(stale) == 0 {
		return
	}
	c.PrintHints([]api.Step{{
		Says:   "a stale gateway may still serve requests without your latest corrections. Reconnect it, or delete it if you know that it is permanently shut down",
		Action: term.DeleteGateway.On(stale[0], stale[1:]...),
	}})
}

// correctionsOptions are the flags of andon corrections.
type correctionsOptions struct {
	all          bool
	search, kind string
}

func (c *command) correctionsCmd() *cobra.Command {
	var o correctionsOptions
	cmd := &cobra.Command{
		Use: "corrections [ID]", Short: "List, inspect and change corrections",
		Example: "  andon corrections c-12",
		RunE:    func(cmd *cobra.Command, args []string) error { return c.listOrShowCorrections(cmd.Context(), args, o) },
	}
	f := cmd.Flags()
	f.BoolVar(&o.all, "all", false, "include lifted and expired corrections")
	f.StringVarP(&o.search, "search", "q", "", "show only corrections that contain these `words`")
	f.StringVar(&o.kind, "kind", "", "show only corrections of this kind: stop, access, use, capability or rate")
	term.MarkNoun(cmd, kinds.Correction)
	term.OfferListAndShow(cmd, "corrections")
	return cmd
}

func (c *command) listOrShowCorrections(ctx context.Context, args []string, o correctionsOptions) error {
	if len(args) > 1 {
		return term.Usagef(words.ShowCorrection.On("c-12"), "You can show only one correction at a time. Pass a single ID.")
	}
	cl, err := c.Client()
	if err != nil {
		return err
	}
	if len(args) == 1 {
		return c.showCorrection(ctx, cl, args[0])
	}
	list, err := cl.CorrectionsLike(ctx, o.all, "", o.search, o.kind)
	if err != nil {
		return err
	}
	shown := []api.Correction{}
	for _, v := range list.Corrections {
		if o.all || !v.CurrentStatus.Ended() {
			shown = append(shown, v)
		}
	}
	switch {
	case c.Output == "json":
		return c.JSON(shown)
	case len(shown) > 0:
		c.printCorrections(c.Stdout, shown)
	case o.search != "" || o.kind != "":
		c.Printf("No corrections match your search.\n")
	default:
		gateways, _ := term.Do(ctx, cl, ops.Call(ops.ListPoints)) // They only add to the answer.
		c.Printf("%s\n", noneInForce(gateways.Points))
	}
	return nil
}

// mostTexts bounds how many texts of a filter are shown to people.
const mostTexts = 20

// markOlder adds a mark to the version of a gateway that has a lower protocol than the control plane.
func markOlder(version string, isOlder bool) string {
	if isOlder {
		return version + " (older)"
	}
	return version
}
