package access

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
)

// loginFor is how long a log-in may take.
const loginFor = 10 * time.Minute

func (c *command) loginCmd() *cobra.Command {
	var name string
	var browser, web bool
	cmd := &cobra.Command{
		Use: "login [NAME]", Short: "Log in with single sign-on or a password", Args: cobra.MaximumNArgs(1),
		Long: `Log in to the control plane, so that later commands need no token.

With a NAME, Andon asks for your password, or reads it from stdin if there is no terminal. After five
wrong passwords from one address, you must wait between attempts, for up to 15 minutes.

Without a NAME, you use single sign-on (OpenID Connect) and enter a code in a browser on any machine.
With --browser, or if your identity provider does not support codes, you use this machine's browser.

The login session, the server and the --ca certificate are saved in files that only you can read.
By default, a session expires after 12 hours, or after one hour without use (control.sessions).`,
		Example: "  andon auth login oncall-1 --server https://andon.example.com:7070",
		RunE: func(cmd *cobra.Command, args []string) error {
			if web {
				return c.webLogin(cmd.Context())
			}
			if len(args) == 1 {
				name = args[0]
			}
			cl, err := c.Reach()
			if err != nil {
				return err
			}
			s, err := c.logIn(cmd.Context(), cl, name, browser, false)
			if err != nil {
				return err
			}
			return c.loggedIn(cl, s)
		},
	}
	cmd.Flags().StringVar(&name, "name", "", "name of your local account; same as NAME")
	cmd.Flags().BoolVar(&browser, "browser", false, "use this machine's browser for single sign-on")
	cmd.Flags().BoolVar(&web, "web", false, "print a one-time link that logs you in to the web console")
	return cmd
}

// webLogin prints a link that logs one browser in, with the credential in use.
func (c *command) webLogin(ctx context.Context) error {
	cl, err := c.Client()
	if err != nil {
		return err
	}
	var l api.LoginLink
	if err := cl.Do(ctx, http.MethodPost, "/session/link", nil, nil, &l); err != nil {
		return err
	}
	l.Path = cl.Current() + l.Path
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
		_ = before.Do(ctx, http.MethodDelete, "/session", nil, nil, nil) // it may have ended already
	}
	if c.Output == "json" {
		s.Token, s.Device = "", ""
		return c.JSON(s)
	}
	c.Printf("Logged in as %s (%s) with the role %s.\nThe login session expires %s, or %s if you do not use it. It is saved in %s.\nundo: andon auth logout\n",
		s.Name, s.Operator, term.Dash(strings.Join(s.Roles, ", ")), words.Until(s.ExpiresAt, c.Now()), words.Until(s.IdleUntil, c.Now()), file)
	return nil
}

// logIn begins a session.
func (c *command) logIn(ctx context.Context, cl *term.Client, name string, browser, fresh bool) (api.Session, error) {
	cl.Token = "" // a log-in sends no credential
	if name != "" {
		secret, err := c.Secrets("Password for " + name + ": ")
		if err != nil {
			return api.Session{}, err
		}
		kept, _ := c.KeptLogin(cl.Base)
		var s api.Session
		return s, cl.Do(ctx, http.MethodPost, "/session", nil, map[string]string{"name": name, "password": secret[0], "device": kept.Device}, &s)
	}
	var i api.Issuer
	if err := cl.Do(ctx, http.MethodGet, "/oidc", nil, nil, &i); err != nil {
		return api.Session{}, err
	}
	switch {
	case !i.Enabled:
		return api.Session{}, term.Usagef("Log in with your account name instead: andon auth login NAME", "Single sign-on is not configured on %s.", cl.Base)
	case !i.Reachable:
		return api.Session{}, term.WithHint(fmt.Errorf("the control plane cannot reach the identity provider %s", i.Issuer), "Use a token, or log in with a local account: andon auth login NAME")
	}
	waiting, cancel := context.WithTimeout(ctx, loginFor)
	defer cancel()
	if i.Device && !browser {
		return c.byDevice(waiting, cl, fresh)
	}
	return c.byBrowser(waiting, cl, fresh)
}

