// Package redact removes texts and fields from what leaves the company. Every filing, export, peer bundle and notice
// to outsiders passes its values through Set.Apply before it renders them, so that escaping cannot hide a match.
//
// A text matches regardless of case, Unicode normalization, invisible characters, backslashes and the kind or amount
// of white space. All matches are found in the original value, so no part of an overlapping match remains.
package redact

import (
	"cmp"
	"slices"
	"strings"
)

// Personal is the category of personal data.
const Personal = "personal"

// Categories lists the grounds for a redaction.
var Categories = []string{Personal, "trade_secret", "security", "privileged"}

// Rule is one redaction. It has exactly one of Text, Digest and Field.
type Rule struct {
	Text       string   `json:"text,omitempty"`   // the text to remove, in any case
	Digest     *Digest  `json:"digest,omitempty"` // stands for a personal text, which is not stored
	Field      string   `json:"field,omitempty"`  // the name of the field to remove
	Category   string   `json:"category" enum:"personal,trade_secret,security,privileged"`
	Recipients []string `json:"recipients,omitempty"` // regimes and peers; missing: all recipients
}

func (r *Rule) marker() string { return "[redacted: " + r.Category + "]" }

// Set is the redactions for one document. An empty Set changes nothing.
type Set []Rule

// For returns the redactions for a regime or a peer. For "", it returns those that apply to all recipients.
func (s Set) For(recipient string) Set {
	return slices.DeleteFunc(slices.Clone(s), func(r Rule) bool {
		return len(r.Recipients) > 0 && !slices.Contains(r.Recipients, recipient)
	})
}

// WithValues returns a Set that, if a field is redacted, also removes its values wherever another field repeats them.
func (s Set) WithValues(field string, values ...string) Set {
	out := slices.Clip(s)
	for _, r := range s {
		if strings.EqualFold(r.Field, field) {
			for _, value := range values {
				out = append(out, Rule{Text: value, Category: r.Category, Recipients: r.Recipients})
			}
		}
	}
	return out
}

// Hides reports whether a field with any of these names is redacted. Use it to leave out a value that cannot hold a
// marker, such as a timestamp.
func (s Set) Hides(names ...string) bool { return s.findField(names) != nil }

func (s Set) findField(names []string) *Rule {
	for i, r := range s {
		if r.Field != "" && slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, r.Field) }) {
			return &s[i]
		}
	}
	return nil
}

// Apply returns a value as its recipient may read it. names are the names of the field that holds the value.
// An empty value stays empty.
func (s Set) Apply(value string, names ...string) string {
	if value == "" || len(s) == 0 {
		return value
	}
	if r := s.findField(names); r != nil {
		return r.marker()
	}
	var out strings.Builder
	done := 0
	for _, m := range s.findMatches(value) {
		if m.start >= done { // Overlapping matches share the marker of the first.
			out.WriteString(value[done:m.start])
			out.WriteString(m.rule.marker())
		}
		done = max(done, m.end)
	}
	return out.String() + value[done:]
}

// ApplyAll is Apply for a list. Neighbors that end up equal are listed once.
func (s Set) ApplyAll(values []string, names ...string) (out []string) {
	for _, value := range values {
		out = append(out, s.Apply(value, names...))
	}
	return slices.Compact(out)
}

type match struct {
	span
	rule *Rule
}

// findMatches returns the matches of all texts by their start, the longest first.
func (s Set) findMatches(value string) (out []match) {
	text, origin := fold(value)
	for i := range s {
		for _, found := range s[i].search(text) {
			if at := (span{origin[found.start].start, origin[found.end-1].end}); !isInMarker(value, at) {
				out = append(out, match{at, &s[i]})
			}
		}
	}
	slices.SortStableFunc(out, func(a, b match) int { return cmp.Or(a.start-b.start, b.end-a.end) })
	return out
}

// isInMarker reports whether a match is part of a marker, which a value has if it was redacted before.
func isInMarker(value string, at span) bool {
	return slices.ContainsFunc(Categories, func(category string) bool {
		marker := (&Rule{Category: category}).marker()
		from, to := max(0, at.end-len(marker)), min(len(value), at.start+len(marker))
		return from < to && strings.Contains(value[from:to], marker)
	})
}
