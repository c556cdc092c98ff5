package people

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// Limits of a password. NIST SP 800-63B-4 requires 15 characters if it is the only factor, and
// no rules about which characters.
const (
	MinPassword      = 15   // characters
	MaxPasswordBytes = 1024 // so that a long password does not take longer to hash
)

// CheckPassword reports why a password is not allowed. The error never contains the password.
func CheckPassword(password, name string) error {
	p := norm.NFC.String(password)
	n := utf8.RuneCountInString(p)
	switch {
	case !utf8.ValidString(password):
		return fmt.Errorf("the password is not valid UTF-8 text")
	case len(password) > MaxPasswordBytes:
		return fmt.Errorf("the password is too long (%d bytes); use at most %d bytes", len(password), MaxPasswordBytes)
	case n < MinPassword:
		return fmt.Errorf("the password is too short (%d characters); use at least %d, such as four or five words", n, MinPassword)
	case strings.ContainsFunc(p, unicode.IsControl):
		return fmt.Errorf("the password contains a control character; use a single line of text")
	case distinct(p) < 6 || repeats([]rune(p)):
		return fmt.Errorf("the password repeats the same characters; use four or five words, which are easier to remember and harder to guess")
	}
	rest := strings.ToLower(p)
	for _, known := range []string{strings.ToLower(name), "password", "administrator", "andon", "1234567890", "qwertyuiop"} {
		if len(known) > 2 {
			rest = strings.ReplaceAll(rest, known, "")
		}
	}
	if utf8.RuneCountInString(rest) < 8 {
		return fmt.Errorf("the password consists mostly of the account's name or commonly guessed words; choose unrelated words")
	}
	return nil
}

func distinct(s string) int {
	r := []rune(s)
	slices.Sort(r)
	return len(slices.Compact(r))
}

// repeats reports whether r consists of one part that is repeated.
func repeats(r []rune) bool {
	for n := 1; n <= len(r)/2; n++ {
		same := true
		for i := n; i < len(r) && same; i++ {
			same = r[i] == r[i-n]
		}
		if same {
			return true
		}
	}
	return false
}
