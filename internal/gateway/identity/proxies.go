package identity

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// Proxies has the networks of the proxies that are trusted to state a caller's identity and address.
type Proxies []netip.Prefix

// HaveSent reports whether a request's connection comes from one of the proxies.
func (p Proxies) HaveSent(r *http.Request) bool { return p.contain(RemoteAddress(r)) }

func (p Proxies) contain(ip netip.Addr) bool {
	for _, network := range p {
		if network.Contains(ip) {
			return true
		}
	}
	return false
}

// FindCallerAddress returns the nearest address on a request's way that is not a trusted proxy's.
func (p Proxies) FindCallerAddress(r *http.Request) netip.Addr {
	ip := RemoteAddress(r)
	if !p.contain(ip) {
		return ip
	}
	hops := strings.Split(strings.Join(r.Header["X-Forwarded-For"], ","), ",")
	for _, hop := range slices.Backward(hops) {
		earlier, ok := parseHop(strings.TrimSpace(hop))
		if !ok {
			return ip
		}
		ip = earlier.Unmap().WithZone("")
		if !p.contain(ip) {
			return ip
		}
	}
	return ip
}

func parseHop(hop string) (ip netip.Addr, ok bool) {
	if ip, err := netip.ParseAddr(strings.Trim(hop, "[]")); err == nil {
		return ip, true
	}
	withPort, err := netip.ParseAddrPort(hop)
	return withPort.Addr(), err == nil
}

// RemoteAddress returns the address from which a request's connection comes, or the zero value.
func RemoteAddress(r *http.Request) netip.Addr {
	remote, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return netip.Addr{}
	}
	return remote.Addr().Unmap().WithZone("")
}
