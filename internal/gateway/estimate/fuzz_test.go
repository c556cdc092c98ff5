package estimate_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"andon/internal/gateway/estimate"
	"andon/internal/wire/wires"
)

func quoteJSON(text string) []byte {
	quoted, _ := json.Marshal(text)
	return quoted
}

// The shortcut for similar events counts the same tokens as parsing them, and no event has more tokens than bytes.
func FuzzEstimate(f *testing.F) {
	f.Add(`Hello| "wor\ld"|é`+"\n", []byte(`{"choices":[{"delta":{"content":"\u12`))
	w, rt, _ := wires.Match("POST", "/v1/chat/completions", "", func(string) string { return "" })
	f.Fuzz(func(t *testing.T, texts string, other []byte) {
		var fast, parsed estimate.Text
		size := len(other)
		for text := range strings.SplitSeq(texts, "|") {
			hasLongEscape := bytes.Contains(quoteJSON(text), []byte(`\u`)) // The shortcut only approximates its length.
			if hasLongEscape {
				continue
			}
			event := fmt.Appendf(nil, `{"choices":[{"delta":{"content":%s}}]}`, quoteJSON(text))
			size += len(event)
			parsed.AddEvent(w, rt, event, event)
			if !fast.AddSimilarEvent(event) {
				fast.AddEvent(w, rt, event, event)
			}
		}
		if fast.Tokens() != parsed.Tokens() {
			t.Fatalf("the shortcut counts %d tokens instead of %d", fast.Tokens(), parsed.Tokens())
		}
		if !fast.AddSimilarEvent(other) {
			fast.AddEvent(w, rt, other, other)
		}
		if fast.Tokens() < parsed.Tokens() || fast.Tokens() > int64(size) {
			t.Fatalf("%d bytes have %d tokens", size, fast.Tokens())
		}
	})
}
