package restrict

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	apiclient "andon/api/client"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops/kinds"
)

func (c *command) liftCmd() *cobra.Command {
	var reason, wait string
	var glass, preview, atOnce, releaseHeld bool
	var evidence term.EvidenceFlags
	var announcement api.Announcement
	var w which
	cmd := &cobra.Command{
		Use: "lift [ID… | user=NAME | key=ID | org=NAME | model=NAME] [--mine | --all]", Short: "End corrections and restore access immediately",
		Long: `End one or more corrections in a single step. To restore access in stages, use "andon restore".

If your approval rules require it, the lift becomes an approval request, and the correction stays
active until that is approved. One approval request covers all the corrections that you name.
With undo_alone in the plan, you can lift your own correction without approval for that long,
unless someone has confirmed it or something depends on it.

Instead of IDs, you can give a condition such as user=, key=, org= or model=. This lifts the
corrections that name only that value. Users match in any spelling and by pseudonym. For a user,
API key or organization, Andon then lists the corrections that still refuse that caller.

If a filter is holding requests, Andon shows them and asks before it lifts the filter. They are
refused unless you add --release-held.`,
		Example: `  andon lift c-12 --reason "patched and probed"
  andon lift user=u-17 --reason "it was a test"
  andon lift model=sim-large --reason "patched and probed"
  andon lift --mine --reason "the exercise is over"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			args, err := c.ids(cmd.Context(), args, &w, !preview)
			if err != nil {
				return err
			}
			if len(args) == 0 {
				return term.Usagef("To list the active corrections, run: andon corrections", "Specify the ID of the correction to lift.")
			}
			ctx := cmd.Context()
			held, err := c.findHeld(ctx, args, releaseHeld)
			if err != nil {
				return err
			}
			if preview {
				c.printHeld(held)
				return c.previewChange(cmd, args, "lift", glass, nil)
			}
			if err := c.confirmHeld(held, w.yes); err != nil {
				return err
			}
			body := makeLiftBody(reason, atOnce, announcement)
			held.addTo(body)
			defer c.stillRefused(ctx, &w.named, args)
			err = c.liftAll(ctx, args, "lift"+evidence.Query(term.BreakGlassQuery(glass)), reason, wait, body)
			if len(held.holds) == 0 || err != nil && term.ExitCode(err) != term.ExitPending {
				return err
			}
			return cmp.Or(err, c.reportHeld(ctx, held, wait))
		},
	}
	cmd.Flags().BoolVar(&atOnce, "at-once", false, "lift in one step even if the plan requires a staged restoration")
	cmd.Flags().BoolVar(&releaseHeld, "release-held", false, "allow the requests that these filters are holding, instead of refusing them")
	term.AddReason(cmd, &reason)
	addAnnouncementFlags(cmd, &announcement)
	term.AddBreakGlass(cmd, &glass)
	evidence.Add(cmd)
	w.add(cmd)
	addPreview(cmd, &preview)
	term.AddWait(cmd, &wait)
	term.SetKind(cmd, kinds.Correction)
	return cmd
}

// makeLiftBody returns the body of a lift. It leaves out unused members, which earlier control planes do not know.
func makeLiftBody(reason string, atOnce bool, a api.Announcement) map[string]any {
	body := map[string]any{"reason": reason}
	if atOnce {
		body["at_once"] = true
	}
	if a != (api.Announcement{}) {
		body["new_version"] = a.NewVersion
		body["what_changed"] = a.WhatChanged
	}
	return body
}

// addAnnouncementFlags adds the flags with which the notices of a lift or a restoration say what has changed.
func addAnnouncementFlags(cmd *cobra.Command, a *api.Announcement) {
	cmd.Flags().StringVar(&a.NewVersion, "new-version", "", "announce in notices that callers now get this version of the model")
	cmd.Flags().StringVar(&a.WhatChanged, "what-changed", "", "one line for notices about what has changed; customers can read it")
}

func (c *command) extendCmd() *cobra.Command {
	var reason, lasts, reviewIn, wait string
	var preview bool
	cmd := &cobra.Command{
		Use: "extend ID --for 2h", Short: "Postpone the expiry or the reminder of a correction",
		Long: `Keep a correction active for longer, or postpone the reminder that asks whether it is still needed.
Both durations count from now. You cannot move the expiry earlier; lift the correction instead.`,
		Example: `  andon corrections extend c-12 --for 4h --reason "still under investigation"
  andon corrections extend c-13 --remind-in 7d --reason "the provider's fix comes next week"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 {
				for i, a := range args { // the time belongs to the flag
					if _, err := term.Lasting("--for", a); err == nil && len(args) == 2 && lasts == "" {
						return term.Usagef("andon corrections extend "+args[1-i]+" --for "+a, "Specify one correction ID, and give the duration with --for.")
					}
				}
				return term.Misusef(cmd, "Specify the ID of exactly one correction to extend.")
			}
			if lasts == "" && reviewIn == "" {
				return term.Usagef("--for 2h", "Use --for to say how much longer the correction lasts, or --remind-in to postpone only its reminder.")
			}
			body := map[string]any{}
			if lasts != "" {
				d, err := term.Lasting("--for", lasts)
				if body["for"] = d; err != nil {
					return err
				}
			}
			if reviewIn != "" {
				d, err := term.Lasting("--remind-in", reviewIn)
				if err != nil {
					return err
				}
				if preview { // it changes nothing, so this machine's clock will do
					body["review_by"] = c.Now().Add(time.Duration(d))
				} else {
					body["review_in"] = d
				}
			}
			if preview {
				return c.previewChange(cmd, args, "extend", false, body)
			}
			return c.change(cmd.Context(), args, "extend", reason, wait, body)
		},
	}
	cmd.Flags().StringVar(&lasts, "for", "", "time from now until the correction expires, such as 4h")
	addRemindIn(cmd, &reviewIn, "time from now until Andon asks whether the correction is still needed, such as 7d")
	term.AddReason(cmd, &reason)
	addPreview(cmd, &preview)
	term.AddWait(cmd, &wait)
	return cmd
}

