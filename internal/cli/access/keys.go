package access

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

func (c *command) keysCmd() *cobra.Command {
	cmd := term.Noun(kinds.APIKey, "keys", "Manage the API keys that callers use", c.keysCreateCmd(), c.keysListCmd(), c.keysRotateCmd(), c.keysRevokeCmd())
	term.OfferListAndShow(cmd, "API keys")
	term.AcceptNames(cmd, ops.Call(ops.ListKeys), "user", "org")
	return cmd
}

// keyOptions are the flags of andon keys create.
type keyOptions struct {
	key      api.NewKey
	duration string
	wait     string
	apps     []string
}

func (c *command) keysCreateCmd() *cobra.Command {
	var o keyOptions
	cmd := &cobra.Command{
		Use: "create --org ORG", Short: "Create an API key for a caller", Args: cobra.NoArgs,
		Long:    "Create an API key that a caller sends to the gateways. The secret is shown only once. Corrections\ncan match the key by its ID, organization, user, tier, surface, attributes or use cases.",
		Example: "  andon keys create --org acme --tier free --attribute region=eu",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.createKey(cmd, o) },
	}
	f := cmd.Flags()
	f.StringVar(&o.key.Org, "org", "", "organization that uses the key (required)")
	f.StringVar(&o.key.User, "user", "", "end user, if the key belongs to a single user")
	f.StringVar(&o.key.Tier, "tier", "", "customer tier, such as free or enterprise")
	f.StringVar(&o.key.Surface, "surface", "", "product surface, such as api or chat (default: the gateway's surface)")
	f.StringSliceVar(&o.key.Attributes, "attribute", nil, "verified attributes of the caller, as name=value")
	f.StringSliceVar(&o.apps, term.App, nil, "applications that use the key; short for --attribute app=NAME")
	f.StringSliceVar(&o.key.UseCases, "use-case", nil, "what the key is used for, such as medical")
	f.StringVar(&o.duration, "for", "", "how long the key is valid, such as 90d (default: until revoked)")
	f.StringVar(&o.wait, "wait", "5s", "how long to wait until every gateway has the key; 0 does not wait")
	term.MustNotBeEmpty(cmd, "user", "tier", "surface", "for")
	return cmd
}

func (c *command) createKey(cmd *cobra.Command, o keyOptions) error {
	if o.key.Org == "" {
		return term.Usagef("--org acme", "--org is required. Name the organization that will use the API key.")
	}
	o.key.Attributes = append(o.key.Attributes, term.Apps(o.apps)...)
	if o.duration != "" {
		duration, err := term.Lasting("--for", o.duration)
		if err != nil {
			return err
		}
		o.key.For = duration
	}
	cl, limit, err := c.Waiter(o.wait)
	if err != nil {
		return err
	}
	sent := time.Now()
	made, err := term.Do(cmd.Context(), cl, ops.Send(ops.CreateKey, o.key))
	if err != nil {
		return err
	}
	warnings := made.Warnings
	lacksGateways := made.Effect != nil && len(made.Effect.Points) == 0
	if lacksGateways {
		limit = 0
	}
	pending, hope, err := c.awaitKey(cmd.Context(), cl, &made, sent.Add(limit))
	if c.Output == "json" {
		return errors.Join(c.JSON(made), err)
	}
	c.Printf("Created API key %s for %s.\n%s\nCopy the secret now. It is not shown again.\n", made.ID, holder(&made), made.Secret)
	c.warnOfUnknownUses(o.key.UseCases)
	for _, warning := range warnings {
		c.PrintWarning("%s", warning.Detail)
	}
	if lacksGateways {
		c.Printf("The key will work once a gateway connects.\n")
	} else if len(pending) > 0 {
		c.Missing(pending, hope, limit)
	}
	c.PrintUndo(words.RevokeKey.On(made.ID))
	return err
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
	var org string
	cmd := &cobra.Command{
		Use: "list", Short: "List API keys, without their secrets", Args: cobra.NoArgs,
		Example: "  andon keys list\n  andon keys list --org acme",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.listKeys(cmd, org) },
	}
	cmd.Flags().StringVar(&org, "org", "", "only the keys of this organization")
	term.MustNotBeEmpty(cmd, "org")
	return cmd
}

func (c *command) listKeys(cmd *cobra.Command, org string) error {
	return term.List(c.Command, cmd, ops.Call(ops.ListKeys).With("org", org), term.Listing[api.KeyList, api.Key]{
		Items: func(list *api.KeyList) *[]api.Key { return &list.Keys },
		Head:  []string{"ID", "ORG", "USER", "TIER", "ATTRIBUTES", "EXPIRES", "SURFACE", "LAST USED"},
		Row:   c.formatKeyRow,
	})
}

func (c *command) formatKeyRow(k *api.Key) []string {
	ends := "never"
	switch {
	case !k.RevokedAt.IsZero():
		ends = "revoked"
	case !k.ExpiresAt.IsZero():
		ends = words.Until(k.ExpiresAt, c.Now())
	}
	if k.RevokedAt.IsZero() && k.OldSecretUntil.After(c.Now()) {
		ends += " (old secret: " + words.Until(k.OldSecretUntil, c.Now()) + ")"
	}
	used := "-"
	if !k.LastUsed.IsZero() {
		used = words.Until(k.LastUsed, c.Now())
	}
	return []string{k.ID, k.Org, term.Dash(k.User), term.Dash(k.Tier), term.Dash(strings.Join(k.Attributes, " ")), ends, term.Dash(k.Surface), used}
}

