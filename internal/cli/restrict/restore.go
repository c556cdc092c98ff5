package restrict

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/recovery/stage"
)

func (c *command) restoreCmd() *cobra.Command {
	var stages staged
	cmd := &cobra.Command{
		Use: "restore [ID…]", Short: "Lift corrections in stages while Andon watches for trouble",
		Long: restoreHelp,
		Example: `  andon restore i-1 --preview
  andon restore i-1 --reason "the fix is deployed" --follow
  andon restore c-12 --stages 5%,25%,100% --soak 30m --reason "the fix is deployed"`,
		RunE: func(cmd *cobra.Command, args []string) error { return c.restore(cmd, args, &stages) },
	}
	cmd.Flags().StringVar(&stages.incident, "incident", "", "ID of the incident whose signals and evals the gates check (default: the corrections' incident)")
	cmd.Flags().BoolVar(&stages.follow, "follow", false, followUsage)
	cmd.Flags().BoolVar(&stages.allVersions, "all-versions", false, "also give back the faulty and untested versions that would stay stopped")
	stages.add(cmd)
	addAnnouncementFlags(cmd, &stages.announcement)
	stages.addFlags(cmd)
	term.RequireFullIDs(cmd)
	term.SetCommonFlags(cmd, "reason preview stages soak samples pass what-changed follow")
	return cmd
}

// restore lifts corrections in stages.
func (c *command) restore(cmd *cobra.Command, args []string, stages *staged) error {
	switch {
	case len(args) == 0:
		return term.Usagef(words.Restore.On("c-12", "--preview"), "Pass the IDs of the corrections to lift in stages, or the ID of their incident.")
	case len(args) == 1 && (strings.Contains(args[0], ".tar") || strings.HasSuffix(args[0], ".tgz")):
		return term.Usagef(words.RestoreBackup.With(args[0]),
			"%s looks like a backup, but this command takes the IDs of corrections or incidents.", args[0])
	}
	return c.restoreInStages(cmd, args, stages)
}

const restoreHelp = `Lift corrections for a growing share of callers, so that a fix that does not work affects few of
them. Pass the IDs of corrections, or the ID of an incident to lift all its active corrections.

Each stage opens when the previous one passes, and the last one lifts the corrections for everyone.
A restoration needs the same approvals as a lift, once for all stages. No stage opens or passes
until the incident's evals pass and all criteria for lifting are met.

A version that has failed an eval stays stopped, through a stop of its own. If your plan makes
criteria binding, so do untested versions and models. Restoring an incident leaves these stops alone.

The stages (at most 12) come from your flags, the playbook or the plan, in that order. By default
they serve 10%, 50% and 100% of callers for 5m, 10m and 15m, need 20 requests each, and use these
gates:

  --pass    ` + stage.DefaultPass + `
  --breach  ` + stage.DefaultBreach + `

Gates are CEL expressions over served, errors, cut, refused, finds (filter and detector matches),
error_rate, p95_ms, before.error_rate, before.p95_ms, probes, signals['TYPE'] and eval['NAME'].
under(finds, served, 0.001) tests a rate with 95% confidence. Missing data never passes a gate.

If the judge of one of the incident's evals is a filter or a detector, it checks real responses, and
its matches count as finds. The plan's safety-critical systems return last, unless a stage names
their organizations.

--stages gives every stage the soak time, request count and gates of the first stage, and drops any
who, surfaces and cap. If a correction names its users, each stage returns its percentage of them by
name. Otherwise percentages apply to verified identities, so users who are named only in a request's
"user" field get access back together with their API key. If your own application sets that field,
use --by claimed_user to restore these users gradually.

With --follow, the command exits with 1 if the restoration is aborted or stops for an operator.`

var revertExample = revertCorrections.With("--before", "c-12", "--preview")

