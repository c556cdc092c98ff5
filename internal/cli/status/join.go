package status

import (
	"net/http"
	"net/url"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
)

// revokeCmd shuts a gateway out.
func (c *command) revokeCmd() *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use: "revoke NAME --reason TEXT", Short: "Revoke a gateway's credential so that it gets no more updates", Args: term.Exactly(1),
		Long: `Disconnect a lost or compromised gateway by revoking its credential and its unused join tokens.

This does not shut the gateway down. It keeps serving requests under its last policy. Once its
lease expires, each model follows its on_stale setting.`,
		Example: `  andon gateways revoke gw-2 --reason "the machine was lost"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.Need(&reason, "--reason", "the machine was lost"); err != nil {
				return err
			}
			return term.Send(c.Command, cmd, http.MethodPost, "/points/"+url.PathEscape(args[0])+"/revoke", map[string]string{"reason": reason}, func(cr *api.Credential) error {
				if cr.ID == "" {
					c.Printf("Revoked the unused join tokens of gateway %s. The gateway had no credential to revoke.\n", args[0])
					return nil
				}
				c.Printf("Revoked credential %s of gateway %s. The gateway gets no more policy updates until it joins again with a new token.\n", cr.ID, cr.Gateway)
				c.Printf("warning: The gateway keeps serving requests under its last policy. Once its lease expires, each model follows its on_stale setting.\n")
				c.Printf("undo: andon gateways join-tokens create --gateway %s\n", cr.Gateway)
				return nil
			})
		},
	}
	term.RequireReason(cmd.Flags(), &reason, "reason for revoking the credential, for the audit log")
	return cmd
}

// credentialsCmd lists the credentials of gateways.
func (c *command) credentialsCmd() *cobra.Command {
	return &cobra.Command{
		Use: "credentials", Short: "List the credentials of gateways that have joined", Args: cobra.NoArgs,
		Example: "  andon gateways credentials",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.ListPath(c.Command, cmd, "/credentials?limit=1000", "credentials", "", []string{"ID", "GATEWAY", "STATE", "EXPIRES", "ISSUED", "RENEWED", "REASON"}, func(cr *api.Credential) []string {
				return []string{cr.ID, cr.Gateway, cr.State, words.Until(cr.ExpiresAt, c.Now()), words.Until(cr.IssuedAt, c.Now()), words.Until(cr.RenewedAt, c.Now()), c.Cut(cr.Reason, 40)}
			})
		},
	}
}
