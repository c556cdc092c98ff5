package access

import (
	"context"
	"errors"
	"net/url"
	"slices"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

var (
	createPasskey = words.NewVerb("passkey.create", "auth", "passkeys", "create")
	listPasskeys  = words.NewVerb("passkey.list", "auth", "passkeys", "list")
)

// Pages of the console.
const (
	passkeysPage = "/settings/passkeys"
	cliLoginPage = "/login/cli"
)

func hasPassword(me *api.Operator) bool { return slices.Contains(me.Factors, "password") }

func hasPasskey(me *api.Operator) bool { return slices.Contains(me.Factors, "passkey") }

func (c *command) passkeysCmd() *cobra.Command {
	cmd := term.Noun(nil, "passkeys", "Manage the passkeys of local accounts", c.passkeysCreateCmd(), c.passkeysListCmd(), c.passkeysDeleteCmd())
	term.RequireFullIDs(cmd)
	return cmd
}

func (c *command) passkeysCreateCmd() *cobra.Command {
	return &cobra.Command{
		Use: "create", Short: "Print a link at which you register a passkey", Args: cobra.NoArgs,
		Long: `Print a link to the console's page on which you register a passkey. If your account has only a
token, the link also logs you in, and works once.

A passkey is bound to a host name: the one in control.url, or else localhost.`,
		Example: "  andon auth passkeys create",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.printRegistrationLink(cmd.Context()) },
	}
}

func (c *command) printRegistrationLink(ctx context.Context) error {
	cl, err := c.Client()
	if err != nil {
		return err
	}
	me, err := term.Do(ctx, cl, ops.Call(ops.GetCurrentOperator))
	if err != nil {
		return err
	}
	origin, err := fetchPasskeyOrigin(ctx, cl)
	if err != nil {
		return err
	}
	address := origin + passkeysPage
	if len(me.Factors) == 0 {
		link, err := term.Do(ctx, cl, ops.Call(ops.CreateLoginLink))
		if err != nil {
			return err
		}
		address = origin + link.Path + "&next=" + passkeysPage
	}
	if c.Output == "json" {
		return c.JSON(map[string]string{"url": address})
	}
	c.Printf("To register a passkey for %s, open this link in a browser:\n%s\n", me.Name, address)
	c.PrintNext(listPasskeys.With())
	return nil
}

// fetchPasskeyOrigin returns the address of the console at which passkeys work.
func fetchPasskeyOrigin(ctx context.Context, cl *term.Client) (string, error) {
	settings, err := term.Do(ctx, cl, ops.Call(ops.GetPasskeySettings))
	if err != nil {
		return "", err
	}
	if settings.Origin == "" {
		return "", errors.New(settings.Detail)
	}
	return settings.Origin, nil
}

// requiresPasskey reports whether control.require_passkey is set. It ignores errors, because the control plane
// enforces the setting itself.
func requiresPasskey(ctx context.Context, cl *term.Client) bool {
	settings, err := term.Do(ctx, cl, ops.Call(ops.GetPasskeySettings))
	return err == nil && settings.Required
}

// chooseConsoleAddress returns the address at which passkeys work if the operator needs them, and otherwise the
// address that the CLI uses. It does not switch to https://localhost, because the certificate may lack that name.
func chooseConsoleAddress(ctx context.Context, cl *term.Client) string {
	settings, err := term.Do(ctx, cl, ops.Call(ops.GetPasskeySettings))
	if err != nil || settings.Origin == "" {
		return cl.Current()
	}
	origin, err := url.Parse(settings.Origin)
	if err != nil || origin.Scheme == "https" && origin.Hostname() == "localhost" {
		return cl.Current()
	}
	if settings.Required {
		return settings.Origin
	}
	me, err := term.Do(ctx, cl, ops.Call(ops.GetCurrentOperator))
	if err == nil && hasPasskey(&me) {
		return settings.Origin
	}
	return cl.Current()
}

// awaitPasskey waits until the operator has used a passkey in a browser on this machine.
func (c *command) awaitPasskey(ctx context.Context, cl *term.Client, purpose string) (browserGrant, error) {
	origin, err := fetchPasskeyOrigin(ctx, cl)
	if err != nil {
		return browserGrant{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, loginFor)
	defer cancel()
	return c.awaitGrant(ctx, purpose, func(port, state, challenge string) string {
		query := url.Values{"port": {port}, "state": {state}, "challenge": {challenge}}
		return origin + cliLoginPage + "?" + query.Encode()
	})
}

func (c *command) logInWithPasskey(ctx context.Context, cl *term.Client) (api.Session, error) {
	cl.Token = "" // A login sends no credential.
	grant, err := c.awaitPasskey(ctx, cl, "log in")
	if err != nil {
		return api.Session{}, err
	}
	return openSession(ctx, cl, api.LogIn{Grant: grant.text, Verifier: grant.verifier})
}

func (c *command) passkeysListCmd() *cobra.Command {
	var owner string
	cmd := &cobra.Command{
		Use: "list", Short: "List passkeys", Args: cobra.NoArgs,
		Example: "  andon auth passkeys list --operator all",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.listPasskeys(cmd, owner) },
	}
	cmd.Flags().StringVar(&owner, "operator", "", "name or ID of the operator whose passkeys to list, or all (administrators only)")
	return cmd
}

func (c *command) listPasskeys(cmd *cobra.Command, owner string) error {
	if err := c.Operator(cmd.Context(), "--operator", owner); err != nil {
		return err
	}
	request := ops.Call(ops.ListPasskeys).With("operator", owner)
	return term.List(c.Command, cmd, request, term.Listing[api.PasskeyList, api.Passkey]{
		Items: func(list *api.PasskeyList) *[]api.Passkey { return &list.Passkeys },
		Empty: term.Textf("No passkeys found. To register one, run: %s", createPasskey.With()),
		Head:  []string{"ID", "NAME", "OPERATOR", "HOST NAME", "CREATED", "LAST USE"},
		Row:   c.formatPasskeyRow,
	})
}

func (c *command) formatPasskeyRow(k *api.Passkey) []string {
	lastUse := "-"
	if !k.LastUsedAt.IsZero() {
		lastUse = words.Until(k.LastUsedAt, c.Now())
	}
	return []string{k.ID, c.Cut(k.Name, 24), c.Cut(k.OperatorName, 24), k.RPID, words.Until(k.CreatedAt, c.Now()), lastUse}
}

func (c *command) passkeysDeleteCmd() *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use: "delete ID", Short: "Delete one of your passkeys, or anyone's as an administrator", Args: term.Exactly(1),
		Long: `Delete a passkey, and end its owner's other login sessions. You must verify your identity first.

If an operator has lost their only passkey, an administrator deletes it. The operator can then log in
with their password and register a new one.

If no administrator can do that, write the operator's name into a file named readmit in the control
plane's data folder, and restart it. Andon revokes all of that operator's credentials, sends an alert,
and writes a new token to readmitted-ID.token. The audit log records both kinds of recovery.`,
		Example: `  andon auth passkeys delete pk-3f9a1c07be --reason "the phone was lost"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			request := ops.Call(ops.DeletePasskey, args[0]).With("reason", reason)
			result := map[string]string{"id": args[0], "state": "deleted"}
			return term.Done(c.Command, cmd, request, result, term.Textf("Deleted passkey %s, and ended its owner's other login sessions. This cannot be undone.", args[0]))
		},
	}
	cmd.Flags().StringVar(&reason, "reason", "", "reason for the audit log; required for another operator's passkey")
	return cmd
}
