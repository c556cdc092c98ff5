package detect

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"andon/internal/lib/sensitive"
)

func TestCompile_AcceptsItsLimits(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		field string
		limit int
		spec  func(n int) Spec
	}{
		{"literals", MaxLiterals, func(n int) Spec { return Spec{Literals: slices.Repeat([]string{"a"}, n)} }},
		{"literals[0]", MaxLiteral, func(n int) Spec { return Spec{Literals: []string{strings.Repeat("a", n)}} }},
		{"regexps", MaxRegexps, func(n int) Spec { return Spec{Regexps: slices.Repeat([]string{"a"}, n)} }},
		{"regexps[0]", MaxRegexp, func(n int) Spec { return Spec{Regexps: []string{"[" + strings.Repeat("a", n-2) + "]"}} }},
		{"regexps[0]", MaxMatch, func(n int) Spec { return Spec{Regexps: []string{strings.Repeat("a", n)}} }},
	} {
		for size, want := range map[int]string{tc.limit: "", tc.limit + 1: tc.field} {
			if _, err := Compile(tc.spec(size)); findField(err) != want {
				t.Errorf("%s of size %d: got %v", tc.field, size, err)
			}
		}
	}
}

func TestCompile_SuggestsABoundForTheInnermostRepetition(t *testing.T) {
	t.Parallel()
	for expr, want := range map[string]string{"a+": "a{1,64}", "ba*": "a{0,64}", "a{2,}": "a{2,66}", "(?:ba+)+": "a{1,64}"} {
		if _, err := Compile(Spec{Regexps: []string{expr}}); err == nil || !strings.HasSuffix(err.Error(), " "+want) {
			t.Errorf("%s: got %v, want the suggestion %s", expr, err, want)
		}
	}
	if _, err := Compile(Spec{Regexps: []string{`a[^\x00-\x{10FFFF}]`}, Fold: true}); err == nil {
		t.Error("an expression with an empty class is accepted")
	}
}

func TestWhiteAndWidth_AgreeWithTheStandardLibrary(t *testing.T) {
	t.Parallel()
	for r := range rune(0x10001) {
		if white(r) != unicode.Is(unicode.White_Space, r) {
			t.Errorf("%U is white space: got %t", r, white(r))
		}
		if utf8.ValidRune(r) && width(r) != utf8.RuneLen(r) {
			t.Errorf("%U: got the width %d", r, width(r))
		}
	}
}

func TestScanner_FindsTheEdgesOfCharacterRanges(t *testing.T) {
	t.Parallel()
	literal := func(l string) Spec { return Spec{Literals: []string{l}, Fold: true} }
	exact := func(x string) Spec { return Spec{Regexps: []string{x}} }
	folded := func(x string) Spec { return Spec{Regexps: []string{x}, Fold: true} }
	for name, tc := range map[string]struct {
		spec       Spec
		text, want string
	}{
		"the first and last capitals":       {literal("az"), "@[ AZ", "AZ"},
		"those in an expression":            {folded("az"), "@[ AZ", "AZ"},
		"their neighbors":                   {literal("`{"), "@{ `[", ""},
		"their neighbors in an expression":  {folded("`\\{"), "@{ `[", ""},
		"the edges of white space":          {literal("a b"), "a\bb a\x0eb a\t\rb", "a\t\rb"},
		"the first character beyond ASCII":  {exact(`[~-\x{80}]`), "}~\u0080\u0081", "~\u0080"},
		"a class that begins with it":       {folded(`[\x{80}-\x{82}]`), "\x7f\u0080", "\u0080"},
		"a class that lacks it":             {exact(`é`), "\u0080é", "é"},
		"a negated class lacks a wide form": {folded(`a[^\x7f]`), "a\x7f", ""},
		"a narrow range of dashes":          {folded(`[\x{2010}-\x{201F}]`), "a-b", "-"},
		"a wider range":                     {folded(`[\x{2010}-\x{2020}]`), "a-b", ""},
		"the first and last syllables":      {literal("\uAC00\uD7A3"), "\u1100\u1161\u1112\u1175\u11C2", "\u1100\u1161\u1112\u1175\u11C2"},
		"a word's end after a mark":         {folded(`e\x{301}x\b|e\x{301}\B`), "e\u0301 ", "e\u0301"},
	} {
		set := mustSet(t, tc.spec)
		for _, size := range []int{1, len(tc.text)} {
			if got := covered(t, set, tc.text, size); got != tc.want {
				t.Errorf("%s, in chunks of %d: got %+q, want %+q", name, size, got, tc.want)
			}
		}
	}
}

func TestScanner_ForgetsOldWhiteSpace(t *testing.T) {
	t.Parallel()
	set := mustSet(t, Spec{Literals: []string{"a  b  c"}, Fold: true})
	text := strings.Repeat("a  b  c a b  c ", 200)
	if got := covered(t, set, text, 3); got != strings.Repeat("a  b  c", 200) {
		t.Errorf("found %d bytes", len(got))
	}
	sc := set.Scanner()
	for range 1000 {
		sc.Write([]byte("x  "))
	}
	if runs, shifts := len(sc.lits.runs), len(sc.lits.shifts); max(runs, shifts) > 200 {
		t.Errorf("%d runs and %d offsets are stored", runs, shifts)
	}
}

func TestScanner_SurvivesTheWrapOfItsRoundCounter(t *testing.T) {
	t.Parallel()
	sc := mustSet(t, Spec{Regexps: []string{"ab"}}).Scanner()
	sc.regs.round = math.MaxUint32
	if m, found := sc.Write([]byte("ab")); !found || m != (Match{0, 2, 0}) {
		t.Errorf("got %+v, found %t", m, found)
	}
}

func TestSkipper_StartsEmptyAfterManyMisses(t *testing.T) {
	t.Parallel()
	p := mustSet(t, Spec{Regexps: []string{"ab"}}).prog
	k := &p.skipper
	k.active = maxActive
	k.misses = maxMisses - 2
	for i, added := range []bool{false, false, true} {
		if got := k.after(p, k.start[edge].Load(), 'a') != nil; got != added {
			t.Errorf("attempt %d has added a state: got %t", i+1, got)
		}
	}
}

func TestBuiltin_ListsEachCategoryOnceAndKeepsLittleText(t *testing.T) {
	t.Parallel()
	card := "card " + makeValues(rand.New(rand.NewPCG(1, 1)))[1][1] + ", "
	personal := Builtin(sensitive.PersonalData)
	if got := personal.FindCategories([]byte(card + card)); !slices.Equal(got, []string{"card"}) {
		t.Errorf("got the categories %v", got)
	}
	sc := personal.Set().Scanner()
	sc.Write([]byte(strings.Repeat(" ", 1<<16)))
	if len(sc.window) > 2*personal.Set().Longest()+4096 {
		t.Errorf("%d bytes are kept", len(sc.window))
	}
}
