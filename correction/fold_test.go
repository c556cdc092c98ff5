package correction

import (
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"andon/internal/lib/testx"
)

func TestAnotherSpellingOfAUserIsTheUser(t *testing.T) {
	for in, want := range map[string]string{
		"mallory": "mallory", "Mallory": "mallory", "MALLORY": "mallory", " mallory\t": "mallory", "mal\u200blory": "mallory", "ｍａｌｌｏｒｙ": "mallory",
		"Straße": "strasse", "STRASSE": "strasse", "ﬁne": "fine", "İ": "i̇", "a b": "a b", "": "", "\u200b": "", "user-7": "user-7",
	} {
		if got := FoldUser(in); got != want {
			t.Errorf("FoldUser(%q) = %q, want %q", in, got, want)
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		s := rapid.String().Draw(t, "user")
		if f := FoldUser(s); FoldUser(f) != f {
			t.Fatalf("%q folds to %q, and that to %q", s, f, FoldUser(f))
		}
	})
	if n := testx.AllocsPerRun(t, 100, func() { FoldUser("user-0123456789") }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestSpellingNeitherEscapesNorSpares(t *testing.T) {
	block := Correction{ID: "c-1", Kind: Access, Params: Params{Mode: "block"}, Scope: Scope{Users: []string{"Mallory"}}}
	except := Correction{ID: "c-2", Kind: Access, Params: Params{Mode: "block"}, Scope: Scope{Orgs: []string{"acme"}}, Except: &Scope{Users: []string{"Alice"}}}
	only := Correction{ID: "c-3", Kind: Access, Params: Params{Mode: "allow_only"}, Scope: Scope{Users: []string{"Alice"}}}
	as := func(user string) *Request {
		q := &Request{Org: "acme", Users: []string{user}}
		if f := FoldUser(user); f != user {
			q.Folded = append(q.Folded, f)
		}
		return q
	}
	for _, tc := range []struct {
		c       Correction
		user    string
		refused bool
	}{
		{block, "Mallory", true}, {block, "mallory", true}, {block, "ＭALLORY", true}, {block, "mal\u00adlory", true}, {block, "mallory2", false},
		{except, "Alice", false}, {except, "alice", true}, {except, "ALICE", true}, {except, "bob", true},
		{only, "Alice", false}, {only, "ALICE", true}, {only, "bob", true},
	} {
		p, err := Compile([]Correction{tc.c})
		if err != nil {
			t.Fatal(err)
		}
		var v Verdict
		if p.Decide(as(tc.user), At(time.Now()), &v); (len(v.Refused) > 0) != tc.refused {
			t.Errorf("%s, user %q: refused %v, want %v", tc.c.ID, tc.user, !tc.refused, tc.refused)
		}
	}
}

func TestAnotherSpellingOfAUseCaseIsTheUseCase(t *testing.T) {
	for in, want := range map[string]string{
		"legal": "legal", "legal/advice": "legal/advice", "Legal / Advice": "legal/advice", " LEGAL/ADVICE ": "legal/advice", "ｌｅｇａｌ／ａｄｖｉｃｅ": "legal/advice",
		"legal//advice": "legal/advice", "/legal/advice/": "legal/advice", "legal.advice": "legal/advice", "legal/./advice.": "legal/advice", `legal\advice`: "legal/advice",
		"legal /": "legal", "self_harm/eating_disorders": "self_harm/eating_disorders", "of our own": "of our own", "": "", "/": "/", "法務/相談": "法務/相談",
	} {
		if got := FoldUse(in); got != want {
			t.Errorf("FoldUse(%q) = %q, want %q", in, got, want)
		}
	}
	if !KnownUse("legal / advice") || KnownUse("legal-advice") {
		t.Error("the taxonomy is not known by its other spellings")
	}
	rapid.Check(t, func(t *rapid.T) {
		s := rapid.StringOf(rapid.SampledFrom([]rune("aB/ .\\\t\u0301／\u3000é…"))).Draw(t, "use")
		if f := FoldUse(s); FoldUse(f) != f {
			t.Fatalf("%q folds to %q, and that to %q", s, f, FoldUse(f))
		}
	})
	if n := testx.AllocsPerRun(t, 100, func() { FoldUse("legal/advice/tenancy") }); n != 0 {
		t.Errorf("%v allocations", n)
	}
	for use, refused := range map[string]bool{"legal / advice": true, "LEGAL.advice": true, "legal": true, "legalese": false, "medical/legal": false} {
		p, err := Compile([]Correction{{ID: "c-1", Kind: Use, Params: Params{UseCase: "Legal"}, Scope: Scope{All: true}}})
		if err != nil {
			t.Fatal(err)
		}
		var v Verdict
		if p.Decide(&Request{UseCases: []string{use}}, At(time.Now()), &v); (len(v.Refused) > 0) != refused {
			t.Errorf("%q: refused %v, want %v", use, !refused, refused)
		}
	}
}

// Texts that isUse accepts are in the form that folding gives, and use cases that plans declare
// need no folding.
func TestUsesThatNeedNoFolding(t *testing.T) {
	for _, s := range []string{"a", "ab", "a/b", "legal", "code/c", "weapons", "legal/advice", "area-1/topic-23/detail", "a_b-c/d0"} {
		if !isUse(s) {
			t.Errorf("%q is folded, although it is in the right form", s)
		}
	}
	use := rapid.StringOfN(rapid.SampledFrom([]rune("aazz09//-_.\\ \tAZ[]@é\x7f")), 0, 24, -1)
	rapid.Check(t, func(t *rapid.T) {
		s := use.Draw(t, "use")
		if isUse(s) && foldUse(s) != s {
			t.Fatalf("%q is not folded, and would be %q", s, foldUse(s))
		}
	})
	for n := range 20 { // at every position
		for _, bad := range []string{"//", ".", "A", "Z", " ", "é", "\\"} {
			for at := range n + 1 {
				s := strings.Repeat("a", at) + bad + strings.Repeat("a", n-at)
				if isUse(s) {
					t.Errorf("%q is not folded", s)
				}
			}
		}
	}
}
