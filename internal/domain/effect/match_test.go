package effect

import (
	"testing"

	"andon/correction"
)

func TestMatcher_Applies(t *testing.T) {
	t.Parallel()
	request := correction.Request{Model: "big", Org: "acme", Key: "k-1", Users: []string{"u-1"}, ClaimedUsers: 1}
	for _, tc := range []struct {
		name, body string
		want       Extent
	}{
		{"in scope", limitOn + onAcme, All},
		{"out of scope", limitOn + onGlobex, None},
		{"on the allowlist", allow + onAcme, None},
		{"the org has acknowledged", acknowledgeOn + onAll + `,"acknowledged":["acme"]`, None},
		{"the key has acknowledged", acknowledgeOn + onAll + `,"acknowledged":["key:k-1"]`, None},
		{"an unknown value", block + `{"tiers":["free"],"unknown":"include"}`, Some},
		{"a linked account", linkedOn + onGlobex + `,"links":["org=acme"]`, Some},
		{"a claimed exception", block + onAll + except + `{"users":["u-1"]}`, Some},
		{"access is restored", block + onAll + restored, None},
	} {
		matcher, err := NewMatcher(parsed(t, "c-1", tc.body), nil)
		if err != nil {
			t.Fatalf("%s: %v", tc.name, err)
		}
		checkEqual(t, tc.name, matcher.Applies(&request), tc.want)
	}
}

func TestExempts(t *testing.T) {
	t.Parallel()
	for exception, want := range map[string]bool{
		onAcme:                     true,
		onGlobex:                   false,
		`{"when":"org == 'acme'"}`: false,
		`{"orgs":["acme"],"or":[{"lists":["A"]}]}`: true,
		`{"ips":["invalid"]}`:                      false,
	} {
		checkEqual(t, exception, Exempts(parseScope(t, exception), &correction.Request{Org: "acme"}), want)
	}
}
