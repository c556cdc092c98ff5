package access

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"runtime"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

var (
	logOut       = words.NewVerb("session.log_out", "auth", "logout")
	stepUp       = words.NewVerb("session.step_up", "auth", "step-up")
	listSessions = words.NewVerb("session.list", "auth", "sessions", "list")
)

// loginFor is how long a log-in may take.
const loginFor = 10 * time.Minute

// loginOptions are the flags of andon auth login.
type loginOptions struct {
	name    string
	browser bool
	web     bool
	passkey bool
}

func (c *command) loginCmd() *cobra.Command {
	var o loginOptions
	cmd := &cobra.Command{
		Use: "login [NAME]", Short: "Log in with single sign-on, a password or a passkey", Args: cobra.MaximumNArgs(1),
		Long: `Log in to the control plane, so that later commands need no token.

With a NAME, Andon asks for your password, or reads it from stdin if there is no terminal. After five
wrong passwords from one address, you must wait between attempts, for up to 15 minutes.

Without a NAME, you use single sign-on (OpenID Connect) and enter a code in a browser on any machine.
With --browser, or if your identity provider does not support codes, you use this machine's browser.

With --passkey, you use a passkey in this machine's browser. If control.require_passkey is set, local
accounts always log in that way.

The login session, the server and the --ca certificate are saved in files that only you can read.
By default, a session expires after 12 hours, or after one hour without use (control.sessions).`,
		Example: "  andon auth login oncall-1 --server https://andon.example.com:7070",
		RunE:    func(cmd *cobra.Command, args []string) error { return c.runLogin(cmd, args, o) },
	}
	cmd.Flags().StringVar(&o.name, "name", "", "name of your local account; same as NAME")
	cmd.Flags().BoolVar(&o.browser, "browser", false, "use this machine's browser for single sign-on")
	cmd.Flags().BoolVar(&o.web, "web", false, "print a one-time link that logs you in to the web console")
	cmd.Flags().BoolVar(&o.passkey, "passkey", false, "log in with a passkey in this machine's browser")
	cmd.MarkFlagsMutuallyExclusive("passkey", "web")
	return cmd
}

func (c *command) runLogin(cmd *cobra.Command, args []string, o loginOptions) error {
	if o.web {
		return c.webLogin(cmd.Context())
	}
	if len(args) == 1 {
		o.name = args[0]
	}
	cl, err := c.Reach()
	if err != nil {
		return err
	}
	var s api.Session
	if o.passkey {
		s, err = c.logInWithPasskey(cmd.Context(), cl)
	} else {
		s, err = c.logIn(cmd.Context(), cl, o.name, o.browser, false)
	}
	if err != nil {
		return err
	}
	return c.loggedIn(cl, s)
}

// webLogin prints a link that logs one browser in, with the credential in use.
func (c *command) webLogin(ctx context.Context) error {
	cl, err := c.Client()
	if err != nil {
		return err
	}
	l, err := term.Do(ctx, cl, ops.Call(ops.CreateLoginLink))
	if err != nil {
		return err
	}
	l.Path = chooseConsoleAddress(ctx, cl) + l.Path
	if c.Output == "json" {
		return c.JSON(l)
	}
	c.Printf("%s\nThis link logs in the first browser that opens it as you. It expires %s.\n", l.Path, words.Until(l.ExpiresAt, c.Now()))
	return nil
}

// loggedIn saves a session and prints it. It ends the session that it replaces.
func (c *command) loggedIn(cl *term.Client, s api.Session) error {
	old, _ := c.KeptLogin(cl.Base)
	k := term.KeptLogin{Server: cl.Base, Addresses: cl.Addresses(), Name: s.Name, Session: s.ID, Method: s.Method, Token: s.Token, Device: s.Device, ExpiresAt: s.ExpiresAt, Authority: cl.Authority}
	k.Device = cmp.Or(k.Device, old.Device)
	file, err := c.KeepLogin(k)
	if err != nil {
		return err
	}
	if old.Token != "" {
		before := *cl
		before.Token = old.Token
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		_, _ = term.Do(ctx, &before, ops.Call(ops.LogOut)) // it may have ended already
	}
	if c.Output == "json" {
		s.Token, s.Device = "", ""
		return c.JSON(s)
	}
	c.Printf("Logged in as %s (%s) with the role %s.\n", s.Name, s.Operator, term.Dash(strings.Join(s.Roles, ", ")))
	c.Printf("The login session expires %s, or %s if you do not use it. It is saved in %s.\n",
		words.Until(s.ExpiresAt, c.Now()), words.Until(s.IdleUntil, c.Now()), file)
	c.PrintUndo(logOut.With())
	return nil
}