// byDevice logs in with a code that the user enters in a browser on any machine (RFC 8628).
func (c *command) byDevice(ctx context.Context, cl *term.Client, fresh bool) (api.Session, error) {
	var d api.Device
	if err := cl.Do(ctx, http.MethodPost, "/oidc/device", nil, map[string]bool{"fresh": fresh}, &d); err != nil {
		return api.Session{}, err
	}
	if fresh {
		fmt.Fprintln(c.Stderr, "Use a private browser window, so that the identity provider asks you to authenticate again.")
	}
	fmt.Fprintf(term.Clean(c.Stderr), "To log in, open %s and enter %s\n", d.URL, d.UserCode)
	if d.Complete != "" {
		fmt.Fprintf(term.Clean(c.Stderr), "You can also open %s and check that it shows the same code.\n", d.Complete)
	}
	poll := *cl
	poll.Late = nil // waiting is expected here
	for {
		var s api.Session
		if err := poll.Do(ctx, http.MethodPost, "/oidc/device/token", nil, map[string]string{"handle": d.Handle}, &s); err != nil {
			return s, err
		}
		if s.Token != "" {
			return s, nil
		}
	}
}

// byBrowser logs in with a browser on this machine and waits for its redirect on a local
// port. The grant in the redirect is useless without the verifier, which stays in this process.
func (c *command) byBrowser(ctx context.Context, cl *term.Client, fresh bool) (api.Session, error) {
	l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return api.Session{}, fmt.Errorf("cannot open a local port for the browser login: %w", err)
	}
	verifier, state := rand.Text()+rand.Text(), rand.Text()
	sum := sha256.Sum256([]byte(verifier))
	q := url.Values{"port": {strconv.Itoa(l.Addr().(*net.TCPAddr).Port)}, "state": {state}, "challenge": {base64.RawURLEncoding.EncodeToString(sum[:])}}
	if fresh {
		q.Set("fresh", "true")
	}
	came := make(chan url.Values, 1)
	server := &http.Server{ReadHeaderTimeout: 10 * time.Second, MaxHeaderBytes: 64 << 10, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		got := r.URL.Query()
		if r.URL.Path != "/" || got.Get("state") != state {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		w.Header().Set("Connection", "close")
		_, _ = io.WriteString(w, "You can close this window and return to the terminal.\n")
		select {
		case came <- got:
		default: // it was answered already
		}
	})}
	served := make(chan struct{})
	go func() { // else the browser cannot connect
		defer close(served)
		_ = server.Serve(l)
	}()
	defer func() {
		stopping, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
		defer cancel()
		if server.Shutdown(stopping) != nil {
			_ = server.Close()
		}
		<-served
	}()
	fmt.Fprintf(term.Clean(c.Stderr), "To log in, open this link in a browser on this machine:\n%s/api/v1/oidc/login?%s\n", cl.Current(), q.Encode())
	select {
	case <-ctx.Done():
		return api.Session{}, errors.New("the login timed out; start it again: andon auth login")
	case got := <-came:
		if code := got.Get("error"); code != "" {
			return api.Session{}, &term.Problem{Status: http.StatusUnauthorized, Code: words.Shorten(code, 64), Detail: words.Shorten(got.Get("detail"), 300),
				Hint: cmp.Or(words.Shorten(got.Get("hint"), 300), "andon auth login")}
		}
		var s api.Session
		return s, cl.Do(ctx, http.MethodPost, "/session", nil, map[string]string{"grant": got.Get("grant"), "verifier": verifier}, &s)
	}
}

