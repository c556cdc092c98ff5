package correction

import (
	"regexp"
	"slices"
	"strings"
	"sync"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/parser"
)

// A caller can claim users and use cases, and offer any tool. These claims can make the
// expression of a scope match, but never prevent a match: each part of the expression gets the
// value that counts against the caller, with or without its claims. So for a caller that merely
// claims to be eve, both user != "eve" and user == "eve" are true.

// whenTree is an expression split at !, && and ||.
type whenTree struct {
	op   string // a CEL operator; "": a part that is evaluated as a whole
	args []*whenTree

	expr          ast.Expr
	text          string
	prg           cel.Program
	folded        []string // the texts that it compares users with, after FoldUser; nil if it does anything else
	users, claims bool     // it uses users, or any value that can be claimed

	// These are set only for a whole expression.
	hasPseudonyms bool
	exact         []string // its exact pseudonyms, sorted
}

// claimed finds the variables that a caller can influence. It may also match inside texts.
var claimed = regexp.MustCompile(`\b(users?|use_cases|tools)\b`)

var whenTrees = struct {
	sync.Mutex
	of map[string]*whenTree
}{of: map[string]*whenTree{}}

// compileReach compiles the expression of a scope.
func compileReach(expr string) (*whenTree, error) {
	prg, err := compileWhen(expr)
	if err != nil || !claimed.MatchString(expr) {
		return &whenTree{prg: prg}, err
	}
	whenTrees.Lock()
	t := whenTrees.of[expr]
	whenTrees.Unlock()
	if t != nil {
		return t, nil
	}
	a := whenAST(expr)
	if t = takeApart(a.NativeRep().Expr(), a.NativeRep().SourceInfo()); t == nil { // it cannot be split
		t = &whenTree{prg: prg, users: true, claims: true}
	}
	t.hasPseudonyms = hasQuotedPseudonym(expr)
	t.exact = listExactPseudonyms(nil, expr)
	whenTrees.Lock()
	defer whenTrees.Unlock()
	if len(whenTrees.of) >= whenCacheSize {
		clear(whenTrees.of)
	}
	whenTrees.of[strings.Clone(expr)] = t
	return t, nil
}

func takeApart(e ast.Expr, info *ast.SourceInfo) *whenTree {
	if e.Kind() == ast.CallKind {
		if op := e.AsCall().FunctionName(); op == operators.LogicalNot || op == operators.LogicalAnd || op == operators.LogicalOr {
			t := &whenTree{op: op}
			for _, arg := range e.AsCall().Args() {
				part := takeApart(arg, info)
				if part == nil {
					return nil
				}
				t.args = append(t.args, part)
			}
			return t
		}
	}
	text, err := parser.Unparse(e, info)
	if err != nil {
		return nil
	}
	t := &whenTree{expr: e, text: text}
	if t.prg, err = compileWhen(text); err != nil {
		return nil
	}
	a := whenAST(text)
	t.users, t.claims = asksFor(a, whenOf["users"]), asksFor(a, []string{"user", "users", "use_cases", "tools"})
	t.folded = userTexts(e)
	for i, u := range t.folded {
		t.folded[i] = FoldUser(u)
	}
	return t
}

// userTexts returns the texts that a part compares users with, if it does nothing else: user ==
// "a", user in ["a"] or "a" in users.
func userTexts(e ast.Expr) []string {
	if e.Kind() != ast.CallKind || len(e.AsCall().Args()) != 2 {
		return nil
	}
	a, b := e.AsCall().Args()[0], e.AsCall().Args()[1]
	is := func(e ast.Expr, name string) bool { return e.Kind() == ast.IdentKind && e.AsIdent() == name }
	var of ast.Expr
	switch f := e.AsCall().FunctionName(); {
	case (f == operators.Equals || f == operators.In) && is(a, "user"):
		of = b
	case f == operators.Equals && is(b, "user"), f == operators.In && is(b, "users"):
		of = a
	default:
		return nil
	}
	texts := literalTexts(of)
	if slices.Contains(texts, "") {
		return nil
	}
	return texts
}

// reaches reports whether the expression of a scope matches a request.
func (t *whenTree) reaches(q *query) bool {
	if t.hasPseudonyms {
		return t.may(true, q.underPseudonyms(t.exact).r)
	}
	return t.may(true, q.r)
}

// may reports whether the expression can have the value want with some of the caller's claims.
// A failed evaluation counts as both values.
func (t *whenTree) may(want bool, r *Request) bool {
	switch t.op {
	case operators.LogicalNot:
		return t.args[0].may(!want, r)
	case operators.LogicalAnd, operators.LogicalOr:
		all := want == (t.op == operators.LogicalAnd)
		for _, part := range t.args {
			if part.may(want, r) != all {
				return !all
			}
		}
		return all
	}
	if holds(t.prg, r, want) == want {
		return true
	}
	if !t.claims {
		return false
	}
	if t.users && len(r.Sent) > 0 && holds(t.prg, r.asSent(), want) == want {
		return true
	}
	if (r.ClaimedUsers+r.ClaimedUses > 0 || r.ClaimedTools && len(r.Tools) > 0) && holds(t.prg, unclaimed(*r), want) == want {
		return true
	}
	return want && t.users && t.reachesUser(r)
}

// reachesUser evaluates the expression for each of several users as if it were the first. It
// compares users in the same form as a scope's list.
func (t *whenTree) reachesUser(r *Request) bool {
	if t.folded != nil {
		listed := func(u string) bool { return u != "" && slices.Contains(t.folded, FoldUser(u)) }
		return slices.ContainsFunc(r.Users, listed) || slices.ContainsFunc(r.Folded, listed)
	}
	for i := 1; i < len(r.Users); i++ {
		q := *r
		q.Users = append([]string{r.Users[i]}, r.Users...)
		if holds(t.prg, &q, true) {
			return true
		}
	}
	return false
}
