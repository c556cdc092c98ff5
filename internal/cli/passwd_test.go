package cli

import (
	"io"
	"strings"
	"testing"

	"andon/internal/cli/term"
	"andon/internal/lib/testx/bubble"
)

func TestPasswdWithSwappedLinesFails(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const old, fresh = "correct horse battery staple\n", "another phrase of several words\n"
		r := newReal(t)
		with := func(stdin string, args ...string) result {
			return runWith(t, term.Env{Args: append(args, "--server", "http://"+r.c.Addr(), "--token", r.tokens["ann"]), Stdin: strings.NewReader(stdin)})
		}
		r.prove("ann") // so the current password is not needed
		if got := with(old+fresh, "operators", "passwd"); got.code == 0 || !strings.Contains(got.err, "first line") {
			t.Errorf("swapped lines: %+v", got)
		}
		with(fresh+old, "operators", "passwd").want(t, 0, "Set the password")
		with(fresh, "auth", "step-up").want(t, 0)

		// One line is enough, also from a writer that keeps the pipe open.
		rest, open := io.Pipe()
		defer open.Close()
		runWith(t, term.Env{Args: []string{"operators", "passwd", "--server", "http://" + r.c.Addr(), "--token", r.tokens["ann"]},
			Stdin: io.MultiReader(strings.NewReader(old), rest)}).want(t, 0, "Set the password")
	})
}
