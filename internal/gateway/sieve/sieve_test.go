package sieve

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"andon/internal/wire/openai"
	"andon/internal/wire/wires"
)

// Events are changed at random places, so that each word and each value is at some time in the part
// that stays the same, in the part that changes, and across their border.
func TestNotableIsWhatTheWholeEventSays(t *testing.T) {
	usual := []string{`"refusal":null`, `"refusal":""`, `"error": null`, `"usage":null`, `"finishReason": "STOP"`, `"id":"chatcmpl-0123456789"`, `"text":"a word"`}
	bits := []string{`"refusal"`, `fusal"`, `"error"`, `"content_filter"`, `"blockReason"`, `"usage"`, "usage", "null", `"`, `"STOP"`, ",", ":", "         ", "{", "x"}
	for _, w := range wires.All {
		rnd := rand.New(rand.NewPCG(1, 2))
		var s Sieve
		var last []byte
		seen := map[bool]int{}
		for i := range 10_000 {
			event := slices.Clone(last)
			if i%20 == 0 {
				event = nil
				for range rnd.IntN(8) {
					event = fmt.Appendf(event, "%s,", usual[rnd.IntN(len(usual))])
				}
			}
			for range rnd.IntN(3) {
				at := rnd.IntN(len(event) + 1)
				event = slices.Delete(event, at, min(at+rnd.IntN(5), len(event)))
				if rnd.IntN(2) == 0 {
					event = slices.Insert(event, at, []byte(bits[rnd.IntN(len(bits))])...)
				}
			}
			want := notable(w, event)
			if got := s.Notable(w, event); got != want {
				t.Fatalf("%s: %v for\n%s\nafter\n%s", w.Name(), got, event, last)
			}
			if seen[want]++; !want {
				last = event
			}
		}
		if min(seen[true], seen[false]) < 500 {
			t.Errorf("%s: too few events of one kind: %v", w.Name(), seen)
		}
	}
}

const chunk = `data: {"id":"chatcmpl-B9MHDbslfkBeAs8l4bebGdFOJ6PeG","object":"chat.completion.chunk","created":1741570283,"model":"sim-large","service_tier":"default",` +
	`"choices":[{"index":0,"delta":{"content":"WORD"},"logprobs":null,"finish_reason":null}],"usage":null}` + "\n\n"

func TestOnlyTheChangeIsSearched(t *testing.T) {
	var s Sieve
	s.Notable(openai.Wire, []byte(chunk))
	s.Notable(openai.Wire, []byte(strings.Replace(chunk, "WORD", "another", 1)))
	if got := s.last[s.head : len(s.last)-s.tail]; string(got) != `"delta":{"content":"another"}` {
		t.Errorf("%s", got)
	}
}

func BenchmarkNotable(b *testing.B) {
	events := [][]byte{[]byte(chunk), []byte(strings.Replace(chunk, "WORD", "another", 1))}
	b.Run("sieve", func(b *testing.B) {
		var s Sieve
		for i := 0; b.Loop(); i++ {
			s.Notable(openai.Wire, events[i&1])
		}
	})
	b.Run("whole", func(b *testing.B) {
		for i := 0; b.Loop(); i++ {
			notable(openai.Wire, events[i&1])
		}
	})
}
