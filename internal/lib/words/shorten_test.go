package words

import (
	"strings"
	"testing"
)

func TestShortening_AtAndOverTheLimit(t *testing.T) {
	t.Parallel()
	names := []string{"a", "b", "c"}
	for _, tc := range []struct{ got, want string }{
		{Few(names, 3), "a, b, c"},
		{Few(names, 2), "a, b and 1 more"},
		{strings.Join(FewItems(names, 3), "|"), "a|b|c"},
		{strings.Join(FewItems(names, 1), "|"), "a|and 2 more"},
		{strings.Join(names, "|"), "a|b|c"}, // FewItems has not overwritten its argument
		{Shorten("äöü", 3), "äöü"},
		{Shorten("äöü", 2), "ä…"},
		{Clip("äö", 4), "äö"},
		{Clip("äö", 3), "ä…"},
	} {
		if tc.got != tc.want {
			t.Errorf("got %q, want %q", tc.got, tc.want)
		}
	}
}

func TestQuoteInput_CutsBetweenCharacters(t *testing.T) {
	begin := strings.Repeat("a", 63)
	if got := QuoteInput(begin + "ü"); got != `"`+begin+`"…` {
		t.Error(got)
	}
}
