package restrict

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	apiclient "andon/api/client"
	"andon/internal/cli/term"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

// liftOptions are the flags of andon lift.
type liftOptions struct {
	changeOptions
	which        which
	atOnce       bool
	releaseHeld  bool
	override     bool
	announcement api.Announcement
}

func (c *command) liftCmd() *cobra.Command {
	var o liftOptions
	cmd := &cobra.Command{
		Use: "lift [ID… | user=NAME | key=ID | org=NAME | model=NAME] [--mine | --all]", Short: "End corrections and restore access immediately",
		Long: `End one or more corrections in a single step. To restore access in stages, use "andon restore".
A version that has failed an eval stays stopped, until you lift the stop that remains for it.

If your approval rules require it, the lift becomes an approval request, and the correction stays
active until that is approved. One approval request covers all the corrections that you name.
With undo_alone in the plan, you can lift your own correction without approval for that long,
unless someone has confirmed it or something depends on it.

If your plan makes restoration criteria binding and one is not met, the lift needs --override-criteria,
even with --break-glass. Approvers see the override, and the postmortem reports it.

Instead of IDs, you can give a condition such as user=, key=, org= or model=. This lifts the
corrections that name only that value. Users match in any spelling and by pseudonym. For a user,
API key or organization, Andon then lists the corrections that still refuse that caller.

If a filter is holding requests, Andon shows them and asks before it lifts the filter. They are
refused unless you add --release-held. Agent sessions that the filter has paused will continue, so
Andon also shows the commands that stop them.`,
		Example: `  andon lift c-12 --reason "patched and probed"
  andon lift user=u-17 --reason "it was a test"
  andon lift model=sim-large --reason "patched and probed"
  andon lift --mine --reason "the exercise is over"`,
		RunE: func(cmd *cobra.Command, args []string) error { return c.lift(cmd, args, &o) },
	}
	cmd.Flags().BoolVar(&o.atOnce, "at-once", false, "lift in one step even if the plan requires a staged restoration")
	cmd.Flags().BoolVar(&o.override, "override-criteria", false, "lift even if binding restoration criteria are not met")
	cmd.Flags().BoolVar(&o.releaseHeld, "release-held", false, "allow the requests that these filters are holding, instead of refusing them")
	term.AddReason(cmd, &o.reason)
	addAnnouncementFlags(cmd, &o.announcement)
	term.AddBreakGlass(cmd, &o.glass)
	o.evidence.Add(cmd)
	o.which.add(cmd)
	addPreview(cmd, &o.preview)
	term.AddWait(cmd, &o.wait)
	term.SetKind(cmd, kinds.Correction)
	term.SetCommonFlags(cmd, "reason preview mine all what-changed yes")
	return cmd
}

func (c *command) lift(cmd *cobra.Command, args []string, o *liftOptions) error {
	ctx := cmd.Context()
	ids, err := c.ids(ctx, args, &o.which, !o.preview)
	if err != nil {
		return err
	}
	if len(ids) == 0 {
		return term.Usagef(listCorrectionsHint, "Specify the ID of the correction to lift.")
	}
	held, err := c.findHeld(ctx, ids, o.releaseHeld)
	if err != nil {
		return err
	}
	if o.preview {
		c.printHeld(held)
		return c.previewChange(cmd, ids, api.ChangeAsk{Do: "lift", OverrideCriteria: o.override}, o.glass)
	}
	if err := c.confirmHeld(held, o.which.yes); err != nil {
		return err
	}
	body := api.LiftCorrections{Reason: o.reason, AtOnce: o.atOnce, OverrideCriteria: o.override, Announcement: o.announcement}
	if o.which.yes {
		body.Accept = []string{api.MistakeAliasNotMoved}
	}
	held.addTo(&body)
	defer c.stillRefused(ctx, &o.which.named, ids)
	err = c.liftAll(ctx, ids, body, &o.changeOptions)
	if len(held.holds) == 0 || err != nil && term.ExitCode(err) != term.ExitPending {
		return err
	}
	return cmp.Or(err, c.reportHeld(ctx, held, o.wait))
}

// addAnnouncementFlags adds the flags with which the notices of a lift or a restoration say what has changed.
func addAnnouncementFlags(cmd *cobra.Command, a *api.Announcement) {
	cmd.Flags().StringVar(&a.NewVersion, "new-version", "", "announce in notices that callers now get this version of the model")
	cmd.Flags().StringVar(&a.WhatChanged, "what-changed", "", "one line for notices about what has changed; customers can read it")
}

// liftAll lifts corrections. Several are one command, so that what needs approval is one request.
func (c *command) liftAll(ctx context.Context, ids []string, body api.LiftCorrections, o *changeOptions) error {
	liftEach := func() error {
		return c.changeEach(ctx, words.Lift, ids, o, func(id string) changeRequest { return ops.Send(ops.LiftCorrection, body, id) })
	}
	if len(ids) == 1 {
		return liftEach()
	}
	cl, limit, err := c.Waiter(o.wait)
	if err != nil {
		return err
	}
	active, ended, err := separateEnded(ctx, cl, ids)
	if err != nil || len(active) < 2 {
		return liftEach() // It reports what is wrong with an ID.
	}
	if c.Output != "json" {
		for _, v := range ended {
			c.Printf("There is nothing to lift for %s. The correction has already ended (%s).\n", v.ID, v.State)
		}
	}
	together := body
	together.Also = active[1:]
	sent := time.Now()
	answer, err := term.Do(ctx, cl, o.addQuery(ops.Send(ops.LiftCorrection, together, active[0])))
	waiting, needsApproval := errors.AsType[*apiclient.Waiting](err)
	if err != nil && !needsApproval {
		return err
	}
	var late error
	var lifted []api.Correction
	warnings := answer.Warnings
	for _, id := range active {
		v, err := fetchCorrection(ctx, cl, id)
		if err != nil {
			return err
		}
		if !v.CurrentStatus.Ended() { // Its lift waits for approval.
			continue
		}
		lifted = append(lifted, v)
		outcome := describeChange(&v, id, words.Lift, c.Now())
		outcome.Warn = warnings
		warnings = nil // They are printed once.
		err = c.Settle(ctx, cl, id, sent, limit, outcome)
		if err != nil && term.ExitCode(err) != term.ExitPending {
			return err
		}
		late = cmp.Or(err, late)
	}
	if needsApproval {
		late = c.Waited(waiting)
	}
	c.Remaining(ctx, cl, lifted)
	c.printLiftUndo(lifted)
	c.Next(ctx, slicesx.Map(lifted, func(v api.Correction) string { return v.Incident })...)
	return late
}

// separateEnded returns the IDs of the corrections that can still be lifted, and the corrections that have ended.
func separateEnded(ctx context.Context, cl *term.Client, ids []string) (active []string, ended []api.Correction, err error) {
	for _, id := range ids {
		v, err := fetchCorrection(ctx, cl, id)
		if err != nil {
			return nil, nil, err
		}
		if v.CurrentStatus.Ended() {
			ended = append(ended, v)
		} else {
			active = append(active, id)
		}
	}
	return active, ended, nil
}

// printLiftUndo prints the revert that applies lifted corrections again. It is a preview, because a revert also undoes
// every later change.
func (c *command) printLiftUndo(lifted []api.Correction) {
	if c.Output == "json" || len(lifted) == 0 {
		return
	}
	first := slices.Min(slicesx.Map(lifted, func(v api.Correction) uint64 { return v.Revision }))
	if first > 1 {
		c.PrintUndo(revertCorrections.With("--revision", strconv.FormatUint(first-1, 10), "--preview"))
	}
}
