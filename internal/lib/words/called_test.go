package words

import "testing"

func TestCalled_FitsTheNameOfTheRule(t *testing.T) {
	for rules, want := range map[string]string{
		"DROP TABLE":        "called DROP TABLE",
		"an HTTP DELETE":    "attempted an HTTP DELETE",
		"a database reset":  "attempted a database reset",
		"ansible --destroy": "called ansible --destroy",
	} {
		if got := Called(rules); got != want {
			t.Errorf("Called(%q) = %q, want %q", rules, got, want)
		}
	}
}
