package usage

import (
	"strconv"
	"strings"
	"testing"
)

// FuzzReplay checks that a usage file is either refused, or has no more rows than lines.
func FuzzReplay(f *testing.F) {
	f.Add(Header + "\n2030-01-01T00:00:00Z,acme,k-1,1,\"1,000\",$0.25\n2030-01-09 00:00:00 UTC,acme,,9000,1e9,\n")
	f.Add("\ufeffUsage\rspend;tokens;requests;key;org;time;note\r1.000,50;1 000;2;k-1;;2030-01-01 01:00:00+01;a\r")
	f.Add(Header + "\n9999-12-31T23:59:59Z,acme,,1,1,1\n2030-01-01T00:00:00Z,acme,,1,1,1")
	f.Fuzz(func(t *testing.T, file string) {
		got, err := Replay(strings.NewReader(file))
		if err == nil && got.Rows > int64(strings.Count(file, "\n")+strings.Count(file, "\r")) {
			t.Fatalf("%q has %d rows", file, got.Rows)
		}
		if err != nil && got != nil {
			t.Fatalf("%q gives both a result and the error %v", file, err)
		}
	})
}

// FuzzParseAmount checks that an accepted amount is within the limits, and that a plain whole number keeps its value.
func FuzzParseAmount(f *testing.F) {
	for _, text := range []string{"12", "1,234.5", "1.234,5", "1.234", "$ 1’000", "1e12", "1e13", "-1", "NaN", "."} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for _, separator := range ",;\t" {
			for _, unit := range units {
				got, err := (&layout{separator: separator}).parseAmount(text, unit)
				if err == nil && (got < 0 || float64(got) > 1e12*unit) {
					t.Fatalf("%q is %d", text, got)
				}
				if n, notPlain := strconv.ParseUint(text, 10, 30); notPlain == nil && got != int64(n)*int64(unit) {
					t.Fatalf("%q is %d: %v", text, got, err)
				}
			}
		}
	})
}
