package term

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"syscall"

	apiclient "andon/api/client"
	"andon/internal/lib/words"
	"andon/order"
)

// Client talks to the control planes of one installation.
type Client struct {
	apiclient.Client
	Authority      string      // the certificates in PEM that the control plane's has to come from, if they were given
	loggedIn       bool        // the token is that of a saved login
	instead        Text        // the hint if the control plane does not answer
	otherAuthority string      // hint if the control plane's certificate comes from an unknown authority
	start          func() Text // replaces instead if nothing listens at the address, unless it is empty
}

func (c *Command) Getenv(name string) string {
	v, _ := c.Lookup(name)
	return v
}

// Client returns a client for the control plane. It takes address and token from the flags, then
// from ANDON_SERVER and ANDON_TOKEN, then from the Andon of the data folder here, then from the
// last login. An explicit --dev comes before the environment. The token of the data folder is used
// only for the address of its control plane. A person at a terminal is asked for a token that is
// missing, so that printed commands work without one.
func (c *Command) Client() (*Client, error) {
	cl, err := c.Reach()
	if err == nil && cl.Token == "" && c.Interactive && c.Output != "json" {
		var secrets []string
		secrets, err = c.Secrets(fmt.Sprintf("Operator token for %s (or press Ctrl-C and run %q): ", cl.Base, LogIn.With().Command()))
		if err == nil {
			c.token = strings.TrimSpace(secrets[0])
			cl.Token = c.token
		}
	}
	if err == nil && cl.Token == "" {
		hint := orPackagedToken(TextOf(LogIn.With("--server", cl.Addresses())))
		err = Usagef(hint, "You are not logged in to %s. Log in, or give an operator token with --token or ANDON_TOKEN.", cl.Base)
	}
	if err != nil {
		return nil, err
	}
	c.asked = cl
	return cl, nil
}

// Reach is like Client, but does not require a token.
func (c *Command) Reach() (*Client, error) {
	base, token, from := c.server, c.token, "--server"
	if c.dev == "" {
		if base == "" {
			base, from = c.Getenv("ANDON_SERVER"), "ANDON_SERVER"
		}
		if token == "" {
			token = c.Getenv("ANDON_TOKEN")
		}
	}
	var here Here
	if base == "" || token == "" {
		var err error
		if here, err = c.Here(); err != nil {
			return nil, err
		}
		if base == "" {
			base, from = here.Control, here.File
		}
		if !sameOrigin(base, here.Control) {
			here = Here{}
		} else if token == "" {
			token = here.token
		}
	}
	var kept KeptLogin
	var err error
	if c.dev == "" {
		if base == "" {
			base, from = c.readLastLogin(), "the last login"
		}
		if kept, base, err = c.findLogin(base); err != nil && c.token == "" && c.Getenv("ANDON_TOKEN") == "" {
			return nil, err
		}
	}
	if base == "" {
		return nil, noServer(c)
	}
	known, authority, err := c.trustedRoots(base, &here, &kept)
	if err != nil {
		return nil, err
	}
	found, err := apiclient.NewWithDialer(base, token, known, c.Network.DialContext)
	if err != nil && strings.Contains(base, ",") {
		return nil, Usagef("--server https://control-1:7070,https://control-2:7070", "The list of control planes, which comes from %s, must have at most %d valid URLs, separated by commas.", from, apiclient.MaxServers)
	}
	if err != nil {
		return nil, Usagef("--server http://127.0.0.1:7070", "The address of the control plane, which comes from %s, is not a valid URL.", from)
	}
	found.From = from
	cl := &Client{Client: *found, Authority: authority, otherAuthority: "Set --ca or ANDON_CA to " + whereCA + "."}
	if authority != "" {
		cl.otherAuthority = "The CA file from --ca, ANDON_CA or your last login does not match this server's certificate. If the CA was rotated, use " + whereCA + ". Otherwise, another server is using this address."
	}
	cl.instead = Textf("Gateways keep enforcing their last policy. To add a restriction without the control plane, see: %s", Emergency.With("--help"))
	late := Textf("To stop a model without the control plane, see: %s", Emergency.With("--help"))
	if c.verb() == "ledger" { // its user is not about to stop a model
		late = Textf("Check the address, and that the control plane is running. To verify a data folder or an export offline, see: %s", VerifyLedger.With("--help"))
		cl.instead = late
	}
	cl.start = func() Text { return startDev(c, base) }
	cl.Explain = cl.explain
	if c.token == "" && c.Getenv("ANDON_TOKEN") == "" && kept.Token != "" && kept.findAddress(cl.Base) != "" {
		cl.Token, cl.loggedIn = kept.Token, true // a login takes precedence over the first operator
	}
	cl.Warn = func(text string) { c.Eprintf("%s %s\n", Caution("Warning:"), text) }
	if c.Output != "json" {
		cl.Late = sayLate(c, cl, late)
	}
	return cl, nil
}

