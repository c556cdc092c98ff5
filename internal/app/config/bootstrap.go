package config

import (
	"net/url"
	"regexp"
)

var operatorToken = regexp.MustCompile(`^op_[\w-]{32,128}$`)

func (k *checker) initialToken() {
	if token := k.c.Control.InitialToken; token != "" && !operatorToken.MatchString(token) {
		k.fail("control.initial_token", "the token must be op_ followed by 32 to 128 random letters and digits. To generate those, run: openssl rand -hex 24")
	}
}

// joinSecret checks the settings with which ephemeral gateways join.
func (k *checker) joinSecret() {
	secret, g := k.c.Control.JoinSecret, &k.c.Gateway
	if (secret != "" || g.Ephemeral()) && (len(secret) < 32 || len(secret) > 1024) {
		k.fail("control.join_secret", "the join secret must have 32 to 1,024 characters. To generate one, run: openssl rand -hex 24")
	}
	if !g.Ephemeral() {
		return
	}
	if u, err := url.Parse(g.JoinURL); err != nil || u.Hostname() == "" || g.JoinURL != "https://"+u.Host {
		k.fail("gateway.join_url", "the URL must have the form https://host:port, without a path, query or credentials")
	}
	if g.Join != "" {
		k.fail("gateway.join", "a gateway cannot use both a join token and the join secret. Remove either gateway.join or gateway.join_url")
	}
}
