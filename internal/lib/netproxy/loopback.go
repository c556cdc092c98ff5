package netproxy

import (
	"net"
	"net/url"
)

// IsLoopback reports whether a host is localhost or a loopback address. It does not resolve names.
func IsLoopback(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }

// IsSecure reports whether secrets can be sent to a URL: it has https, or http and a host on this machine.
func IsSecure(u *url.URL) bool {
	return u.Host != "" && (u.Scheme == "https" || u.Scheme == "http" && IsLoopback(u.Hostname()))
}
