package filter

import (
	"bytes"
	"slices"

	"andon/internal/wire"
)

// Update replaces the stream's guard; nil means no filters. Events that were sent stay sent.
// Held events are checked by the new guard, together with as much of the text before them as a
// match can include.
func (s *Stream) Update(g *Guard) (out []byte, hit *Hit) {
	if s.hit != nil || s.g == g {
		return nil, s.hit
	}
	held := bytes.Clone(s.held[s.head:])
	events := append([]waiting(nil), s.events[s.first:]...)
	kept := s.channels[:0]
	for _, c := range s.channels {
		if c.whole() || c.floor == 0 || !c.open && c.recs == 0 || has(kept, c.key) {
			continue // all of it is held and will be read again, or nothing is
		}
		// Go back to where the last sent event ended.
		back := c.total - c.floor
		c.tail = c.tail[:max(0, int64(len(c.tail))-back)]
		c.name = c.name[:max(0, int64(len(c.name))-back)]
		c.total, c.settled, c.judged, c.cut = c.floor, c.floor, c.floor, c.floor
		c.open, c.quiet, c.part, c.recs, c.scans = true, true, false, 0, nil
		c.forgetMeanings(true)
		kept = append(kept, c)
	}
	clear(s.channels[len(kept):])
	s.channels = kept
	s.open = slices.Clone(kept)
	s.held, s.head, s.events, s.first, s.recs, s.rec = s.held[:0], 0, s.events[:0], 0, s.recs[:0], 0
	s.free = nil
	s.set(g)
	s.out = s.out[:0]
	if g == nil {
		s.out = append(s.out, held...)
		return s.out, nil
	}
	var all []byte
	for _, e := range events {
		s.out = s.out[:0]
		out, hit := s.write(held[:e.size])
		held = held[e.size:]
		if all = append(all, out...); hit != nil {
			return all, hit
		}
	}
	return all, nil
}

// has reports whether there is a channel with this key.
func has(list []*channel, key wire.Channel) bool {
	return slices.ContainsFunc(list, func(c *channel) bool { return c.key == key })
}
