package filter

import (
	"hash/maphash"
	"testing"

	"andon/internal/domain/monitoring/likeness"
	"andon/internal/gateway/blocked"
	"andon/internal/lib/mark"
)

func TestInput_MatchesAFingerprintUnlessItsTextWasReleased(t *testing.T) {
	t.Parallel()
	const text = "the lamp above the line went red and the whole floor stopped to look at it"
	fingerprint := likeness.Fingerprint{Secret: []byte("a key for tests")}
	for _, m := range mark.NewKey(fingerprint.Secret).Append(nil, mark.AppendEnds(nil, [][]byte{[]byte(text)})...) {
		fingerprint.Whole = append(fingerprint.Whole, m[:]...)
	}
	prompt := new(blocked.Prompt)
	prompt.Store(likeness.NewMatcher(fingerprint.Encode()))
	g := guard(t, Rule{Prompt: prompt})
	w, rt := target(t, "/v1/messages")
	body := func(content string) []byte {
		return []byte(`{"messages":[{"role":"user","content":"` + content + `"}]}`)
	}

	for content, want := range map[string]Cause{text: Pattern, "hello": ""} {
		if _, hit, _ := g.Input(t.Context(), w, rt, body(content)); findCause(hit) != want {
			t.Errorf("%s: got %+v, want %q", content, hit, want)
		}
	}
	for released, want := range map[bool]Cause{false: Pattern, true: ""} {
		hit := g.InputBut(t.Context(), w, rt, body(text), maphash.MakeSeed(), func(uint64) bool { return released })
		if findCause(hit) != want {
			t.Errorf("released %t: got %+v, want %q", released, hit, want)
		}
	}
}
