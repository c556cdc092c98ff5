package access

import (
	"net"
	"net/http"
	"net/url"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/credential"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

func (c *command) joinTokensCmd() *cobra.Command {
	cmd := term.Noun(kinds.JoinToken, "join-tokens", "Manage the one-time tokens that connect new gateways", c.joinAddCmd(), c.joinListCmd(), c.joinRevokeCmd())
	term.OfferListAndShow(cmd, "join tokens")
	term.AcceptNames(cmd, ops.Call(ops.ListJoinTokens), "gateway")
	return cmd
}

func (c *command) joinAddCmd() *cobra.Command {
	var gateway, control, expires string
	var hosts []string
	cmd := &cobra.Command{
		Use: "create --gateway NAME", Short: "Create a one-time token that lets a gateway join",
		Long: `Create a token that connects a new gateway to the control plane. The token is shown once and works
once. It contains the control plane's URL and certificate fingerprint.

A gateway name has 1 to 64 letters, digits, - and _. If a gateway with this name has already joined,
using the token revokes its old credential.`,
		Example: "  andon gateways join-tokens create --gateway gw-2 --expires 1h --host gw2.example.com\n  andon serve gateway --join TOKEN",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if gateway == "" {
				return term.Usagef("--gateway gw-2", "--gateway is required. Name the gateway that will use the join token.")
			}
			ask := map[string]any{"gateway": gateway, "for": expires}
			if control != "" {
				ask["control"] = control
			}
			if len(hosts) > 0 {
				ask["hosts"] = hosts
			}
			return term.Send(c.Command, cmd, http.MethodPost, "/join-tokens", ask, func(t *api.JoinToken) error {
				c.Printf("Created join token %s for gateway %s. It expires %s and connects to %s.\n%s\nThe token is not shown again. Keep it secret, because anyone who has it can join as this gateway.\n", t.ID, t.Gateway, words.Until(t.ExpiresAt, c.Now()), t.Control, t.Token)
				if t.Replaces != "" {
					c.Printf("Gateway %s already has a credential (%s), which is revoked when this token is used.\n", t.Gateway, t.Replaces)
				}
				if onlyLocal(t.Control) {
					c.Printf("warning: This token works only on the control plane's machine. For another machine, create a token with --control https://HOST:PORT, or set control.url.\n")
				}
				c.Printf("Run the next command on the machine of gateway %s.\nundo: andon gateways join-tokens revoke %s\nnext: andon serve gateway --join %s\n", t.Gateway, t.ID, t.Token)
				return nil
			})
		},
	}
	f := cmd.Flags()
	f.StringVar(&gateway, "gateway", "", "`name` of the gateway (required)")
	f.StringVar(&expires, "expires", "1h", "how long the token is valid: 1m to 7d")
	f.StringVar(&control, "control", "", "https://host:port at which the gateway reaches the control plane (default: control.url, or the address that you use)")
	f.StringSliceVar(&hosts, "host", nil, "host names and IP addresses for the gateway's TLS certificate")
	return cmd
}

// onlyLocal reports whether an address leads each machine to itself.
func onlyLocal(address string) bool {
	u, err := url.Parse(address)
	if err != nil {
		return false
	}
	ip := net.ParseIP(u.Hostname())
	return u.Hostname() == "localhost" || ip.IsLoopback() || ip.IsUnspecified()
}

func (c *command) joinListCmd() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the join tokens, without their secrets", Args: cobra.NoArgs,
		Example: "  andon gateways join-tokens list",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.ListPath(c.Command, cmd, "/join-tokens", "tokens", "", []string{"ID", "GATEWAY", "STATE", "EXPIRES", "CREATED", "CREATOR", "CREDENTIAL"}, func(t *api.JoinToken) []string {
				return []string{t.ID, t.Gateway, t.State, words.Until(t.ExpiresAt, c.Now()), words.Until(t.CreatedAt, c.Now()), c.Person(t.CreatedBy), t.Used}
			})
		},
	}
}

func (c *command) joinRevokeCmd() *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use: "revoke ID", Short: "Revoke an unused join token, or the join secret", Args: term.Exactly(1),
		Example: `  andon gateways join-tokens revoke jt-1 --reason "the machine is not needed"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Send(c.Command, cmd, http.MethodDelete, "/join-tokens/"+url.PathEscape(args[0])+"?reason="+url.QueryEscape(reason), nil, func(t *api.JoinToken) error {
				if t.Gateway == credential.AnyGateway {
					c.Printf("The join secret %s is revoked. No new gateway can use it, but those that have joined keep their access.\nnext: andon gateways\n", t.ID)
					return nil
				}
				c.Printf("Join token %s for gateway %s is %s.\n", t.ID, t.Gateway, t.State)
				return nil
			})
		},
	}
	term.AddReason(cmd, &reason)
	return cmd
}
