package people

import (
	"strings"
	"testing"
)

func TestCheckPassword_SaysWhyItIsRefused(t *testing.T) {
	t.Parallel()
	longest := strings.Repeat("words of ", MaxPasswordBytes)[:MaxPasswordBytes-1] + "!"
	for _, tc := range []struct {
		name, password, account string
		want                    string // part of the error; "" if the password is allowed
	}{
		{"shortest", "fifteen letters", "ann", ""},
		{"too short", "fourteen chars", "ann", "too short"},
		{"longest", longest, "ann", ""},
		{"too long", longest + "!", "ann", "too long"},
		{"not text", "fifteen letters\xff", "ann", "UTF-8"},
		{"control character", "fifteen\tletters", "ann", "control character"},
		{"six different characters", "abcdeffedcbaabd", "ann", ""},
		{"five different characters", "abcdeedcbaabdce", "ann", "repeats"},
		{"one part twice", "lamp oil lamp oil ", "ann", "repeats"},
		{"one part nearly twice", "lamp oil lamp oil.", "ann", ""},
		{"eight characters of its own", "password-xkcd-yz", "ann", ""},
		{"seven characters of its own", "password-xkcd-y", "ann", "commonly guessed"},
		{"mostly the account's name", "Bea-bea-BEA-xyzq", "bea", "account's name"},
		{"often a name too short to count", "alalalalal-xyzqw", "al", ""},
	} {
		err := CheckPassword(tc.password, tc.account)
		if (err == nil) != (tc.want == "") || err != nil && !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: got %v, want %q", tc.name, err, tc.want)
		}
	}
}