func (c *command) shareCmd() *cobra.Command {
	var reason, wait string
	var glass, preview bool
	var evidence term.EvidenceFlags
	cmd := &cobra.Command{
		Use: "share ID SHARE", Short: "Change the percentage of callers that a correction affects",
		Long: `Roll a correction out to more or fewer of the callers in its scope. SHARE is a fraction above 0 and
up to 1, or a percentage such as 60%.

Andon samples callers by user, or else by API key, organization or IP address. A larger share always
includes the callers of a smaller one. An increase applies immediately, and a decrease needs the
same approvals as a lift.`,
		Example: `  andon corrections share c-12 0.6 --reason "no complaints so far"`,
		Args:    term.Exactly(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			share, err := term.ReadShare("", args[1])
			if err != nil {
				if _, swapped := term.ReadShare("", args[0]); swapped == nil {
					return term.Usagef("andon corrections share "+args[1]+" "+args[0], "Put the correction ID before the share of callers.")
				}
				return term.Usagef("Use a value such as 0.6 or 60%. To end "+args[0]+" for all callers, run: andon lift "+args[0], "%q is not a valid share of callers (%s).", args[1], term.ShareBounds)
			}
			if preview {
				return c.previewChange(cmd, args[:1], "share", glass, map[string]any{"share": share})
			}
			return c.change(cmd.Context(), args[:1], "share"+evidence.Query(term.BreakGlassQuery(glass)), reason, wait, map[string]any{"share": share})
		},
	}
	term.AddReason(cmd, &reason)
	term.AddBreakGlass(cmd, &glass)
	evidence.Add(cmd)
	addPreview(cmd, &preview)
	term.AddWait(cmd, &wait)
	return cmd
}

// gone says of a correction that was to be lifted that it was not in force any more,
// which is what was wanted.
func (c *command) gone(ctx context.Context, cl *term.Client, id string, err error) (bool, error) {
	p, ok := err.(*term.Problem)
	if !ok || p.Code != "not_in_force" {
		return false, err
	}
	if c.Output != "json" {
		c.Printf("There is nothing to lift for %s. %s\n", id, p.Detail)
		return true, nil
	}
	var v api.Correction
	if err := cl.Do(ctx, http.MethodGet, "/corrections/"+url.PathEscape(id), nil, nil, &v); err != nil {
		return true, err
	}
	return true, c.JSON(&v)
}

