package anthropic

import (
	"bytes"

	"andon/internal/wire"
	"andon/internal/wire/scan"
)

// Usage reads "usage" at the top level of a message or of a message_delta event, or inside
// "message" in message_start. Tokens that are read from or written to the cache are input,
// too. The counts of a stream are cumulative.
//
// The usage of compaction and advisors is only in "iterations", together with that of the
// turns; the other members only have the sum of the turns. So the larger of the two sums is
// the usage of the call.
func (api) Usage(rt wire.Route, data []byte, u *wire.Usage) bool {
	if rt.Op == wire.OpCountTokens || !bytes.Contains(data, []byte(`"usage"`)) {
		return false
	}
	return wire.ReadUsage(data, "message", "usage", u, counts)
}

func counts(s *scan.Scanner, u *wire.Usage) (found bool) {
	var all, turns wire.Usage
	s.Object()
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch {
		case count(s, name, &all):
			found = true
		case string(name) == "iterations":
			s.Elements(func() {
				s.Members(func(name []byte) {
					if !count(s, name, &turns) {
						s.Skip()
					}
				})
			})
		case string(name) == "server_tool_use":
			s.Members(func([]byte) { all.Tools = wire.Sum(all.Tools, s.Number()) })
		default:
			s.Skip()
		}
	}
	if s.Err() != nil || !found {
		return false
	}
	u.Most(&all)
	u.Most(&turns)
	return true
}

// count adds the value of a member with a token count, and reports whether it is one.
func count(s *scan.Scanner, name []byte, u *wire.Usage) bool {
	switch string(name) {
	case "cache_creation_input_tokens":
		n := s.Number()
		u.Input, u.CacheWrite = wire.Sum(u.Input, n), wire.Sum(u.CacheWrite, n)
	case "input_tokens":
		u.Input = wire.Sum(u.Input, s.Number())
	case "cache_read_input_tokens":
		n := s.Number()
		u.Input, u.Cached = wire.Sum(u.Input, n), wire.Sum(u.Cached, n)
	case "output_tokens":
		u.Output = wire.Sum(u.Output, s.Number())
	default:
		return false
	}
	return true
}