// logIn begins a session.
func (c *command) logIn(ctx context.Context, cl *term.Client, name string, browser, fresh bool) (api.Session, error) {
	cl.Token = "" // a log-in sends no credential
	if name != "" && requiresPasskey(ctx, cl) {
		return c.logInWithPasskey(ctx, cl)
	}
	if name != "" {
		secret, err := c.Secrets("Password for " + name + ": ")
		if err != nil {
			return api.Session{}, err
		}
		kept, _ := c.KeptLogin(cl.Base)
		return openSession(ctx, cl, api.LogIn{Name: name, Password: secret[0], Device: kept.Device})
	}
	i, err := term.Do(ctx, cl, ops.Call(ops.GetIssuer))
	if err != nil {
		return api.Session{}, err
	}
	switch {
	case !i.Enabled && requiresPasskey(ctx, cl):
		return c.logInWithPasskey(ctx, cl)
	case !i.Enabled:
		hint := term.Textf("Log in with your account name instead: %s", term.LogIn.With("NAME"))
		return api.Session{}, term.Usagef(hint, "Single sign-on is not configured on %s.", cl.Base)
	case !i.Reachable:
		hint := term.Textf("Use a token, or log in with a local account: %s", term.LogIn.With("NAME"))
		return api.Session{}, term.WithHint(fmt.Errorf("the control plane cannot reach the identity provider %s", i.Issuer), hint)
	}
	waiting, cancel := context.WithTimeout(ctx, loginFor)
	defer cancel()
	if i.Device && !browser {
		return c.byDevice(waiting, cl, fresh)
	}
	return c.byBrowser(waiting, cl, fresh)
}

// openSession exchanges a password or a grant for a session.
func openSession(ctx context.Context, cl *term.Client, proof api.LogIn) (api.Session, error) {
	type withoutCookie struct {
		api.LogIn
		Cookie bool `json:"cookie,omitzero"`
	}
	return term.Do(ctx, cl, sendAs(ops.LogIn, withoutCookie{LogIn: proof}))
}

// byDevice logs in with a code that the user enters in a browser on any machine (RFC 8628).
func (c *command) byDevice(ctx context.Context, cl *term.Client, fresh bool) (api.Session, error) {
	d, err := term.Do(ctx, cl, ops.Send(ops.BeginDevice, api.BeginDevice{Fresh: fresh}))
	if err != nil {
		return api.Session{}, err
	}
	if fresh {
		fmt.Fprintln(c.Stderr, "Use a private browser window, so that the identity provider asks you to authenticate again.")
	}
	c.Eprintf("To log in, open %s and enter %s\n", d.URL, d.UserCode)
	if d.Complete != "" {
		c.Eprintf("You can also open %s and check that it shows the same code.\n", d.Complete)
	}
	poll := *cl
	poll.Late = nil // waiting is expected here
	for {
		s, err := term.Do(ctx, &poll, ops.Send(ops.EndDevice, api.DevicePoll{Handle: d.Handle}))
		if err != nil {
			return s, err
		}
		if s.Token != "" {
			return s, nil
		}
	}
}

// byBrowser logs in at the identity provider with a browser on this machine.
func (c *command) byBrowser(ctx context.Context, cl *term.Client, fresh bool) (api.Session, error) {
	grant, err := c.awaitGrant(ctx, "log in", func(port, state, challenge string) string {
		begin := ops.Call(ops.BeginLogIn).With("port", port).With("state", state).With("challenge", challenge).WithFlag("fresh", fresh)
		return cl.Current() + begin.Message.URL()
	})
	if err != nil {
		return api.Session{}, err
	}
	return openSession(ctx, cl, api.LogIn{Grant: grant.text, Verifier: grant.verifier})
}

func (c *command) logoutCmd() *cobra.Command {
	return &cobra.Command{
		Use: "logout", Short: "Log out of the control plane", Args: cobra.NoArgs,
		Example: "  andon auth logout",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.logOut(cmd) },
	}
}

func (c *command) logOut(cmd *cobra.Command) error {
	cl, err := c.Reach()
	if err != nil {
		return err
	}
	kept, err := c.KeptLogin(cl.Base)
	if err != nil {
		return err
	}
	if kept.Token == "" {
		kept = c.FindClusterLogin(cl.Base)
	}
	if kept.Token == "" {
		hint := term.Textf("To see your login sessions on other machines: %s", listSessions.With())
		return term.Usagef(hint, "You are not logged in to %s on this machine.", cl.Base)
	}
	cl.Token = kept.Token
	_, err = term.Do(cmd.Context(), cl, ops.Call(ops.LogOut))
	problem, isProblem := errors.AsType[*term.Problem](err)
	hadEnded := isProblem && problem.Status == http.StatusUnauthorized
	if err != nil && !hadEnded {
		return err // the session may still be valid: keep it, so that logout can be repeated
	}
	kept.Token, kept.Session = "", ""
	if _, err := c.KeepLogin(kept); err != nil {
		return err
	}
	if c.Output == "json" {
		return c.JSON(map[string]string{"server": cl.Base, "state": "logged_out"})
	}
	c.Printf("Logged out of %s.\n", cl.Base)
	return nil
}

