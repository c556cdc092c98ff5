package detect

import "bytes"

// automaton is an Aho–Corasick automaton. The states that are visited most have a row with the
// next state for each frequent class of bytes, with failure links already resolved. The other
// states take 16 bytes each: their only child or a list of their children, and their failure
// link.
//
// The automaton never stays in a state without children: a text that reaches one continues in
// its failure state. So the depth of the current state is exactly how many of the last bytes
// may still become part of an occurrence.
type automaton struct {
	class             [256]uint8 // of a byte; 0: no word has the byte; frequent bytes have low classes
	column            [256]uint8 // column of a byte in rows: its class, or rare for all classes from rare on
	rare              uint8
	shift             uint8    // log₂ of the length of a row
	dense             uint32   // number of states with a row; they have the lowest numbers
	rows              []uint32 // codes
	depths            []uint16 // depths of the states with a row, stored together for the cache
	nodes             []node   // of all states
	labels            []uint8  // classes of the children, for states with several
	codes             []uint32 // codes of these children
	filter            *filter  // nil if a word is too short for it
	shortest, longest int      // length of the shortest and the longest word, in bytes
	length            []uint16 // of each word
	number            []uint32 // pattern of each word, with words sorted by their bytes
	places            []uint32 // index of each word in the Spec's literals; nil: the same as that of the word
	blank             bool     // a word contains a blank
	runs              [][]run  // for each word: where the text must have more than one white-space character; nil if no word requires it
	next              []uint32 // used with runs, for words sorted by their bytes: 1 + the next word that ends at the same place; 0: none
}

type node struct {
	next  uint32 // code of the only child, or index of the children in labels and codes
	fail  uint32 // code of the longest suffix that has a child which this state does not have
	out   uint32 // 1 + the longest word that ends here, with words sorted by their bytes; 0: none
	depth uint16 // bytes from the root
	label uint8  // class of the only child
	n     uint8  // number of children
}

// A code is a state in rows and in scanners: the offset of its row, or len(rows) + its number
// among the states without a row. The bit hit is set if a word ends in the state. ask means
// that the row has no entry for this class; see step.
const (
	hit = 1 << 31
	ask = 1<<32 - 1
)

// maxRows limits the size of rows (2 MiB), maxColumns the length of one row.
const (
	maxRows    = 1 << 19
	maxColumns = 64
)

func (a *automaton) child(n *node, class uint8) (code uint32, ok bool) {
	switch n.n {
	case 0:
		return 0, false
	case 1:
		return n.next, n.label == class
	}
	if i := bytes.IndexByte(a.labels[n.next:][:n.n], class); i >= 0 {
		return a.codes[n.next+uint32(i)], true
	}
	return 0, false
}

func (a *automaton) state(code uint32) uint32 {
	if code &^= hit; code >= uint32(len(a.rows)) {
		return code - uint32(len(a.rows)) + a.dense
	}
	return code >> a.shift
}

// step returns the next code if rows does not have it: for a state without a row, or a rare
// class.
func (a *automaton) step(code uint32, b byte) uint32 {
	class, column := a.class[b], uint32(a.column[b])
	for {
		n := &a.nodes[a.state(code)]
		if c, ok := a.child(n, class); ok {
			return c
		}
		if code == 0 {
			return 0
		}
		if code = n.fail; code < uint32(len(a.rows)) {
			if t := a.rows[code+column]; t != ask {
				return t
			}
		}
	}
}

// arrive returns the pattern that ends at a code with hit set, its length in (folded) bytes,
// and the code to continue with.
func (a *automaton) arrive(code uint32) (pattern uint32, length int, next uint32) {
	n := &a.nodes[a.state(code)]
	pattern = a.number[n.out-1]
	if n.n == 0 {
		code = n.fail
	}
	return pattern, int(a.length[pattern]), code &^ hit
}

// shorter returns another pattern that ends at a code with hit set, the longest first. place
// is its position among them; position 0 is the one that arrive returns.
func (a *automaton) shorter(code uint32, place int) (pattern uint32, ok bool) {
	w := a.nodes[a.state(code)].out
	for ; place > 0 && w != 0; place-- {
		w = a.next[w-1]
	}
	if w == 0 {
		return 0, false
	}
	return a.number[w-1], true
}

// depth returns how many (folded) bytes lead to a code.
func (a *automaton) depth(code uint32) int {
	if code < uint32(len(a.rows)) {
		return int(a.depths[code>>a.shift])
	}
	return int(a.nodes[code-uint32(len(a.rows))+a.dense].depth)
}

// size returns the memory that the automaton uses, in bytes.
func (a *automaton) size() int {
	return 4*cap(a.rows) + 2*cap(a.depths) + 16*cap(a.nodes) + cap(a.labels) + 4*cap(a.codes) + 2*cap(a.length) + 4*cap(a.number) + 4*cap(a.next) + 24*cap(a.runs) + a.filter.size()
}
