package access

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// rotateOptions are the flags of andon keys rotate.
type rotateOptions struct {
	overlap string
	reason  string
	wait    string
}

func (c *command) keysRotateCmd() *cobra.Command {
	var o rotateOptions
	cmd := &cobra.Command{
		Use: "rotate ID", Short: "Replace the secret of an API key", Args: term.Exactly(1),
		Long: `Replace the secret of an API key. The new one is shown only once. The key keeps its ID, so its
restrictions, budgets and history stay.

The old secret ends at once, with its running requests. With --overlap it keeps working for a while,
so that the application can switch without a failed request. A further rotation ends that overlap.`,
		Example: `  andon keys rotate k-4 --reason "found on a public site"
  andon keys rotate k-4 --overlap 24h`,
		RunE: func(cmd *cobra.Command, args []string) error { return c.rotateKey(cmd.Context(), args[0], o) },
	}
	cmd.Flags().StringVar(&o.overlap, "overlap", "", "how long the old secret keeps working, such as 24h (default: it ends at once)")
	cmd.Flags().StringVar(&o.reason, "reason", "", "reason for rotating the key, recorded in the audit log")
	term.MustNotBeEmpty(cmd, "overlap")
	term.AddWait(cmd, &o.wait)
	return cmd
}

func (c *command) rotateKey(ctx context.Context, id string, o rotateOptions) error {
	cl, limit, err := c.Waiter(o.wait)
	if err != nil {
		return err
	}
	ask := api.KeyRotation{Reason: o.reason}
	if o.overlap != "" && o.overlap != "0" {
		if ask.Overlap, err = term.Lasting("--overlap", o.overlap); err != nil {
			return err
		}
	}
	sent := time.Now()
	key, err := term.Do(ctx, cl, ops.Send(ops.RotateKey, ask, id))
	if err != nil {
		return err
	}
	pending, hope, err := c.awaitKey(ctx, cl, &key, sent.Add(limit))
	if err == nil && len(pending) > 0 && limit > 0 {
		err = term.Exits(term.ExitPending, "some gateways do not have the API key's new secret yet")
	}
	if c.Output == "json" {
		return errors.Join(c.JSON(key), err)
	}
	c.Printf("API key %s of %s has a new secret.\n%s\nCopy the secret now. It is not shown again.\n", key.ID, key.Org, key.Secret)
	switch {
	case len(pending) > 0:
		c.Missing(pending, hope, limit)
	case !key.OldSecretUntil.IsZero():
		c.Printf("The old secret works until %s (%s).\n", key.OldSecretUntil.UTC().Format(time.RFC3339), words.Until(key.OldSecretUntil, c.Now()))
		c.PrintHint("To end it when the application has switched: %s", words.RevokeKey.On(key.ID).Switch("old-secret"))
	case err == nil:
		c.Printf("Every connected gateway now refuses the old secret.\n")
	}
	return err
}
