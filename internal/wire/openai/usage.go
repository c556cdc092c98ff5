package openai

import (
	"bytes"

	"andon/internal/wire"
	"andon/internal/wire/scan"
)

// Usage reads "usage" at the top level of an answer or of a stream's last chunk, or inside
// "response" in the events of the responses API.
func (api) Usage(rt wire.Route, data []byte, u *wire.Usage) bool {
	if rt.Op == wire.OpCountTokens || !bytes.Contains(data, []byte(`"usage"`)) {
		return false
	}
	return wire.ReadUsage(data, "response", "usage", u, counts)
}

// counts reads a usage object. The totals include the cached, audio and reasoning tokens in
// the details. Some compatible servers do not include reasoning in the output, only in
// total_tokens.
func counts(s *scan.Scanner, u *wire.Usage) (found bool) {
	var n wire.Usage
	var total int64
	s.Object()
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch string(name) {
		case "prompt_tokens", "input_tokens":
			n.Input = max(n.Input, s.Number())
		case "completion_tokens", "output_tokens":
			n.Output = max(n.Output, s.Number())
		case "total_tokens":
			total = s.Number()
		case "prompt_tokens_details", "input_tokens_details", "input_token_details":
			readCacheCounts(s, &n)
			continue
		default:
			s.Skip()
			continue
		}
		found = true
	}
	if s.Err() != nil || !found {
		return false
	}
	if n.Input == 0 {
		n.Input = max(0, total-n.Output)
	}
	n.Output = max(n.Output, total-n.Input)
	u.Most(&n)
	return true
}

// readCacheCounts reads how much of the input was read from the provider's cache, and written to it.
func readCacheCounts(s *scan.Scanner, u *wire.Usage) {
	s.Members(func(name []byte) {
		switch string(name) {
		case "cached_tokens":
			u.Cached = max(u.Cached, s.Number())
		case "cache_write_tokens":
			u.CacheWrite = max(u.CacheWrite, s.Number())
		default:
			s.Skip()
		}
	})
}

// streamOptions reads whether a stream reports its usage. Responses always do.
func (r *reader) streamOptions() {
	s, e := r.s, r.e
	r.optioned = true
	if s.Kind() != '{' {
		e.Tally = wire.Fix{At: s.Skip(), Text: `{"include_usage":true}`}
		return
	}
	s.Object()
	at := scan.Span{Start: s.Offset(), End: s.Offset()}
	text, others, said := `"include_usage":true`, 0, false
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		if string(name) != "include_usage" {
			s.Other(name, usageNames)
			others++
			continue
		}
		said = s.Kind() == 't'
		at, text = s.Skip(), "true"
	}
	if at.End == at.Start && others > 0 {
		text += ","
	}
	if !said {
		e.Tally = wire.Fix{At: at, Text: text}
	}
}

var usageNames = scan.NewNames(false, "include_usage")
