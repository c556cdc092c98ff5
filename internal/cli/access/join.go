package access

import (
	"net"
	"net/url"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/credential"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

var (
	revokeJoinToken = words.NewVerb("join_token.revoke", "gateways", "join-tokens", "revoke")
	serveGateway    = words.NewVerb("gateway.serve", "serve", "gateway")
)

func (c *command) joinTokensCmd() *cobra.Command {
	cmd := term.Noun(kinds.JoinToken, "join-tokens", "Manage the one-time tokens that connect new gateways", c.joinCreateCmd(), c.joinListCmd(), c.joinRevokeCmd())
	term.OfferListAndShow(cmd, "join tokens")
	term.AcceptNames(cmd, ops.Call(ops.ListJoinTokens), "gateway")
	return cmd
}

// newJoinToken has the duration as the user has typed it.
type newJoinToken struct {
	api.NewJoinToken
	For string `json:"for"`
}

func (c *command) joinCreateCmd() *cobra.Command {
	var token newJoinToken
	cmd := &cobra.Command{
		Use: "create --gateway NAME", Short: "Create a one-time token that lets a gateway join",
		Long: `Create a token that connects a new gateway to the control plane. The token is shown once and works
once. It contains the control plane's URL and certificate fingerprint.

A gateway name has 1 to 64 letters, digits, - and _. If a gateway with this name has already joined,
using the token revokes its old credential.`,
		Example: "  andon gateways join-tokens create --gateway gw-2 --expires 1h --host gw2.example.com\n  andon serve gateway --join TOKEN",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if token.Gateway == "" {
				return term.Usagef("--gateway gw-2", "--gateway is required. Name the gateway that will use the join token.")
			}
			return term.Run(c.Command, cmd, sendAs(ops.CreateJoinToken, token), c.printNewJoinToken)
		},
	}
	f := cmd.Flags()
	f.StringVar(&token.Gateway, "gateway", "", "`name` of the gateway (required)")
	f.StringVar(&token.For, "expires", "1h", "how long the token is valid: 1m to 7d")
	f.StringVar(&token.Control, "control", "", "https://host:port at which the gateway reaches the control plane (default: control.url, or the address that you use)")
	f.StringSliceVar(&token.Hosts, "host", nil, "host names and IP addresses for the gateway's TLS certificate")
	return cmd
}

func (c *command) printNewJoinToken(t *api.JoinToken) error {
	c.Printf("Created join token %s for gateway %s. It expires %s and connects to %s.\n", t.ID, t.Gateway, words.Until(t.ExpiresAt, c.Now()), t.Control)
	c.Printf("%s\nThe token is not shown again. Keep it secret, because anyone who has it can join as this gateway.\n", t.Token)
	if t.Replaces != "" {
		c.Printf("Gateway %s already has a credential (%s), which is revoked when this token is used.\n", t.Gateway, t.Replaces)
	}
	if onlyLocal(t.Control) {
		c.PrintWarning("This token works only on the control plane's machine. For another machine, create a token with --control https://HOST:PORT, or set control.url.")
	}
	c.Printf("Run the next command on the machine of gateway %s.\n", t.Gateway)
	c.PrintUndo(revokeJoinToken.On(t.ID))
	c.PrintNext(serveGateway.With("--join", t.Token))
	return nil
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
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.listJoinTokens(cmd) },
	}
}

func (c *command) listJoinTokens(cmd *cobra.Command) error {
	return term.List(c.Command, cmd, ops.Call(ops.ListJoinTokens), term.Listing[api.JoinTokenList, api.JoinToken]{
		Items:  func(list *api.JoinTokenList) *[]api.JoinToken { return &list.Tokens },
		Head:   []string{"ID", "GATEWAY", "STATE", "EXPIRES", "CREATED", "CREATOR", "CREDENTIAL"},
		Row:    c.formatJoinTokenRow,
		Colors: []term.ColoredColumn{term.StatusColumn("STATE")},
	})
}

func (c *command) formatJoinTokenRow(t *api.JoinToken) []string {
	return []string{t.ID, t.Gateway, t.State, words.Until(t.ExpiresAt, c.Now()), words.Until(t.CreatedAt, c.Now()), c.Person(t.CreatedBy), t.Used}
}

func (c *command) joinRevokeCmd() *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use: "revoke ID", Short: "Revoke an unused join token, or the join secret", Args: term.Exactly(1),
		Example: `  andon gateways join-tokens revoke jt-1 --reason "the machine is not needed"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.RevokeJoinToken, args[0]).With("reason", reason), c.printRevokedJoinToken)
		},
	}
	term.AddReason(cmd, &reason)
	return cmd
}

func (c *command) printRevokedJoinToken(t *api.JoinToken) error {
	if t.Gateway == credential.AnyGateway {
		c.Printf("The join secret %s is revoked. No new gateway can use it, but those that have joined keep their access.\n", t.ID)
		c.PrintNext(words.ListGateways.With())
		return nil
	}
	c.Printf("Join token %s for gateway %s is %s.\n", t.ID, t.Gateway, t.State)
	return nil
}
