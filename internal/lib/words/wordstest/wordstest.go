// Package wordstest compares messages with patterns, so that a test can check the names, values
// and commands in a message without quoting its sentences. Only tests import it.
//
// In a pattern, "..." stands for any text within one line, and everything else for itself.
// A word or a number beside "..." is matched as a whole: "c-1...64" does not match "c-12 has 640".
package wordstest

import (
	"regexp"
	"strings"
)

const gap = "..."

// Match reports whether the whole text matches the pattern.
func Match(text, pattern string) bool {
	if !strings.Contains(pattern, gap) {
		return text == pattern
	}
	return regexp.MustCompile("^" + expression(pattern) + "$").MatchString(text)
}

// HasPrefix reports whether the beginning of the text matches the pattern.
func HasPrefix(text, pattern string) bool {
	if !strings.Contains(pattern, gap) {
		return strings.HasPrefix(text, pattern)
	}
	return regexp.MustCompile("^" + expression(pattern)).MatchString(text)
}

// Contains reports whether a part of the text matches the pattern.
func Contains(text, pattern string) bool {
	if !strings.Contains(pattern, gap) {
		return strings.Contains(text, pattern)
	}
	return regexp.MustCompile(expression(pattern)).MatchString(text)
}

var wordFirst, wordLast = regexp.MustCompile(`^\w`), regexp.MustCompile(`\w$`)

func expression(pattern string) string {
	parts := strings.Split(pattern, gap)
	for i, part := range parts {
		parts[i] = regexp.QuoteMeta(part)
		if i > 0 && wordFirst.MatchString(part) {
			parts[i] = `\b` + parts[i]
		}
		if i < len(parts)-1 && wordLast.MatchString(part) {
			parts[i] += `\b`
		}
	}
	return strings.Join(parts, ".*")
}