// change sends an action on existing corrections, one after the other, and stops at
// the first that fails. One to be lifted that is not in force is none that fails.
func (c *command) change(ctx context.Context, ids []string, action, reason, wait string, body map[string]any) error {
	cl, limit, err := c.Waiter(wait)
	if err != nil {
		return err
	}
	if body == nil {
		body = map[string]any{}
	}
	body["reason"] = reason
	lifts := strings.HasPrefix(action, "lift")
	var late error
	var changed []api.Correction
	var incidents []string
	defer func() { c.Next(ctx, incidents...) }()
	for i, id := range ids {
		sent := time.Now()
		var v api.Correction
		err := cl.Do(ctx, http.MethodPost, "/corrections/"+url.PathEscape(id)+"/"+action, nil, body, &v)
		if w := (*apiclient.Waiting)(nil); errors.As(err, &w) { // the others may need no approval
			late = c.Waited(w)
			continue
		}
		if err != nil && lifts {
			var gone bool
			if gone, err = c.gone(ctx, cl, id, err); gone && err == nil {
				incidents = append(incidents, c.incidentOf(ctx, cl, id)...)
				continue
			}
		}
		if err != nil {
			return term.Untouched(withIDHint(ctx, cl, err, id, lifts), term.UnconvertedVerb(action), ids[i+1:])
		}
		changed, incidents = append(changed, v), append(incidents, v.Incident)
		err = c.Settle(ctx, cl, id, sent, limit, changeOutcome(&v, id, action, c.Now()))
		if err != nil && term.ExitCode(err) != term.ExitPending {
			return err
		}
		late = cmp.Or(late, err)
	}
	if lifts {
		c.Remaining(ctx, cl, changed)
	}
	return late
}

// incidentOf returns the incident of a correction for the hints after a command; nothing if there
// will be no hints, or if it cannot be read.
func (c *command) incidentOf(ctx context.Context, cl *term.Client, id string) []string {
	var v api.Correction
	if c.Output == "json" || cl.Do(ctx, http.MethodGet, "/corrections/"+url.PathEscape(id), nil, nil, &v) != nil {
		return nil
	}
	return []string{v.Incident}
}

// withIDHint says how to find a correction, if err is that id names none.
func withIDHint(ctx context.Context, cl *term.Client, err error, id string, lifts bool) error {
	p, ok := err.(*term.Problem)
	if !ok || p.Code != "not_found" || p.Hint != "" || term.OtherID(id) {
		return err
	}
	hinted := *p
	hinted.Hint = "To list the active corrections, run: andon corrections"
	if n := strings.TrimLeft(id, "cC-"); n != "" && strings.Trim(n, "0123456789") == "" && id != "c-"+n {
		hinted.Detail = strings.TrimSuffix(hinted.Detail, ".") + ". Did you mean c-" + n + "?"
	} else if lifts && !strings.HasPrefix(id, "c-") {
		hinted.Hint = cmp.Or(strings.TrimSuffix(liftsOf(ctx, cl, id), "; "), hinted.Hint)
	}
	return &hinted
}

// changeOutcome describes a correction after an action.
func changeOutcome(v *api.Correction, id, action string, now time.Time) term.Outcome {
	action, _, _ = strings.Cut(action, "?")
	verb := cmp.Or(map[string]string{"lift": "Lifted", "extend": "Extended"}[action], "Updated")
	o := term.Outcome{What: v.Title(), Result: verb + " " + id + " (" + v.Title() + ").", Warn: v.Warnings}
	if action != "extend" {
		return o
	}
	o.Undo = term.TextOf(words.Lift.On(id))
	if !v.ExpiresAt.IsZero() {
		o.Result += " The correction now expires at " + v.ExpiresAt.UTC().Format(time.RFC3339) + "."
	}
	if !v.ReviewBy.IsZero() {
		o.Result += " The next reminder is " + words.Until(v.ReviewBy, now) + "."
	}
	return o
}
