package access

import (
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

var revokeToken = words.NewVerb("token.revoke", "auth", "tokens", "revoke")

func (c *command) authCmd() *cobra.Command {
	return term.Group("auth", "Log in and out, and manage login sessions, passkeys and API tokens",
		c.loginCmd(), c.logoutCmd(), c.whoamiCmd(), c.stepUpCmd(), c.passkeysCmd(), c.sessionsCmd(), c.tokensCmd())
}

func (c *command) sessionsCmd() *cobra.Command {
	cmd := term.Noun(kinds.LoginSession, "sessions", "Manage login sessions", c.sessionsListCmd(), c.sessionsRevokeCmd())
	term.OfferListAndShow(cmd, "login sessions")
	return cmd
}

func (c *command) tokensCmd() *cobra.Command {
	cmd := term.Noun(kinds.APIToken, "tokens", "Manage the API tokens that programs use to control Andon", c.tokensCreateCmd(), c.tokensListCmd(), c.tokensRevokeCmd())
	term.OfferListAndShow(cmd, "API tokens")
	term.AcceptNames(cmd, ops.Call(ops.ListTokens), "name")
	return cmd
}

func (c *command) whoamiCmd() *cobra.Command {
	return &cobra.Command{
		Use: "whoami", Short: "Show your account, your roles and when your login expires", Args: cobra.NoArgs,
		Example: "  andon auth whoami",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.GetCurrentOperator), c.printCurrentOperator)
		},
	}
}

func (c *command) printCurrentOperator(me *api.Operator) error {
	how := map[string]string{
		"operator_token": "your personal operator token",
		"api_token":      "API token " + me.Credential,
		"session":        "login session " + me.Credential + " (" + me.Method + ")",
	}[me.Kind]
	c.Printf("You are %s (%s), with the role %s.\nYou are using %s.\n", me.Name, me.ID, me.Role, how)
	if !me.ExpiresAt.IsZero() {
		c.Printf("Your access expires %s", words.Until(me.ExpiresAt, c.Now()))
		if !me.IdleUntil.IsZero() {
			c.Printf(", or %s if you do not use it", words.Until(me.IdleUntil, c.Now()))
		}
		c.Printf(".\n")
	}
	if len(me.Scopes) > 0 {
		c.Printf("The token is limited to these scopes: %s\n", strings.Join(me.Scopes, ", "))
	}
	switch {
	case me.NeedsPasskey:
		c.Printf("Passkeys are required here, so this login session can only register your first one. To use a passkey: %s\n", term.LogIn.With("--passkey"))
	case !me.SteppedUpTill.IsZero():
		c.Printf("Your identity is verified for sensitive actions. The verification expires %s.\n", words.Until(me.SteppedUpTill, c.Now()))
	case len(me.Factors) > 0:
		c.Printf("Before a sensitive action, you must verify your identity: %s\n", stepUp.With())
	default:
		c.Printf("Your account has no password, which you need for irreversible actions. To set one: %s\n", words.SetPassword.With())
	}
	return nil
}

func (c *command) sessionsListCmd() *cobra.Command {
	var owner string
	cmd := &cobra.Command{
		Use: "list", Short: "List login sessions", Args: cobra.NoArgs,
		Example: "  andon auth sessions list --operator all",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.listSessions(cmd, owner) },
	}
	cmd.Flags().StringVar(&owner, "operator", "", "name or ID of the operator whose sessions to list, or all (administrators only)")
	return cmd
}

func (c *command) listSessions(cmd *cobra.Command, owner string) error {
	if err := c.Operator(cmd.Context(), "--operator", owner); err != nil {
		return err
	}
	request := ops.Call(ops.ListSessions).With("operator", owner)
	return term.List(c.Command, cmd, request, term.Listing[api.SessionList, api.Session]{
		Items: func(list *api.SessionList) *[]api.Session { return &list.Sessions },
		Empty: term.Textf("No login sessions found. To list agent sessions, run: %s", words.ListAgents.With()),
		Head:  []string{"ID", "OPERATOR", "METHOD", "STARTED", "LAST USE", "EXPIRES", ""},
		Row:   c.formatSessionRow,
	})
}

func (c *command) formatSessionRow(s *api.Session) []string {
	this := ""
	if s.Current {
		this = "current"
	}
	used := s.LastUsedAt // rounded to the minute, so it can be before OpenedAt
	if used.Before(s.OpenedAt) {
		used = s.OpenedAt
	}
	return []string{s.ID, c.Cut(s.Name, 24), s.Method, words.Until(s.OpenedAt, c.Now()), words.Until(used, c.Now()), words.Until(s.ExpiresAt, c.Now()), this}
}

func (c *command) sessionsRevokeCmd() *cobra.Command {
	return revokeCmd(c, ops.RevokeSession, "login session",
		"End one of your login sessions, or anyone's as an administrator", `  andon auth sessions revoke s-3 --reason "the laptop was lost"`)
}

func (c *command) tokensRevokeCmd() *cobra.Command {
	return revokeCmd(c, ops.RevokeToken, "API token",
		"Revoke an API token immediately", `  andon auth tokens revoke pager --reason "replaced"`)
}

