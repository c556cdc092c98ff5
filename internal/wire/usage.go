package wire

import (
	"cmp"
	"slices"
	"strings"

	"andon/internal/wire/scan"
	"andon/order"
)

// Usage is the usage of a call as the provider reports it.
type Usage struct {
	Input  int64 // tokens, cached ones included
	Output int64 // tokens, reasoning included
	Cached int64 // the part of Input that was read from the provider's cache
	Tools  int64 // calls of tools that the provider has run, if it counts them

	CacheWrite int64 // the part of Input that was written to that cache

	order.Breakdown

	// Steps is nil unless the provider ran a model several times for this call, or ran another model. The token
	// counts above include all steps. It is a pointer so that Usage stays comparable, and the list never changes.
	Steps *[]Step
}

// Step is one run of a model within a call. Each step is priced by itself.
type Step struct {
	Model string // the provider's name for the model; "": the model of the call

	Input, Output, Cached, CacheWrite, CacheWrite1h int64 // as in Usage
}

// Most raises u's counts to those of v that are larger, and takes the tier, region and steps that v has.
// Cached stays at most Input.
func (u *Usage) Most(v *Usage) {
	u.Input = max(u.Input, v.Input)
	u.Output = max(u.Output, v.Output)
	u.Tools = max(u.Tools, v.Tools)
	u.Cached = min(max(u.Cached, v.Cached), u.Input)
	u.CacheWrite = min(max(u.CacheWrite, v.CacheWrite), u.Input)
	u.Steps = cmp.Or(v.Steps, u.Steps)
	if v.Breakdown == u.Breakdown { // True of most events in a stream.
		return
	}
	u.Tier = cmp.Or(v.Tier, u.Tier)
	u.Region = cmp.Or(v.Region, u.Region)
	theirs := v.Counts()
	for i, count := range u.Counts() {
		*count = max(*count, *theirs[i])
	}
}

// Add adds the counts of v, which has no steps. The tier and the region become those that v names.
func (u *Usage) Add(v *Usage) {
	u.Input = Sum(u.Input, v.Input)
	u.Output = Sum(u.Output, v.Output)
	u.Cached = Sum(u.Cached, v.Cached)
	u.CacheWrite = Sum(u.CacheWrite, v.CacheWrite)
	u.Tier = cmp.Or(v.Tier, u.Tier)
	u.Region = cmp.Or(v.Region, u.Region)
	theirs := v.Counts()
	for i, count := range u.Counts() {
		*count = Sum(*count, *theirs[i])
	}
}

// ToStep returns u's tokens as a step of the named model.
func (u *Usage) ToStep(model string) Step {
	return Step{Model: model, Input: u.Input, Output: u.Output, Cached: u.Cached, CacheWrite: u.CacheWrite, CacheWrite1h: u.CacheWrite1h}
}

// ReadCacheDurations reads a provider's split of cache writes, and returns the tokens that are kept for an hour or longer.
func ReadCacheDurations(s *scan.Scanner) (hourly int64) {
	s.Members(func(name []byte) {
		switch string(name) {
		case "ephemeral_1h_input_tokens", "ephemeral_12h_input_tokens", "ttl_12h_tokens":
			hourly = Sum(hourly, s.Number())
		default:
			s.Skip()
		}
	})
	return hourly
}

// ReadToolUse reads an object with the number of calls of each tool that the provider runs, by names such as
// web_search_requests. It returns the number of all calls, also of the tools that have no fee.
func (u *Usage) ReadToolUse(s *scan.Scanner) (calls int64) {
	s.Members(func(name []byte) {
		n := s.Number()
		calls = Sum(calls, n)
		if n > 0 {
			u.CountToolCalls(string(name), n)
		}
	})
	return calls
}

// CountToolCalls adds calls that a response reports for a tool. An unknown tool is taken to have a fee.
func (u *Usage) CountToolCalls(tool string, calls int64) {
	count := findFeeCount(&u.Breakdown, tool)
	isFree := func(prefix string) bool { return strings.HasPrefix(tool, prefix) }
	if count == nil && !slices.ContainsFunc(toolsWithoutFee, isFree) {
		count = &u.ToolCalls
	}
	if count != nil {
		*count = Sum(*count, calls)
	}
}

// toolsWithoutFee are the beginnings of the names in a usage object that are not charged by the call.
var toolsWithoutFee = []string{"web_fetch", "url_context", "tool_search", "tool_calls", "code_execution", "mcp", "advisor"}

// ModalityTokens holds the tokens of each medium other than text.
type ModalityTokens struct{ Audio, Image, Video int64 }

// ReadModalityTokens reads one of Google's lists of token counts by modality.
func ReadModalityTokens(s *scan.Scanner) (tokens ModalityTokens) {
	s.Elements(func() {
		var modality string
		var n int64
		s.Members(func(name []byte) {
			switch string(name) {
			case "modality":
				modality = s.Word()
			case "tokenCount", "tokens":
				n = s.Number()
			default:
				s.Skip()
			}
		})
		switch modality {
		case "AUDIO", "audio":
			tokens.Audio = Sum(tokens.Audio, n)
		case "IMAGE", "image":
			tokens.Image = Sum(tokens.Image, n)
		case "VIDEO", "video":
			tokens.Video = Sum(tokens.Video, n)
		}
	})
	return tokens
}

// SetInputMedia records the media in the input, cached tokens included.
func (u *Usage) SetInputMedia(tokens ModalityTokens) {
	u.AudioInput = tokens.Audio
	u.ImageInput = tokens.Image
	u.VideoInput = tokens.Video
}

// SetCachedMedia records the media in the cached input.
func (u *Usage) SetCachedMedia(tokens ModalityTokens) {
	u.CachedAudio = tokens.Audio
	u.CachedImage = tokens.Image
}

// SetOutputMedia records the media in the output.
func (u *Usage) SetOutputMedia(tokens ModalityTokens) {
	u.AudioOutput = tokens.Audio
	u.ImageOutput = tokens.Image
	u.VideoOutput = tokens.Video
}
