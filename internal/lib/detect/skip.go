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
// chunk; regexpScan reads on from there. Each byte is read a bounded number of times.
//
// Its states are made when texts first need them, and all scanners of a set share them. No scanner
// waits for another: one that cannot add a state leaves that part of the text to regexpScan.

// Bounds of the states of one program. A state takes 1 KiB, and 8 bytes for each active instruction.
const (
	maxStates = 4096    // and at most four for each instruction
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
	if len(k.states) >= min(maxStates, 4*len(p.insts)) || k.active >= maxActive {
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
	for len(b)-n >= minLanesText {
		passed, quiet := k.readLanes(st, b[n:])
		if passed == 0 {
			break
		}
		n += passed
		st = quiet
	}
	read = n
	retryLanes := n + maxLane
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
		if read >= retryLanes && n == read {
			break
		}
	}
	n = max(n, read-MaxMatch-1) // An occurrence that began earlier would have ended, even if no state was quiet.
	s.pass(b[:n])
	return n, read
}

// Each look-up has to wait for the one before, so the processor can do four independent ones in almost the time of one.
// readLanes therefore divides the text into four lanes, and reads them side by side.
const (
	maxLane      = 256 // bytes
	laneMargin   = 32  // bytes after the last lane, in which it can reach a quiet state
	minLanesText = 4*16 + laneMargin
)

// readLanes passes over the first n bytes of b, in which no occurrence lies or begins. from is the quiet state before
// them, and to is the one after them. n is 0 if the text may match, is not ASCII or needs a new state.
func (k *skipper) readLanes(from *state, b []byte) (n int, to *state) {
	size := min(maxLane, (len(b)-laneMargin)/4)
	lanes := [4]*state{from}
	for i := 1; i < len(lanes); i++ {
		lanes[i] = k.start[kindOf(rune(b[i*size-1]))].Load()
	}
	if !advanceLanes(&lanes, b, size) {
		return 0, nil
	}
	// A lane knows nothing of the occurrences that began before it, so the lane before reads on until they have failed.
	for i, st := range lanes {
		at := (i + 1) * size
		end := min(len(b), at+size)
		for ; st != nil && st.quiet == 0 && at < end && b[at] < utf8.RuneSelf; at++ {
			st = st.next[b[at]].Load()
		}
		if st == nil || st.quiet == 0 {
			break
		}
		n, to = at, st
	}
	return n, to
}

// advanceLanes runs the automaton over four consecutive parts of b, each of this size. It reports false if it
// cannot reach their ends. No state follows matched.
func advanceLanes(lanes *[4]*state, b []byte, size int) bool {
	s0, s1, s2, s3 := lanes[0], lanes[1], lanes[2], lanes[3]
	b0, b1, b2, b3 := b[:size], b[size:][:size], b[2*size:][:size], b[3*size:][:size]
	for i, c0 := range b0 {
		c1, c2, c3 := b1[i], b2[i], b3[i]
		if c0 >= utf8.RuneSelf || c1 >= utf8.RuneSelf || c2 >= utf8.RuneSelf || c3 >= utf8.RuneSelf {
			return false
		}
		s0, s1, s2, s3 = s0.next[c0].Load(), s1.next[c1].Load(), s2.next[c2].Load(), s3.next[c3].Load()
		if s0 == nil || s1 == nil || s2 == nil || s3 == nil {
			return false
		}
	}
	*lanes = [4]*state{s0, s1, s2, s3}
	return true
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
