package config

import (
	"fmt"
	"net/url"
	"regexp"
	"strings"

	"andon/internal/lib/netproxy"
)

const minStoreKey = 32

// UsesPostgres reports whether the store is a PostgreSQL database.
func (c *Control) UsesPostgres() bool {
	return strings.HasPrefix(c.Store, "postgres://") || strings.HasPrefix(c.Store, "postgresql://")
}

func (k *checker) checkStore() {
	c := &k.c.Control
	switch {
	case c.Store == "sqlite":
	case !c.UsesPostgres():
		k.fail("control.store", fmt.Sprintf("%q is not a supported database", Redact("control.store", c.Store)), "sqlite", "postgres://USER@HOST/DATABASE")
	case k.alone != "gateway" && len(c.StoreKey) < minStoreKey:
		k.fail("control.store_key", fmt.Sprintf("PostgreSQL needs a store key of at least %d characters, which must be the same on every control plane. To generate one: openssl rand -hex 32", minStoreKey))
	}
	if c.Advertise == "" {
		return
	}
	switch u, err := url.Parse(c.Advertise); {
	case err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Hostname() == "" || len(u.Host) > 255 || strings.TrimRight(c.Advertise, "/") != u.Scheme+"://"+u.Host:
		k.fail("control.advertise", "the URL must have the form https://host:port or http://host:port, without a path, query or credentials")
	case u.Hostname() == "0.0.0.0" || u.Hostname() == "::":
		k.fail("control.advertise", "other control planes cannot connect to "+u.Hostname()+". Use this machine's own name or address")
	case u.Scheme == "http" && c.TLS.On():
		k.fail("control.advertise", "the URL must begin with https://, because control.tls is on")
	}
}

// warnOfCluster warns of settings that work with one control plane, but not with a second.
func (k *checker) warnOfCluster() {
	c := &k.c.Control
	if !c.UsesPostgres() {
		if c.Advertise != "" {
			k.fail("control.advertise", "this setting has no effect, because only control planes that share a PostgreSQL database connect to each other")
		}
		return
	}
	if u, err := url.Parse(c.Store); err == nil && u.Hostname() != "" && !netproxy.IsLoopback(u.Hostname()) && c.Advertise == "" && !open(c.Listen) {
		k.fail("control.listen", "a standby on another machine cannot reach this loopback address. Listen on another address, or set control.advertise")
	}
}

var (
	passwordOption = regexp.MustCompile(`(?is)(password\s*=).*`)
	urlCredentials = regexp.MustCompile(`(?s)://.*@`)
)

// redactStore hides the password of a database, also if its URL is malformed.
func redactStore(value string) string {
	return urlCredentials.ReplaceAllString(passwordOption.ReplaceAllString(value, "${1}"+hidden), "://"+hidden+"@")
}