// revokeOptions are the flags of andon keys revoke.
type revokeOptions struct {
	org         string
	reason      string
	incident    string
	wait        string
	isOldSecret bool
}

func (c *command) keysRevokeCmd() *cobra.Command {
	var o revokeOptions
	cmd := &cobra.Command{
		Use: "revoke ID…", Short: "Revoke API keys and end their running requests",
		Long: `Revoke API keys. Gateways end the keys' running requests and refuse new ones.

Name a key by its ID or by its secret, for example if you found the secret in a public place. You
can also name a user or organization that has only one key, or revoke all keys of an organization
with --org. A secret that a rotation has replaced ends alone, and its key keeps working. If you do
not have that secret, name the key and add --old-secret.`,
		Example: `  andon keys revoke k-4 --reason "found on a public site"
  andon keys revoke --org initech --reason "the contract has ended"`,
		RunE: func(cmd *cobra.Command, args []string) error { return c.revokeKeys(cmd, args, o) },
	}
	cmd.Flags().StringVar(&o.org, "org", "", "revoke all API keys of this organization")
	term.MustNotBeEmpty(cmd, "org")
	cmd.Flags().BoolVar(&o.isOldSecret, "old-secret", false, "end only the secret that a rotation with an overlap has left working")
	cmd.Flags().StringVar(&o.reason, "reason", "", "reason for revoking the keys, recorded in the audit log")
	cmd.Flags().StringVar(&o.incident, "incident", "", "`ID` of the incident that this contains; also works for a key that is already revoked")
	term.AddWait(cmd, &o.wait)
	return cmd
}

func (c *command) revokeKeys(cmd *cobra.Command, args []string, o revokeOptions) error {
	if len(args) == 0 && o.org == "" {
		return term.Usagef(words.ListKeys.With(), "Give the ID of the API key to revoke.")
	}
	if len(args) > 0 && o.org != "" {
		return term.Usagef(words.ListKeys.With("--org", o.org), "Name either some API keys, or an organization with --org.")
	}
	if o.isOldSecret && len(args) != 1 {
		return term.Usagef(words.ListKeys.With(), "With --old-secret, name exactly one API key.")
	}
	cl, limit, err := c.Waiter(o.wait)
	if err != nil {
		return err
	}
	if o.org != "" {
		if args, err = listUnrevokedKeys(cmd.Context(), cl, o.org); err != nil {
			return err
		}
	}
	sent := time.Now()
	var revoked []api.Key
	for i, id := range args { // revoke all keys before waiting for any
		var key api.Key
		request := ops.Call(ops.RevokeKey, id).With("reason", o.reason).With("incident", o.incident)
		key, err = term.Do(cmd.Context(), cl, request.WithFlag("old_secret", o.isOldSecret))
		if err != nil {
			err = term.Untouched(err, words.RevokeKey, args[i+1:])
			break
		}
		revoked = append(revoked, key)
	}
	for i := range revoked {
		if late := c.awaitRevocation(cmd.Context(), cl, &revoked[i], sent, limit); err == nil {
			err = late
		}
	}
	return err
}

// listUnrevokedKeys returns the IDs of an organization's keys. Having none is an error, because the name may be mistyped.
func listUnrevokedKeys(ctx context.Context, cl *term.Client, org string) (ids []string, err error) {
	list, err := term.Do(ctx, cl, ops.Call(ops.ListKeys).With("org", org))
	for _, key := range list.Keys {
		if key.RevokedAt.IsZero() {
			ids = append(ids, key.ID)
		}
	}
	if err == nil && len(ids) == 0 {
		return nil, term.Usagef(words.ListKeys.With(), "The organization %q has no API key that could be revoked. Check its name.", org)
	}
	return ids, err
}

// awaitRevocation waits until every gateway refuses a revoked key, and prints the result.
func (c *command) awaitRevocation(ctx context.Context, cl *term.Client, k *api.Key, sent time.Time, wait time.Duration) error {
	pending, hope, err := c.awaitKey(ctx, cl, k, sent.Add(wait))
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
	refused := "key"
	if k.RevokedAt.IsZero() && !k.RotatedAt.IsZero() {
		refused = "old secret"
		c.Printf("Revoked an old secret of API key %s. Its current secret keeps working.\n", k.ID)
	} else {
		c.Printf("Revoked API key %s.\n", k.ID)
	}
	if len(pending) > 0 {
		c.Points(k.Effect)
		c.Missing(pending, hope, wait)
	} else {
		c.Printf("Every connected gateway now refuses the %s.\n", refused)
	}
	return err
}

// awaitKey waits until every gateway has the last change of a key, and updates k.
func (c *command) awaitKey(ctx context.Context, cl *term.Client, k *api.Key, deadline time.Time) (pending []string, hope bool, err error) {
	now, err := term.Await(ctx, cl, ops.Call(ops.GetKey, k.ID), deadline, func(key *api.Key) *api.Effect { return key.Effect })
	if err != nil {
		return nil, false, term.Uncertain(fmt.Errorf("the change to API key %s was saved, but Andon cannot tell whether every gateway has it: %w", k.ID, err), "")
	}
	k.Effect = now.Effect
	pending, hope = term.Pending(now.Effect)
	return pending, hope, nil
}
