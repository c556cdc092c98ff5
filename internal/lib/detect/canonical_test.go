package detect

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
	"pgregory.net/rapid"

	"andon/internal/lib/testx"
)

// covered returns the bytes of text that matches cover, when it arrives in chunks of a size. It fails
// if a match includes bytes that were settled before.
func covered(t rapid.TB, set *Set, text string, size int) string {
	t.Helper()
	var out strings.Builder
	sc, settled := set.Scanner(), 0
	take := func(m Match, ok bool) {
		for ; ok; m, ok = sc.Next() {
			if int(m.Start) < settled {
				t.Fatalf("%+q in chunks of %d: match %v begins before %d, which was released", text, size, m, settled)
			}
			out.WriteString(text[m.Start:m.End])
		}
	}
	for from := 0; from < len(text); from += size {
		to := min(from+size, len(text))
		take(sc.Write([]byte(text[from:to])))
		settled = max(settled, to-sc.Pending())
	}
	take(sc.End())
	return out.String()
}

func literalAndRegexp(pattern string, fold bool) []Spec {
	return []Spec{{Literals: []string{pattern}, Fold: fold}, {Regexps: []string{regexp.QuoteMeta(pattern)}, Fold: fold}}
}

func TestFold_EquivalentSpellingsMatchEachOther(t *testing.T) {
	t.Parallel()
	for _, spellings := range [][]string{
		{"don't tell", "don’t tell", "DONʼT\u00A0tell", "don't\u202Ftell"},
		{`say "no"`, "say “no”", "say „no“", "say «no»"},
		{"x-ray", "x\u2010ray", "x\u2011ray", "x–ray", "x—ray", "x\u2212ray"},
		{"wait... now", "wait… now"},
		{"café noir", "cafe\u0301 noir", "CAFE\u0301 NOIR", "cafe\u200B\u0341 noir"},
		{"école", "e\u0301cole"},
		{"tiệ", "tie\u0323\u0302", "tie\u0302\u0323", "tiê\u0323", "tiẹ\u0302"},
		{"ẹ\u0301kọ", "é\u0323ko\u0323", "e\u0301\u0323kọ"},
		{"비밀", norm.NFD.String("비밀"), "비미\u11AF"},
		{"ガス", "カ\u3099ス"},
		{"\u0958ल", "क\u093Cल"},
		{"ொக", "\u0BC6\u0BBEக"},
		{"ب\u064E\u0651ر", "ب\u0651\u064Eر"},
		{"ᾴδω", "α\u0301\u0345δω", "α\u0345\u0301δω"},
		{"Ångström", "\u212Bngstro\u0308m"},
		{"\uFA6C字", "\U000242EE字"},
	} {
		for _, pattern := range spellings {
			for i, spec := range literalAndRegexp(pattern, true) {
				folded, exact := mustSet(t, spec), mustSet(t, literalAndRegexp(pattern, false)[i])
				for _, said := range spellings {
					text := "They said, é, " + said + ", and then left."
					for _, size := range []int{1, 2, 3, 5, len(text)} {
						if got := covered(t, folded, text, size); got != said {
							t.Errorf("%+v in %+q, chunks of %d: covers %+q", spec, said, size, got)
						}
					}
					if got := covered(t, exact, text, 1); (got != "") != (said == pattern) {
						t.Errorf("exactly %+q in %+q: covers %+q", pattern, said, got)
					}
				}
			}
		}
	}
}

func TestFold_OtherLettersDoNotMatch(t *testing.T) {
	t.Parallel()
	for pattern, text := range map[string]string{
		"cafe": "café", "café": "cafe cafè cafe\u0300", "비미": "비밀", "カス": "ガス", "スカ": "スガ", "мои": "мой", "tiê": "tiệ",
	} {
		for _, spec := range literalAndRegexp(pattern, true) {
			if got := covered(t, mustSet(t, spec), text, 1); got != "" {
				t.Errorf("%+v covers %q of %q", spec, got, text)
			}
		}
	}
}

func TestFold_MarksAfterAMatchDoNotReportItAgain(t *testing.T) {
	t.Parallel()
	for _, marks := range []string{"\u0301\u0323", "\u0301\u0302\u0323", "\u0344", "\u200B\u0341", "\u1175\u0301\u0323"} {
		for _, spec := range literalAndRegexp("iraq", true) {
			for _, size := range []int{1, 100} {
				if got := covered(t, mustSet(t, spec), "iraq"+marks+" and", size); got != "iraq" {
					t.Errorf("%+v before %+q, chunks of %d: covers %+q", spec, marks, size, got)
				}
			}
		}
	}
}

func TestFold_ClassesMatchDecomposedText(t *testing.T) {
	t.Parallel()
	for expr, said := range map[string]string{
		`caf[éè]s`: "cafés", `na.ve`: "naïve", `[가-힣]{2}!`: "비밀!", `x\p{L}{2}y`: "xéệy", "(?:e\u0301|e\u0300)z": "èz",
	} {
		set := mustSet(t, Spec{Regexps: []string{expr}, Fold: true})
		for _, said := range []string{said, norm.NFD.String(said)} {
			if got := covered(t, set, "1 "+said+" 2", 1); got != said {
				t.Errorf("%s in %+q: covers %+q", expr, said, got)
			}
		}
	}
}

