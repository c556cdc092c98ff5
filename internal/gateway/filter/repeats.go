package filter

import (
	"github.com/cespare/xxhash/v2"

	"andon/internal/wire"
)

// A stream can repeat what it has sent: as the whole text of a part after the part's deltas, or as token IDs. A match
// may run from one part into the next, so checking the repetition by itself would miss it. It therefore gets the
// redactions of the text that it repeats.

// lastPart is the end of a running text, since an event last repeated a part of it.
type lastPart struct {
	start      int64
	digest     xxhash.Digest
	isRepeated bool // further text begins a new part
}

// extendPart adds a piece to the channel's last part. from is the piece's offset.
func (c *channel) extendPart(from int64, text []byte) {
	if c.last == nil || c.last.isRepeated {
		c.last = &lastPart{start: from}
		c.last.digest.Reset()
	}
	c.last.digest.Write(text)
}

// repeatPart reports whether a complete text is the last part of a running text. If so, it records the piece as that
// part, so that it is held and redacted with it.
func (s *Stream) repeatPart(p *wire.Piece) bool {
	if !s.tracksParts || p.Fixed || p.Coded || len(p.Text) == 0 {
		return false
	}
	for _, c := range s.open {
		mayBeSame := c.last != nil && c.kind == p.Kind && c.total-c.last.start == int64(len(p.Text))
		if mayBeSame && c.last.digest.Sum64() == xxhash.Sum64(p.Text) {
			c.last.isRepeated = true
			s.record(c, p, c.last.start)
			return true
		}
	}
	return false
}

// revealsRedacted reports whether an event has token IDs for earlier text, of which something was redacted.
func (s *Stream) revealsRedacted(e *waiting) bool { return e.hasTokenIDs && s.lastRedaction >= 0 }
