package detect

import (
	"context"
	"slices"
	"sync"

	"andon/internal/lib/sensitive"
)

var builtins = map[string]func() *Set{sensitive.Secrets: compileLater(sensitive.Secrets), sensitive.PersonalData: compileLater(sensitive.PersonalData)}

func compileLater(name string) func() *Set {
	return sync.OnceValue(func() *Set {
		set, err := Compile(Spec{Regexps: sensitive.ListRegexps(name)})
		if err != nil {
			panic("detect: " + err.Error()) // cannot happen: the expressions are fixed
		}
		set.rules = sensitive.ListRules(name)
		set.longest += sensitive.Lookback + sensitive.Context
		set.hasLeads = name == sensitive.Secrets
		return set
	})
}

// Builtin is a built-in detector: one of sensitive.Names.
type Builtin string

// Set returns the detector's patterns. Its scanners report only the matches that pass their checks.
func (b Builtin) Set() *Set { return builtins[string(b)]() }

var scanners = sync.Pool{New: func() any { return new(Scanner) }}

// FindCategories returns the categories of the values in a text, each once.
func (b Builtin) FindCategories(text []byte) (found []string) {
	sc := scanners.Get().(*Scanner)
	defer scanners.Put(sc)
	sc.Reset(b.Set())
	collect := func(m Match, ok bool) {
		for ; ok; m, ok = sc.Next() {
			if category := sc.set.rules[m.Pattern].Category; !slices.Contains(found, category) {
				found = append(found, category)
			}
		}
	}
	collect(sc.Write(text))
	collect(sc.End())
	return found
}

// Score returns 1 if the detector finds a value in the text, and otherwise 0.
func (b Builtin) Score(_ context.Context, text string) (float64, error) {
	return float64(min(1, len(b.FindCategories([]byte(text))))), nil
}

// IsPartial reports whether a pattern matches only the beginning of a value, so that redacting the
// match would reveal the rest.
func (set *Set) IsPartial(pattern int) bool {
	return set.rules != nil && set.rules[pattern].Category == sensitive.PrivateKey
}

// writeChecked is regexpScan.write for a built-in detector. It keeps the end of the text for the checks.
func (sc *Scanner) writeChecked(chunk []byte) {
	end := sc.n - int64(len(chunk))
	for block := range slices.Chunk(chunk, 4096) {
		if keep := sc.set.longest; len(sc.window) > 2*keep {
			sc.window = slices.Delete(sc.window, 0, len(sc.window)-keep)
		}
		sc.window, end = append(sc.window, block...), end+int64(len(block))
		sc.regs.write(block)
		sc.checkCandidates(end, sensitive.Context)
	}
}

// checkCandidates checks the occurrences that at least margin bytes follow. The window ends at the offset end.
func (sc *Scanner) checkCandidates(end, margin int64) {
	s, text, n := &sc.regs, sc.window, 0
	base := end - int64(len(text))
	for ; n < len(s.candidates) && s.candidates[n].End+margin <= end; n++ {
		m := s.candidates[n]
		rule := &sc.set.rules[m.Pattern]
		from, to := m.Start-base, m.End-base
		if !rule.Check(text[max(0, from-sensitive.Lookback):from], text[from:to], text[to:]) {
			continue
		}
		m.Start += int64(rule.FindStart(text[from:to]))
		sc.extendValue(base, m.End)
		sc.addValue(m)
		sc.rest |= rule.Rest
	}
	s.candidates = slices.Delete(s.candidates, 0, n)
	sc.extendValue(base, end-margin)
}

// addValue reports a value. Of several that overlap, it keeps the pattern that says most, or else the first.
func (sc *Scanner) addValue(m Match) {
	if last := sc.value; m.Start < last.End {
		advantage := sc.set.rankPattern(last.Pattern) - sc.set.rankPattern(m.Pattern)
		if advantage > 0 || advantage == 0 && last.Start < m.Start {
			m.Pattern = last.Pattern
		}
	}
	found := &sc.regs.found
	found.add(m)
	found.list[len(found.list)-1].Pattern = m.Pattern
	sc.value = m
}

// rankPattern puts a private key first, because its match is partial, and a secret of an unknown issuer last.
func (set *Set) rankPattern(pattern int) int {
	switch set.rules[pattern].Category {
	case sensitive.PrivateKey:
		return 2
	case sensitive.Credential:
		return 0
	}
	return 1
}

// extendValue reports the rest of the last value, up to the offset limit. The window begins at the offset base.
func (sc *Scanner) extendValue(base, limit int64) {
	if sc.rest == 0 {
		return
	}
	end := sc.value.End
	for end < limit && sc.rest.Continues(sc.window[end-base:]) {
		end++
	}
	if end < limit {
		sc.rest = 0
	}
	if end > sc.value.End {
		sc.addValue(Match{sc.value.End - 1, end, sc.value.Pattern}) // The overlap joins the two parts.
	}
}

// holdValues moves settled back to where a value can begin or go on that no expression has matched yet.
func (sc *Scanner) holdValues() {
	if sc.set.hasLeads {
		base := sc.n - int64(len(sc.window))
		sc.settled -= int64(sensitive.CountLead(sc.window[:sc.settled-base]))
	}
	if sc.rest != 0 {
		sc.settled = min(sc.settled, sc.value.End)
	}
}
