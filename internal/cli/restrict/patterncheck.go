package restrict

import (
	"fmt"
	"regexp"
	"strings"

	"andon/internal/cli/term"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// A file can have more than its patterns: bullets, comments, or several patterns on one line. If
// that is clear, the file is refused. If a line may be meant as it is, it is used with a warning.

var (
	bulletLine  = regexp.MustCompile(`^(?:[-*+•–]|[0-9]+[.)])\s`)
	commentLine = regexp.MustCompile(`^(?:#|//)|\s#(?:\s|$)`)
	// markupLine matches what structures a file, and is in many harmless texts.
	markupLine = regexp.MustCompile("^(?:#+|-+|=+|[*•;,\\[\\]{}]|//|```)$")
)

// patternLine is a line of a pattern file that is not in quotation marks.
type patternLine struct {
	number int
	text   string
}

func countSeparators(text string) int { return strings.Count(text, ", ") + strings.Count(text, "; ") }

// checkPatternLines refuses a file whose lines are clearly not the patterns that its author meant.
// total is the number of patterns, including those in quotation marks.
func checkPatternLines(name string, lines []patternLine, total int) error {
	refuse := func(l patternLine, problem, fix string) error {
		return term.Usagef(fix+`. To match a line exactly as written, put it in "quotation marks".`,
			"In pattern file %s, line %d (%q) %s.", name, l.number, words.Shorten(l.text, 80), problem)
	}
	for _, l := range lines {
		if markupLine.MatchString(l.text) {
			return refuse(l, "would match every text that contains it, because pattern files do not support comments or markup", "Remove the line")
		}
	}
	bullets := slicesx.Filter(lines, func(l patternLine) bool { return bulletLine.MatchString(l.text) })
	if 2*len(bullets) > total {
		return refuse(bullets[0], "begins with a bullet or a number, so it would not match the phrase alone", "Remove the bullets")
	}
	joined := slicesx.Filter(lines, func(l patternLine) bool { return countSeparators(l.text) > 1 })
	if len(joined) == total && total > 0 {
		return refuse(joined[0], "looks like several patterns, but would only match as a whole", "Put each pattern on its own line")
	}
	return nil
}

// patternWarnings names the first of a file's patterns with each kind of possible mistake.
func patternWarnings(name string, patterns []string) (warnings []string) {
	for _, kind := range []struct {
		looksLike string
		matches   func(string) bool
	}{
		{"an item with a bullet or a number", bulletLine.MatchString},
		{"a comment, or a pattern with a comment", commentLine.MatchString},
		{"several patterns", func(p string) bool { return countSeparators(p) > min(1, len(patterns)-1) || strings.HasSuffix(p, ",") }},
	} {
		if found := slicesx.Filter(patterns, kind.matches); len(found) > 0 {
			warnings = append(warnings, fmt.Sprintf("In pattern file %s, %q looks like %s, but the filter matches only the whole line (%s like this).",
				name, words.Shorten(found[0], 80), kind.looksLike, words.Plural(int64(len(found)), "line")))
		}
	}
	return warnings
}