func (c *command) stepUpCmd() *cobra.Command {
	var browser, device bool
	cmd := &cobra.Command{
		Use: "step-up", Short: "Verify your identity before a sensitive action", Args: cobra.NoArgs,
		Example: "  andon auth step-up",
		Long: `Verify your identity with your password, a passkey or single sign-on. The verification lasts five
minutes. A passkey needs a browser on this machine. Andon asks for one if you have no password, if
control.require_passkey is set, or if you add --browser.

You always need it to seal or destroy a model, erase personal data, or withdraw a certificate
authority. If your account has only a token, set a password first.

Other sensitive actions, such as using break-glass, changing signing keys or creating join tokens,
need it if you have a password, a passkey or single sign-on, or if control.step_up is set to always.

If control.require_passkey is set, you also need it to create an operator or an API token, add a role,
or change a password.`,
		RunE: func(cmd *cobra.Command, _ []string) error { return c.stepUp(cmd, browser, device) },
	}
	cmd.Flags().BoolVar(&browser, "browser", false, "use a browser on this machine, for a passkey or single sign-on; for the latter, the default in a desktop terminal")
	cmd.Flags().BoolVar(&device, "device", false, "with single sign-on, enter a code in a browser on any machine")
	cmd.MarkFlagsMutuallyExclusive("browser", "device")
	return cmd
}

func (c *command) stepUp(cmd *cobra.Command, browser, device bool) error {
	cl, err := c.Client()
	if err != nil {
		return err
	}
	me, err := term.Do(cmd.Context(), cl, ops.Call(ops.GetCurrentOperator))
	if err != nil {
		return err
	}
	if me.Kind == "session" && me.Method == "oidc" {
		if cmd.Flags().Changed("device") {
			browser = !device
		}
		s, err := c.stepUpAtIssuer(cmd.Context(), cl, browser, cmd.Flags().Changed("browser") || cmd.Flags().Changed("device"))
		if err != nil {
			return err
		}
		return c.loggedIn(cl, s)
	}
	if me.NeedsPasskey { // This login session cannot step up, but a new one starts out verified.
		s, err := c.logInWithPasskey(cmd.Context(), cl)
		if err != nil {
			return err
		}
		return c.loggedIn(cl, s)
	}
	proof, err := c.askForProof(cmd.Context(), cl, &me, browser)
	if err != nil {
		return err
	}
	v, err := term.Do(cmd.Context(), cl, ops.Send(ops.StepUp, proof))
	if err != nil {
		return err
	}
	if c.Output == "json" {
		return c.JSON(v)
	}
	c.Printf("Verified your identity as %s. The verification expires %s.\n", me.Name, words.Until(v.Until, c.Now()))
	return nil
}

// askForProof asks the owner of a local account for a passkey or a password.
func (c *command) askForProof(ctx context.Context, cl *term.Client, me *api.Operator, prefersBrowser bool) (api.StepUp, error) {
	isRequired := requiresPasskey(ctx, cl)
	switch {
	case hasPasskey(me) && (isRequired || prefersBrowser || !hasPassword(me)):
		grant, err := c.awaitPasskey(ctx, cl, "verify your identity")
		return api.StepUp{Grant: grant.text, Verifier: grant.verifier}, err
	case isRequired:
		return api.StepUp{}, term.Usagef(createPasskey.With(), "Passkeys are required here, and operator %s has none. Register a passkey first.", me.Name)
	case !hasPassword(me):
		return api.StepUp{}, term.Usagef(words.SetPassword.With(), "Operator %s has no password, and a token alone cannot verify your identity. Set a password first.", me.Name)
	}
	secret, err := c.Secrets("Password for " + me.Name + ": ")
	if err != nil {
		return api.StepUp{}, err
	}
	return api.StepUp{Password: secret[0]}, nil
}

// stepUpAtIssuer logs in again at the identity provider. Unless a flag has chosen the flow, it prefers this machine's
// browser, because some providers ignore the request for a new authentication in the device flow.
func (c *command) stepUpAtIssuer(ctx context.Context, cl *term.Client, browser, chosen bool) (api.Session, error) {
	remote, display := detectDesktop(c.Getenv, runtime.GOOS)
	if !chosen {
		browser = c.Interactive && display && !remote
	}
	s, err := c.logIn(ctx, cl, "", browser, true)
	p, refused := errors.AsType[*term.Problem](err)
	if refused && !browser && !chosen && !remote && (p.Field == "auth_time" || p.Code == "oidc_unavailable") {
		c.Eprintf("The identity provider did not authenticate you again with a code. If this machine has no browser, "+
			"press Ctrl-C and open the link from this command in a private window: %s\n", stepUp.With("--device"))
		return c.logIn(ctx, cl, "", true, true)
	}
	return s, err
}
