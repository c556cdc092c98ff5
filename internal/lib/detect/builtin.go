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
		set.longest += 2 * sensitive.Context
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
		if from, to := m.Start-base, m.End-base; !sc.set.rules[m.Pattern].Check(text[:from], text[from:to], text[to:]) {
			continue
		}
		if s.found.add(m); sc.set.IsPartial(m.Pattern) { // It stays partial if it was joined to an earlier match.
			s.found.list[len(s.found.list)-1].Pattern = m.Pattern
		}
	}
	s.candidates = slices.Delete(s.candidates, 0, n)
}
