package filter

import (
	"hash/maphash"
	"slices"

	"andon/correction"
	"andon/internal/lib/detect"
	"andon/internal/wire"
)

const (
	segment = 400      // bytes after which classifiers judge, even in the middle of a sentence
	shown   = 1 << 10  // bytes before them that classifiers get as context
	maxHeld = 1 << 20  // bytes of events that can be held back
	maxOpen = 1 << 10  // running texts at the same time
	maxName = 300      // bytes of a tool's name
	maxSeen = 1 << 8   // judged texts that are remembered
	roomy   = 64 << 10 // larger buffers are not reused
)

// channel is the state of one running text: how much has arrived, and how much may be sent.
type channel struct {
	key  wire.Channel
	kind wire.PieceKind
	open bool // more text may follow

	total   int64 // bytes received
	settled int64 // no match of a pattern can begin before this offset any more
	judged  int64 // classifiers have found nothing before this offset
	cut     int64 // classifiers can judge up to this offset
	floor   int64 // the text before this offset was sent
	recs    int   // number of pieces in held events
	touched int64 // number of the last event with a piece of this text

	scans []detect.Scanner    // one for each set of patterns
	bases []int64             // offsets at which they began
	means []meaning           // if the text may be JSON: its decoded content, then the content of JSON within that, and so on
	quiet bool                // scans have ended; they start again with the tail
	tail  []byte              // the end of the text
	hash  maphash.Hash        // of the whole text
	name  []byte              // name of a tool, as far as it has arrived
	tool  correction.Features // kind of the tool
	part  bool                // name may become that of a forbidden or an allowed tool

	redactions redactions
	last       *lastPart // nil: no event repeats its parts
}

// clear returns the offset up to which the text may be sent.
func (c *channel) clear(judges bool) int64 {
	switch {
	case c.part:
		return 0
	case judges:
		return min(c.settled, c.judged)
	}
	return c.settled
}

// channel returns the open channel of a piece, and opens one if necessary. ok is false if
// there are too many.
func (s *Stream) channel(p *wire.Piece) (c *channel, ok bool) {
	for _, c := range s.open {
		if c.key == p.Channel {
			return c, true
		}
	}
	if len(s.open) >= maxOpen {
		return nil, false
	}
	return s.openChannel(p.Kind, p.Channel), true
}

func (s *Stream) openChannel(kind wire.PieceKind, key wire.Channel) *channel {
	c := s.newChannel(kind)
	c.key = key
	c.open = true
	s.open = append(s.open, c)
	return c
}

func (s *Stream) newChannel(kind wire.PieceKind) *channel {
	var c *channel
	if n := len(s.free); n > 0 {
		c, s.free = s.free[n-1], s.free[:n-1]
		c.forgetMeanings(false)
		*c = channel{scans: c.scans, bases: c.bases, tail: c.tail[:0], name: c.name[:0], means: c.means}
	} else {
		s.reserve(channelBytes)
		c = &channel{}
	}
	if s.spare != nil && c.scans == nil {
		c.takeBuffers(s.spare)
		s.spare = nil
	}
	c.kind, c.quiet = kind, true
	if len(s.g.judges) > 0 {
		c.hash.SetSeed(s.seed)
	}
	s.channels = append(s.channels, c)
	return c
}

// takeBuffers moves the memory for searching from a text of a request that has ended. That text keeps its matches.
func (c *channel) takeBuffers(ended *channel) {
	ended.forgetMeanings(false)
	c.scans, ended.scans = ended.scans, nil
	c.bases, ended.bases = ended.bases, nil
	c.means, ended.means = ended.means, nil
	c.tail, ended.tail = ended.tail[:0], nil
}

// sweep frees channels that have ended and have nothing held back.
func (s *Stream) sweep() {
	kept := s.channels[:0]
	for _, c := range s.channels {
		if c.open || c.recs > 0 || len(s.g.judges) > 0 && c.judged < c.total {
			kept = append(kept, c)
		} else if cap(c.tail) <= roomy {
			s.free = append(s.free, c)
		}
	}
	clear(s.channels[len(kept):])
	s.channels = kept
}

// restart starts the scanners at the current end of the text. They first read as much of the
// text before it as a match can include; matches in that part are already known.
func (c *channel) restart(g *Guard) {
	c.quiet = false
	if len(c.scans) != len(g.sets) {
		c.scans, c.bases = make([]detect.Scanner, len(g.sets)), make([]int64, len(g.sets))
	}
	tail := c.tail[max(0, len(c.tail)-g.longest):]
	for i, rule := range g.sets {
		c.scans[i].Reset(g.rules[rule].Set)
		c.bases[i] = c.total - int64(len(tail))
		if len(tail) > 0 {
			for _, ok := c.scans[i].Write(tail); ok; _, ok = c.scans[i].Next() {
			}
		}
	}
}

