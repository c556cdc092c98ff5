package field

import (
	"errors"
	"net/netip"
	"strings"

	"andon/internal/lib/words"
)

// ParsePrefix parses an address or a prefix into the form in which prefixes are compared:
// masked, without zone, and IPv4 if it is IPv4-mapped.
func ParsePrefix(s string) (p netip.Prefix, err error) {
	if strings.Contains(s, "/") {
		p, err = netip.ParsePrefix(s)
	} else {
		var a netip.Addr
		if a, err = netip.ParseAddr(s); a.Zone() != "" {
			return p, errors.New(words.QuoteInput(s) + " has an IPv6 zone, which is not supported; remove the % sign and what follows it")
		}
		p = netip.PrefixFrom(a, a.BitLen())
	}
	if err != nil {
		return p, errors.New(words.QuoteInput(s) + " is not an IP address or a CIDR range, such as 192.0.2.7, 192.0.2.0/24 or 2001:db8::/32")
	}
	if p.Addr().Is4In6() {
		if p.Bits() < 96 {
			return p, errors.New(words.QuoteInput(s) + " mixes IPv4-mapped and other IPv6 addresses; use separate IPv4 and IPv6 ranges")
		}
		p = netip.PrefixFrom(p.Addr().Unmap(), p.Bits()-96)
	}
	return p.Masked(), nil
}
