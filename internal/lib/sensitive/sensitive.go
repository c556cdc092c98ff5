// Package sensitive defines the built-in detectors for secrets and personal data. Each is a list of
// bounded, case-sensitive expressions with a check on each match. Package detect runs them.
package sensitive

// The names of the built-in detectors.
const (
	Secrets      = "secrets"
	PersonalData = "personal-data"
)

// Names lists the built-in detectors.
var Names = []string{Secrets, PersonalData}

// IsDetector reports whether a built-in detector has this name.
func IsDetector(name string) bool { return name == Secrets || name == PersonalData }

// Context is how many bytes a check needs after a match, and Lookback how many it gets before it.
const (
	Context  = 6
	Lookback = 64
)

// Rule describes one format of a sensitive value.
type Rule struct {
	Category string
	Regexp   string
	// Check reports whether a match is a real value. before and after are the text around it.
	Check func(before, match, after []byte) bool
	// Rest has the characters with which a value goes on after its match, for any length.
	Rest Alphabet

	named bool // the match begins with a name, and only its last run of Rest is the value
	lead  int  // bytes of the value before the match
}

// FindStart returns the offset of the value in a match. It is negative if the value begins before the match.
func (r *Rule) FindStart(match []byte) int {
	if r.named {
		return r.Rest.findLastRun(match)
	}
	return -r.lead
}

// ListRules returns the rules of a built-in detector.
func ListRules(name string) []Rule {
	if name == Secrets {
		return secretRules
	}
	return listPersonalRules()
}

// ListRegexps returns the expressions of ListRules, in the same order.
func ListRegexps(name string) (all []string) {
	for _, r := range ListRules(name) {
		all = append(all, r.Regexp)
	}
	return all
}

// MakeExample returns a made-up value that a built-in detector finds.
func MakeExample(name string) string {
	if name == Secrets {
		return "AKIA" + "ANDONPROBE234567" // In two parts, so that secret scanners pass this file.
	}
	return "4111 1111 1111 1111"
}

// byteAt returns b[i], or 0 if there is none. A negative i counts from the end.
func byteAt(b []byte, i int) byte {
	if i < 0 {
		i += len(b)
	}
	if i < 0 || i >= len(b) {
		return 0
	}
	return b[i]
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

func isUpper(c byte) bool { return 'A' <= c && c <= 'Z' }

func isLower(c byte) bool { return 'a' <= c && c <= 'z' }

func isAlphanumeric(c byte) bool { return isDigit(c) || 'a' <= c|0x20 && c|0x20 <= 'z' }
