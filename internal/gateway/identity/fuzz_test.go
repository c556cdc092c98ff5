package identity_test

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/gateway/identity"
	"andon/internal/gateway/settings"
	"andon/internal/wire/wires"
	"andon/order"
)

// FuzzIdentityHeaders reads one header from each line. It checks that a caller never has a reserved organization or two
// verified identities, and that a scope can match every name that the headers give for the end user.
func FuzzIdentityHeaders(f *testing.F) {
	f.Add("Andon-Org:acme\nAndon-User:u-1\nAndon-Attributes:plan=free, region=eu")
	f.Add("Andon-Org:acme\nandon-org:globex")
	f.Add("Andon-Org:" + order.DrillOrg)
	f.Add(wires.UserEmailHeader + ":A@acme.example\n" + wires.UserIDHeader + ":u-1\n" + wires.DisplayNameHeader + ":%C3%89%zz\nX-User:u-2\nX-User:u-3")
	configured := settings.Identity{Mode: "header"}
	configured.Headers.ClaimedUsers = []string{"x-user"}
	h := identity.NewHeaders(configured)
	f.Fuzz(func(t *testing.T, lines string) {
		header := http.Header{}
		for line := range strings.SplitSeq(lines, "\n") {
			name, value, _ := strings.Cut(line, ":")
			header.Add(name, value)
		}
		c, problem := h.ReadCaller(header)
		if problem != nil || h.CheckUserNames(header) != nil {
			return
		}
		if order.ReservedOrg(c.Org) || c.Org != strings.Join(header["Andon-Org"], ",") || c.User != strings.Join(header["Andon-User"], ",") {
			t.Fatalf("%v is the caller %+v", header, c)
		}
		var q correction.Request
		h.AddUsers(&q, header)
		h.AddAliases(&q, header)
		for _, name := range slices.Concat(header["X-User"], header[wires.UserEmailHeader], header[wires.UserIDHeader]) {
			if name != "" && !slices.Contains(q.Users, name) && !slices.Contains(q.Folded, name) {
				t.Fatalf("a block of %q would miss the users %q and %q", name, q.Users, q.Folded)
			}
		}
	})
}

// Nothing that a caller puts into X-Forwarded-For replaces the address that the proxy has appended.
func FuzzForwardedFor(f *testing.F) {
	f.Add("10.0.0.2, [2001:db8::7]:443,nonsense")
	f.Add("::ffff:192.0.2.1, fe80::1%eth0")
	proxies := identity.Proxies{netip.MustParsePrefix("10.0.0.0/8")}
	findCaller := func(peer string, lines ...string) netip.Addr {
		return proxies.FindCallerAddress(&http.Request{RemoteAddr: peer + ":1000", Header: http.Header{"X-Forwarded-For": lines}})
	}
	f.Fuzz(func(t *testing.T, claimed string) {
		const caller, proxy = "203.0.113.7", "10.0.0.1"
		for _, got := range []netip.Addr{findCaller(caller, claimed), findCaller(proxy, claimed+", "+caller), findCaller(proxy, claimed, caller, proxy)} {
			if got.String() != caller {
				t.Fatalf("the caller became %v", got)
			}
		}
		if got := findCaller(proxy, claimed); !got.IsValid() || got.Is4In6() || got.Zone() != "" {
			t.Fatalf("no list of addresses would match %v", got)
		}
	})
}