// revertCmd returns the command that returns all corrections to an earlier state.
func (c *command) revertCmd() *cobra.Command {
	var (
		state earlierState
		flags restoreFlags
	)
	cmd := &cobra.Command{
		Use: "revert [ID]", Short: "Return all corrections to an earlier state in one step",
		Long: `Undo every change to corrections since an earlier point, in one step on all gateways. Choose the
point with --before, --revision or --at. An ID without a flag means --before ID.

Corrections that were applied since then are lifted, those that were lifted become active again,
and changes to the others are undone. A revert needs the same approvals as a lift.

Expired corrections stay expired, and sealed or destroyed model weights stay that way. Lists, API
keys and applications do not change.`,
		Example: `  andon corrections revert c-12 --preview
  andon corrections revert --before i-1 --reason "false alarm"
  andon corrections revert --at "2h ago" --preview`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				if len(args)+countStateFlags(cmd) > 1 {
					return term.Usagef(revertExample, "You can revert to only one point in time. Pass one ID, or one of --before, --revision and --at.")
				}
				state.before = args[0]
			}
			return c.revertState(cmd, &state, &flags)
		},
	}
	state.addFlags(cmd)
	flags.addFlags(cmd)
	term.RequireFullIDs(cmd)
	return cmd
}

// restoreFlags are the flags that a restoration and a revert share.
type restoreFlags struct {
	reason, wait        string
	preview, yes, glass bool
}

func (o *restoreFlags) addFlags(cmd *cobra.Command) {
	term.AddReason(cmd, &o.reason)
	cmd.Flags().BoolVar(&o.preview, "preview", false, "show what would happen without changing anything")
	cmd.Flags().BoolVar(&o.yes, "yes", false, "do not ask for confirmation")
	term.AddBreakGlass(cmd, &o.glass)
	term.AddWait(cmd, &o.wait)
}

// earlierState holds the flags that choose the state to revert to.
type earlierState struct {
	before, at string
	revision   uint64
}

var stateFlags = []string{"before", "revision", "at"}

func (s *earlierState) addFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&s.before, "before", "", "revert to just before this correction, or before this incident's first correction")
	f.Uint64Var(&s.revision, "revision", 0, "revert to this revision number of the policy that gateways enforce")
	f.StringVar(&s.at, "at", "", `revert to the state at this time, such as "2h ago" or "today 14:00"`)
}

func countStateFlags(cmd *cobra.Command) (n int) {
	for _, name := range stateFlags {
		if cmd.Flags().Changed(name) {
			n++
		}
	}
	return n
}

// revertState checks that the flags choose exactly one state, and reverts to it.
func (c *command) revertState(cmd *cobra.Command, s *earlierState, o *restoreFlags) error {
	body := api.Restore{Reason: o.reason, Preview: o.preview}
	switch {
	case countStateFlags(cmd) > 1:
		return term.Usagef(revertExample, "You can revert to only one point in time. Pass one of --before, --revision and --at.")
	case s.before != "":
		body.Before = strings.ToLower(s.before)
	case cmd.Flags().Changed("revision"):
		body.Revision = &s.revision
	case s.at != "":
		t, err := term.Past("--at", s.at, c.Now())
		if err != nil {
			return err
		}
		body.At = t
	default:
		return term.Usagef(revertExample, "Choose the point in time to revert to with --before, --revision or --at.")
	}
	return c.sendRevert(cmd.Context(), body, o)
}

// sendRevert returns to the earlier state that body names. In a terminal it first shows what that does.
func (c *command) sendRevert(ctx context.Context, body api.Restore, o *restoreFlags) error {
	cl, limit, err := c.Waiter(o.wait)
	if err != nil {
		return err
	}
	if c.Interactive && !o.yes && !o.preview && c.Output != "json" {
		if err := c.confirmRevert(ctx, cl, body); err != nil {
			return err
		}
	}
	sent := time.Now()
	v, err := term.Do(ctx, cl, ops.Send(ops.RevertCorrections, body).WithFlag("break_glass", o.glass))
	if err != nil {
		return err
	}
	isUnchanged := o.preview || len(v.Lift)+len(v.Reinstate)+len(v.Change) == 0
	if c.Output == "json" {
		if isUnchanged {
			return c.JSON(v)
		}
		return c.restoredJSON(ctx, cl, &v, chooseAwaited(ctx, cl, &v), sent, limit)
	}
	c.printRestored(&v, !o.preview)
	if !o.preview && !v.Done {
		c.PrintWarning("Another change happened during the revert, so the result differs from the earlier state. Check it: %s",
			words.ListCorrections.With())
	}
	if isUnchanged {
		return nil
	}
	outcome := term.Outcome{Told: true, Undo: term.TextOf(undoRevert(&v))}
	err = c.Settle(ctx, cl, chooseAwaited(ctx, cl, &v), sent, limit, outcome)
	c.Next(ctx, v.Incidents...)
	return err
}

