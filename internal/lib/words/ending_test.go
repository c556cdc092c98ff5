package words

import "testing"

func TestEndSentence_DoublesNoPunctuation(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{"": "", "a": "a.", "a.": "a.", "a?": "a?", `"a"`: `"a".`, `"a."`: `"a."`, "“a!”": "“a!”"} {
		if got := EndSentence(text); got != want {
			t.Errorf("%q became %q, want %q", text, got, want)
		}
	}
}

func TestAndFew_SaysAndOnce(t *testing.T) {
	t.Parallel()
	for limit, want := range map[int]string{2: "a, b and 1 more", 3: "a, b and c"} {
		if got := AndFew([]string{"a", "b", "c"}, limit); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
