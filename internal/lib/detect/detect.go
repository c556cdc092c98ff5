// Package detect finds forbidden text, in whole texts and in streams.
//
// A Set holds literals and regular expressions, compiled once; it is immutable and safe for
// concurrent use. A Scanner reads one text in chunks of any size. It finds the same as in the
// whole text, wherever the chunks are split, even within a UTF-8 sequence. After each chunk it
// says how many of the last bytes may still become part of a match: a proxy that forwards a
// stream holds back only those bytes.
//
// An occurrence is any range of the text that a pattern matches. For an expression all
// possible matches count, so `ab{0,9}?` and `ab{0,9}` find the same. Matches are reported in
// order and never overlap. Together they cover exactly the bytes of all occurrences:
// overlapping occurrences become one match. A match is reported as soon as no occurrence that
// starts earlier or at the same place is possible any more; if another occurrence later
// extends it, the rest is reported as a separate match that follows directly. So the covered
// bytes do not depend on the chunks, but the borders between adjacent matches may.
//
// With Fold, patterns and text are compared by simple case folding, and canonically equivalent
// spellings are equal. Full-width forms and typographic quotes, dashes, spaces and ellipses are
// treated as ASCII, and invisible characters (Unicode's default ignorable ones: zero-width
// characters, the soft hyphen, variation selectors, tags) are skipped. So none of these hides
// a pattern. In literals, any run of white space is treated as one blank, since models wrap
// lines. If a literal has several blanks in a row before its last character, the text must
// have at least as many white-space characters there; a literal of white space only is
// searched for unchanged. If more than eight invisible characters in a row follow the
// beginning of a possible match, it can no longer be held back: the text read so far is
// reported as Invisible.
//
// A Classifier requests a score from an OpenAI-compatible endpoint; it is the only part of the
// package that does I/O.
package detect

import (
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"unicode/utf8"

	"andon/internal/lib/sensitive"
)

// Limits of a Spec.
const (
	MaxLiterals     = 100_000 // literals in a set
	MaxLiteral      = 1024    // bytes of a literal
	MaxRegexps      = 1000    // expressions in a set
	MaxRegexp       = 4096    // bytes of an expression's source
	MaxMatch        = 1024    // bytes of the longest text that an expression matches
	MaxInstructions = 65_536  // all expressions of a set together, compiled
)

// maxInvisible is how many invisible characters in a row are skipped inside a match. The
// longest run in ordinary text is the six tags of a flag emoji.
const maxInvisible = 8

// Invisible is the Pattern of a Match that contains more than eight invisible characters in a
// row.
const Invisible = -1

// Spec says what a Set finds.
type Spec struct {
	Literals []string // each 1 to MaxLiteral bytes of UTF-8
	Regexps  []string // RE2 syntax; each matches at least one byte and at most MaxMatch
	Fold     bool     // ignore case, equivalent spellings, invisible characters and, in literals, the length of white space
}

// Set is a compiled Spec. It is immutable and safe for concurrent use.
//
// Its literals use at most 21 bytes of memory for each of their bytes, 66 for each literal,
// and 2.2 MiB. A Scanner uses 4 bytes for each instruction, 32 for each instruction that is
// active, and 24 for each match that it has not reported (at most as many as bytes that are
// pending or were in the last chunk). With Fold it also uses up to 68 KiB and 64 bytes for
// each byte of the longest literal.
type Set struct {
	lits    *automaton // nil without literals
	prog    *program   // nil without expressions
	fold    *foldTable // nil without Fold
	stacked bool       // a folded literal has several combining marks in a row
	longest int
	rules   []sensitive.Rule // of a built-in detector, by pattern

	hasLeads bool // some rules find values that begin before their match
}

// Error says which entry of a Spec or a Config is invalid, and what is allowed.
type Error struct {
	Field  string // such as "literals[3]"
	Detail string
}

func (e *Error) Error() string { return e.Field + ": " + e.Detail }

// Compile compiles s. Errors have the type *Error.
func Compile(s Spec) (*Set, error) { return compile(s, maxRows) }

