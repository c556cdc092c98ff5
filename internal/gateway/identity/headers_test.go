package identity_test

import (
	"net/http"
	"slices"
	"strconv"
	"testing"

	"andon/correction"
	"andon/internal/gateway/identity"
	"andon/internal/gateway/settings"
	"andon/internal/wire/wires"
)

func TestHeaders_ReadUseCasesWithAnySeparator(t *testing.T) {
	t.Parallel()
	h := identity.NewHeaders(settings.Identity{})
	for _, list := range []string{"a, b", "a;b", "a，b", "a；b", "a、b", " a,,b "} {
		if got := h.ReadUseCases(http.Header{"Andon-Use-Case": {list}}); !slices.Equal(got, []string{"a", "b"}) {
			t.Errorf("%q: got %q", list, got)
		}
	}
}

func TestHeaders_OnlyConfiguredNamesArePrivate(t *testing.T) {
	t.Parallel()
	names := settings.IdentityHeaders{Org: "x-tenant", Key: settings.HeaderOff, Sessions: []string{""}}
	h := identity.NewHeaders(settings.Identity{Mode: "header", Headers: names})
	for name, want := range map[string]bool{"X-Tenant": true, "Off": false, "": false, "Andon-User": false} {
		if got := h.IsPrivate(name); got != want {
			t.Errorf("%q: got %t", name, got)
		}
	}
}

func TestHeaders_UserHeaderIsAClaimWithoutATrustedProxy(t *testing.T) {
	t.Parallel()
	header := http.Header{"X-User": {"u-1"}, "Andon-User": {"u-2"}}
	for _, tc := range []struct {
		mode, userHeader string
		want             []string
	}{
		{"keys", "x-user", []string{"u-1"}},
		{"keys", "", nil},
		{"header", "x-user", nil},
	} {
		h := identity.NewHeaders(settings.Identity{Mode: tc.mode, Headers: settings.IdentityHeaders{User: tc.userHeader}})
		var request correction.Request
		h.AddUsers(&request, header)
		if !slices.Equal(request.Users, tc.want) {
			t.Errorf("%+v: got the users %q", tc, request.Users)
		}
	}
}

func TestHeaders_CheckUserNamesCountsDifferentNames(t *testing.T) {
	t.Parallel()
	h := identity.NewHeaders(settings.Identity{})
	header := http.Header{}
	for i := range identity.MaxUserNames {
		header.Add(wires.UserIDHeader, "u-"+strconv.Itoa(i))
	}
	header.Add(wires.UserEmailHeader, "")
	header.Add(wires.UserEmailHeader, "u-0")
	if p := h.CheckUserNames(header); p != nil {
		t.Errorf("%d names are refused: %+v", identity.MaxUserNames, p)
	}
	header.Add(wires.UserEmailHeader, "one-more")
	if p := h.CheckUserNames(header); p == nil || p.Code != "ambiguous_identity" {
		t.Errorf("with one more name: got %+v", p)
	}
}

func TestHeaders_AddAliasesDecodesOnlyTheDisplayName(t *testing.T) {
	t.Parallel()
	h := identity.NewHeaders(settings.Identity{})
	request := correction.Request{}
	h.AddAliases(&request, http.Header{wires.UserIDHeader: {"u%201"}, wires.DisplayNameHeader: {"on%20call", "100%"}})
	if !slices.Equal(request.Users, []string{"u%201"}) || !slices.Equal(request.Folded, []string{"on call", "100%"}) {
		t.Errorf("got the users %q and the aliases %q", request.Users, request.Folded)
	}
}
