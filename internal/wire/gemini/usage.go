package gemini

import (
	"bytes"

	"andon/internal/wire"
	"andon/internal/wire/gemini/interactions"
	"andon/internal/wire/scan"
)

// Usage reads "usageMetadata" of an answer or of one of its chunks. Reasoning is output, and
// the results of tools are input. If the total is larger than the sum of these, the rest is
// output as well. The counts of a stream are cumulative.
func (api) Usage(rt wire.Route, data []byte, u *wire.Usage) bool {
	if rt.API == interactions.API || rt.API == Decisions { // both have the same usage object
		return interactions.Usage(data, u)
	}
	if rt.Op == wire.OpCountTokens || !bytes.Contains(data, []byte(`"usageMetadata"`)) {
		return false
	}
	return wire.ReadUsage(data, "", "usageMetadata", u, counts)
}

func counts(s *scan.Scanner, u *wire.Usage) (found bool) {
	var n wire.Usage
	var total int64
	s.Object()
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch string(name) {
		case "promptTokenCount", "toolUsePromptTokenCount":
			n.Input = wire.Sum(n.Input, s.Number())
		case "cachedContentTokenCount": // part of the prompt
			n.Cached = s.Number()
		case "candidatesTokenCount", "thoughtsTokenCount":
			n.Output = wire.Sum(n.Output, s.Number())
		case "totalTokenCount":
			total = s.Number()
		default:
			s.Skip()
			continue
		}
		found = true
	}
	if s.Err() != nil || !found {
		return false
	}
	n.Output = max(n.Output, total-n.Input)
	u.Most(&n)
	return true
}