// confirmRevert shows what a revert would change, and returns an error unless the operator agrees.
func (c *command) confirmRevert(ctx context.Context, cl *term.Client, body api.Restore) error {
	body.Preview = true
	preview, err := term.Do(ctx, cl, ops.Send(ops.RevertCorrections, body))
	if err != nil {
		return err
	}
	c.printRestored(&preview, false)
	if !c.Confirm("Revert these corrections?") {
		return c.reportCanceled()
	}
	return nil
}

// chooseAwaited returns the correction whose effect stands for a whole revert. A gateway gets all of them in one
// revision, so any will do, unless a gateway cannot fully enforce one of them.
func chooseAwaited(ctx context.Context, cl *term.Client, v *api.Restored) string {
	applied := slices.Concat(v.Reinstate, v.Change)
	if len(applied) > 0 && mayHaveLimitedGateway(ctx, cl) {
		for _, line := range applied {
			now, err := fetchCorrection(ctx, cl, line.ID)
			if err == nil && term.HasGaps(&now.Effect) {
				return line.ID
			}
		}
	}
	return slices.Concat(v.Lift, applied)[0].ID
}

// mayHaveLimitedGateway reports whether a gateway cannot enforce everything, or the gateways cannot be listed.
func mayHaveLimitedGateway(ctx context.Context, cl *term.Client) bool {
	gateways, err := term.Do(ctx, cl, ops.Call(ops.ListPoints))
	return err != nil || slices.ContainsFunc(gateways.Points, func(p api.Point) bool { return p.Limits != "" })
}

// restoredJSON waits as settle does, and prints the restoration with its effect.
func (c *command) restoredJSON(ctx context.Context, cl *term.Client, v *api.Restored, id string, sent time.Time, wait time.Duration) error {
	now, pending, err := term.AwaitCorrection(ctx, cl, id, sent.Add(wait))
	if err != nil {
		return term.Uncertain(fmt.Errorf("the revert was accepted, but Andon cannot tell which gateways enforce it: %w", err), undoRevert(v))
	}
	if err := c.JSON(struct {
		*api.Restored
		TimeToEffectMS *float64 `json:"time_to_effect_ms,omitempty"`
		Pending        []string `json:"pending,omitempty"`
		Undo           string   `json:"undo"`
	}{v, now.TimeToEffect, pending, undoRevert(v).Command()}); err != nil {
		return err
	}
	if term.FallsShort(&now.Effect, pending, wait) {
		return term.NotEnforced(&now.Effect)
	}
	return nil
}

func undoRevert(v *api.Restored) *words.Action {
	return revertCorrections.With("--revision", strconv.FormatUint(v.Revision-1, 10))
}

// printRestored prints each correction that a restoration changes, or has changed.
func (c *command) printRestored(v *api.Restored, done bool) {
	lift, reinstate, change := "Lift", "Reapply", "Revert"
	if done {
		lift, reinstate, change = "Lifted", "Reapplied", "Reverted"
		c.Printf("Reverted all corrections to policy revision %d.\n", v.ToRevision)
	} else {
		c.Printf("Preview: revert all corrections to policy revision %d. Nothing has changed.\n", v.ToRevision)
	}
	for _, x := range []struct {
		what string
		rows []api.RestoreLine
	}{{lift, v.Lift}, {reinstate, v.Reinstate}, {change, v.Change}} {
		for _, r := range x.rows {
			c.Printf("  %-9s  %s  %s\n", x.what, r.ID, r.Says)
			if r.Correction != nil && !v.Done {
				c.PrintCorrectionValues(r.Correction, term.Textf("add -o json"))
			}
		}
	}
	if len(v.EndedSince) > 0 {
		c.Printf("These corrections have since ended on their own and are not reapplied: %s.\n", strings.Join(v.EndedSince, ", "))
	}
	for _, l := range v.Left {
		c.Printf("Not reverted: %s\n", term.Prose(l))
	}
	if len(v.Lift)+len(v.Reinstate)+len(v.Change) == 0 {
		c.Printf("The corrections already match that revision.\n")
	}
	c.printWarnings(v.Warnings)
}
