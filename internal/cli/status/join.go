package status

import (
	"net/http"
	"net/url"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
)

// revokeCmd shuts a gateway out.
func (c *command) revokeCmd() *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use: "revoke NAME --reason TEXT", Short: "Shut a gateway out: its credential ends, and it gets no more orders", Args: term.Exactly(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.Need(&reason, "--reason", "the machine was lost"); err != nil {
				return err
			}
			return term.Send(c.Command, cmd, http.MethodPost, "/points/"+url.PathEscape(args[0])+"/revoke", map[string]string{"reason": reason}, func(cr *api.Credential) error {
				if cr.ID == "" {
					c.Printf("%s  had only open join tokens; they are revoked\n", args[0])
					return nil
				}
				c.Printf("%s  %s  %s\nit gets no more orders and no lease: it keeps enforcing its last order, except for models with on_stale refuse or fallback once its lease has run out (andon gateways)\nundo: andon gateways join-tokens create --gateway %s, and let it join again\n", cr.Gateway, cr.ID, cr.State, cr.Gateway)
				return nil
			})
		},
	}
	term.RequireReason(cmd.Flags(), &reason, "why")
	return cmd
}

// credentialsCmd lists the credentials of gateways.
func (c *command) credentialsCmd() *cobra.Command {
	return &cobra.Command{
		Use: "credentials", Short: "The credentials of gateways that joined", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.List(c.Command, cmd, "/credentials?limit=1000", "credentials", "", []string{"ID", "GATEWAY", "STATE", "ENDS", "ISSUED", "RENEWED", "REASON"}, func(cr *api.Credential) []string {
				return []string{cr.ID, cr.Gateway, cr.State, term.Until(cr.ExpiresAt, c.Now()), term.Until(cr.IssuedAt, c.Now()), term.Until(cr.RenewedAt, c.Now()), c.Cut(cr.Reason, 40)}
			})
		},
	}
}