// sayLate returns the function that says that an answer is late. late is the hint if the control plane is down.
func sayLate(c *Command, cl *Client, late Text) func(answered <-chan struct{}) {
	if c.isAccepted == nil {
		c.isAccepted = new(atomic.Bool)
	}
	isAccepted := c.isAccepted
	return func(answered <-chan struct{}) {
		text := fmt.Sprintf("Still waiting for the control plane at %s (address from %s). %s\n", cl.Current(), cl.From, late.Plain())
		if cl.Healthy() {
			if isAccepted.Load() { // The command has its response, and only a request for details is slow.
				return
			}
			text = "The control plane is running, but has not responded to this command yet.\n" // the cause is not known here
		}
		select {
		case <-answered:
		default:
			fmt.Fprint(Clean(c.Stderr), text)
		}
	}
}

// noteAcceptance records that the control plane has accepted the command's change.
func (c *Command) noteAcceptance() {
	if c.isAccepted != nil {
		c.isAccepted.Store(true)
	}
}

// noServer returns the error of a command that has found no control plane.
func noServer(c *Command) error {
	const problem = "Andon does not know which control plane to connect to."
	if isImage() {
		return Usagef(inControlContainer, problem)
	}
	if dir, err := c.DataDir(""); err == nil && hasControlData(dir) {
		hint := Textf("Start it with andon serve, or give another address with --server. Gateways keep enforcing their last policy. "+
			"To stop a model without the control plane, see: %s", Emergency.With("--help"))
		return Usagef(hint, "The control plane of the data folder %s is not running.", dir)
	}
	hint := Textf("Give its address with --server or ANDON_SERVER, or run this command in the folder that contains andon-data. "+
		"To start a local instance, run: %s", StartDev.With())
	if !takesData(c) {
		hint = orPackagedToken(hint)
	} else if packaged() {
		hint = Textf("%s. For the installed package, %s", hint, asPackaged)
	}
	return Usagef(hint, problem)
}

// OtherServer returns the address that --server, or else ANDON_SERVER, names, unless the Andon of the
// data folder here runs at it; "" if there is none. flag reports whether it is from --server.
func OtherServer(c *Command) (address string, flag bool) {
	if address = c.server; address == "" && c.dev == "" {
		address = c.Getenv("ANDON_SERVER")
	}
	if here, _ := c.Here(); address == "" || sameOrigin(address, here.Control) {
		return "", false
	}
	return address, c.server != ""
}

func sameOrigin(a, b string) bool {
	trim := func(s string) string {
		return strings.TrimRight(strings.TrimPrefix(s, "http://"), "/")
	}
	return b != "" && trim(a) == trim(b)
}

// explain adds a hint to an error. If the control plane does not answer, the hint says that the
// command may have been applied, and how to stop a model without the control plane.
func (cl *Client) explain(err error) error {
	var away *apiclient.Unreached
	p, answered := err.(*Problem)
	switch {
	case answered && p.Hint != "":
	case answered && p.Code == "unknown_caller": // It is about a caller's API key, not an operator's token.
	case answered && p.Status == http.StatusUnauthorized && cl.loggedIn:
		p.Hint = LogIn.With().Command()
	case answered && p.Status == http.StatusUnauthorized:
		p.Hint = "Check the token that you gave with --token or ANDON_TOKEN."
	case answered && p.Status == http.StatusNotFound && p.Code == "":
		p.Hint = "Check that " + cl.Base + " (from " + cl.From + ") is the address of the control plane, and not of a gateway."
	case answered && p.Status == http.StatusBadRequest && p.Code == "" && strings.Contains(p.Detail, "HTTPS server"): // as net/http answers plaintext
		p.Hint = "The control plane uses TLS. Change " + cl.Base + " (from " + cl.From + ") to https" + strings.TrimPrefix(cl.Base, "http")
	case unknownAuthority(err):
		return WithHint(err, cl.otherAuthority)
	case errors.As(err, &away):
		hint := cl.instead
		if cl.start != nil && errors.Is(err, syscall.ECONNREFUSED) {
			if start := cl.start(); !start.IsEmpty() {
				hint = start
			}
		}
		if away.Unsure {
			hint = Textf("Your change may or may not have been applied, so check the list of corrections when the control plane is back. %s", hint)
		}
		return WithHint(err, hint)
	}
	if answered && describeOtherRelease(p) != "" {
		p.Detail = words.EndSentence(p.Detail) + " " + describeOtherRelease(p)
	}
	return err
}

// describeOtherRelease says that the control plane which has rejected a request has another protocol than the CLI. It
// returns "" if both have the same, or if that cannot be the cause.
func describeOtherRelease(p *Problem) string {
	isRejection := strings.HasPrefix(p.Type, "urn:andon:problem:") && p.Status < http.StatusInternalServerError
	switch {
	case !isRejection, p.Status == http.StatusUnauthorized, p.Protocol == order.Protocol:
		return ""
	case p.Protocol < order.Protocol:
		return "The control plane runs an older release than this CLI, which may be the cause. Upgrade the control plane first."
	}
	return "The control plane runs a newer release than this CLI, which may be the cause. Upgrade the CLI."
}
