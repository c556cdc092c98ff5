package usagesource

import (
	"strings"

	"andon/internal/lib/words"
)

// Counts is how much a model was used. Each source has only some of these counters.
type Counts struct {
	Output   int64 // tokens
	Input    int64 // tokens; an embedding model has no others
	Steps    int64 // of llama.cpp, which counts no output tokens for a stream whose client leaves
	Requests int64 // at OpenAI, which counts no tokens for images and audio
}

// IsZero reports whether no counter has moved.
func (c Counts) IsZero() bool { return c == Counts{} }

// Plus returns the sum of two counts. It cannot overflow.
func (c Counts) Plus(other Counts) Counts {
	return Counts{
		Output:   min(c.Output+other.Output, maxCount),
		Input:    min(c.Input+other.Input, maxCount),
		Steps:    min(c.Steps+other.Steps, maxCount),
		Requests: min(c.Requests+other.Requests, maxCount),
	}
}

// Generated returns the output tokens, or the decoding steps if there were more of those.
func (c Counts) Generated() int64 { return max(c.Output, c.Steps) }

// escapeName makes a name from a source safe to store and to show.
func escapeName(name string) string {
	if isSafeName(name) {
		return name
	}
	return words.Clip(words.EscapeLine(strings.ToValidUTF8(name, "?")), maxNameBytes-len("…"))
}
