package filter

import (
	"context"
	"hash/maphash"
	"unicode/utf8"

	"andon/internal/lib/detect"
	"andon/internal/wire"
)

// judges reports whether classifiers check a piece.
func (s *Stream) judges(p *wire.Piece) bool {
	return len(s.g.judges) > 0 && !p.Spelled && p.Kind != wire.PieceToolName
}

// join adds a text to those in the current event that are judged together. In a stream, it
// leaves out texts that were judged already.
func (s *Stream) join(p *wire.Piece) {
	if !s.whole {
		sum := maphash.Bytes(s.seed, p.Text)
		if _, ok := s.seen[sum]; ok {
			return
		}
		for _, c := range s.channels {
			if c.open && c.hash.Sum64() == sum {
				return // its events come before this one
			}
		}
		s.remember(sum)
	}
	s.joined = appendPiece(s.joined, p, s.last)
	s.last = p.Channel
}

func (s *Stream) remember(sum uint64) {
	if len(s.seen) < maxSeen {
		s.seen[sum] = struct{}{}
	}
}

// next returns the first text that has to be judged, or nil.
func (s *Stream) next() *channel {
	if s.hit != nil || s.g == nil || len(s.g.judges) == 0 {
		return nil
	}
	for _, c := range s.channels {
		if c.judged < c.cut {
			return c
		}
	}
	return nil
}

// Waiting reports whether classifiers have to judge before more can be sent.
func (s *Stream) Waiting() bool { return s.next() != nil }

// Await asks the classifiers, on the caller's goroutine, and returns what may be sent then. If
// ctx ends, out and hit are nil, and Await can be called again.
func (s *Stream) Await(ctx context.Context) (out []byte, hit *Hit) {
	if s.hit != nil {
		return nil, s.hit
	}
	s.out = s.out[:0]
	for c := s.next(); c != nil; c = s.next() {
		h := s.judge(ctx, c)
		if ctx.Err() != nil {
			return nil, nil
		}
		if h != nil {
			s.forbid(h, s.eventOf(c, c.judged))
			break
		}
		c.judged = c.cut
	}
	if s.g == nil {
		return nil, nil
	}
	return s.release(nil)
}

// judge lets the classifiers judge the text up to its cut.
func (s *Stream) judge(ctx context.Context, c *channel) *Hit {
	from := int64(len(c.tail)) - (c.total - max(0, c.judged-shown))
	text := c.tail[max(0, from) : int64(len(c.tail))-(c.total-c.cut)]
	for c.judged > 0 && len(text) > 0 && !utf8.RuneStart(text[0]) {
		text = text[1:]
	}
	if len(c.means) > 0 && c.means[0].on {
		text = meaningOf(text, 0)
	}
	var dialog *detect.Dialog
	if s.g.HasGuardModel() {
		dialog = s.findDialog(ctx)
	}
	for _, i := range s.g.judges {
		r := &s.g.rules[i]
		visible := s.latest
		if !s.inputs || !SeesLatest(r.Classifier) {
			visible = string(text)
		}
		score, err := ScoreText(ctx, r.Classifier, visible, !s.inputs, dialog)
		switch {
		case err != nil && r.FailOpen:
		case err != nil:
			h := s.g.hit(i, Failed, c.kind)
			h.Err = err
			return h
		case !(score < r.Threshold): // true for NaN, too
			h := s.g.hit(i, Score, c.kind)
			h.Score = score
			return h
		}
	}
	return nil
}
