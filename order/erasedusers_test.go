package order

import (
	"testing"
	"time"
)

func TestErasedUsers_TellNamesakesApart(t *testing.T) {
	t.Parallel()
	const ann, bob = "~00000000000000a1", "~00000000000000b2"
	at := time.Unix(100, 0)
	erased := IndexErasedUsers([]ErasedUser{{User: ann, Org: "acme", At: at}, {User: bob, At: at}, {User: "no pseudonym", At: at}})
	for name, c := range map[string]struct {
		orgs []string
		user string
		at   time.Time
		want bool
	}{
		"the user":                   {[]string{"acme"}, ann, at, true},
		"a later request":            {[]string{"acme"}, ann, at.Add(1), false},
		"a namesake":                 {[]string{"globex"}, ann, at, false},
		"a caller without one":       {[]string{""}, ann, at, false},
		"data of both":               {[]string{"globex", "acme"}, ann, at, true},
		"data that may be anybody's": {nil, ann, at, true},
		"an erasure everywhere":      {[]string{"globex"}, bob, at, true},
		"no user":                    {[]string{"acme"}, "", time.Time{}, false},
	} {
		if got := erased.CoversInAny(c.orgs, c.user, c.at); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
