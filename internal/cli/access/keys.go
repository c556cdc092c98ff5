package access

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
)

func (c *command) keysCmd() *cobra.Command {
	return term.Group("keys", "Callers' keys", c.keysCreateCmd(), c.keysListCmd(), c.keysRevokeCmd())
}

func (c *command) keysCreateCmd() *cobra.Command {
	var k api.NewKey
	var lasts, wait string
	var apps []string
	cmd := &cobra.Command{
		Use: "create --org ORG", Short: "Create an API key for a caller; its secret is shown once", Args: cobra.NoArgs,
		Example: "  andon keys create --org acme --tier free --attribute region=eu",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if k.Org == "" {
				return term.Usagef("--org acme", "--org is required: the organisation that uses the key")
			}
			k.Attributes = append(k.Attributes, term.Apps(apps)...)
			if lasts != "" {
				var err error
				if k.For, err = term.Lasting("--for", lasts); err != nil {
					return err
				}
			}
			cl, limit, err := c.Waiter(wait)
			if err != nil {
				return err
			}
			var made api.Key
			sent := time.Now()
			if err := cl.Do(cmd.Context(), http.MethodPost, "/keys", nil, k, &made); err != nil {
				return err
			}
			if made.Effect != nil && len(made.Effect.Points) == 0 {
				limit = 0
			}
			pending, hope, err := c.keyed(cmd.Context(), cl, &made, sent.Add(limit))
			if c.Output == "json" {
				return errors.Join(c.JSON(made), err)
			}
			c.Printf("key %s  %s\n%s\nthe secret is not shown again\n", made.ID, holder(&made), made.Secret)
			c.unknownUses(k.UseCases)
			if len(pending) > 0 {
				c.Missing(pending, hope, limit)
			}
			c.Printf("undo: andon keys revoke %s\n", made.ID)
			return err
		},
	}
	f := cmd.Flags()
	f.StringVar(&k.Org, "org", "", "organisation (required)")
	f.StringVar(&k.User, "user", "", "end user, if the key belongs to one")
	f.StringVar(&k.Tier, "tier", "", "tier")
	f.StringVar(&k.Surface, "surface", "", "surface, if it differs from the gateway's")
	f.StringSliceVar(&k.Attributes, "attribute", nil, "verified attributes, name=value")
	f.StringSliceVar(&apps, term.App, nil, "applications that it belongs to: short for --attribute app=NAME")
	f.StringSliceVar(&k.UseCases, "use-case", nil, "declared use cases")
	f.StringVar(&lasts, "for", "", "how long it is valid (default: until revoked)")
	f.StringVar(&wait, "wait", "5s", "how long to wait until every gateway has the key; 0 does not wait")
	term.MustNotBeEmpty(cmd, "user", "tier", "surface", "for")
	return cmd
}

// holder describes the caller of a key: its organisation and attributes.
func holder(k *api.Key) string {
	text := "org " + k.Org
	for _, f := range []struct{ name, value string }{{"user", k.User}, {"tier", k.Tier}, {"surface", k.Surface}, {"attributes", strings.Join(k.Attributes, " ")}, {"uses", strings.Join(k.UseCases, " ")}} {
		if f.value != "" {
			text += ", " + f.name + " " + f.value
		}
	}
	return text
}

func (c *command) keysListCmd() *cobra.Command {
	return &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List the keys, without their secrets", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.List(c.Command, cmd, "/keys", "keys", "", []string{"ID", "ORG", "USER", "TIER", "ATTRIBUTES", "ENDS", "SURFACE"}, func(k *api.Key) []string {
				ends := "when revoked"
				switch {
				case !k.RevokedAt.IsZero():
					ends = "revoked"
				case !k.ExpiresAt.IsZero():
					ends = term.Until(k.ExpiresAt, c.Now())
				}
				return []string{k.ID, k.Org, term.Dash(k.User), term.Dash(k.Tier), term.Dash(strings.Join(k.Attributes, " ")), ends, term.Dash(k.Surface)}
			})
		},
	}
}

func (c *command) keysRevokeCmd() *cobra.Command {
	var reason, wait string
	cmd := &cobra.Command{
		Use: "revoke ID…", Short: "Revoke keys: their running requests are cancelled, new ones are refused",
		Long: `Revoke keys: their running requests are cancelled, new ones are refused. A key can also be named by its
user or organisation, if that has only one, or by its secret, such as one found in a public place.`,
		Example: `  andon keys revoke k-4 --reason "found on a public site"
  andon keys revoke mallory --reason "left the company"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return term.Usagef("the ids are in: andon keys list", "give the id of a key")
			}
			cl, limit, err := c.Waiter(wait)
			if err != nil {
				return err
			}
			sent := time.Now()
			var revoked []api.Key
			for i, id := range args { // revoke all keys before waiting for any
				var k api.Key
				if err = cl.Do(cmd.Context(), http.MethodDelete, "/keys/"+url.PathEscape(id)+"?reason="+url.QueryEscape(reason), nil, nil, &k); err != nil {
					err = term.Untouched(err, "keys revoke", args[i+1:])
					break
				}
				revoked = append(revoked, k)
			}
			for i := range revoked {
				if late := c.keyGone(cmd.Context(), cl, &revoked[i], sent, limit); err == nil {
					err = late
				}
			}
			return err
		},
	}
	cmd.Flags().StringVar(&reason, "reason", "", "why; recorded in the ledger")
	term.AddWait(cmd, &wait)
	return cmd
}

// keyGone waits until every gateway refuses a revoked key, and prints the result.
func (c *command) keyGone(ctx context.Context, cl *term.Client, k *api.Key, sent time.Time, wait time.Duration) error {
	pending, hope, err := c.keyed(ctx, cl, k, sent.Add(wait))
	if err != nil {
		return err
	}
	if len(pending) > 0 && wait > 0 {
		err = term.Exits(term.ExitPending, "not yet refused everywhere")
	}
	if c.Output == "json" {
		return errors.Join(c.JSON(struct {
			*api.Key
			Revoked bool     `json:"revoked"`
			Pending []string `json:"pending,omitempty"`
		}{k, true, pending}), err)
	}
	c.Printf("key %s  revoked\n", k.ID)
	if len(pending) > 0 {
		c.Points(k.Effect)
		c.Missing(pending, hope, wait)
	} else {
		c.Printf("every connected gateway refuses it\n")
	}
	return err
}

// keyed waits until every gateway has the last change of a key, and updates k.
func (c *command) keyed(ctx context.Context, cl *term.Client, k *api.Key, deadline time.Time) (pending []string, hope bool, err error) {
	var now api.Key
	pending, hope, err = term.Await(ctx, cl, "/keys/"+url.PathEscape(k.ID), deadline, func() (any, func() *api.Effect) {
		now = api.Key{}
		return &now, func() *api.Effect { return now.Effect }
	})
	if err != nil {
		return nil, false, term.Uncertain(fmt.Errorf("%s was accepted, but it is unknown whether every gateway has it: %w", k.ID, err), "")
	}
	k.Effect = now.Effect
	return pending, hope, nil
}
