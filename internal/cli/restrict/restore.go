package restrict

import (
	"cmp"
	"context"
	"fmt"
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
)

func (c *command) restoreCmds() []*cobra.Command {
	return []*cobra.Command{c.restoreCmd(), c.restorationsCmd()}
}

func (c *command) restoreCmd() *cobra.Command {
	var (
		before, at, reason, wait string
		revision                 uint64
		preview, yes, glass      bool
		stages                   staged
	)
	cmd := &cobra.Command{
		Use: "restore [ID…] [--before ID | --revision N | --at TIME]", Short: "Give access back in stages, or return to an earlier state in one step",
		Long: `With corrections, or an incident: give access back in stages. They are those of the playbook or
the plan, else 10 %, 50 % and all callers. All stages are approved at once, as a lift is. Each opens by
itself when the gates of the one before hold, and a breach restricts again. To follow it: andon restorations list

With --before, --revision or --at:
return to the corrections of an earlier time, in one step on all gateways. Those that were made
since are lifted, those that were lifted come back, and changes to the others are undone. It
needs the same approvals as a lift. Corrections that ended by themselves stay ended, models in
custody stay there, and lists, keys and applications stay as they are now.`,
		Example: `  andon restore c-12 --preview
  andon restore c-12 --stages 5%,25%,100% --soak 30m --reason "the fix is deployed"
  andon corrections revert --before c-12 --preview
  andon corrections revert --before c-12 --reason "the fix is deployed and probed"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			ask := map[string]any{"reason": reason, "preview": preview}
			f := cmd.Flags()
			given := 0
			for _, name := range []string{"before", "revision", "at"} {
				if f.Changed(name) {
					given++
				}
			}
			switch {
			case len(args) == 1 && (strings.Contains(args[0], ".tar") || strings.HasSuffix(args[0], ".tgz")):
				return term.Usagef(term.QuoteAll([]string{"backups", "restore", args[0]}), "andon restore gives access back and takes ids; %s looks like a backup", args[0])
			case len(args) > 0 && given > 0:
				return term.Usagef("andon restore c-12 --preview, or andon corrections revert --before c-12 --preview", "ids give access back in stages; --before, --revision and --at return to an earlier state. Give one of the two")
			case len(args) > 0:
				stages.reason, stages.wait, stages.preview, stages.yes, stages.glass = reason, wait, preview, yes, glass
				return c.restoreInStages(cmd.Context(), args, &stages)
			case stages.given() != "" || stages.incident != "":
				return term.Usagef("andon restore c-12 --preview", "%s is for a restoration in stages: give the ids of the corrections", cmp.Or(stages.given(), "--incident"))
			case stages.announcement != api.Announcement{}:
				return term.Usagef("andon restore c-12 --preview", "--new-version and --what-changed are for a restoration in stages: give the ids of the corrections")
			case given > 1:
				return term.Usagef("andon corrections revert --before c-12 --preview", "--before, --revision and --at each say which state; give one of them")
			case before != "":
				ask["before"] = strings.ToLower(before)
			case f.Changed("revision"):
				ask["revision"] = revision
			case at != "":
				t, err := term.Past("--at", at, c.Now())
				if err != nil {
					return err
				}
				ask["at"] = t
			default:
				return term.Usagef("andon restore c-12 --preview, or andon corrections revert --before c-12 --preview", "give the corrections to restore in stages, or the state to restore")
			}
			return c.restoreState(cmd.Context(), ask, wait, yes, glass)
		},
	}
	f := cmd.Flags()
	f.StringVar(&before, "before", "", "correction, or incident: the state before it, or before the first correction of it")
	f.Uint64Var(&revision, "revision", 0, "the state that this order made")
	f.StringVar(&at, "at", "", "the state at this time, such as 2h ago or \"today 14:00\"")
	f.StringVar(&stages.incident, "incident", "", "whose cases the gates read; default: that of the corrections")
	stages.add(cmd)
	addAnnouncementFlags(cmd, &stages.announcement)
	term.AddReason(cmd, &reason)
	f.BoolVar(&preview, "preview", false, "show what it would do, do nothing")
	f.BoolVar(&yes, "yes", false, "ask nothing")
	term.AddBreakGlass(cmd, &glass)
	term.AddWait(cmd, &wait)
	return cmd
}

// restoreState returns to the earlier state that ask names. In a terminal it first shows what that does.
func (c *command) restoreState(ctx context.Context, ask map[string]any, wait string, yes, glass bool) error {
	preview := ask["preview"] == true
	cl, limit, err := c.Waiter(wait)
	if err != nil {
		return err
	}
	if c.Interactive && !yes && !preview && c.Output != "json" {
		first := maps.Clone(ask)
		first["preview"] = true
		var v api.Restored
		if err := cl.Do(ctx, http.MethodPost, "/restore", nil, first, &v); err != nil {
			return err
		}
		c.printRestored(&v, false)
		if !c.Confirm("Go on?") {
			c.Printf("nothing was done\n")
			return term.Exits(term.ExitFailed, "not confirmed")
		}
	}
	sent := time.Now()
	var v api.Restored
	if err := cl.Do(ctx, http.MethodPost, "/restore"+term.BreakGlassQuery(glass), nil, ask, &v); err != nil {
		return err
	}
	moved := slices.Concat(v.Lift, v.Reinstate, v.Change)
	if c.Output == "json" {
		if preview || len(moved) == 0 {
			return c.JSON(v)
		}
		return c.restoredJSON(ctx, cl, &v, moved[0].ID, sent, limit)
	}
	c.printRestored(&v, !preview)
	if preview {
		c.Printf("nothing was done\n")
		return nil
	}
	if !v.Done {
		c.Printf("NOT the exact state: something else changed at the same time; look: andon corrections\n")
	}
	if len(moved) == 0 {
		return nil
	}
	err = c.Settle(ctx, cl, moved[0].ID, sent, limit, term.Outcome{Told: true, Undo: undoRestore(&v)}) // one revision: where one is in effect, all are
	c.Next(ctx, v.Incidents...)
	return err
}

// restoredJSON waits as settle does, and prints the restoration with its effect.
func (c *command) restoredJSON(ctx context.Context, cl *term.Client, v *api.Restored, id string, sent time.Time, wait time.Duration) error {
	var now api.Correction
	pending, _, err := term.Await(ctx, cl, "/corrections/"+url.PathEscape(id), sent.Add(wait), func() (any, func() *api.Effect) {
		now = api.Correction{}
		return &now, func() *api.Effect { return &now.Effect }
	})
	if err != nil {
		return term.Uncertain(fmt.Errorf("the restoration was accepted; it is not known where it is enforced: %w", err), undoRestore(v))
	}
	if err := c.JSON(struct {
		*api.Restored
		TimeToEffectMS *float64 `json:"time_to_effect_ms,omitempty"`
		Pending        []string `json:"pending,omitempty"`
		Undo           string   `json:"undo"`
	}{v, now.TimeToEffect, pending, undoRestore(v)}); err != nil {
		return err
	}
	if len(pending) > 0 && wait > 0 {
		return term.Exits(term.ExitPending, "not yet enforced everywhere")
	}
	return nil
}

func undoRestore(v *api.Restored) string {
	return "andon corrections revert --revision " + strconv.FormatUint(v.Revision-1, 10)
}

// printRestored prints each correction that a restoration changes, or has changed.
func (c *command) printRestored(v *api.Restored, done bool) {
	c.Printf("back to revision %d\n", v.ToRevision)
	lift, reinstate := "lift", "bring back"
	if done {
		lift, reinstate = "lifted", "reinstated"
	}
	for _, x := range []struct {
		what string
		rows []api.RestoreLine
	}{{lift, v.Lift}, {reinstate, v.Reinstate}, {"set back", v.Change}} {
		for _, r := range x.rows {
			c.Printf("  %-10s  %s  %s\n", x.what, r.ID, r.Says)
		}
	}
	for _, w := range v.Warnings {
		c.Printf("  warning: %s\n", w.Detail)
	}
	if len(v.EndedSince) > 0 {
		c.Printf("  ended by themselves since then, and stay ended: %s\n", strings.Join(v.EndedSince, ", "))
	}
	for _, l := range v.Left {
		c.Printf("  not touched: %s\n", l)
	}
	if len(v.Lift)+len(v.Reinstate)+len(v.Change) == 0 {
		c.Printf("  no correction is different\n")
	}
}
