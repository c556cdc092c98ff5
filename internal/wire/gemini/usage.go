package gemini

import (
	"bytes"

	"andon/internal/wire"
	"andon/internal/wire/gemini/interactions"
	"andon/internal/wire/scan"
	"andon/order"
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
	s := scan.New(data)
	defer s.Free()
	var reported wire.Usage
	found := false
	s.Members(func(name []byte) {
		switch {
		case string(name) == "usageMetadata" && s.Kind() == '{':
			found = counts(s, &reported)
		case string(name) == "candidates":
			s.Elements(func() {
				s.Field("groundingMetadata", func() { countSearches(s, &reported) })
			})
		default:
			s.Skip()
		}
	})
	if found {
		u.Most(&reported)
	}
	return found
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
		case "candidatesTokenCount":
			n.Output = wire.Sum(n.Output, s.Number())
		case "thoughtsTokenCount":
			n.Reasoning = s.Number()
			n.Output = wire.Sum(n.Output, n.Reasoning)
		case "totalTokenCount":
			total = s.Number()
		default:
			readUsageDetail(s, name, &n)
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

// readUsageDetail reads a member of "usageMetadata" other than its totals.
func readUsageDetail(s *scan.Scanner, name []byte, u *wire.Usage) {
	switch string(name) {
	case "promptTokensDetails":
		u.SetInputMedia(wire.ReadModalityTokens(s))
	case "cacheTokensDetails":
		u.SetCachedMedia(wire.ReadModalityTokens(s))
	case "candidatesTokensDetails":
		u.SetOutputMedia(wire.ReadModalityTokens(s))
	case "trafficType", "serviceTier":
		u.Tier = order.NormalizeTier(s.Word())
	default:
		s.Skip()
	}
}

// countSearches reads "groundingMetadata". A search in Maps may list its queries as web searches, and is
// recognized by its results.
func countSearches(s *scan.Scanner, u *wire.Usage) {
	var queries int64
	var hasPlaces, hasPages bool
	s.Members(func(name []byte) {
		switch string(name) {
		case "webSearchQueries", "imageSearchQueries":
			queries += countQueries(s)
		case "groundingChunks":
			s.Elements(func() {
				s.Members(func(source []byte) {
					hasPlaces = hasPlaces || string(source) == "maps"
					hasPages = hasPages || string(source) == "web"
					s.Skip()
				})
			})
		default:
			s.Skip()
		}
	})
	switch {
	case hasPlaces && hasPages:
		u.MapsSearches++
		u.Searches += max(queries, 1)
	case hasPlaces:
		u.MapsSearches += max(queries, 1)
	default:
		u.Searches += queries
	}
}

func countQueries(s *scan.Scanner) (n int64) {
	s.Elements(func() {
		if s.Word() != "" {
			n++
		}
	})
	return n
}
