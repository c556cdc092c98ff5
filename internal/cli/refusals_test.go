package cli

import (
	"strings"
	"testing"

	"andon/internal/cli/term"
	"andon/internal/lib/testx/bubble"
)

func TestQuestion_StatesTheShareOfTraffic(t *testing.T) {
	t.Parallel()
	const preview = `{"coverage":{"points":1,"answered":1,"recorded":40},"requests":30,"refused":30,"live_streams":0,
		"notices":{"at_once":["globex-desk"]}}`
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("POST /corrections/preview", 200, preview)
		args := []string{"block", "--all", "--reason", "abuse"}
		r := runWith(t, term.Env{Args: args, Lookup: at(f.URL, token), Stdin: strings.NewReader("n\n"), Interactive: true})
		r.want(t, 1, "This would have refused 30 of 40 recent requests (75.0%).", "Andon will notify globex-desk at once", "Continue?")
	})
}