func TestFold_WideClassesDoNotMatchPlainPunctuation(t *testing.T) {
	t.Parallel()
	for expr, want := range map[string]string{
		`[\x{2000}-\x{2BFF}]`: "’—", `[\x{A0}-\x{FF}]`: "«", `[‘’]`: "'’", `[\x{2010}-\x{2015}]`: "-—", `['"]`: `'"’«`,
	} {
		if got := covered(t, mustSet(t, Spec{Regexps: []string{expr}, Fold: true}), `1 ' " - ’ — «`, 1); got != want {
			t.Errorf("%s covers %q, want %q", expr, got, want)
		}
	}
}

func TestFold_RandomEquivalentsMatch(t *testing.T) {
	t.Parallel()
	letters, marks := []rune("aeéêệxガ비밀\u1107\u1175\u0958 "), []rune("\u0301\u0302\u0323\u0327\u3099")
	cluster := rapid.Custom(func(t *rapid.T) string {
		return string(rapid.SampledFrom(letters).Draw(t, "letter")) + string(rapid.SliceOfN(rapid.SampledFrom(marks), 0, 3).Draw(t, "marks"))
	})
	rapid.Check(t, func(t *rapid.T) {
		word := "q" + strings.Join(rapid.SliceOfN(cluster, 1, 4).Draw(t, "word"), "") + "z"
		forms := rapid.SampledFrom([]string{word, norm.NFC.String(word), norm.NFD.String(word)})
		before := strings.Repeat(strings.Join(rapid.SliceOfN(cluster, 0, 6).Draw(t, "before"), ""), 20)
		said := forms.Draw(t, "said")
		for _, spec := range literalAndRegexp(forms.Draw(t, "pattern"), true) {
			set, err := Compile(spec)
			if err != nil {
				t.Fatal(err)
			}
			if got := covered(t, set, before+said+before, rapid.IntRange(1, 40).Draw(t, "size")); got != said {
				t.Fatalf("%+v in %+q: covers %+q", spec, said, got)
			}
		}
	})
}

func TestAppendParts_AgreesWithUnicode(t *testing.T) {
	t.Parallel()
	fold := folding()
	var parts []part
	for r := rune(0); r <= unicode.MaxRune; r++ {
		if r == '…' || !utf8.ValidRune(r) || r > 0x30000 && !unicode.IsGraphic(r) {
			continue
		}
		parts = appendParts(parts[:0], r)
		same := slices.EqualFunc(parts, []rune(norm.NFD.String(string(r))), func(p part, r rune) bool { return p.r == r })
		if !same || len(parts) > maxParts || len(parts) > 1 && r > lastComposite {
			t.Fatalf("%U has the parts %v", r, parts)
		}
		if other := fold.rune(r); other != r && other != skipped {
			got, _ := fold.decompose(string(r))
			if want, _ := fold.decompose(string(other)); got != want {
				t.Errorf("%U is read as %+q, but its other form %U as %+q", r, got, other, want)
			}
		}
	}
}

func TestFold_EndlessMarksAreNotHeldBack(t *testing.T) {
	t.Parallel()
	for _, spec := range literalAndRegexp("tiệc", true) {
		for _, endless := range []string{"\u0302\u0323", "\u200B"} {
			sc := mustSet(t, spec).Scanner()
			sc.Write([]byte("tie\u0301" + strings.Repeat(endless, 5000)))
			if sc.Pending() > 2*maxMarks*utf8.UTFMax {
				t.Errorf("%+v holds %d bytes of %+q", spec, sc.Pending(), endless)
			}
		}
	}
}

func TestFold_AnyMarksKeepMatchesInOrder(t *testing.T) {
	t.Parallel()
	spec := Spec{Literals: []string{"ệ", "\u0323\u0301e", "e.", "비"}, Regexps: []string{`ệ\b`, `\.\pM{2}`, `^.각`, `e\x{344}$`}, Fold: true}
	set := mustSet(t, spec)
	runes := []rune("e ê…비가\u1107\u1175\u11A8\u0301\u0302\u0323\u0344\u0345\u0F73\u0F71\u200B\u212B\u0958\U0001D160")
	rapid.Check(t, func(t *rapid.T) {
		text := genText(t, runes, 80, "text") + strings.Repeat(genText(t, runes, 3, "repeated"), 40)
		if got, want := covered(t, set, text, rapid.IntRange(1, 9).Draw(t, "size")), covered(t, set, text, len(text)+1); got != want {
			t.Fatalf("%+q: covers %+q in chunks, and %+q at once", text, got, want)
		}
	})
}

func TestFold_DecomposedTextDoesNotAllocate(t *testing.T) {
	text := []byte(norm.NFD.String("Một bữa tiệc, 비밀… ") + "tie\u0302\u0323c")
	set := mustSet(t, Spec{Literals: []string{"tiệc"}, Regexps: []string{"비."}, Fold: true})
	sc := set.Scanner()
	if n := testx.AllocsPerRun(t, 20, func() {
		sc.Reset(set)
		sc.Write(text)
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
