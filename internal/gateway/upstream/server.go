package upstream

import (
	"net/netip"
	"net/url"
	"regexp"
	"strings"
)

// apiSuffix matches the end of a base URL's path that selects one of a server's APIs, and not a server.
var apiSuffix = regexp.MustCompile(`(?:/openai|/anthropic|` + version + `)+$`)

// Server returns a text that is equal for base URLs which differ only in their spelling, or in the API that they
// select. It does not resolve host names.
func Server(baseURL string) string {
	u, err := url.Parse(baseURL)
	if err != nil || u.Host == "" {
		return baseURL
	}
	host, port := strings.TrimSuffix(strings.ToLower(u.Hostname()), "."), strings.TrimLeft(u.Port(), "0")
	if address, err := netip.ParseAddr(host); err == nil {
		host = address.Unmap().String()
	}
	switch host {
	case "127.0.0.1", "::1", "0.0.0.0", "::":
		host = "localhost"
	}
	if at := azure.FindStringIndex(host); at != nil { // One resource has several host names.
		host = host[:at[0]] + ".azure"
	}
	if u.Scheme == "http" && port == "80" || u.Scheme == "https" && port == "443" {
		port = ""
	}
	return host + ":" + port + apiSuffix.ReplaceAllString(trimmed(u), "")
}
