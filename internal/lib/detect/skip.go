package detect

import (
	"encoding/binary"
	"math/bits"
	"slices"
	"sync"
	"sync/atomic"
	"unicode/utf8"
)

// With many expressions, some occurrence has begun in almost every word, and almost none is
// completed. A deterministic automaton passes over such text with one look-up a byte. It knows
// which instructions are active, but not where their occurrences began. So it only finds the last
// point without an active instruction before a match, a character beyond ASCII or the end of the
// chunk; regexpScan reads on from there. No byte is read more than twice.
//
// Its states are made when texts first need them, and all scanners of a set share them. No scanner
// waits for another: one that cannot add a state leaves that part of the text to regexpScan.

// Bounds of the states of one program. A state takes 1 KiB, and 8 bytes for each active instruction.
const (
	maxStates = 4096    // and at most two for each instruction
	maxActive = 1 << 19 // instructions in all states together
	maxMisses = 1 << 16 // of a full automaton; then it starts empty, since the texts have changed
)

// state is a set of active instructions, with the kind of the last character.
type state struct {
	quiet  uint8 // 1 if no instruction is active, and otherwise 0
	prev   kind
	next   [utf8.RuneSelf]atomic.Pointer[state] // nil: not known yet
	active []uint32
}

// matched is the state after a character with which an occurrence is complete.
var matched = new(state)

// skipper is the deterministic automaton of a program.
type skipper struct {
	start [kinds]atomic.Pointer[state] // the quiet states

	mu     sync.Mutex
	states map[string]*state
	active int
	misses int
	scan   regexpScan
	key    []byte
}

// clear forgets all states. Scanners that are in one continue with the old ones. The caller holds
// mu, or is the only user.
func (k *skipper) clear() {
	k.states, k.active, k.misses = map[string]*state{}, 0, 0
	for prev := range kinds {
		k.start[prev].Store(&state{quiet: 1, prev: prev})
	}
}

// after returns the state that follows a character, and adds it if it is new; nil if it cannot now.
func (k *skipper) after(p *program, from *state, c byte) *state {
	if !k.mu.TryLock() {
		return nil
	}
	defer k.mu.Unlock()
	if len(k.states) >= min(maxStates, 2*len(p.insts)) || k.active >= maxActive {
		if k.misses++; k.misses >= maxMisses {
			k.clear()
		}
		return nil
	}
	s := &k.scan
	s.reset(&Set{prog: p})
	s.prev = from.prev
	for _, pc := range from.active {
		s.now, s.waiting = append(s.now, thread{pc: pc}), s.waiting || p.insts[pc].op == opAssert
	}
	s.step(p.folded(c), 1)
	to := matched
	if s.found.first() == nil {
		to = k.stateOf(s)
	}
	from.next[c].Store(to)
	return to
}

// stateOf returns the state that a scan is in.
func (k *skipper) stateOf(s *regexpScan) *state {
	if len(s.now) == 0 {
		return k.start[s.prev].Load()
	}
	slices.SortFunc(s.now, func(a, b thread) int { return int(a.pc) - int(b.pc) })
	k.key = append(k.key[:0], byte(s.prev))
	for _, t := range s.now {
		k.key = binary.LittleEndian.AppendUint32(k.key, t.pc)
	}
	st := k.states[string(k.key)]
	if st == nil {
		st = &state{prev: s.prev, active: make([]uint32, len(s.now))}
		for i, t := range s.now {
			st.active[i] = t.pc
		}
		k.states[string(k.key)], k.active = st, k.active+len(s.now)
	}
	return st
}

// folded returns an ASCII character as the program's instructions expect it.
func (p *program) folded(c byte) rune {
	if p.fold != nil && 'A' <= c && c <= 'Z' {
		c += 'a' - 'A'
	}
	return rune(c)
}

// skip passes over the first n bytes of b, in which no occurrence lies or begins. It has looked at
// read bytes. No instruction may be active.
func (s *regexpScan) skip(b []byte) (n, read int) {
	k := &s.prog.skipper
	st := k.start[s.prev].Load()
	for {
		end := min(len(b), read+skipBlock)
		var quiet uint64
		st, quiet, read = k.readBlock(s.prog, st, b[:end], read)
		if quiet != 0 {
			n = read - bits.TrailingZeros64(quiet)
		}
		// idle is faster where nothing begins.
		if read < end || read == len(b) || quiet == 1<<skipBlock-1 {
			break
		}
	}
	s.pass(b[:n])
	return n, read
}

// skipBlock is how many bytes skip reads between its decisions.
const skipBlock = 32

// readBlock runs the automaton from b[read] to the end of b, or until regexpScan must take over. quiet has a bit for each
// byte that led to a quiet state, the lowest for the last. A branch on that would be mispredicted in almost every word.
func (k *skipper) readBlock(p *program, from *state, b []byte, read int) (st *state, quiet uint64, end int) {
	for st = from; read < len(b) && b[read] < utf8.RuneSelf; read++ {
		next := st.next[b[read]].Load()
		if next == nil {
			next = k.after(p, st, b[read])
		}
		if next == nil || next == matched {
			break
		}
		st = next
		quiet = quiet<<1 | uint64(st.quiet)
	}
	return st, quiet, read
}
