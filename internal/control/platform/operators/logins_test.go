package operators

import (
	"crypto/tls"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"testing"
	"time"

	"andon/internal/domain/controlconfig"
)

var testProxies = []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}

func TestLogins_Source(t *testing.T) {
	t.Parallel()
	logins := &Logins{Proxies: testProxies}
	for _, tc := range []struct{ name, remote, forwarded, want string }{
		{"direct", "192.0.2.1:1", "192.0.2.2", "192.0.2.1"},
		{"IPv6", "[2001:db8:1:2:3::4]:1", "", "2001:db8:1:2::/64"},
		{"no address", "pipe", "", "unknown"},
		{"two proxies", "10.0.0.1:1", "192.0.2.3, 192.0.2.2, 10.0.0.2", "192.0.2.2"},
		{"only proxies", "10.0.0.1:1", "10.0.0.2", "10.0.0.2"},
		{"unreadable hop", "10.0.0.1:1", "192.0.2.2, hidden", "10.0.0.1"},
	} {
		r := &http.Request{RemoteAddr: tc.remote, Header: http.Header{"X-Forwarded-For": {tc.forwarded}}}
		if got := logins.Source(r); got != tc.want {
			t.Errorf("%s: got %s, want %s", tc.name, got, tc.want)
		}
	}
}

func TestLogins_CookiesAreBoundToTheHostOverTLS(t *testing.T) {
	t.Parallel()
	logins := &Logins{Proxies: testProxies}
	for _, tc := range []struct {
		name, remote, protocol string
		tls                    *tls.ConnectionState
		want                   string
	}{
		{"TLS", "192.0.2.1:1", "", &tls.ConnectionState{}, "__Host-" + SessionCookie},
		{"TLS at a proxy", "10.0.0.1:1", "https", nil, "__Host-" + SessionCookie},
		{"plaintext at a proxy", "10.0.0.1:1", "http", nil, SessionCookie},
		{"header of an unknown sender", "192.0.2.1:1", "https", nil, SessionCookie},
	} {
		r := &http.Request{RemoteAddr: tc.remote, TLS: tc.tls, Header: http.Header{"X-Forwarded-Proto": {tc.protocol}}}
		if got := logins.cookie(r, SessionCookie); got != tc.want {
			t.Errorf("%s: got %s, want %s", tc.name, got, tc.want)
		}
	}
}

func TestLogins_OpenOnlyWhatWasSealedForThePurpose(t *testing.T) {
	t.Parallel()
	logins := newFixture(t).Logins
	const longest = 8<<10/4*3 - 30 // The quotes, the nonce and the tag take 30 bytes.
	for _, tc := range []struct {
		name, sealed string
		want         bool
	}{
		{"longest text", logins.Seal("one", strings.Repeat("x", longest)), true},
		{"text too long", logins.Seal("one", strings.Repeat("x", longest+1)), false},
		{"another purpose", logins.Seal("two", "x"), false},
		{"another type", logins.Seal("one", 1), false},
		{"trailing text", logins.Seal("one", "xyz") + "!", false},
	} {
		if got := logins.open("one", tc.sealed, new(string)); got != tc.want {
			t.Errorf("%s: got %t", tc.name, got)
		}
	}
}

func TestLogins_OnceRemembersValuesUntilTheyExpire(t *testing.T) {
	t.Parallel()
	logins := &Logins{used: map[string]time.Time{}}
	now := time.Now()
	until := now.Add(time.Minute)
	if !logins.once("a", until, now) || logins.once("a", until, until.Add(-1)) {
		t.Error("a value must work exactly once")
	}
	logins.once("b", until.Add(time.Minute), until)
	if len(logins.used) != 1 {
		t.Errorf("it remembers %v", logins.used)
	}
}

func TestLogins_MemoryIsBounded(t *testing.T) {
	t.Parallel()
	logins := &Logins{used: make(map[string]time.Time, throttleRoom), known: map[string]bool{}}
	now := time.Now()
	until := now.Add(time.Minute)
	for i := range throttleRoom + 1 {
		logins.used[strconv.Itoa(i)] = until
	}
	logins.once("new", until, now)
	if len(logins.used) != throttleRoom+1 {
		t.Errorf("it remembers %d used values, want %d", len(logins.used), throttleRoom+1)
	}
	for i := range knownRoom + 1 {
		logins.remember("op-1", strconv.Itoa(i))
	}
	if len(logins.known) != knownRoom {
		t.Errorf("it remembers %d addresses, want %d", len(logins.known), knownRoom)
	}
}

func TestLogins_PollsAreLimitedByAddressAndInTotal(t *testing.T) {
	t.Parallel()
	logins := &Logins{Polls: map[string]int{}}
	var release func()
	for source := range maxPolls / MaxPollsBySource {
		for range MaxPollsBySource {
			release = logins.poll(strconv.Itoa(source))
			if release == nil {
				t.Fatalf("address %d got too few places", source)
			}
		}
		if logins.poll(strconv.Itoa(source)) != nil {
			t.Fatalf("address %d got too many places", source)
		}
	}
	if logins.poll("another") != nil {
		t.Error("there are too many places in total")
	}
	release()
	if logins.poll("another") == nil {
		t.Error("a released place is not available")
	}
}

func TestOpenLogins_RefusesInvalidSingleSignOnSettings(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.Cfg.OIDC = &controlconfig.OIDC{}
	if err := f.OpenLogins(nil); err == nil || !strings.Contains(err.Error(), "single sign-on setting") {
		t.Errorf("got %v", err)
	}
}
