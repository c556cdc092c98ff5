package openai

import (
	"bytes"

	"andon/internal/wire"
	"andon/internal/wire/scan"
	"andon/order"
)

// Usage reads "usage" at the top level of an answer or of a stream's last chunk, or inside
// "response" in the events of the responses API. The service tier and the calls of the
// provider's tools are beside it.
func (api) Usage(rt wire.Route, data []byte, u *wire.Usage) bool {
	if rt.Op == wire.OpCountTokens || !bytes.Contains(data, []byte(`"usage"`)) {
		return false
	}
	s := scan.New(data)
	defer s.Free()
	var reported wire.Usage
	if s.Kind() != '{' || !readResponseUsage(s, &reported, true) {
		return false
	}
	u.Most(&reported)
	return true
}

// readResponseUsage reads the object of a response or an event, and reports whether it has token counts.
func readResponseUsage(s *scan.Scanner, u *wire.Usage, isOutermost bool) (found bool) {
	s.Object()
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch {
		case string(name) == "usage" && s.Kind() == '{':
			found = counts(s, u) || found
		case string(name) == "response" && isOutermost && s.Kind() == '{':
			found = readResponseUsage(s, u, false) || found
		case string(name) == "service_tier":
			u.Tier = order.NormalizeTier(s.Word())
		case string(name) == "output":
			countToolFees(s, u)
		default:
			s.Skip()
		}
	}
	return found
}

// countToolFees counts the items of a response's output for which the provider charges a fee.
func countToolFees(s *scan.Scanner, u *wire.Usage) {
	var seen wire.PaidCalls
	s.Elements(func() {
		var kind, action string
		s.Members(func(name []byte) {
			switch string(name) {
			case "type":
				kind = s.Word()
			case "action":
				s.Field("type", func() { action = s.Word() })
			default:
				s.Skip()
			}
		})
		countPaidItem(&seen, kind, action)
	})
	seen.RaiseUsage(u)
}

// countPaidItem counts an output item of this type if the provider charges a fee for it.
func countPaidItem(paid *wire.PaidCalls, kind, action string) {
	switch kind {
	case "web_search_call", "x_search_call":
		if action != "open_page" && action != "find_in_page" { // Reading a result is free.
			paid.Searches++
		}
	case "file_search_call":
		paid.FileSearches++
	case "code_interpreter_call":
		paid.Containers = 1
	case "image_generation_call":
		paid.Images++
	}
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
		default:
			readUsageDetail(s, name, &n)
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
	if n.CacheWrite > n.Input { // A router has passed on Anthropic's count, which leaves out the cache.
		n.Input = wire.Sum(n.Input, wire.Sum(n.Cached, n.CacheWrite))
	}
	n.Output = max(n.Output, total-n.Input)
	u.Most(&n)
	return true
}

// readUsageDetail reads a member of a usage object other than its totals.
func readUsageDetail(s *scan.Scanner, name []byte, u *wire.Usage) {
	switch string(name) {
	case "prompt_tokens_details", "prompt_token_details", "input_tokens_details", "input_token_details":
		s.Members(func(name []byte) { readInputDetail(s, name, u) })
	case "completion_tokens_details", "output_tokens_details", "output_token_details":
		s.Members(func(name []byte) { readOutputDetail(s, name, u) })
	case "reasoning_tokens":
		readOutputDetail(s, name, u)
	case "server_tool_use", "server_side_tool_usage_details": // OpenRouter and xAI.
		var tools wire.Usage
		tools.ReadToolUse(s)
		u.Searches = max(u.Searches, tools.Searches)
		u.FileSearches = max(u.FileSearches, tools.FileSearches)
		u.Containers = min(tools.Containers, 1)
		u.ToolCalls = tools.ToolCalls
	case "num_search_queries", "num_sources_used": // Perplexity and xAI.
		u.Searches = max(u.Searches, s.Number())
	default:
		readCacheCount(s, name, u)
	}
}

func readInputDetail(s *scan.Scanner, name []byte, u *wire.Usage) {
	switch string(name) {
	case "cached_tokens":
		u.Cached = max(u.Cached, s.Number())
	case "audio_tokens":
		u.AudioInput = s.Number()
	case "image_tokens":
		u.ImageInput = s.Number()
	case "video_tokens":
		u.VideoInput = s.Number()
	case "cached_tokens_details":
		s.Members(func(name []byte) { readCachedDetail(s, name, u) })
	default:
		readCacheCount(s, name, u)
	}
}

func readCachedDetail(s *scan.Scanner, name []byte, u *wire.Usage) {
	switch string(name) {
	case "audio_tokens":
		u.CachedAudio = s.Number()
	case "image_tokens":
		u.CachedImage = s.Number()
	default:
		s.Skip()
	}
}

func readOutputDetail(s *scan.Scanner, name []byte, u *wire.Usage) {
	switch string(name) {
	case "reasoning_tokens":
		u.Reasoning = max(u.Reasoning, s.Number())
	case "audio_tokens":
		u.AudioOutput = s.Number()
	case "image_tokens":
		u.ImageOutput = s.Number()
	case "video_tokens":
		u.VideoOutput = s.Number()
	default:
		s.Skip()
	}
}

// readCacheCount reads a member that says how much of the input was read from the provider's cache or written to
// it, and skips any other. Compatible providers have many names for these, such as prompt_cache_hit_tokens,
// num_cached_tokens and cache_read_input_tokens, so it goes by the words in the name.
func readCacheCount(s *scan.Scanner, name []byte, u *wire.Usage) {
	has := func(word string) bool { return bytes.Contains(name, []byte(word)) }
	isWrite := has("cache_creation") || has("cache_write")
	switch {
	case isWrite && s.Kind() == '{':
		u.CacheWrite1h = max(u.CacheWrite1h, wire.ReadCacheDurations(s))
	case !bytes.HasSuffix(name, []byte("tokens")), has("uncached"), has("non_cached"), has("not_cached"):
		s.Skip()
	case isWrite:
		u.CacheWrite = max(u.CacheWrite, s.Number())
	case has("cached"), has("cache_read"), has("cache_hit"):
		u.Cached = max(u.Cached, s.Number())
	default:
		s.Skip()
	}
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