// revokeCmd returns the command that revokes a login session or an API token.
func revokeCmd[Out any](c *command, op ops.Op[ops.None, Out], what, short, example string) *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use: "revoke ID", Short: short, Example: example, Args: term.Exactly(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			request := ops.Call(op, args[0]).With("reason", reason)
			result := map[string]string{"id": args[0], "state": "revoked"}
			return term.Done(c.Command, cmd, request, result, term.Textf("Revoked %s %s. This cannot be undone.", what, args[0]))
		},
	}
	cmd.Flags().StringVar(&reason, "reason", "", "reason for the revocation, recorded in the audit log")
	return cmd
}

// newToken has the duration as the user has typed it.
type newToken struct {
	api.NewToken
	ExpiresIn string `json:"expires_in"`
}

func (c *command) tokensCreateCmd() *cobra.Command {
	var token newToken
	cmd := &cobra.Command{
		Use: "create NAME --roles ROLE --scopes ACTION --expires 30d", Short: "Create an API token for a program", Args: term.Exactly(1),
		Long: `Create a token that lets a program use Andon's control API. The token is shown only once.

A token has at most the roles of its owner, and can perform only the actions in --scopes. A scope
such as correction.* covers every action with that prefix. A token cannot create tokens or
operators, change roles or set passwords. Operators who use single sign-on cannot own tokens.`,
		Example: `  andon auth tokens create pager --roles responder --scopes correction.create,correction.read --expires 30d`,
		RunE:    func(cmd *cobra.Command, args []string) error { return c.createToken(cmd, args[0], token) },
	}
	cmd.Flags().StringSliceVar(&token.Roles, "roles", nil, "roles of the token, which its owner must also have (required)")
	cmd.Flags().StringSliceVar(&token.Scopes, "scopes", nil, "actions that the token may perform, such as correction.create or correction.* (required)")
	cmd.Flags().StringVar(&token.ExpiresIn, "expires", "", "how long the token is valid, from 1m to 366d (required)")
	cmd.Flags().StringVar(&token.Operator, "operator", "", "`name` or ID of the token's owner (administrators only; default: you)")
	return cmd
}

func (c *command) createToken(cmd *cobra.Command, name string, token newToken) error {
	switch {
	case len(token.Roles) == 0:
		return term.Usagef("--roles responder", "--roles is required. An API token can have any of its owner's roles.")
	case len(token.Scopes) == 0:
		return term.Usagef("--scopes correction.create", "--scopes is required. List the actions that the API token may perform, or a group of actions such as 'correction.*'.")
	case token.ExpiresIn == "":
		return term.Usagef("--expires 30d", "--expires is required, because an API token must expire within 366 days.")
	}
	token.Name = name
	return term.Run(c.Command, cmd, sendAs(ops.CreateToken, token), c.printNewToken)
}

func (c *command) printNewToken(t *api.Token) error {
	c.Printf("Created API token %s (%s) for %s. It expires %s.\n", t.ID, t.Name, strings.Join(t.Scopes, ", "), words.Until(t.ExpiresAt, c.Now()))
	c.Printf("%s\nCopy the token now. It is not shown again.\n", t.Token)
	c.PrintUndo(revokeToken.On(t.ID))
	return nil
}

func (c *command) tokensListCmd() *cobra.Command {
	var owner string
	cmd := &cobra.Command{
		Use: "list", Short: "List API tokens, without their secrets", Args: cobra.NoArgs,
		Example: "  andon auth tokens list",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.listTokens(cmd, owner) },
	}
	cmd.Flags().StringVar(&owner, "operator", "", "name or ID of the operator whose tokens to list, or all (administrators only)")
	return cmd
}

func (c *command) listTokens(cmd *cobra.Command, owner string) error {
	if err := c.Operator(cmd.Context(), "--operator", owner); err != nil {
		return err
	}
	request := ops.Call(ops.ListTokens).With("operator", owner)
	return term.List(c.Command, cmd, request, term.Listing[api.TokenList, api.Token]{
		Items: func(list *api.TokenList) *[]api.Token { return &list.Tokens },
		Head:  []string{"ID", "NAME", "OWNER", "ROLES", "SCOPES", "LAST USE", "EXPIRES", "STATE"},
		Row:   c.formatTokenRow,
	})
}

func (c *command) formatTokenRow(t *api.Token) []string {
	return []string{
		t.ID, c.Cut(t.Name, 20), c.Person(t.Operator), c.Cut(strings.Join(t.Roles, ","), 20), c.Cut(strings.Join(t.Scopes, ","), 30),
		c.used(t.LastUsedAt), words.Until(t.ExpiresAt, c.Now()), t.State,
	}
}

// used formats when a token was last used. The control plane reports only the hour.
func (c *command) used(hour time.Time) string {
	switch ago := c.Now().Sub(hour); {
	case hour.IsZero():
		return "-"
	case ago >= 0 && ago < time.Hour:
		return "within the hour"
	}
	return hour.UTC().Format("2006-01-02 15h UTC")
}
