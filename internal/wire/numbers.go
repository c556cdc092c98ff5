package wire

import (
	"math"
	"strconv"

	"andon/internal/wire/scan"
)

// ReadOutputLimit reads a limit on output tokens in any form that self-hosted servers accept. They take a number
// below 1 as "no limit". given is false for null, whose position at is then.
func (e *Envelope) ReadOutputLimit(s *scan.Scanner) (at Region, given bool) {
	tokens, at, given := readWhole(s)
	if given {
		e.Boundless = e.Boundless || tokens <= 0
		e.MaxTokens = max(e.MaxTokens, tokens)
		e.MaxAt = append(e.MaxAt, at)
	}
	return at, given
}

// readWhole reads a whole number, which may be written as 100.0 or 1e2, or null.
func readWhole(s *scan.Scanner) (n int64, at Region, ok bool) {
	if !s.IsFloat() {
		return s.Int()
	}
	at = s.Skip()
	return parseWhole(s.Bytes(at)), at, s.Err() == nil
}

// parseWhole parses a JSON number. Servers cut off or round a fraction, so it returns what allows the most: the next
// whole number, or math.MinInt64 for a fraction below 1 and for anything that is not a number.
func parseWhole(number []byte) int64 {
	if n, err := strconv.ParseInt(string(number), 10, 64); err == nil {
		return n
	}
	if f, _ := strconv.ParseFloat(string(number), 64); f >= 1 { // A number that is too large gives an infinity.
		return roundUp(f)
	}
	return math.MinInt64
}
