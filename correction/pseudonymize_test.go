package correction

import (
	"strings"
	"testing"
	"time"
)

func replaceByPseudonym(user string, exact bool) string {
	switch {
	case user == "":
		return ""
	case exact:
		return ExactPseudonym(user, pseudonymOf)
	}
	return PseudonymOf(user, pseudonymOf)
}

// A correction must do the same with pseudonyms as with IDs.
func TestReplaceUsers_KeepsTheEffect(t *testing.T) {
	const block, allow = `"kind":"access","params":{"mode":"block"},"scope":`, `"kind":"access","params":{"mode":"allow_only"},"scope":`
	for _, fields := range []string{
		block + `{"users":["Ann","ANN"]}`,
		allow + `{"users":["Ann","bob"]}`,
		block + `{"all":true},"except":{"orgs":["globex"],"or":[{"users":["Ann"]}]}`,
		block + `{"all":true},"except":{"when":"user == 'Ann' || 'bob' in users"}`,
		block + `{"when":"user == 'Ann'"}`,
		block + `{"when":"'Ann' != user && user != ''"}`,
		block + `{"when":"!(user in ['Ann', 'bob']) && (stream || org == 'acme')"}`,
		block + `{"when":"user in ['Ann'] || user.startsWith('b')"}`,
	} {
		plain := parseFields(t, fields)
		replaced := *plain
		var err error
		replaced.Scope, err = plain.Scope.ReplaceUsers(false, plain.allowOnly(), replaceByPseudonym)
		if err == nil && plain.Except != nil {
			replaced.Except = new(Scope)
			*replaced.Except, err = plain.Except.ReplaceUsers(true, false, replaceByPseudonym)
		}
		if err != nil || strings.Contains(replaced.Scope.String()+replaced.Except.Spared(), "Ann") {
			t.Fatalf("%s: %+v, %v", fields, replaced, err)
		}
		for _, verified := range []string{"", "Ann", "ann", "bob", "eve"} {
			for _, claimed := range []string{"", "Ann", "ANN", "eve"} {
				r := Request{Model: "big", Org: "acme"}
				r.AddVerified(verified)
				r.AddUser(claimed)
				want := isRefusedBy(t, plain, &r)
				if isRefusedBy(t, &replaced, &r) != want {
					t.Errorf("%s: user %q who claims %q must be refused: %v", fields, verified, claimed, want)
				}
			}
		}
	}
}

func isRefusedBy(t *testing.T, c *Correction, r *Request) bool {
	t.Helper()
	p, err := Compile([]Correction{*c})
	if err != nil {
		t.Fatal(err)
	}
	var v Verdict
	p.WithPseudonyms(pseudonymOf, false).Decide(r, At(time.Now()), &v)
	return !v.Allowed()
}

func TestReplaceUsers_RefusesWhatItCannotRewrite(t *testing.T) {
	for _, when := range []string{`users.exists(u, u == "ann")`, `user in ["ann", org]`, `user != "ann" && user.startsWith("a")`} {
		if _, err := (Scope{When: when}).ReplaceUsers(false, false, replaceByPseudonym); err == nil {
			t.Errorf("%s was accepted", when)
		}
	}
}

func FuzzReplaceUsers(f *testing.F) {
	f.Add(`!(user in ["a", "b"]) && (stream ? "c" in users : false) || user == "%"`)
	f.Add(`user != "a" && (stream || "b" in users)`)
	f.Fuzz(func(t *testing.T, when string) {
		replaced, err := Scope{When: when}.ReplaceUsers(false, false, replaceByPseudonym)
		if err == nil && replaced.When != when && len(replaced.When) <= MaxWhenBytes && whenAST(replaced.When) == nil {
			t.Errorf("%q became the invalid %q", when, replaced.When)
		}
	})
}
