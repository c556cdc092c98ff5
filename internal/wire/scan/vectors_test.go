package scan

import (
	"math/rand/v2"
	"strings"
	"testing"
)

func requireVectors(t *testing.T) {
	if !hasVectors {
		t.Skip("this processor or build has no vector instructions")
	}
}

func TestVectors_ClassifyEveryByteAtEveryPosition(t *testing.T) {
	requireVectors(t)
	for value := range 256 {
		for at := range blockSize {
			c := byte(value)
			block := [blockSize]byte([]byte(strings.Repeat("a", blockSize)))
			block[at] = c
			bitIf := func(is bool) uint64 {
				if is {
					return 1 << at
				}
				return 0
			}
			want := blockClasses{
				backslashes: bitIf(c == '\\'),
				specials:    bitIf(c == '"' || c < ' '),
				escapable:   bitIf(shortEscapes[c] != 0 && c != 'b'),
				nonASCII:    bitIf(c >= 0x80),
			}
			var got blockClasses
			classifyBlock(&block, &got)
			if got != want {
				t.Fatalf("byte %#x at %d: got %x, want %x", c, at, got, want)
			}
		}
	}
}

// This test changes hasVectors, so it must not run in parallel.
func TestVectors_ReadStringsLikeThePortableCode(t *testing.T) {
	requireVectors(t)
	defer func() { hasVectors = true }()
	type reading struct {
		text    string
		escaped bool
		extent  Span
		end     int
		err     Error
	}
	read := func(body []byte, vectors bool) (r reading) {
		hasVectors = vectors
		s := New(body)
		defer s.Free()
		r.extent, _ = s.Extent()
		escaped, ok := s.str()
		if !ok {
			return reading{err: *s.Err()}
		}
		r.escaped = escaped
		r.end = s.Offset()
		r.text = string(AppendText(nil, body[:r.end]))
		return r
	}
	good := []string{"a", "text without escapes", `\\`, `\"`, `\n`, strings.Repeat(`\\`, 33), `\t\r\f\/`, `\b`, "é", `\u00e9`, `\ud83d\ude00`}
	bad := []string{`"`, `\`, `\.`, "\\\n", "\\\x00", `\é`, "\x1f", "\xff", `\u12`}
	tails := []string{"", `"`, `","\né` + strings.Repeat(" ", 80)}
	random := rand.New(rand.NewPCG(3, 4))
	for range 10_000 {
		parts := make([]string, 1+random.IntN(120))
		kinds := 1 + random.IntN(len(good))
		for i := range parts {
			parts[i] = good[random.IntN(kinds)]
		}
		if random.IntN(3) == 0 {
			parts[random.IntN(len(parts))] = bad[random.IntN(len(bad))]
		}
		body := []byte(`"` + strings.Join(parts, "") + tails[random.IntN(len(tails))])
		got := read(body, true)
		want := read(body, false)
		if got != want {
			t.Fatalf("%q: got %+v, want %+v", body, got, want)
		}
	}
}
