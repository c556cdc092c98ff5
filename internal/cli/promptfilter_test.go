package cli

import (
	"strings"
	"testing"

	"andon/internal/cli/term"
	"andon/internal/lib/testx/bubble"
)

func TestPromptFilter_AsksBeforeItMatchesOnlyExactCopies(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("POST /corrections/preview", 200, `{"prompt":{"exact":true}}`)
		f.on("POST /corrections", 400, `{"code":"invalid_field","detail":"The filter was sent."}`)
		args := []string{"filter", "--like", "r-1", "--all", "--reason", "r", "--server", f.URL, "--token", token}
		for answer, isSent := range map[string]bool{"n\n": false, "y\ny\n": true} {
			r := runWith(t, term.Env{Args: args, Stdin: strings.NewReader(answer), Interactive: true})
			if !strings.Contains(r.err, "only exact copies?") || strings.Contains(r.err, "The filter was sent.") != isSent {
				t.Errorf("the answer %q leads to:\n%s", answer, r.err)
			}
		}
	})
}