// feed processes the next bytes of a running text.
func (s *Stream) feed(c *channel, p *wire.Piece) {
	g := s.g
	if c.quiet {
		c.restart(g)
	}
	from := c.total
	c.total += int64(len(p.Text))
	c.settled = c.total
	c.touched = s.number
	s.record(c, p, from)
	for i, rule := range g.sets {
		if s.skipsPiece(rule, c.kind) {
			continue
		}
		sc := &c.scans[i]
		scanText(sc, p.Text, func(m detect.Match) {
			s.found(c, rule, c.bases[i]+m.Start, c.bases[i]+m.End, m.Pattern)
		})
		c.settled = min(c.settled, c.total-int64(sc.Pending()))
	}
	if slices.ContainsFunc(g.sets, func(rule int) bool { return !s.skipsPiece(rule, c.kind) }) || len(g.sets) == 0 || len(g.judges) > 0 {
		s.understand(c, p)
	}
	if s.whole {
		c.keepEnd(p.Text, g.longest)
	} else if len(g.sets)+len(g.judges) > 0 {
		c.keep(p.Text, g)
	}
	switch {
	case !s.judges(p):
		c.judged, c.cut = c.total, c.total
	case s.whole:
		s.join(p)
		c.judged, c.cut = c.total, c.total
	default:
		c.hash.Write(p.Text)
		if k := sentence(p.Text); k > 0 {
			c.cut = from + int64(k)
		}
		if c.total-max(c.cut, c.judged) >= segment {
			c.cut = c.total
		}
	}
}

// keep appends text to the tail, and removes what is no longer needed. The tail must cover all
// held text and the longest match before it, and the text to be judged with its context.
func (c *channel) keep(text []byte, g *Guard) {
	c.tail = append(c.tail, text...)
	need := int64(g.longest)
	if len(g.judges) > 0 {
		need = max(need, c.total-c.judged+shown)
	}
	if c.recs > 0 {
		need += c.total - c.floor
	}
	if n := int64(len(c.tail)); n > 2*need+256 {
		c.tail = c.tail[:copy(c.tail, c.tail[n-need:])]
	}
}

// keepEnd is keep for a whole body, which is never read again. Its tail only has to cover the longest match.
func (c *channel) keepEnd(text []byte, longest int) {
	c.tail = append(c.tail, text[max(0, len(text)-longest):]...)
	if len(c.tail) > 2*longest {
		c.tail = c.tail[:copy(c.tail, c.tail[len(c.tail)-longest:])]
	}
}

// sentence returns the offset after the last complete sentence in text, including white space
// after it; 0 if there is none.
func sentence(text []byte) int {
	end := len(text)
	for i := len(text); i > 0; i-- {
		switch text[i-1] {
		case '\n':
			return end
		case '.', '!', '?':
			if i == len(text) || text[i] == ' ' || text[i] == '\n' {
				return end
			}
		}
		if text[i-1] != ' ' {
			end = i - 1
		}
	}
	return 0
}

// found records a match of a rule.
func (s *Stream) found(c *channel, rule int, start, end int64, pattern int) {
	if start = max(start, c.floor); end <= start || s.skipsPiece(rule, c.kind) || s.isRefused() {
		return
	}
	if r := &s.g.rules[rule]; r.Action != Redact || r.Set.IsPartial(pattern) {
		h := s.g.hit(rule, Pattern, c.kind)
		h.Pattern = pattern
		s.forbid(h, s.eventOf(c, start))
		return
	}
	if id := s.g.rules[rule].ID; !slices.Contains(s.redacted, id) {
		s.redacted = append(s.redacted, id)
	}
	if c.total > roomy && c.redactions.lacksLayer(rule) {
		s.reserve(2 * int(c.total) / 8) // one bit for each byte, in a list that grows
	}
	c.redactions.add(rule, start, end)
}

// finish ends a text.
func (s *Stream) finish(c *channel) {
	s.pause(c)
	c.open = false
	if s.inputs {
		s.spare = c
	}
	if len(s.g.judges) > 0 && !c.whole() {
		s.remember(c.hash.Sum64())
	}
}

func (c *channel) whole() bool { return c.key.Text == 0 }

// pause lets the text be sent up to its current end, as if it had ended. It may continue
// later.
func (s *Stream) pause(c *channel) {
	if c.part {
		if rule := s.g.unkept(c.tool, c.name); rule >= 0 {
			s.forbid(s.g.hit(rule, Tool, c.kind), s.eventOf(c, c.total-int64(len(c.name))))
		}
	}
	if !c.quiet {
		for i, rule := range s.g.sets {
			sc := &c.scans[i]
			for m, ok := sc.End(); ok; m, ok = sc.Next() {
				s.found(c, rule, c.bases[i]+m.Start, c.bases[i]+m.End, m.Pattern)
			}
		}
		s.understood(c)
	}
	c.quiet, c.part = true, false
	c.settled, c.cut = c.total, c.total
}
