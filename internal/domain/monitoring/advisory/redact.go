package advisory

import (
	"regexp/syntax"
	"slices"

	"andon/internal/lib/redact"
)

const (
	maxSpellings  = 64 // texts that are tried for one regular expression
	maxClassRunes = 4  // a larger character class is treated as a wildcard
)

// Redact returns the contents as a peer may read them. The advice loses each pattern and feature that a redaction
// touches, because the peer would otherwise enforce the marker. Advice that is no longer valid afterward is left out.
func (c Contents) Redact(set redact.Set) Contents {
	if len(set) == 0 {
		return c
	}
	c.Title, c.Text, c.Indicators = set.Apply(c.Title, "title"), set.Apply(c.Text, "text"), set.ApplyAll(c.Indicators, "indicators")
	if c.Advice == nil {
		return c
	}
	isRedacted := func(text string) bool { return set.Apply(text) != text }
	advice, hidden := *c.Advice, set.Hides("advise")
	advice.Params.Disable = slices.DeleteFunc(slices.Clone(advice.Params.Disable), isRedacted)
	advice.Params.DisablePrefixes = slices.DeleteFunc(slices.Clone(advice.Params.DisablePrefixes), isRedacted)
	if advice.Params.Filter != nil {
		filter := *advice.Params.Filter
		filter.Patterns = slices.DeleteFunc(slices.Clone(filter.Patterns), isRedacted)
		filter.Regexps = slices.DeleteFunc(slices.Clone(filter.Regexps), func(expression string) bool {
			return slices.ContainsFunc(listSpellings(expression), isRedacted)
		})
		if set.Hides("patterns") {
			filter.Patterns, filter.Regexps = nil, nil
		}
		advice.Params.Filter, hidden = &filter, hidden || isRedacted(filter.Detector)
	}
	hidden = hidden || isRedacted(advice.Params.UseCase) || isRedacted(advice.Params.Detector)
	if c.Advice = &advice; hidden || checkAdvice(&advice) != nil {
		c.Advice = nil
	}
	return c
}

// listSpellings returns texts that a reader can see in a regular expression: the expression itself, and its literal
// parts with a space or nothing for each wildcard. For `big\s?(cat|dog)`, they include "big cat" and "bigdog".
func listSpellings(expression string) []string {
	parsed, err := syntax.Parse(expression, syntax.Perl)
	if err != nil {
		return []string{expression}
	}
	return slices.Concat([]string{expression}, expandRegexp(parsed, " "), expandRegexp(parsed, ""))
}

// expandRegexp returns the first texts that re matches, with each wildcard replaced by gap and each repeated or
// optional part written once.
func expandRegexp(re *syntax.Regexp, gap string) (texts []string) {
	switch re.Op {
	case syntax.OpLiteral:
		return []string{string(re.Rune)}
	case syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		return []string{gap}
	case syntax.OpCharClass:
		for bounds := range slices.Chunk(re.Rune, 2) {
			for r := bounds[0]; r <= bounds[1]; r++ {
				if texts = append(texts, string(r)); len(texts) > maxClassRunes {
					return []string{gap}
				}
			}
		}
		return append([]string{gap}, texts...)
	case syntax.OpAlternate:
		for _, sub := range re.Sub {
			texts = append(texts, expandRegexp(sub, gap)...)
		}
		return texts
	}
	texts = []string{""}
	for _, sub := range re.Sub {
		var longer []string
		ends := expandRegexp(sub, gap)
		for i := range min(len(texts)*len(ends), maxSpellings) {
			longer = append(longer, texts[i/len(ends)]+ends[i%len(ends)])
		}
		texts = longer
	}
	return texts
}
