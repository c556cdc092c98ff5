package correction

import (
	"strings"
	"testing"
)

func stopOfSessions(reached ...Session) Correction {
	return Correction{ID: "c-1", Kind: Stop, Params: Params{Level: "L3"}, Scope: Scope{Sessions: []string{"root"}}, Reached: reached}
}

func TestSessionsReachTheirDescendantsWithinAnOrg(t *testing.T) {
	c := stopOfSessions(Session{"acme", "root"}, Session{"acme", "child"})
	byModel := c
	byModel.Scope.Models = []string{"m"}
	crowd := Correction{ID: "c-2", Kind: Stop, Params: Params{Level: "L3"}, Scope: Scope{Sessions: []string{"root"}, Orgs: []string{"initech"}}}
	for name, cs := range map[string][]Correction{"indexed by session": {c}, "indexed by model": {byModel, crowd}} {
		p, err := Compile(cs)
		if err != nil {
			t.Fatal(err)
		}
		for call, refused := range map[string]bool{
			"acme root": true, "acme child": true, "acme grandchild child": true, "acme other": false, "acme": false,
			"globex root": true, "globex child": false,
		} {
			words := strings.Fields(call)
			var v Verdict
			if p.Decide(&Request{Model: "m", Org: words[0], Sessions: words[1:]}, Span{}, &v); v.Allowed() == refused {
				t.Errorf("%s: %q is allowed: %v", name, call, v.Allowed())
			}
		}
	}
}

func TestSessionsNeverSpare(t *testing.T) {
	named := Scope{Sessions: []string{"root"}}
	for _, c := range []Correction{
		{Kind: Access, Params: Params{Mode: "allow_only"}, Scope: named},
		{Kind: Access, Params: Params{Mode: "block"}, Scope: Scope{All: true}, Except: &named},
	} {
		if _, err := Compile([]Correction{c}); err == nil || !strings.Contains(err.Error(), "cannot exempt or allow") {
			t.Errorf("%s: %v", c.Params.Mode, err)
		}
	}
}
