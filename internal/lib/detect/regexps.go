package detect

import (
	"math"
	"regexp/syntax"
	"unicode/utf8"
)

// regexpScan finds the expressions of a set in one text. It runs all of them at once,
// character by character. Each instruction is kept at most once, with the earliest start of a
// match that leads to it. So each character costs at most one visit of each instruction,
// whatever the text is.
type regexpScan struct {
	prog  *program
	carry carry
	pos   int64 // offset of the next byte that is part of a character
	end   int64 // end of the last visible character
	prev  kind  // kind of that character
	run   int   // invisible characters since then
	found spans

	checked    bool    // an occurrence must pass a check before it is found
	candidates []Match // the occurrences that wait for it

	now, next []thread // sorted by start
	waiting   bool     // some threads in now wait at an assertion
	seen      []uint32 // for each instruction: the round of its last visit
	round     uint32
	stack     []uint32

	stepsLeft int64 // how often a thread may still be advanced; see Scanner.FindFirst

	// The fields below are for folded text.
	last    stepped
	cluster *cluster // nil until a text needs it
	encoded [utf8.UTFMax]byte

	// An occurrence that ends within a cluster is found again whenever the cluster is read again. Its text may have been
	// released by then, so it must not count twice.
	matchEnd       int64 // the end of the latest occurrence
	repeatedBefore int64 // occurrences that start before this offset are such repetitions
}

type thread struct {
	pc    uint32
	start int64
}

func (s *regexpScan) reset(set *Set) {
	s.prog, s.checked, s.candidates = set.prog, set.rules != nil, s.candidates[:0]
	s.carry, s.pos, s.end, s.prev, s.run = carry{}, 0, 0, edge, 0
	s.found.reset()
	s.matchEnd = 0
	s.stepsLeft = math.MaxInt64
	s.closeCluster()
	s.now, s.next, s.waiting = s.now[:0], s.next[:0], false
	if s.prog != nil && len(s.seen) < len(s.prog.insts) {
		s.seen, s.round = make([]uint32, len(s.prog.insts)), 0
	}
}

func (s *regexpScan) write(b []byte) {
	unread := len(b) + 1 // skip is used again once less than this is left
	for s.stepsLeft >= 0 {
		if s.carry.n == 0 {
			if len(s.now) == 0 {
				b = b[s.idle(b):]
				if len(b) < unread {
					n, read := s.skip(b)
					b, unread = b[n:], len(b)-read
					if n > 0 && n == read { // Nothing has begun, so there is nothing to read again.
						unread++
						continue
					}
				}
			}
			if len(b) == 0 {
				return
			}
			if c := b[0]; c < utf8.RuneSelf {
				b = b[1:]
				s.run = 0
				s.step(s.prog.folded(c), 1)
				continue
			}
		}
		r, w, taken, ok := s.carry.next(b)
		if !ok {
			return
		}
		b = b[taken:]
		s.rune(r, w)
	}
}

// idle skips the bytes at which no match can begin.
func (s *regexpScan) idle(b []byte) int {
	n := 0
	for n < len(b) && !s.prog.starts[b[n]] {
		n++
	}
	s.pass(b[:n])
	return n
}

// pass moves on by bytes that are part of no occurrence.
func (s *regexpScan) pass(b []byte) {
	if n := len(b); n > 0 {
		s.pos, s.last.r = s.pos+int64(n), noRune
		s.end, s.prev, s.run = s.pos, kindOf(rune(b[n-1])), 0 // a byte that is not ASCII belongs to a character that is not a word character
	}
}

// rune reads a character that takes w bytes of the text.
func (s *regexpScan) rune(r rune, w int) {
	if fold := s.prog.fold; fold != nil && (r != utf8.RuneError || w > 1) {
		if fold.rune(r) != skipped {
			s.run = 0
			s.stepEquivalents(r, w)
			return
		}
		s.pos += int64(w)
		if s.run++; s.run != maxInvisible+1 {
			return
		}
		if s.closeCluster(); len(s.now) > 0 {
			s.found.add(Match{s.now[0].start, s.pos, Invisible})
			s.now, s.waiting = s.now[:0], false
		}
		return
	}
	s.run = 0
	s.step(r, w)
}

// step reads a visible character.
func (s *regexpScan) step(r rune, w int) {
	k := kindOf(r)
	if s.waiting {
		s.resolve(k)
	}
	from := s.pos
	s.last = stepped{r, s.prev, from}
	s.pos += int64(w)
	s.end = s.pos
	s.begin()
	s.stepsLeft -= int64(len(s.now))
	p := s.prog
	for _, t := range s.now {
		if i := &p.insts[t.pc]; p.classes[i.arg].has(r) {
			s.add(i.out, t.start, 0, false)
		}
	}
	for _, pc := range p.seed(s.prev, r) {
		if i := &p.insts[pc]; r < utf8.RuneSelf || p.classes[i.arg].has(r) {
			s.add(i.out, from, 0, false)
		}
	}
	s.now, s.next = s.next, s.now
	s.prev = k
}

// resolve evaluates the assertions that depend on the next character.
func (s *regexpScan) resolve(after kind) {
	ops := holds(s.prev, after)
	s.begin()
	for _, t := range s.now {
		s.add(t.pc, t.start, ops, true)
	}
	s.now, s.next = s.next, s.now
}

// begin starts a round, which fills next.
func (s *regexpScan) begin() {
	s.next, s.waiting = s.next[:0], false
	if s.round++; s.round == 0 {
		clear(s.seen)
		s.round = 1
	}
}

// add follows pc to all instructions that read a character. It stops at an assertion unless
// known is true: then ops are the assertions that hold. Threads that began earlier must be
// added first, since only the first visit of an instruction counts.
func (s *regexpScan) add(pc uint32, start int64, ops syntax.EmptyOp, known bool) {
	stack := append(s.stack[:0], pc)
	for len(stack) > 0 {
		pc := stack[len(stack)-1]
		stack = stack[:len(stack)-1]
		if s.seen[pc] == s.round {
			continue
		}
		s.seen[pc] = s.round
		switch i := &s.prog.insts[pc]; i.op {
		case opAlt:
			stack = append(stack, i.arg, i.out)
		case opNop:
			stack = append(stack, i.out)
		case opAssert:
			if !known {
				s.next = append(s.next, thread{pc, start})
				s.waiting = true
			} else if syntax.EmptyOp(i.arg)&^ops == 0 {
				stack = append(stack, i.out)
			}
		case opRune:
			s.next = append(s.next, thread{pc, start})
		case opMatch:
			if start < s.repeatedBefore {
				continue
			}
			s.matchEnd = s.end
			if m := (Match{start, s.end, int(i.arg)}); s.checked {
				s.candidates = append(s.candidates, m)
			} else {
				s.found.add(m)
			}
		}
	}
	s.stack = stack
}

// finish marks the end of the text. The bytes of an incomplete character are treated as
// invalid.
func (s *regexpScan) finish() {
	for s.carry.n > 0 {
		s.carry.drop(1)
		s.rune(utf8.RuneError, 1)
	}
	if s.waiting {
		s.resolve(edge)
	}
	s.now = s.now[:0]
}

// settled returns the offset before which no further occurrence can start.
func (s *regexpScan) settled() int64 {
	settled := s.pos
	if len(s.now) > 0 {
		settled = s.now[0].start
	}
	for _, m := range s.candidates {
		settled = min(settled, m.Start)
	}
	if s.inCluster() {
		return min(settled, s.cluster.settled)
	}
	return settled
}
