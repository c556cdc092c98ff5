package sensitive

import (
	"bytes"
	"regexp"
	"slices"
)

// isPlaceholder reports whether a value contains EXAMPLE, or has fewer than six different characters among its last 16.
func isPlaceholder(value []byte) bool {
	last := value[len(value)-16:]
	different := 0
	for i, c := range last {
		if bytes.IndexByte(last, c) == i {
			different++
		}
	}
	return different < 6 || bytes.Contains(value, []byte("EXAMPLE"))
}

// looksRandom tells a generated value from a name, a path or a phrase. Those seldom change between letters and
// digits, have capitals only where words begin, and have few rare letters.
func looksRandom(value []byte) bool {
	digitChanges, oddities := 0, 0
	for i := 1; i < len(value); i++ {
		previous, c := value[i-1], value[i]
		switch {
		case !isAlphanumeric(previous) || !isAlphanumeric(c):
		case isDigit(previous) != isDigit(c):
			digitChanges++
		case isUpper(c) && (isLower(previous) || isLower(byteAt(value, i+1))):
			oddities++
		}
		switch c | 0x20 {
		case 'j', 'q', 'x', 'z':
			oddities++
		}
	}
	return digitChanges >= 5 || 3*(digitChanges+oddities) >= len(value)
}

// joinedWords matches a name such as DesignerSettings.
var joinedWords = regexp.MustCompile(`^(?:[A-Z]?[a-z]{2,}[-_]?)+$`)

// mixesCases reports whether a value has letters of both cases that do not form words. Unlike looksRandom, it accepts
// nearly every short random value.
func mixesCases(value []byte) bool {
	return slices.ContainsFunc(value, isUpper) && slices.ContainsFunc(value, isLower) && !joinedWords.Match(value)
}

// sampleWords mark a value that is shortened, made up or only good for tests. The last one begins the published key
// of Azure's storage emulator.
var sampleWords = []string{"example", "_test_", "-test-", "your", "xxxxx", "...", "eby8vdm02xnocqfl"}

// isGenerated reports whether a value is a secret although it has no prefix that says so.
func isGenerated(value []byte) bool {
	if !looksRandom(value) || isPlaceholder(value) || hasSequence(value) {
		return false
	}
	lower := bytes.ToLower(value)
	for _, word := range sampleWords {
		if bytes.Contains(lower, []byte(word)) {
			return false
		}
	}
	return true
}

// hasSequence reports whether a value counts up, as 1234567 and a1b2c3d4e5 do.
func hasSequence(value []byte) bool {
	for step := 1; step <= 2; step++ {
		length := 0
		for i := step; i < len(value); i++ {
			length++
			if value[i] != value[i-step]+1 {
				length = 0
			}
			if length == 6 {
				return true
			}
		}
	}
	return false
}
