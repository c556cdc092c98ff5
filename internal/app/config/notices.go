package config

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"andon/internal/domain/controlconfig"
	"andon/internal/domain/execution/delivery/channel"
	"andon/internal/gateway/settings"
	"andon/internal/lib/netproxy"
)

// Notices configures the messages to the contacts of the plan.
type Notices struct {
	// The base URL of the links with which recipients acknowledge a notice. Set it if you expose only the control
	// plane's `/ack/` path through a proxy. The default is `control.url`.
	URL string `yaml:"url"`
	// The mail server through which Andon sends notices by email.
	SMTP SMTP `yaml:"smtp"`
	// Named secrets for the contact channels in your plan, so that the plan itself contains no secrets.
	Secrets []NamedSecret `yaml:"secrets"`
	// Set this to `true` to send no notices, for example on a test copy of your installation.
	Paused bool `yaml:"paused"`
}

// SMTP is a mail server.
type SMTP struct {
	// The mail server's address, as `host:port`. By default no email is sent, except that `andon dev` uses a
	// simulated server.
	Server string `yaml:"server"`
	// The sender of each email, such as `Andon <andon@example.com>`.
	From string `yaml:"from"`
	// The address to which undeliverable email is returned. The default is the `from` address.
	Bounces string `yaml:"bounces"`
	// How to encrypt the connection: `starttls`, `implicit` or `none`. The default is `starttls`, or `none` for a
	// loopback address.
	TLS string `yaml:"tls"`
	// The username, if the mail server requires authentication.
	Username string `yaml:"username"`
	// The password for `username`. Write `${NAME}` to read it from an environment variable.
	Password string `yaml:"password"`
	// Settings for authenticating with OAuth 2.0 instead of a password. `username` then names the mailbox, and
	// defaults to the `from` address.
	OAuth SMTPOAuth `yaml:"oauth"`
}

// SMTPOAuth says how Andon gets access tokens for the mail server.
type SMTPOAuth struct {
	// The token endpoint, such as `https://login.microsoftonline.com/TENANT/oauth2/v2.0/token` or
	// `https://oauth2.googleapis.com/token`.
	TokenURL string `yaml:"token_url"`
	// The ID of the application that you have registered for Andon.
	ClientID string `yaml:"client_id"`
	// The client secret of the application in `client_id`.
	ClientSecret string `yaml:"client_secret"`
	// A refresh token for the mailbox's user, which Gmail requires. By default, Andon uses the client credentials
	// grant.
	RefreshToken string `yaml:"refresh_token"`
	// The scopes for the client credentials grant, separated by spaces. For Exchange Online, the default is
	// `https://outlook.office365.com/.default`.
	Scope string `yaml:"scope"`
}

// NamedSecret is a secret that the plan refers to by its name.
type NamedSecret struct {
	// The name by which a channel's `secret` field in the plan refers to this secret. It must be unique.
	Name string `yaml:"name"`
	// The secret itself: a webhook's signing secret (`whsec_…`), a chat service's incoming webhook URL, or a
	// PagerDuty routing key.
	Value string `yaml:"value"`
}

// Notices returns the settings of notices in the form that the control plane uses.
func (c *Config) Notices() controlconfig.Notices {
	n := &c.Control.Notices
	out := controlconfig.Notices{Enabled: true, URL: strings.TrimRight(n.URL, "/"), Private: settings.Networks(c.Control.PrivateNetworks), Secrets: map[string]string{}, Paused: n.Paused}
	for _, s := range n.Secrets {
		out.Secrets[s.Name] = s.Value
	}
	if s := n.SMTP; s != (SMTP{}) {
		out.Mail = &channel.SMTP{Server: s.Server, From: s.From, Bounces: s.Bounces, TLS: s.TLS, Username: s.Username, Password: s.Password,
			OAuth: channel.OAuth(s.OAuth)}
	}
	return out
}

func (n *Notices) trim() {
	for _, secret := range []*string{&n.SMTP.Password, &n.SMTP.OAuth.ClientSecret, &n.SMTP.OAuth.RefreshToken} {
		*secret = strings.TrimSpace(*secret)
	}
	for i := range n.Secrets {
		n.Secrets[i].Value = strings.TrimSpace(n.Secrets[i].Value)
	}
}

// noticeSecret reports whether the value at a path is a secret of control.notices.
func noticeSecret(path string) bool {
	return smtpSecret(path) || strings.HasPrefix(path, "control.notices.secrets[") && strings.HasSuffix(path, ".value")
}

func smtpSecret(path string) bool {
	name, ok := strings.CutPrefix(path, "control.notices.smtp.")
	return ok && (name == "password" || name == "oauth.client_secret" || name == "oauth.refresh_token")
}

// notices checks control.notices and control.private_networks.
func (k *checker) notices() {
	n := &k.c.Control.Notices
	for i, text := range k.c.Control.PrivateNetworks {
		if _, err := settings.ParseNetwork(text); err != nil {
			k.fail(fmt.Sprintf("control.private_networks[%d]", i), err.Error())
		}
	}
	if u, err := url.Parse(n.URL); n.URL != "" && (err != nil || u.RawQuery != "" || !netproxy.IsSecure(u)) {
		k.fail("control.notices.url", "the URL must begin with https:// and must not have a query")
	}
	for i, s := range n.Secrets {
		switch at := fmt.Sprintf("control.notices.secrets[%d]", i); {
		case s.Name == "" || s.Value == "":
			k.fail(at, "each secret needs a name and a value")
		case slices.ContainsFunc(n.Secrets[:i], func(o NamedSecret) bool { return o.Name == s.Name }):
			k.fail(at+".name", "another secret already has this name. Give each secret a unique name")
		}
	}
	if mail := k.c.Notices().Mail; mail != nil {
		var wrong *channel.SettingError
		if _, err := channel.NewMailer(*mail); errors.As(err, &wrong) {
			k.fail("control.notices.smtp."+wrong.Setting, wrong.Detail)
		} else if err != nil {
			k.fail("control.notices.smtp", err.Error())
		}
	}
}
