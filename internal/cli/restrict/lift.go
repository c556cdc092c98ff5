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
)

func (c *command) liftCmd() *cobra.Command {
	var reason, wait string
	var glass, preview, atOnce bool
	var evidence term.EvidenceFlags
	var announcement api.Announcement
	var w which
	cmd := &cobra.Command{
		Use: "lift [ID… | user=NAME | key=ID | org=NAME | model=NAME] [--mine | --all]", Short: "Lift corrections",
		Long: `Lifts corrections. If the authority rules ask for the approval of others, they are asked, and the correction stays in force until they
have answered. With undo_alone in the plan, the operator who applied a correction can lift it without them for that long, unless somebody has ratified it or something depends on it.

Conditions such as user=, key=, org= or model= lift the corrections that name this value and no other. A user is found in any spelling, and by
pseudonym. For a user, key or org, it then says what still refuses that caller.`,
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
				return term.Usagef("the ids are in: andon corrections", "give the id of the correction to lift")
			}
			if preview {
				return c.previewChange(cmd.Context(), args, "lift", glass, nil)
			}
			defer c.stillRefused(cmd.Context(), &w.named, args)
			return c.liftAll(cmd.Context(), args, "lift"+evidence.Query(term.BreakGlassQuery(glass)), reason, wait, atOnce, announcement)
		},
	}
	cmd.Flags().BoolVar(&atOnce, "at-once", false, "lift in one step although the plan has way_back: required")
	term.AddReason(cmd, &reason)
	addAnnouncementFlags(cmd, &announcement)
	term.AddBreakGlass(cmd, &glass)
	evidence.Add(cmd)
	w.add(cmd)
	addPreview(cmd, &preview)
	term.AddWait(cmd, &wait)
	return cmd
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
		Use: "extend ID --for 2h", Short: "Move the expiry or the review date of a correction, counted from now",
		Example: `  andon corrections extend c-12 --for 4h --reason "still under investigation"
  andon corrections extend c-13 --review-in 7d --reason "the provider's fix comes next week"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 {
				for i, a := range args { // the time belongs to the flag
					if _, err := term.Lasting("--for", a); err == nil && len(args) == 2 && lasts == "" {
						return term.Usagef("andon corrections extend "+args[1-i]+" --for "+a, "exactly one correction is needed")
					}
				}
				return term.Misusef(cmd, "exactly one correction is needed")
			}
			if lasts == "" && reviewIn == "" {
				return term.Usagef("--for 2h", "--for is required: how long to extend it; or --review-in, to move only its review date")
			}
			body := map[string]any{}
			if lasts != "" {
				d, err := term.Lasting("--for", lasts)
				if body["for"] = d; err != nil {
					return err
				}
			}
			if reviewIn != "" {
				d, err := term.Lasting("--review-in", reviewIn)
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
				return c.previewChange(cmd.Context(), args, "extend", false, body)
			}
			return c.change(cmd.Context(), args, "extend", reason, wait, body)
		},
	}
	cmd.Flags().StringVar(&lasts, "for", "", "when it ends: how long from now")
	cmd.Flags().StringVar(&reviewIn, "review-in", "", "when its owner is next asked whether it is still needed: how long from now")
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
		Use: "share ID SHARE", Short: "Change which share of the callers a correction reaches",
		Long: `Change which share of the callers a correction reaches: above 0, up to 1. Callers in a
smaller share are in a larger one, too. A larger share is in force at once; a smaller one
needs the same approvals as a lift.`,
		Example: `  andon corrections share c-12 0.6 --reason "no complaints so far"`,
		Args:    term.Exactly(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			share, err := term.ReadShare("", args[1])
			if err != nil {
				if _, swapped := term.ReadShare("", args[0]); swapped == nil {
					return term.Usagef("andon corrections share "+args[1]+" "+args[0], "the correction comes first, and then the share")
				}
				return term.Usagef("andon corrections share "+args[0]+" 0.6, or 60%; to reach nobody: andon lift "+args[0], "%q is not a share: %s", args[1], term.ShareBounds)
			}
			if preview {
				return c.previewChange(cmd.Context(), args[:1], "share", glass, map[string]any{"share": share})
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
		c.Printf("%s  not in force: nothing to lift (%s)\n", id, p.Detail)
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
			return term.Untouched(withIDHint(ctx, cl, err, id, lifts), action, ids[i+1:])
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
	hinted.Hint = "the ids are in: andon corrections"
	if n := strings.TrimLeft(id, "cC-"); n != "" && strings.Trim(n, "0123456789") == "" && id != "c-"+n {
		hinted.Detail += "; did you mean c-" + n + "?"
	} else if lifts && !strings.HasPrefix(id, "c-") {
		hinted.Hint = liftsOf(ctx, cl, id) + hinted.Hint
	}
	return &hinted
}

// changeOutcome describes a correction after an action.
func changeOutcome(v *api.Correction, id, action string, now time.Time) term.Outcome {
	o := term.Outcome{What: term.Words(&v.Correction), Warn: v.Warnings}
	if action != "extend" {
		return o
	}
	o.Undo = "andon lift " + id
	if !v.ExpiresAt.IsZero() {
		o.What += ", until " + v.ExpiresAt.Format(time.RFC3339)
	}
	if !v.ReviewBy.IsZero() {
		o.What += ", next review " + term.Until(v.ReviewBy, now)
	}
	return o
}
