package ledger

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// agree checks that the fast path accepts only what the slow path accepts, with the same
// result.
func agree(t interface {
	Helper()
	Fatalf(string, ...any)
}, leaf []byte) (plain bool) {
	t.Helper()
	e, ok := parsePlain(leaf)
	if !ok {
		return false
	}
	want, apart, err := parseAny(leaf)
	if err != nil || apart != nil {
		t.Fatalf("%q was taken for plain, and is not an entry: %v", leaf, err)
	}
	if e.Seq != want.Seq || !e.At.Equal(want.At) || e.At.Location() != time.UTC || e.Type != want.Type || e.Actor != want.Actor ||
		!bytes.Equal(e.Body, want.Body) || len(e.Personal) != len(want.Personal) {
		t.Fatalf("%q reads as %+v, want %+v", leaf, e, want)
	}
	return true
}

func value(depth int) *rapid.Generator[any] {
	leaf := rapid.OneOf(rapid.Map(rapid.String(), func(s string) any { return s }), rapid.Map(rapid.StringN(0, 4, 8), func(s string) any { return s }),
		rapid.Map(rapid.Int64(), func(n int64) any { return n }), rapid.Map(rapid.Float64(), func(f float64) any { return f }), rapid.Just[any](true), rapid.Just[any](nil))
	if depth == 0 {
		return leaf
	}
	return rapid.OneOf(leaf, rapid.Map(rapid.SliceOfN(value(depth-1), 0, 4), func(v []any) any { return v }),
		rapid.Map(rapid.MapOfN(rapid.StringMatching(`[a-zA-Z_"é]{0,4}`), value(depth-1), 0, 4), func(v map[string]any) any { return v }))
}

// TestPlainAgrees compares both paths for canonical and damaged entries.
func TestPlainAgrees(t *testing.T) {
	plain, all := 0, 0
	rapid.Check(t, func(t *rapid.T) {
		raw, err := json.Marshal(value(3).Draw(t, "body"))
		if err != nil {
			t.Skip(err)
		}
		e := Entry{Seq: rapid.Uint64Max(1<<62).Draw(t, "seq"), At: time.Unix(rapid.Int64Range(0, 4e9).Draw(t, "at"), rapid.Int64Range(0, 999).Draw(t, "ns")),
			Type: rapid.StringN(1, 20, 40).Draw(t, "type"), Actor: rapid.StringMatching(`op-\d|[a-z"\\é]*`).Draw(t, "actor"), Body: jsontext.Value(raw)}
		if rapid.Bool().Draw(t, "personal") {
			name, sealed := Commit(nil)
			e.Personal = map[string][]byte{name: sealed}
		}
		leaf, err := e.Encode()
		if err != nil {
			t.Skip(err)
		}
		all++
		if agree(t, leaf) {
			plain++
		}
		for range 20 { // damaged: a byte changed, removed or doubled
			b := bytes.Clone(leaf)
			i := rapid.IntRange(0, len(b)-1).Draw(t, "i")
			switch rapid.IntRange(0, 2).Draw(t, "how") {
			case 0:
				b[i] = rapid.SampledFrom([]byte("\"\\{}[],: 0123456789.eE-Zabntrulse\x00\x7f\x80\xff")).Draw(t, "c")
			case 1:
				b = append(b[:i], b[i+1:]...)
			case 2:
				b = append(b[:i+1], b[i:]...)
			}
			agree(t, b)
		}
	})
	if !testing.Short() && (plain == 0 || plain == all) { // a few tries may all be of one kind
		t.Errorf("%d of %d were plain: one of the ways was not tested", plain, all)
	}
}

// TestPlainIsUsed checks that common entries do not need the slow path.
func TestPlainIsUsed(t *testing.T) {
	for _, body := range []string{`{"a":1,"b":[true,false,null,-7,0,"é",{}],"c":{"d":"x"}}`, `null`, `[]`, `{}`, `"x"`, `[0.0,1.250,-3.5,0.12345678901234567890123]`} {
		e := Entry{Seq: 7, At: time.Unix(1e9, 5), Type: "correction.created", Actor: "op-1", Body: jsontext.Value(body)}
		leaf, err := e.Encode()
		if err != nil || !agree(t, leaf) {
			t.Errorf("%s: %v", leaf, err)
		}
	}
	deep := fmt.Sprintf(`{"actor":"","at":"2026-11-23T12:00:00Z","body":%s,"seq":0,"type":"t"}`, strings.Repeat("[", 20000)+strings.Repeat("]", 20000))
	if agree(t, []byte(deep)) {
		t.Error("deep nesting was read in one pass")
	}
}

func FuzzPlain(f *testing.F) {
	f.Add([]byte(`{"actor":"op-1","at":"2026-11-23T14:00:00Z","body":{"a":[1,"x"],"b":null},"seq":7,"type":"t"}`))
	f.Add([]byte(`{"actor":"","at":"2026-11-23T14:00:00.5Z","body":["x"],"personal":["` + strings.Repeat("0", 64) + `"],"seq":0,"type":"t"}`))
	f.Fuzz(func(t *testing.T, leaf []byte) { agree(t, leaf) })
}

