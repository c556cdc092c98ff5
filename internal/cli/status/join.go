package status

import (
	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// revokeCmd shuts a gateway out.
func (c *command) revokeCmd() *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use: "revoke NAME --reason TEXT", Short: "Revoke a gateway's credential so that it gets no more updates", Args: term.Exactly(1),
		Long: `Disconnect a lost or compromised gateway by revoking its credential and its unused join tokens.

The gateway refuses all requests as soon as it learns of this. One that cannot reach a control plane
follows each model's on_stale setting, so shut it down too.`,
		Example: `  andon gateways revoke gw-2 --reason "the machine was lost"`,
		RunE:    func(cmd *cobra.Command, args []string) error { return c.revokeGateway(cmd, args[0], reason) },
	}
	term.RequireReason(cmd.Flags(), &reason, "reason for revoking the credential, for the audit log")
	return cmd
}

func (c *command) revokeGateway(cmd *cobra.Command, name, reason string) error {
	if err := c.Need(&reason, "--reason", "the machine was lost"); err != nil {
		return err
	}
	request := ops.Send(ops.RevokeCredential, api.Lift{Reason: reason}, name)
	return term.Run(c.Command, cmd, request, func(cr *api.Credential) error {
		if cr.ID == "" {
			c.Printf("Revoked the unused join tokens of gateway %s. The gateway had no credential to revoke.\n", name)
			return nil
		}
		c.Printf("Revoked credential %s of gateway %s. The gateway gets no more policy updates until it joins again with a new token.\n", cr.ID, cr.Gateway)
		c.PrintWarning("The gateway refuses all requests as soon as it learns of this. If it cannot reach a control plane, it may keep serving, so shut it down.")
		c.PrintUndo(words.CreateJoinToken.With("--gateway", cr.Gateway))
		return nil
	})
}

// credentialsCmd lists the credentials of gateways.
func (c *command) credentialsCmd() *cobra.Command {
	return &cobra.Command{
		Use: "credentials", Short: "List the credentials of gateways that have joined", Args: cobra.NoArgs,
		Example: "  andon gateways credentials",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.listCredentials(cmd) },
	}
}

func (c *command) listCredentials(cmd *cobra.Command) error {
	request := ops.Call(ops.ListCredentials).With("limit", "1000")
	return term.List(c.Command, cmd, request, term.Listing[api.CredentialList, api.Credential]{
		Items: func(list *api.CredentialList) *[]api.Credential { return &list.Credentials },
		Head:  []string{"ID", "GATEWAY", "STATE", "EXPIRES", "ISSUED", "RENEWED", "REASON"},
		Row: func(cr *api.Credential) []string {
			now := c.Now()
			return []string{
				cr.ID, cr.Gateway, cr.State, words.Until(cr.ExpiresAt, now),
				words.Until(cr.IssuedAt, now), words.Until(cr.RenewedAt, now), c.Cut(cr.Reason, 40),
			}
		},
	})
}
