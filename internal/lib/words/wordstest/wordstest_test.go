package wordstest

import "testing"

func TestPatterns(t *testing.T) {
	for _, tc := range []struct {
		text, pattern           string
		match, prefix, contains bool
	}{
		{"c-1 has 64", "c-1 has 64", true, true, true},
		{"c-1 has 64", "c-1...64", true, true, true},
		{"c-1 has 64", "...has...", true, true, true},
		{"c-1 has 64 keys", "c-1...64", false, true, true},
		{"so c-1 has 64", "c-1...64", false, false, true},
		{"c-1 has 64", "", false, true, true},
		{"c-1 has 64", "64...c-1", false, false, false},
		{"c-12 has 64", "c-1...64", false, false, false},
		{"c-1 has 164", "c-1...64", false, false, false},
		{"c-1\nhas 64", "c-1...64", false, false, false},
		{"a[0].b: (x)", "a[0].b: ...(x)", true, true, true},
		{"a-b", "a.b", false, false, false},
	} {
		m, p, c := Match(tc.text, tc.pattern), HasPrefix(tc.text, tc.pattern), Contains(tc.text, tc.pattern)
		if m != tc.match || p != tc.prefix || c != tc.contains {
			t.Errorf("%q, pattern %q: Match %v, HasPrefix %v, Contains %v", tc.text, tc.pattern, m, p, c)
		}
	}
}
