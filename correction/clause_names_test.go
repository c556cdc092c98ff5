package correction

import (
	"net/netip"
	"testing"
)

// userSet is a named list of users.
type userSet map[string]bool

func (*userSet) Dimension() string      { return "users" }
func (s *userSet) Has(user string) bool { return (*s)[user] }
func (*userSet) HasPairs() bool         { return false }

func (*userSet) HasAddr(netip.Addr) bool { return false }

// admitsClaimed reports whether a correction serves a request whose body names some users. The pseudonym of c is
// somePseudonym.
func admitsClaimed(t *testing.T, c *Correction, lists Lists, users ...string) bool {
	t.Helper()
	policy, err := CompileWith([]Correction{*c}, lists)
	if err != nil {
		t.Fatal(err)
	}
	pseudonymOf := func(name string) string {
		if name == "c" {
			return somePseudonym
		}
		return "~ffffffffffffffff"
	}
	var v Verdict
	policy.WithPseudonyms(pseudonymOf, true).Decide(&Request{Key: "k-1", Users: users, ClaimedUsers: len(users)}, Span{}, &v)
	return v.Allowed()
}

const returnsAAndC = `,"returned":[{"stage":"s","scope":{"all":true},"names":["a","` + somePseudonym + `"]}]`

func TestClauseNames_ReturnOnlyTheirUsers(t *testing.T) {
	t.Parallel()
	lists := Lists{"a": &userSet{"a": true, "b": true, somePseudonym: true}}
	for _, scope := range []string{`{"users":["a","b","` + somePseudonym + `"]}`, onList} {
		c := parseFields(t, blockOn+scope+returnsAAndC)
		for _, tc := range []struct {
			users []string
			want  bool
		}{
			{[]string{"a"}, true}, {[]string{"c"}, true}, {[]string{"app", "a"}, true},
			{[]string{"b"}, false}, {[]string{"b", "a"}, false}, {[]string{"c", "b"}, false},
		} {
			if got := admitsClaimed(t, c, lists, tc.users...); got != tc.want {
				t.Errorf("%s serves %q: %t", scope, tc.users, got)
			}
		}
		if c.BackTo() != BackToSome {
			t.Errorf("%s is back to %d", scope, c.BackTo())
		}
	}
}

func TestClauseNames_ReturnNobodyIfTheScopeReachesOthers(t *testing.T) {
	t.Parallel()
	for _, fields := range []string{linkedOn + `{"users":["a"]}`, blockOn + `{"users":["a"],"unknown":"include"}`, allowOn + onUser, blockOn + onList} {
		if admitsClaimed(t, parseFields(t, fields+returnsAAndC), Lists{"a": Lost}, "a") {
			t.Errorf("%s serves a claimed name", fields)
		}
	}
}
