package detect

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"sort"
	"strings"
	"sync"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// Expressions are compared in the composed form (NFC), because their classes and repetitions count
// characters as people do. The scan reads each character as it is written. If the last letter and
// its marks are not in the composed form, it also reads that form, from the threads that it had
// before the letter, and continues with the threads of both readings. The plain form of a
// typographic character is such a second reading, too.

// maxNamedRange is the size up to which a range of a class counts as naming its characters.
const maxNamedRange = 16

// names reports whether r is in a narrow range of the class. Only then does the class also match the plain
// form of r: a filter for a whole block of symbols must not match every hyphen and space.
func (c *class) names(r rune) bool {
	i := sort.Search(len(c.wide)/2, func(i int) bool { return c.wide[2*i+1] >= r })
	return c.has(r) && c.wide[2*i+1]-c.wide[2*i] < maxNamedRange
}

// composeLiteral returns the form in which an expression's literal text is compared.
func composeLiteral(s string) string {
	return norm.NFC.String(strings.ReplaceAll(s, ellipsis, threeDots))
}

// stepped is the character that a scan has read last.
type stepped struct {
	r    rune // noRune if it cannot begin a cluster
	prev kind // of the character before it
	from int64
}

const noRune rune = -1

// maxClusterBytes limits how much text is read again for each mark. Real clusters are far shorter.
const maxClusterBytes = 32

// cluster is a letter with the characters that combine with it.
type cluster struct {
	stepped          // the letter
	text    []byte   // as it is written, without invisible characters
	end     int64    // offset after it; it can only grow while this is the end of the last visible character
	threads []thread // before the letter
	settled int64    // offset before which no occurrence that includes the cluster can start

	iter     norm.Iter
	composed []byte
	written  []thread // after the text as it is written
}

// stepEquivalents reads a visible character beyond ASCII, and the composed form of its cluster.
func (s *regexpScan) stepEquivalents(r rune, w int) {
	char := utf8.AppendRune(s.encoded[:0], r)
	joins := !norm.NFC.Properties(char).BoundaryBefore()
	if joins && !s.inCluster() && s.last.r != noRune {
		s.openCluster()
	}
	joins = joins && s.inCluster() && len(s.cluster.text) < maxClusterBytes
	typographic := s.prog.fold.isTypographic(r)
	if typographic {
		s.step(r, w)
	} else {
		s.step(s.prog.fold.rune(r), w)
	}
	s.last.r = r
	switch {
	case joins:
		s.cluster.text, s.cluster.end = append(s.cluster.text, char...), s.end
	case typographic || r == '…' || norm.NFC.QuickSpan(char) < len(char):
		s.openCluster()
	default:
		return
	}
	s.stepComposed()
}

func (s *regexpScan) inCluster() bool { return s.cluster != nil && s.cluster.end == s.end }

// closeCluster prevents the next character from combining with those before it.
func (s *regexpScan) closeCluster() {
	if s.last.r = noRune; s.cluster != nil {
		s.cluster.end = -1
	}
}

// openCluster begins a cluster with the last character. After a step, next has the threads from
// before that step.
func (s *regexpScan) openCluster() {
	if s.cluster == nil {
		s.cluster = &cluster{}
	}
	c := s.cluster
	c.stepped, c.end, c.settled = s.last, s.end, math.MaxInt64
	c.text, c.threads = utf8.AppendRune(c.text[:0], s.last.r), append(c.threads[:0], s.next...)
	if len(s.now) > 0 {
		c.settled = s.now[0].start
	}
}

// stepComposed adds the threads that the composed form of the cluster leads to.
func (s *regexpScan) stepComposed() {
	c := s.cluster
	c.composed = c.composed[:0]
	for c.iter.Init(norm.NFC, c.text); !c.iter.Done(); {
		c.composed = append(c.composed, c.iter.Next()...)
	}
	if string(c.composed) == ellipsis {
		c.composed = append(c.composed[:0], threeDots...)
	}
	if bytes.Equal(c.composed, c.text) && !s.prog.fold.isTypographic(c.r) {
		return
	}
	if s.matchEnd > c.from {
		s.repeatedBefore = c.settled
	}
	waiting := s.waiting
	c.written = append(c.written[:0], s.now...)
	s.now, s.prev, s.waiting = append(s.now[:0], c.threads...), c.prev, false
	for rest := c.composed; len(rest) > 0; {
		r, n := utf8.DecodeRune(rest)
		s.pos, rest = c.from, rest[n:]
		if r = s.prog.fold.rune(r); r != skipped { // The normalizer breaks up long runs of marks with an invisible character.
			s.step(r, int(c.end-c.from))
		}
		s.pos = c.end
	}
	s.repeatedBefore = 0
	s.now, s.waiting = append(s.now, c.written...), s.waiting || waiting
	slices.SortStableFunc(s.now, func(a, b thread) int { return cmp.Compare(a.start, b.start) })
	if len(s.now) > 0 {
		c.settled = min(c.settled, s.now[0].start)
	}
}

// composite is a character that decomposes into a base and further parts.
type composite struct{ r, base rune }

// lastComposite is beyond the last character with a decomposition of several parts.
const lastComposite = 0x1FFFF

// composites returns all composite characters in order, and the characters that share each folded
// base, including the base itself.
var composites = sync.OnceValues(func() (all []composite, families map[rune][]rune) {
	fold := folding()
	families = map[rune][]rune{}
	var parts []part
	for r := rune(utf8.RuneSelf); r <= lastComposite; r++ {
		if parts = appendParts(parts[:0], r); len(parts) < 2 || r == '…' {
			continue
		}
		base := fold.rune(parts[0].r)
		if families[base] == nil {
			families[base] = []rune{base}
		}
		all, families[base] = append(all, composite{r, base}), append(families[base], fold.rune(r))
	}
	return all, families
})

// beginnings returns the ranges of characters outside a class that further marks may turn into one
// of its characters: "e" and "ê" for a class with "ệ".
func (c *class) beginnings() (pairs []rune) {
	if len(c.wide) == 0 {
		return nil
	}
	all, families := composites()
	seen := map[rune]bool{}
	for i := 0; i < len(c.wide); i += 2 {
		at := sort.Search(len(all), func(k int) bool { return all[k].r >= c.wide[i] })
		for ; at < len(all) && all[at].r <= c.wide[i+1]; at++ {
			if seen[all[at].base] {
				continue
			}
			seen[all[at].base] = true
			for _, r := range families[all[at].base] {
				if !c.has(r) {
					pairs = append(pairs, r, r)
				}
			}
		}
	}
	return joined(pairs)
}

// awaitMarks keeps a thread alive for one more character after one of the beginnings of the class
// that it expects. That holds "cafe" back until it is clear whether an accent follows. The added
// instructions do not count toward MaxInstructions.
func (b *programBuilder) awaitMarks() {
	p := b.p
	pending := map[uint32]uint32{} // the instruction that reads the beginnings of a class; 0 if it has none
	for pc, i := range slices.Clone(p.insts) {
		if i.op != opRune {
			continue
		}
		wait, known := pending[i.arg]
		if !known {
			if pairs := p.classes[i.arg].beginnings(); pairs != nil {
				wait = uint32(len(p.insts))
				p.insts = append(p.insts, inst{op: opRune, out: wait + 1, arg: b.class(pairs)}, inst{op: opRune, arg: b.class(nil)})
			}
			pending[i.arg] = wait
		}
		if wait != 0 {
			p.insts[pc] = inst{op: opAlt, out: uint32(len(p.insts)), arg: wait}
			p.insts = append(p.insts, i)
		}
	}
}
