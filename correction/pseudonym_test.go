package correction

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"
	"time"
)

func pseudonymOf(name string) string {
	sum := sha256.Sum256([]byte(name))
	return fmt.Sprintf("~%x", sum[:8])
}

// listOfUsers is a named list of users.
type listOfUsers struct {
	List
	has string
}

func (listOfUsers) HasPairs() bool      { return false }
func (listOfUsers) Dimension() string   { return "users" }
func (l listOfUsers) Has(v string) bool { return v == l.has }

func TestPseudonymsReachAndNeverSpare(t *testing.T) {
	masked := pseudonymOf("mallory")
	block, allow := Params{Mode: "block"}, Params{Mode: "allow_only"}
	for name, c := range map[string]struct {
		Correction
		others bool // whether other users are refused, too
	}{
		"users":           {Correction{Params: block, Scope: Scope{Users: []string{masked}}}, false},
		"in capitals":     {Correction{Params: block, Scope: Scope{Users: []string{strings.ToUpper(masked)}}}, false},
		"with an org":     {Correction{Params: block, Scope: Scope{Orgs: []string{"acme"}, Users: []string{"x", "y", masked}}}, false},
		"list":            {Correction{Params: block, Scope: Scope{Lists: []string{"l"}}}, false},
		"except":          {Correction{Params: block, Scope: Scope{All: true}, Except: &Scope{Users: []string{masked}}}, true},
		"except list":     {Correction{Params: block, Scope: Scope{All: true}, Except: &Scope{Lists: []string{"l"}}}, true},
		"allow only":      {Correction{Params: allow, Scope: Scope{Users: []string{masked}}}, true},
		"allow only list": {Correction{Params: allow, Scope: Scope{Lists: []string{"l"}}}, true},
	} {
		c.ID, c.Kind = "c-1", Access
		p, err := CompileWith([]Correction{c.Correction}, Lists{"l": listOfUsers{has: masked}})
		if err != nil {
			t.Fatal(name, err)
		}
		p = p.WithPseudonyms(pseudonymOf, len(c.Scope.Lists) > 0 || c.Except != nil)
		for user, refused := range map[string]bool{"mallory": true, " Mallory": true, masked: true, "bob": c.others} {
			r := Request{Org: "acme"}
			r.AddVerified(user)
			var v Verdict
			if p.Decide(&r, Span{}, &v); v.Allowed() == refused {
				t.Errorf("%s: %q is allowed: %v", name, user, v.Allowed())
			}
		}
	}
}

func TestPseudonymsAreMadeOnlyWhileOneIsNamed(t *testing.T) {
	plain := &Correction{ID: "c-1", Kind: Access, Params: Params{Mode: "block"}, Scope: Scope{Users: []string{"bob"}}}
	masked := &Correction{ID: "c-2", Kind: Access, Params: Params{Mode: "block"}, Scope: Scope{Users: []string{pseudonymOf("mallory")}}}
	var p *Policy
	for i, cs := range [][]*Correction{{plain, masked}, {plain}, {plain, masked}, {plain, masked}, {plain}} {
		next, err := p.Next(cs, nil)
		if err != nil {
			t.Fatal(err)
		}
		made := false
		p = next.WithPseudonyms(func(name string) string { made = true; return pseudonymOf(name) }, false)
		var v Verdict
		p.Decide(&Request{Users: []string{"mallory"}}, Span{}, &v)
		if named := len(cs) == 2; made != named || v.Allowed() == named {
			t.Errorf("policy %d: made a pseudonym: %v, allowed: %v", i, made, v.Allowed())
		}
	}
}

func TestPseudonymsThatWouldSpareAreRefused(t *testing.T) {
	users := []string{"bob", pseudonymOf("mallory")}
	for field, c := range map[string]Correction{
		"scope.users[1]":        {Params: Params{Mode: "allow_only"}, Scope: Scope{Users: users}},
		"except.or[0].users[1]": {Params: Params{Mode: "block"}, Scope: Scope{All: true}, Except: &Scope{Orgs: []string{"acme"}, Or: []Scope{{Users: users}}}},
	} {
		c.Kind, c.Reason = Access, "test"
		if err := c.Validate(time.Now()); err == nil || !strings.Contains(err.Error(), field) || !strings.Contains(err.Error(), "not to exempt or allow") {
			t.Errorf("%s: %v", field, err)
		}
	}
}
