package restrict

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	apiclient "andon/api/client"
	"andon/correction"
	"andon/internal/cli/term"
)

func (c *command) exceptCmd() *cobra.Command {
	var reason, wait string
	var glass, preview, fromScope bool
	var evidence term.EvidenceFlags
	cmd := &cobra.Command{
		Use: "except ID org=NAME…", Short: "Exempt callers from an active correction",
		Long: `Exempt callers from a correction, which stays active for everyone else. A caller must match all the
conditions that you give. An exception needs the same approvals as a lift.

An exception applies only to users whom an API key or a trusted proxy verifies. If the correction
names several users, use --from-scope to remove a user from its scope instead. That also works for
users who are named only in the request body.`,
		Example: `  andon corrections except c-12 org=acme --reason "their key was replaced"
  andon corrections except c-13 user=u-17 --from-scope --reason "appeal accepted"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			var spared correction.Scope
			for i, a := range args[min(1, len(args)):] {
				if ok, err := term.Pair(a, &spared); err != nil {
					return err
				} else if !ok {
					return term.Unnamed(args[1:], i, "org", "user", "key")
				}
			}
			if len(args) < 2 {
				return term.Misusef(cmd, "Specify a correction ID and the callers to exempt from it.")
			}
			body := map[string]any{"except": &spared}
			if fromScope { // earlier control planes do not know the member
				body["from_scope"] = true
			}
			if preview {
				return c.previewChange(cmd, args[:1], "except", glass, body)
			}
			return c.change(cmd.Context(), args[:1], "except"+evidence.Query(term.BreakGlassQuery(glass)), reason, wait, body)
		},
	}
	cmd.Flags().BoolVar(&fromScope, "from-scope", false, "remove the users from a scope that names several users, instead of adding an exception")
	term.AddReason(cmd, &reason)
	term.AddBreakGlass(cmd, &glass)
	evidence.Add(cmd)
	addPreview(cmd, &preview)
	term.AddWait(cmd, &wait)
	return cmd
}

// liftAll lifts corrections. Several are one command, so that what needs approval is one request.
func (c *command) liftAll(ctx context.Context, ids []string, action, reason, wait string, body map[string]any) error {
	if len(ids) == 1 {
		return c.change(ctx, ids, action, reason, wait, body)
	}
	cl, limit, err := c.Waiter(wait)
	if err != nil {
		return err
	}
	var stand, ended []string
	for _, id := range ids {
		var v api.Correction
		if err := cl.Do(ctx, http.MethodGet, "/corrections/"+url.PathEscape(id), nil, nil, &v); err != nil {
			return c.change(ctx, ids, action, reason, wait, body) // which says what is wrong with it
		}
		if !v.CurrentStatus.Ended() {
			stand = append(stand, id)
		} else {
			ended = append(ended, "There is nothing to lift for "+id+". The correction has already ended ("+v.State+").\n")
		}
	}
	if len(stand) < 2 {
		return c.change(ctx, ids, action, reason, wait, body)
	}
	if c.Output != "json" {
		c.Printf("%s", term.Lines(strings.Join(ended, "")))
	}
	sent := time.Now()
	all := maps.Clone(body)
	all["also"] = stand[1:]
	var answer api.Correction
	err = cl.Do(ctx, http.MethodPost, "/corrections/"+url.PathEscape(stand[0])+"/"+action, nil, all, &answer)
	var asked *apiclient.Waiting
	var refused *term.Problem
	switch {
	case errors.As(err, &refused) && refused.Code == "unknown_field": // a control plane of an earlier release
		return c.change(ctx, ids, action, reason, wait, body)
	case err != nil && !errors.As(err, &asked):
		return err
	}
	var late error
	var lifted []api.Correction
	var incidents []string
	for _, id := range stand {
		var v api.Correction
		if err := cl.Do(ctx, http.MethodGet, "/corrections/"+url.PathEscape(id), nil, nil, &v); err != nil {
			return err
		}
		if !v.CurrentStatus.Ended() { // it waits for approval
			continue
		}
		lifted, incidents = append(lifted, v), append(incidents, v.Incident)
		o := changeOutcome(&v, id, action, c.Now())
		o.Warn = answer.Warnings
		answer.Warnings = nil // they are printed once
		if err := c.Settle(ctx, cl, id, sent, limit, o); err != nil {
			if late = err; term.ExitCode(err) != term.ExitPending {
				return err
			}
		}
	}
	if asked != nil {
		late = c.Waited(asked)
	}
	c.Remaining(ctx, cl, lifted)
	c.Next(ctx, incidents...)
	return late
}
