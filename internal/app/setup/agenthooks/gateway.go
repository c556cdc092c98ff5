package agenthooks

import (
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strconv"
	"strings"

	"andon/internal/lib/netproxy"
	"andon/internal/wire/hook"
)

const (
	maxURLBytes  = 500
	maxPathBytes = 500
)

// plainURL matches a URL that means the same to a shell, curl, JSON, TOML and the agents, which expand variables.
var plainURL = regexp.MustCompile(`^https?://([\w.-]+|\[[[:xdigit:]:.]+\])(:\d+)?(/[\w.~%/-]*)?$`)

// plainPath matches an absolute path that means the same to all of them, if it is in double quotes.
var plainPath = regexp.MustCompile(`^/[\w. /@+-]*[\w.@+-]$`)

// Gateway says how agents reach a gateway. Its values are safe to put into settings.
type Gateway struct {
	url          string
	caFile       string // empty if the system's CAs have signed the gateway's certificate
	loopbackHost string // the URL's host, if that is the agent's own machine

	// IsUnencrypted means that checks would cross a network as plain HTTP.
	IsUnencrypted bool
}

// ParseGateway checks the URL at which agents reach a gateway. Its errors never repeat the URL, which may hold a
// password.
func ParseGateway(text string) (Gateway, error) {
	if len(text) > maxURLBytes {
		return Gateway{}, fmt.Errorf("it is longer than %d bytes", maxURLBytes)
	}
	text = strings.TrimRight(text, "/")
	u, err := url.Parse(text)
	switch {
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "":
		return Gateway{}, errors.New("it must be a URL that starts with http:// or https:// and has a host")
	case u.User != nil || strings.ContainsAny(text, "?#"):
		return Gateway{}, errors.New("it must not have a user name, password, query or fragment")
	case !hasValidPort(u):
		return Gateway{}, errors.New("its port must be between 1 and 65535")
	case u.Path == "/v1" || strings.Contains(u.Path+"/", hook.PathPrefix):
		return Gateway{}, errors.New("it must be the gateway's address, without /v1 or a hook's route")
	}
	text = u.Scheme + text[len(u.Scheme):] // in lower case
	if !plainURL.MatchString(text) {
		return Gateway{}, errors.New("its host and path may have only ASCII letters, digits and the characters - . _ ~ % /")
	}
	if netproxy.IsLoopback(strings.ToLower(u.Hostname())) {
		return Gateway{url: text, loopbackHost: u.Hostname()}, nil
	}
	return Gateway{url: text, IsUnencrypted: u.Scheme == "http"}, nil
}

// WithCA returns the gateway for agents that trust only the CA certificates in a file. The path is one on the agents'
// machines, so the file need not exist here.
func (g Gateway) WithCA(path string) (Gateway, error) {
	switch {
	case !strings.HasPrefix(g.url, "https://"):
		return Gateway{}, errors.New("it needs a URL that starts with https://")
	case len(path) > maxPathBytes:
		return Gateway{}, fmt.Errorf("it is longer than %d bytes", maxPathBytes)
	case !strings.HasPrefix(path, "/"):
		return Gateway{}, errors.New("it must be the file's absolute path on the agents' machines, because hooks run in any folder")
	case !plainPath.MatchString(path):
		return Gateway{}, errors.New("it must name a file, and may have only ASCII letters, digits, spaces and the characters - . _ @ + /")
	}
	g.caFile = path
	return g, nil
}

func hasValidPort(u *url.URL) bool {
	if u.Port() == "" {
		return !strings.HasSuffix(u.Host, ":")
	}
	port, err := strconv.ParseUint(u.Port(), 10, 16)
	return err == nil && port > 0
}
