package setup

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"

	"andon/internal/gateway/upstream"
	"andon/order"
)

// ApplyBaseURLs gives each provider the address in its variable, such as OPENAI_BASE_URL. It returns a sentence for
// each variable that it has used or ignored. Add self-hosted servers first, because they can move the gateway's port.
func (f *File) ApplyBaseURLs(providers []Provider, getenv func(string) string) (notes []string) {
	gatewayPort := f.GatewayPort()
	for _, p := range providers {
		variable := p.findBaseURLVariable(getenv)
		if variable == "" {
			continue
		}
		address, err := p.parseBaseURL(getenv(variable), getenv(p.Variables[0]), gatewayPort)
		if err != nil {
			notes = append(notes, fmt.Sprintf("Ignored %s, because %v. Requests for %s go to %s.", variable, err, p.Name, p.BaseURL))
			continue
		}
		f.Upstreams[slices.Index(f.ProviderNames(), p.Name)].BaseURL = address.String()
		notes = append(notes, fmt.Sprintf("Requests for %s go to %s, because %s is set.", p.Name, address.Host, variable))
	}
	return notes
}

// sdkBaseURLVariables has the variables that a provider's own SDK reads instead of the usual one.
var sdkBaseURLVariables = map[string]string{"GEMINI_BASE_URL": "GOOGLE_GEMINI_BASE_URL"}

// findBaseURLVariable returns the name of the variable that has the provider's address, or "" if none is set.
func (p *Provider) findBaseURLVariable(getenv func(string) string) string {
	usual := variableName(p.Name) + "_BASE_URL"
	for _, name := range []string{cmp.Or(sdkBaseURLVariables[usual], usual), usual} {
		if strings.TrimSpace(getenv(name)) != "" {
			return name
		}
	}
	return ""
}

// parseBaseURL checks an address for the provider. Its errors do not quote the address, which may have credentials.
func (p *Provider) parseBaseURL(text, key string, gatewayPort int) (*url.URL, error) {
	address := parseAddress(strings.TrimSpace(text))
	// Clients append the provider's usual path to a bare host.
	address.Path = cmp.Or(strings.TrimRight(address.Path, "/"), parseAddress(p.BaseURL).Path)
	switch {
	case address.Port() == strconv.Itoa(gatewayPort) && isThisMachine(address.Hostname()):
		return nil, errors.New("it names this gateway")
	case order.HideSecrets(key) != key:
		return nil, fmt.Errorf("%s has an Andon API key instead of the provider's, so the address is a gateway's", p.Variables[0])
	case address.User != nil || strings.ContainsAny(text, "?#$"):
		return nil, errors.New("it has credentials, a query, a fragment or a variable")
	case upstream.Check(address.String(), p.Wire) != nil:
		return nil, errors.New("it is not the http:// or https:// base URL of that API")
	}
	return address, nil
}

// isThisMachine reports whether a host is a name or an address of this machine. It does not ask DNS.
func isThisMachine(host string) bool {
	ip := net.ParseIP(host)
	if ip == nil {
		name := strings.TrimSuffix(host, ".")
		own, _ := os.Hostname() // Without it, only localhost counts.
		return strings.EqualFold(name, "localhost") || strings.EqualFold(name, own)
	}
	interfaces, _ := net.InterfaceAddrs() // Without them, only loopback counts.
	return ip.IsLoopback() || ip.IsUnspecified() || slices.ContainsFunc(interfaces, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.Equal(ip)
	})
}
