package filter

import (
	"bytes"
	"fmt"
	"hash/maphash"
	"slices"
	"testing"

	"andon/internal/wire"
)

func TestInputBut_SkipsOnlyReleasedTexts(t *testing.T) {
	t.Parallel()
	w, route := target(t, "/v1/chat/completions")
	g := guard(t, Rule{ID: "word", Set: literals(t, "bluebird")})
	seed := maphash.MakeSeed()
	for name, c := range map[string]struct {
		template string
		isWhole  bool
	}{
		"a message's running text": {`{"messages":[{"role":"user","content":%q}]}`, false},
		"a tool's description":     {`{"messages":[],"tools":[{"type":"function","function":{"name":"find","description":%q}}]}`, true},
	} {
		t.Run(name, func(t *testing.T) {
			released := fmt.Appendf(nil, c.template, "Find project bluebird.")
			changed := fmt.Appendf(nil, c.template, "Delete project bluebird.")
			isIntended := func(p wire.Piece) bool { return bytes.Contains(p.Text, []byte("bluebird")) && p.Whole() == c.isWhole }
			if !slices.ContainsFunc(w.AppendInputs(nil, route, released, new([]byte)), isIntended) {
				t.Fatal("the request does not have the kind of text that this case is about")
			}
			texts := NewTexts(seed, w, route)
			texts.Input(released)
			isReleased := func(sum uint64) bool { return slices.Contains(texts.Sums(), sum) }

			if hit := g.InputBut(t.Context(), w, route, released, seed, isReleased); hit != nil {
				t.Errorf("the released text matches again: %+v", hit)
			}
			if g.InputBut(t.Context(), w, route, changed, seed, isReleased) == nil {
				t.Error("a text that was not released does not match")
			}
		})
	}
}
