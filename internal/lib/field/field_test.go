package field

import "testing"

func TestEachCheckIsStricterThanTheOneBefore(t *testing.T) {
	checks := []func(string, int) string{Size, Text, Line, Name}
	for text, passes := range map[string]int{"": 4, "grüße": 4, " a": 3, "a\r\nb": 2, "a\tb": 2, "a\x1b[2J": 1, "a\xff": 0, "123456789": 0} {
		for i, check := range checks {
			if wrong := check(text, 8); (wrong == "") != (i < passes) {
				t.Errorf("check %d of %q: %q", i, text, wrong)
			}
		}
	}
}
