package config

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"andon/internal/control/core"
	"andon/internal/domain/execution/delivery/channel"
	"andon/internal/gateway/settings"
	"andon/internal/lib/netproxy"
)

// Notices configures the messages to the contacts of the plan.
type Notices struct {
	// The address at which recipients reach the path `/ack/` of the control plane, such as that of a
	// proxy that passes on nothing else. Left out, it is `control.url`.
	URL string `yaml:"url"`
	// The mail server that relays notices.
	SMTP SMTP `yaml:"smtp"`
	// The secrets that channels of the plan name.
	Secrets []NamedSecret `yaml:"secrets"`
	// If true, no notice is sent. Set it on a copy for tests.
	Paused bool `yaml:"paused"`
}

// SMTP is a mail server.
type SMTP struct {
	// Its address, `host:port`. Left out, no mail is sent; `make run` has a simulated server.
	Server string `yaml:"server"`
	// The sender, such as `Andon <andon@example.com>`.
	From string `yaml:"from"`
	// The address to which undeliverable mail is returned. Left out, it is the sender's.
	Bounces string `yaml:"bounces"`
	// `starttls`, `implicit` or `none`. Left out, it is `starttls`, and `none` on a loopback address.
	TLS string `yaml:"tls"`
	// The user name, if the server asks for one.
	Username string `yaml:"username"`
	// The password.
	Password string `yaml:"password"`
	// Signs in with OAuth 2.0 instead of a password. `username` is then the mailbox; left out, it is the sender's address.
	OAuth SMTPOAuth `yaml:"oauth"`
}

// SMTPOAuth says how Andon gets access tokens for the mail server.
type SMTPOAuth struct {
	// The token endpoint, such as `https://login.microsoftonline.com/TENANT/oauth2/v2.0/token` or
	// `https://oauth2.googleapis.com/token`.
	TokenURL string `yaml:"token_url"`
	// The ID of the application that you have registered for Andon.
	ClientID string `yaml:"client_id"`
	// The application's secret.
	ClientSecret string `yaml:"client_secret"`
	// A refresh token of the mailbox's user, as Gmail requires. Left out, Andon uses the client credentials grant.
	RefreshToken string `yaml:"refresh_token"`
	// The scopes for the client credentials grant, separated by spaces. Left out, it is
	// `https://outlook.office365.com/.default` for a server of Exchange Online.
	Scope string `yaml:"scope"`
}

// NamedSecret is a secret that the plan refers to by its name.
type NamedSecret struct {
	// The name in a channel's `secret`.
	Name string `yaml:"name"`
	// A webhook's signing secret (`whsec_…`), the URL of a chat's incoming webhook, or PagerDuty's routing key.
	Value string `yaml:"value"`
}

// Notices returns the settings of notices in the form that the control plane uses.
func (c *Config) Notices() core.Notices {
	n := &c.Control.Notices
	out := core.Notices{Dir: c.Layout().join("notices"), URL: strings.TrimRight(n.URL, "/"), Private: settings.Networks(c.Control.PrivateNetworks), Secrets: map[string]string{}, Paused: n.Paused}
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
		k.fail("control.notices.url", "must be https://host, with or without a path")
	}
	for i, s := range n.Secrets {
		switch at := fmt.Sprintf("control.notices.secrets[%d]", i); {
		case s.Name == "" || s.Value == "":
			k.fail(at, "needs a name and a value")
		case slices.ContainsFunc(n.Secrets[:i], func(o NamedSecret) bool { return o.Name == s.Name }):
			k.fail(at+".name", "is the name of another secret")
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
