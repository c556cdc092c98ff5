package manual

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
)

// omission stands for any number of lines if it is alone on a line of a page, and otherwise for the rest of a word.
const omission = "…"

const duration = `\d[\d.]* ?(?:µs|ms|s|min|m|h|d)(?: ?\d+ ?(?:s|min|m|h))*\b`

// masks replace what differs between two runs of the same commands, in this order.
var masks = []struct {
	pattern     *regexp.Regexp
	replacement string
}{
	// These remarks depend on when a gateway has last reported.
	{regexp.MustCompile(`(gateways?) in ` + duration), "$1"},
	{regexp.MustCompile(` No requests were running\.| \(now quiet\)`), ""},
	// A notice has this remark if a minute has ended between its corrections.
	{regexp.MustCompile(` \(when the first restriction starts; the last starts at [^)]+\)`), ""},
	// A public key comes first, because one that begins with two digits looks like the end of a time.
	{regexp.MustCompile(`(andon-ed25519):\S+`), "$1:*"},
	// Ports, pseudonyms and random IDs.
	{regexp.MustCompile(`127\.0\.0\.1:\d+|~[0-9a-f]+\b|\br-[0-9a-f]{8}-\w+|\brp-\w+|\w{4}(-\w{4}){5}`), "*"},
	{regexp.MustCompile(`(revision) \d+`), "$1 *"},
	// Times and dates. A time gets its date when midnight passes.
	{regexp.MustCompile(`((\d{4}-)?\d\d-\d\d[ T])?\d\d:\d\d(:\d\d)?`), "*"},
	{regexp.MustCompile(`((Mon|Tue|Wed|Thu|Fri|Sat|Sun) )?(\d{4}-\d\d-\d\d|\d\d? [A-Z][a-z]{2} \d{4})`), "*"},
	// Measured durations. Configured ones, such as "after 5m", must match.
	{regexp.MustCompile(`\bin ` + duration), "in *"},
	{regexp.MustCompile(`\b` + duration + ` ago|\b(just )?now\b|\b[\d.]+ (µs|ms|s)\b`), "*"},
}

// wrappedLine matches the place where andon status continues a text, which depends on the lengths of times and counts.
var wrappedLine = regexp.MustCompile(`([^\n…])\n {4}(\S)`)

// Comparison compares the output of commands with a page. It ignores times, random IDs and the widths of columns.
// Words, counts and the order of lines must match.
type Comparison struct {
	// Varying matches what else differs between runs, and may be nil. It gets one line at a time, with single spaces.
	Varying *regexp.Regexp
}

// Mask returns a text without what differs between runs.
func (c Comparison) Mask(text string) string {
	var masked strings.Builder
	for _, line := range splitLines(wrappedLine.ReplaceAllString(text, "$1 $2")) {
		line = strings.Join(strings.Fields(line), " ")
		if c.Varying != nil {
			line = c.Varying.ReplaceAllString(line, "*")
		}
		for _, mask := range masks {
			line = mask.pattern.ReplaceAllString(line, mask.replacement)
		}
		masked.WriteString(line + "\n")
	}
	return masked.String()
}

// splitLines returns the lines of a text, each with a newline and without trailing spaces.
func splitLines(text string) (lines []string) {
	for line := range strings.Lines(strings.Trim(text, "\r\n")) {
		lines = append(lines, strings.TrimRight(line, " \r\n")+"\n")
	}
	return lines
}

// Matches reports whether a command printed what the page shows.
func (c Comparison) Matches(shown, printed string) bool {
	var pattern strings.Builder
	pattern.WriteString("^")
	for line := range strings.Lines(regexp.QuoteMeta(c.Mask(shown))) {
		if line == omission+"\n" {
			line = `(.*\n)*`
		}
		pattern.WriteString(strings.ReplaceAll(line, omission, `\S+`))
	}
	return regexp.MustCompile(pattern.String() + "$").MatchString(c.Mask(printed))
}

var (
	omittedLines = regexp.MustCompile(`(?m)^` + omission + `\n`)
	errorLine    = regexp.MustCompile(`(?m)^error: `)
	word         = regexp.MustCompile(`[\w-]+`)
)

// minSimilarity is the share of words that a passage must keep to count as reworded, and not as gone.
const minSimilarity = 0.3

// Rewrite returns what the page should show for a command's output. If the page omits lines, it keeps doing so: each
// of its passages is replaced with the printed lines that resemble it most. A new error never gets into the page.
func (c Comparison) Rewrite(shown, printed string) (string, error) {
	if errorLine.MatchString(printed) && !errorLine.MatchString(shown) {
		return "", errors.New("the command has failed")
	}
	lines := splitLines(printed)
	passages := omittedLines.Split(shown, -1)
	if len(passages) == 1 {
		return strings.Join(lines, ""), nil
	}
	for i, passage := range passages {
		if passage == "" {
			continue
		}
		start, end := c.findPassage(passage, lines)
		if start == end {
			return "", fmt.Errorf("nothing in the output resembles %q, so edit the page yourself", passage)
		}
		if i == 0 {
			start = 0
		}
		if i == len(passages)-1 {
			end = len(lines)
		}
		passages[i] = strings.Join(lines[start:end], "")
		lines = lines[end:]
	}
	return strings.Join(passages, omission+"\n"), nil
}

// findPassage returns the range of lines that resembles a passage most. The range is empty if none does.
func (c Comparison) findPassage(passage string, lines []string) (start, end int) {
	wanted := c.listWords(passage)
	words := make([][]string, len(lines))
	for i, line := range lines {
		words[i] = c.listWords(line)
	}
	best := minSimilarity
	for first := range lines {
		if len(words[first]) == 0 {
			continue
		}
		var candidate []string
		for last := first; last < len(lines); last++ {
			candidate = append(candidate, words[last]...)
			if similarity := measureSimilarity(wanted, candidate); similarity > best {
				best = similarity
				start, end = first, last+1
			}
		}
	}
	return start, end
}

func (c Comparison) listWords(text string) []string {
	return word.FindAllString(strings.ToLower(c.Mask(text)), -1)
}

// measureSimilarity returns the share of all words that are in both lists.
func measureSimilarity(a, b []string) float64 {
	unpaired := map[string]int{}
	for _, w := range a {
		unpaired[w]++
	}
	pairs := 0
	for _, w := range b {
		if unpaired[w] > 0 {
			unpaired[w]--
			pairs++
		}
	}
	return float64(2*pairs) / float64(len(a)+len(b))
}