func (c *command) logoutCmd() *cobra.Command {
	return &cobra.Command{
		Use: "logout", Short: "Log out of the control plane", Args: cobra.NoArgs,
		Example: "  andon auth logout",
		RunE: func(cmd *cobra.Command, _ []string) error {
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
				return term.Usagef("To see your login sessions on other machines: andon auth sessions list", "You are not logged in to %s on this machine.", cl.Base)
			}
			cl.Token = kept.Token
			err = cl.Do(cmd.Context(), http.MethodDelete, "/session", nil, nil, nil)
			if p := (*term.Problem)(nil); err != nil && !(errors.As(err, &p) && p.Status == http.StatusUnauthorized) {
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
		},
	}
}

func (c *command) stepUpCmd() *cobra.Command {
	var browser, device bool
	cmd := &cobra.Command{
		Use: "step-up", Short: "Verify your identity before a sensitive action", Args: cobra.NoArgs,
		Example: "  andon auth step-up",
		Long: `Verify your identity with your password or single sign-on. The verification lasts five minutes.

You always need it to seal or destroy a model, erase personal data, or withdraw a certificate
authority. If your account has only a token, set a password first.

Other sensitive actions, such as using break-glass, changing signing keys or creating join tokens,
need it if you have a password or use single sign-on, or if control.step_up is set to always.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cl, err := c.Client()
			if err != nil {
				return err
			}
			var me api.Operator
			if err := cl.Do(cmd.Context(), http.MethodGet, "/whoami", nil, nil, &me); err != nil {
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
			if len(me.Factors) == 0 {
				return term.Usagef("andon operators passwd", "Operator %s has no password, and a token alone cannot verify your identity. Set a password first.", me.Name)
			}
			secret, err := c.Secrets("Password for " + me.Name + ": ")
			if err != nil {
				return err
			}
			var v api.SteppedUp
			if err := cl.Do(cmd.Context(), http.MethodPost, "/step-up", nil, map[string]string{"password": secret[0]}, &v); err != nil {
				return err
			}
			if c.Output == "json" {
				return c.JSON(v)
			}
			c.Printf("Verified your identity as %s. The verification expires %s.\n", me.Name, words.Until(v.Until, c.Now()))
			return nil
		},
	}
	cmd.Flags().BoolVar(&browser, "browser", false, "with single sign-on, use a browser on this machine; the default in a desktop terminal")
	cmd.Flags().BoolVar(&device, "device", false, "with single sign-on, enter a code in a browser on any machine")
	cmd.MarkFlagsMutuallyExclusive("browser", "device")
	return cmd
}

// stepUpAtIssuer logs in again at the identity provider. Unless a flag has chosen the flow, it prefers this machine's
// browser, because some providers ignore the request for a new authentication in the device flow.
func (c *command) stepUpAtIssuer(ctx context.Context, cl *term.Client, browser, chosen bool) (api.Session, error) {
	remote, display := desktopOf(c.Getenv, runtime.GOOS)
	if !chosen {
		browser = c.Interactive && display && !remote
	}
	s, err := c.logIn(ctx, cl, "", browser, true)
	p, refused := errors.AsType[*term.Problem](err)
	if refused && !browser && !chosen && !remote && (p.Field == "auth_time" || p.Code == "oidc_unavailable") {
		fmt.Fprintln(c.Stderr, "The identity provider did not authenticate you again with a code. If this machine has no browser, "+
			"press Ctrl-C and open the link from this command in a private window: andon auth step-up --device")
		return c.logIn(ctx, cl, "", true, true)
	}
	return s, err
}

// desktopOf reports whether the user is logged in over SSH, and whether this machine can show a browser.
func desktopOf(getenv func(string) string, system string) (remote, display bool) {
	return cmp.Or(getenv("SSH_CONNECTION"), getenv("SSH_CLIENT"), getenv("SSH_TTY")) != "",
		system == "darwin" || system == "windows" || cmp.Or(getenv("DISPLAY"), getenv("WAYLAND_DISPLAY")) != ""
}