func TestPlainValue(t *testing.T) {
	t.Parallel()
	nest := func(depth int) string { return strings.Repeat("[", depth) + "0" + strings.Repeat("]", depth) }
	for _, text := range []string{
		`0`, `9`, `-1`, `109`, `1.5`, `0.09`, `-1.50`, `true`, `false`, `null`, `""`, `" ~"`, `"é"`, `{}`, `[]`, `[1,[],{}]`,
		`{"":1}`, `{" ":1,"a":{"b":[]}}`, nest(maxPlainDepth),
	} {
		if end, ok := plainValue([]byte(text), 0); !ok || end != len(text) {
			t.Errorf("%s ends at %d, %t", text, end, ok)
		}
	}
	for _, text := range []string{
		``, `-`, `-0`, `01`, `1.`, `.5`, `01.5`, `1.5.1`, `1.5e2`, `1e2`, `1E2`, `/`, `:`, `tru`, `"a`, `"\n"`, "\"\x1f\"", "\"\x80\"",
		`[`, `[1`, `[1,`, `[1 2]`, `[,1]`, `[1,]`, nest(maxPlainDepth + 1),
		`{`, `{"a`, `{"a"`, `{"a" 1}`, `{"a":`, `{"a":}`, `{"a":1`, `{"a":1,`, `{"a":1 "b":2}`, `{a":1}`,
		`{"b":1,"a":2}`, `{"a":1,"a":2}`, `{"\n":1}`, "{\"\x1f\":1}", "{\"\x80\":1}",
	} {
		if end, ok := plainValue([]byte(text), 0); ok {
			t.Errorf("%q is taken for a plain value of %d bytes", text, end)
		}
	}
}

func TestParsePlain_Limits(t *testing.T) {
	t.Parallel()
	const leaf = `{"actor":"ACTOR","at":"2026-11-23T14:00:00Z","body":"BODY","seq":7,"type":"TYPE"}`
	const largestBody = MaxLeaf - len(leaf) + len("BODY")
	for name, c := range map[string]struct {
		old, new string
		plain    bool
	}{
		"the longest actor":     {"ACTOR", strings.Repeat("a", MaxActor), true},
		"a longer actor":        {"ACTOR", strings.Repeat("a", MaxActor+1), false},
		"the longest type":      {"TYPE", strings.Repeat("t", MaxType), true},
		"a longer type":         {"TYPE", strings.Repeat("t", MaxType+1), false},
		"no type":               {"TYPE", "", false},
		"the largest leaf":      {"BODY", strings.Repeat("b", largestBody), true},
		"a larger leaf":         {"BODY", strings.Repeat("b", largestBody+1), false},
		"the first year":        {"2026", "0001", true},
		"the last year":         {"2026", "9999", true},
		"the year 0":            {"2026", "0000", false},
		"the zero time":         {"2026-11-23T14", "0001-01-01T00", false},
		"another time zone":     {"00Z", "00+01:00", false},
		"a padded fraction":     {"00Z", "00.10Z", false},
		"entry 0":               {":7", ":0", true},
		"a padded number":       {":7", ":07", false},
		"a negative number":     {":7", ":-7", false},
		"no number":             {":7", ":", false},
		"no field for a number": {`,"seq":7`, "", false},
		"no start":              {`{"actor":"`, "", false},
		"no name for the time":  {`,"at":"`, "", false},
		"no name for the body":  {`,"body":`, "", false},
		"no name for the type":  {`,"type":"`, ",", false},
		"no body":               {`"BODY"`, "", false},
		"a second body":         {`"BODY"`, "1,2", false},
		"excess data":           {"}", "} ", false},
	} {
		t.Run(name, func(t *testing.T) {
			if got := agree(t, []byte(strings.Replace(leaf, c.old, c.new, 1))); got != c.plain {
				t.Errorf("the fast path takes it: %t", got)
			}
		})
	}
}

// BenchmarkParse compares the fast path with the general one, which uses jsontext.
func BenchmarkParse(b *testing.B) {
	leaf := []byte(`{"actor":"op-1","at":"2026-12-07T09:00:00.123456789Z","body":{"id":"c-1","kind":"stop","params":{"level":"L3"},` +
		`"reason":"wrong doses","scope":{"models":["sim-large"]}},"seq":12,"type":"correction.created"}`)
	b.Run("swift", func(b *testing.B) {
		for b.Loop() {
			if _, ok := parsePlain(leaf); !ok {
				b.Fatal("the leaf is not simple")
			}
		}
	})
	b.Run("jsontext", func(b *testing.B) {
		for b.Loop() {
			if _, _, err := parseAny(leaf); err != nil {
				b.Fatal(err)
			}
		}
	})
}
