package correction

import (
	"fmt"
	"maps"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"andon/internal/lib/slicesx"
)

// sparesTools reports whether a correction disables tools and spares some by name. Release
// 4d5ee7b spares only requests that offer no other tools, together with their answers.
func sparesTools(c *Correction) bool {
	if c.Kind != Capability || !newDisable(&c.Params).guards {
		return false
	}
	for _, s := range c.Except.Alternatives() {
		if s.namesTools() {
			return true
		}
	}
	return false
}

func withoutTools(c *Correction) string {
	c.Except = c.Except.MapAlternatives(func(s Scope) (Scope, bool) { return s, !s.namesTools() })
	return "ignores exceptions for individual tools"
}

// NeedsSessionAgents is the feature that a gateway needs for the clamp session_agents.
const NeedsSessionAgents = "clamp.session_agents"

func capsAgents(c *Correction) bool {
	_, isCapped := c.Params.Clamp[clampAgents]
	return isCapped
}

// withoutAgents replaces session_agents by session_parallel, which counts a caller's other sessions too.
func withoutAgents(c *Correction) string {
	most, isCapped := c.Params.Clamp[clampAgents]
	if !isCapped {
		return ""
	}
	clamp := maps.Clone(c.Params.Clamp)
	delete(clamp, clampAgents)
	c.Params.Clamp = clamp
	if parallel, ok := clamp[clampParallel]; ok && parallel <= most {
		return ""
	}
	clamp[clampParallel] = most
	return "counts all of a caller's parallel requests together, even across sessions"
}

// blank matches white space of any kind, also as JSON escapes it in a string.
const blank = `(?:[\t-\r\x{85}\pZ]|\\[fnrt])`

// Limits of the expressions that replace texts. A match can have at most 1,024 bytes, and the
// expressions of a filter at most 65,536 instructions together.
const (
	mostMatched      = 1000
	mostInstructions = 60_000
)

// mostBlanks are the numbers of white-space characters that an expression accepts for one
// blank; the smaller ones are for filters with many texts.
var mostBlanks = [...]int{32, 8, 2}

// looksThroughBlanks reports whether a filter has a text with white space. Release 4d5ee7b does
// not match other white space for it.
func looksThroughBlanks(c *Correction) bool {
	f := c.Params.Filter
	return f != nil && !f.Exact && slices.ContainsFunc(f.Patterns, hasBlank)
}

func hasBlank(text string) bool {
	return strings.ContainsFunc(text, unicode.IsSpace) && strings.TrimSpace(text) != ""
}

// withoutBlanks replaces texts with white space by regular expressions. Their length is
// limited, so for text with more white space than that, only the words before it are matched.
// If there is no space for another expression, the longest word of the text replaces it.
// Redacting one word would leave the others readable, so the filter then refuses instead of
// redacting.
func withoutBlanks(c *Correction) (beyond string) {
	f := *c.Params.Filter
	c.Params.Filter = &f
	texts, room := f.Patterns, mostInstructions
	f.Patterns, f.Regexps = nil, slices.Clone(f.Regexps)
	for _, x := range f.Regexps {
		room -= instructions(x)
	}
	spaced := slicesx.Count(texts, hasBlank)
	fewest, words := mostBlanks[0], 0
	for _, text := range texts {
		if !hasBlank(text) {
			f.Patterns = append(f.Patterns, text)
			continue
		}
		expr, most, cost := blankExpression(text, f.Action == "redact", room/min(spaced, MaxRegexps))
		spaced--
		if expr == "" || len(f.Regexps) >= MaxRegexps {
			f.Patterns = append(f.Patterns, slices.MaxFunc(strings.Fields(text), func(a, b string) int { return len(a) - len(b) }))
			words++
			continue
		}
		f.Regexps = append(f.Regexps, expr)
		room, fewest = room-cost, min(fewest, most)
	}
	switch {
	case words > 0 && f.Action == "redact":
		f.Action = "block"
		return fmt.Sprintf("refuses requests instead of redacting them, and matches %d multi-word patterns by their longest word alone", words)
	case words > 0:
		return fmt.Sprintf("matches %d multi-word patterns by their longest word alone", words)
	case fewest < mostBlanks[0]:
		return fmt.Sprintf("also matches a single word of a pattern if more than %d white space characters follow it", fewest)
	}
	return "" // such long white space can only be meant to hide a text
}

// blankExpression returns a regular expression for text in which white space matches up to most
// characters of any white space, and an upper bound of its instructions. It returns "" if the
// expression needs more instructions than room. With apart, words after longer white space
// match, too.
func blankExpression(text string, apart bool, room int) (expr string, most, cost int) {
	words := strings.Fields(text)
	gaps := make([]int, len(words)+1) // white space before each word, and at the end
	rest := text
	for i, w := range words {
		at := strings.Index(rest, w)
		gaps[i] = utf8.RuneCountInString(rest[:at])
		rest = rest[at+len(w):]
	}
	gaps[len(words)] = min(1, len(rest)) // its first character is enough to match the end
	for _, most = range mostBlanks {
		expr, cost = "", 0
		longest, tail, tailCost := 0, "", 0
		for i := len(words) - 1; i >= 0; i-- {
			word := regexp.QuoteMeta(words[i])
			if i == len(words)-1 {
				tail, longest = word+strings.Repeat(blank, gaps[i+1]), 3*gaps[i+1]
				tailCost = 4 * gaps[i+1]
			} else {
				n := max(gaps[i+1], most)
				tail = fmt.Sprintf("%s(?:%s{%d,%d}%s|%s{%d})", word, blank, gaps[i+1], n, tail, blank, n+1)
				longest += 3 * (n + 1)
				tailCost += 10*n + 10
			}
			longest += 3 * len(words[i]) // the longest that folds to a letter
			tailCost += len(words[i])
			switch {
			case i == 0:
				if gaps[0] > 0 {
					tail = fmt.Sprintf("%s{%d}%s", blank, gaps[0], tail)
				}
				expr, cost, longest = tail+expr, cost+tailCost+4*gaps[0]+10, longest+3*gaps[0]
			case apart:
				expr = fmt.Sprintf("|%s{%d}%s", blank, max(gaps[i], most), tail) + expr
				cost += tailCost + 4*max(gaps[i], most) + 10
			}
		}
		if longest <= mostMatched && len(expr) <= MaxRegexpBytes && cost <= room {
			return expr, most, cost
		}
	}
	return "", 0, 0
}

// instructions returns the number of instructions that an expression has in gateways.
func instructions(expr string) int {
	re, err := syntax.Parse(expr, syntax.Perl|syntax.FoldCase)
	if err != nil {
		return 4 * len(expr)
	}
	p, err := syntax.Compile(re.Simplify())
	if err != nil {
		return 4 * len(expr)
	}
	return len(p.Inst)
}
