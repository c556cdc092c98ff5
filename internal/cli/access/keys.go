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
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

var revokeKey = words.NewVerb("key.revoke", "keys", "revoke")

func (c *command) keysCmd() *cobra.Command {
	cmd := term.Noun(kinds.APIKey, "keys", "Manage the API keys that callers use", c.keysCreateCmd(), c.keysListCmd(), c.keysRevokeCmd())
	term.OfferListAndShow(cmd, "API keys")
	term.AcceptNames(cmd, ops.Call(ops.ListKeys), "user", "org")
	return cmd
}

func (c *command) keysCreateCmd() *cobra.Command {
	var k api.NewKey
	var lasts, wait string
	var apps []string
	cmd := &cobra.Command{
		Use: "create --org ORG", Short: "Create an API key for a caller", Args: cobra.NoArgs,
		Long:    "Create an API key that a caller sends to the gateways. The secret is shown only once. Corrections\ncan match the key by its ID, organization, user, tier, surface, attributes or use cases.",
		Example: "  andon keys create --org acme --tier free --attribute region=eu",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if k.Org == "" {
				return term.Usagef("--org acme", "--org is required. Name the organization that will use the API key.")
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
			c.Printf("Created API key %s for %s.\n%s\nCopy the secret now. It is not shown again.\n", made.ID, holder(&made), made.Secret)
			c.unknownUses(k.UseCases)
			if len(pending) > 0 {
				c.Missing(pending, hope, limit)
			}
			c.Printf("undo: andon keys revoke %s\n", made.ID)
			return err
		},
	}
	f := cmd.Flags()
	f.StringVar(&k.Org, "org", "", "organization that uses the key (required)")
	f.StringVar(&k.User, "user", "", "end user, if the key belongs to a single user")
	f.StringVar(&k.Tier, "tier", "", "customer tier, such as free or enterprise")
	f.StringVar(&k.Surface, "surface", "", "product surface, such as api or chat (default: the gateway's surface)")
	f.StringSliceVar(&k.Attributes, "attribute", nil, "verified attributes of the caller, as name=value")
	f.StringSliceVar(&apps, term.App, nil, "applications that use the key; short for --attribute app=NAME")
	f.StringSliceVar(&k.UseCases, "use-case", nil, "what the key is used for, such as medical")
	f.StringVar(&lasts, "for", "", "how long the key is valid, such as 90d (default: until revoked)")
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
		Use: "list", Short: "List API keys, without their secrets", Args: cobra.NoArgs,
		Example: "  andon keys list",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.ListPath(c.Command, cmd, "/keys", "keys", "", []string{"ID", "ORG", "USER", "TIER", "ATTRIBUTES", "EXPIRES", "SURFACE"}, func(k *api.Key) []string {
				ends := "never"
				switch {
				case !k.RevokedAt.IsZero():
					ends = "revoked"
				case !k.ExpiresAt.IsZero():
					ends = words.Until(k.ExpiresAt, c.Now())
				}
				return []string{k.ID, k.Org, term.Dash(k.User), term.Dash(k.Tier), term.Dash(strings.Join(k.Attributes, " ")), ends, term.Dash(k.Surface)}
			})
		},
	}
}

func (c *command) keysRevokeCmd() *cobra.Command {
	var reason, incident, wait string
	cmd := &cobra.Command{
		Use: "revoke ID…", Short: "Revoke API keys and end their running requests",
		Long: `Revoke API keys. Gateways end the keys' running requests and refuse new ones.

Name a key by its ID or by its secret, for example if you found the secret in a public place. You
can also name a user or organization that has only one key.`,
		Example: `  andon keys revoke k-4 --reason "found on a public site"
  andon keys revoke initech --reason "the contract has ended"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return term.Usagef("andon keys list", "Give the ID of the API key to revoke.")
			}
			cl, limit, err := c.Waiter(wait)
			if err != nil {
				return err
			}
			query := "?reason=" + url.QueryEscape(reason)
			if incident != "" {
				query += "&incident=" + url.QueryEscape(incident)
			}
			sent := time.Now()
			var revoked []api.Key
			for i, id := range args { // revoke all keys before waiting for any
				var k api.Key
				if err = cl.Do(cmd.Context(), http.MethodDelete, "/keys/"+url.PathEscape(id)+query, nil, nil, &k); err != nil {
					err = term.Untouched(err, revokeKey, args[i+1:])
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
	cmd.Flags().StringVar(&reason, "reason", "", "reason for revoking the keys, recorded in the audit log")
	cmd.Flags().StringVar(&incident, "incident", "", "`ID` of the incident that this contains; also works for a key that is already revoked")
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
		err = term.Exits(term.ExitPending, "some gateways do not refuse the revoked API key yet")
	}
	if c.Output == "json" {
		return errors.Join(c.JSON(struct {
			*api.Key
			Revoked bool     `json:"revoked"`
			Pending []string `json:"pending,omitempty"`
		}{k, true, pending}), err)
	}
	c.Printf("Revoked API key %s.\n", k.ID)
	if len(pending) > 0 {
		c.Points(k.Effect)
		c.Missing(pending, hope, wait)
	} else {
		c.Printf("Every connected gateway now refuses the key.\n")
	}
	return err
}

// keyed waits until every gateway has the last change of a key, and updates k.
func (c *command) keyed(ctx context.Context, cl *term.Client, k *api.Key, deadline time.Time) (pending []string, hope bool, err error) {
	var now api.Key
	pending, hope, err = term.AwaitPath(ctx, cl, "/keys/"+url.PathEscape(k.ID), deadline, func() (any, func() *api.Effect) {
		now = api.Key{}
		return &now, func() *api.Effect { return now.Effect }
	})
	if err != nil {
		return nil, false, term.Uncertain(fmt.Errorf("the change to API key %s was saved, but Andon cannot tell whether every gateway has it: %w", k.ID, err), "")
	}
	k.Effect = now.Effect
	return pending, hope, nil
}