func compile(s Spec, rows uint32) (*Set, error) {
	if len(s.Literals)+len(s.Regexps) == 0 {
		return nil, &Error{"literals", "the filter needs at least one text pattern or regular expression"}
	}
	set := &Set{}
	if s.Fold {
		set.fold = folding()
	}
	white, err := set.addLiterals(s.Literals, rows)
	if err != nil {
		return nil, err
	}
	if err := set.addRegexps(s, white); err != nil {
		return nil, err
	}
	if set.fold != nil || set.prog != nil {
		set.longest += utf8.UTFMax - 1 // an incomplete character at the end
	}
	return set, nil
}

// addLiterals adds the literals. It returns the indexes of folded literals that are only white
// space: these are searched for like expressions.
func (set *Set) addLiterals(literals []string, rows uint32) (white []int, err error) {
	if len(literals) > MaxLiterals {
		return nil, &Error{"literals", fmt.Sprintf("the filter has %d text patterns, but at most %d are allowed", len(literals), MaxLiterals)}
	}
	words := make([]string, 0, len(literals))
	var places []uint32 // index in literals for each of words; nil if it is the same for all
	var runs [][]run
	for i, l := range literals {
		bad := func(detail string) error { return &Error{fmt.Sprintf("literals[%d]", i), detail} }
		switch {
		case l == "":
			return nil, bad("the pattern is empty, but must have 1 to 1024 bytes")
		case len(l) > MaxLiteral:
			return nil, bad(fmt.Sprintf("the pattern has %d bytes, but must have 1 to %d", len(l), MaxLiteral))
		case !utf8.ValidString(l):
			return nil, bad("the pattern is not valid UTF-8")
		}
		longest := len(l)
		if set.fold != nil {
			var stacked bool
			l, stacked = set.fold.decompose(l)
			if set.stacked = set.stacked || stacked; l == "" {
				return nil, bad("the pattern has only invisible characters, which the fold option ignores")
			}
			var more []run
			if l, more = blanks(l); l == " " {
				if white = append(white, i); places == nil {
					places = make([]uint32, i, len(literals))
					for k := range places {
						places[k] = uint32(k)
					}
				}
				continue
			}
			if more != nil && runs == nil {
				runs = make([][]run, len(literals))
			}
			if more != nil {
				runs[len(words)] = more
			}
			longest = 0
			for _, r := range l {
				longest += set.fold.room(r)
			}
		}
		if words = append(words, l); places != nil {
			places = append(places, uint32(i))
		}
		set.longest = max(set.longest, longest)
	}
	if len(words) > 0 {
		set.lits = newAutomaton(words, runs, rows)
		set.lits.places = places
	}
	return white, nil
}

// addRegexps adds the expressions, and the literals that are searched for like them.
func (set *Set) addRegexps(s Spec, white []int) error {
	if len(s.Regexps) > MaxRegexps {
		return &Error{"regexps", fmt.Sprintf("the filter has %d regular expressions, but at most %d are allowed", len(s.Regexps), MaxRegexps)}
	}
	if len(s.Regexps)+len(white) == 0 {
		return nil
	}
	b := newProgramBuilder(set.fold)
	known := map[string]bool{}
	for _, i := range white {
		if l := s.Literals[i]; !known[l] {
			known[l] = true
			longest, err := b.add(regexp.QuoteMeta(l), i)
			if err != nil {
				return &Error{fmt.Sprintf("literals[%d]", i), detail(err)}
			}
			set.longest = max(set.longest, longest)
		}
	}
	for i, x := range s.Regexps {
		longest, err := b.add(x, len(s.Literals)+i)
		if err != nil {
			return &Error{fmt.Sprintf("regexps[%d]", i), detail(err)}
		}
		set.longest = max(set.longest, longest)
	}
	set.prog = b.done()
	return nil
}

// detail rewrites an error of regexp/syntax in the style of this package.
func detail(err error) string {
	if se, ok := errors.AsType[*syntax.Error](err); ok {
		return fmt.Sprintf("the regular expression is not valid RE2 syntax (%s: %q)", se.Code, se.Expr)
	}
	return err.Error()
}

// Longest returns the limit of Scanner.Pending in bytes. It does not include long white space
// where a folded literal has a blank, or a run of combining marks. With Fold it includes the widest form of each character
// and eight invisible characters after it. If characters are decoded, it also includes three
// bytes of an incomplete one.
func (set *Set) Longest() int { return set.longest }
