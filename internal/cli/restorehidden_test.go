package cli

import (
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestRestore_FlagsDoNotReplaceHiddenGates(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for _, flag := range []string{"--soak=1m", "--stages=20%,100%"} {
			f := newFake(t).on("POST /restorations", 200, `{"steps":[{"share":0.1},{"share":1}]}`)
			f.run(t, "restore", "c-1", "--reason", "fixed", flag).want(t, 2, "need-to-know")
			if sent := f.sent("POST /restorations"); len(sent) != 1 || sent[0].body["preview"] != true {
				t.Errorf("%s: sent %v, want only a preview", flag, sent)
			}
		}
	})
}
