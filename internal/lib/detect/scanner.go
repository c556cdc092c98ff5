package detect

import "andon/internal/lib/sensitive"

// Match is a range of the text, as byte offsets.
type Match struct {
	Start, End int64
	// Pattern is the pattern that matched: the index of a literal, or the number of literals +
	// the index of an expression, or Invisible. If a match joins several occurrences, it is
	// the one that starts first; if several start there, the longest.
	Pattern int
}

// Scanner reads one text in chunks. It is not safe for concurrent use. Create it with
// Set.Scanner, and reuse it with Reset. It allocates no memory once it has read a similar
// text.
//
//	for m, ok := sc.Write(chunk); ok; m, ok = sc.Next() { … }
//	// now all bytes but the last sc.Pending() are settled
//	…
//	for m, ok := sc.End(); ok; m, ok = sc.Next() { … }
type Scanner struct {
	set      *Set
	n        int64 // bytes read
	settled  int64 // offset before which no further occurrence can start
	reported int64 // end of the last match
	lits     literalScan
	regs     regexpScan

	// The fields below are for a built-in detector.
	window []byte             // the end of the text
	value  Match              // the last value that was found
	rest   sensitive.Alphabet // the characters with which that value may still go on
}

// Scanner returns a Scanner for one text.
func (set *Set) Scanner() *Scanner {
	sc := &Scanner{}
	sc.Reset(set)
	return sc
}

// Reset prepares sc for another text and reuses its memory.
func (sc *Scanner) Reset(set *Set) {
	sc.set, sc.n, sc.settled, sc.reported = set, 0, 0, 0
	sc.window = sc.window[:0]
	sc.value, sc.rest = Match{}, 0
	sc.lits.reset(set)
	sc.regs.reset(set)
}

// Write reads all of chunk, the next bytes of the text, and returns the first match that is
// certain now. Next returns further ones.
func (sc *Scanner) Write(chunk []byte) (m Match, found bool) {
	sc.n += int64(len(chunk))
	sc.settled = sc.n
	if sc.lits.auto != nil {
		sc.lits.write(chunk)
		sc.settled = sc.lits.settled()
	}
	if sc.regs.prog != nil {
		if sc.regs.checked {
			sc.writeChecked(chunk)
		} else {
			sc.regs.write(chunk)
		}
		sc.settled = min(sc.settled, sc.regs.settled())
		if sc.regs.checked {
			sc.holdValues()
		}
	}
	return sc.Next()
}

// End marks the end of the text, and returns the first of the matches that were not certain
// before. After it, only Next and Reset may be called.
func (sc *Scanner) End() (m Match, found bool) {
	if sc.regs.prog != nil {
		sc.regs.finish()
		sc.checkCandidates(sc.n, 0)
	}
	sc.settled = sc.n
	return sc.Next()
}

// FindFirst returns the first match in a whole text, within a limit on the work for expressions. A step advances one
// possible occurrence by one character. If stepsLeft is negative, the rest of the text was not read. The scanner must be
// new or reset.
//
// Text that the set's shared automaton passes over costs no steps. So the same text can cost more while another scanner
// is adding a state, or while the automaton is full, but never more than it would cost without the automaton.
func (sc *Scanner) FindFirst(text []byte, maxSteps int64) (m Match, found bool, stepsLeft int64) {
	sc.regs.stepsLeft = maxSteps
	m, found = sc.Write(text)
	if !found && sc.regs.stepsLeft >= 0 {
		m, found = sc.End()
	}
	return m, found, sc.regs.stepsLeft
}

// Next returns the next match that is certain.
func (sc *Scanner) Next() (m Match, found bool) {
	for {
		q := &sc.lits.found
		s, r := q.first(), sc.regs.found.first()
		if s == nil || r != nil && r.Start < s.Start {
			s, q = r, &sc.regs.found
		}
		switch {
		case s == nil:
		case s.End <= sc.reported:
			q.head++
			continue
		case !found && s.Start < sc.settled:
			m, found = *s, true
			m.Start = max(m.Start, sc.reported)
			q.head++
			continue
		case found && s.Start < m.End:
			m.End = max(m.End, s.End)
			q.head++
			continue
		}
		if found {
			sc.reported = m.End
		}
		return m, found
	}
}

// Pending returns how many of the last bytes read may still become part of a match that was
// not reported; at most Set.Longest. All bytes before them are settled: those that are part of
// a match are in a match that Write or Next has returned. Call it after Next has returned
// false.
func (sc *Scanner) Pending() int { return int(sc.n - sc.settled) }
