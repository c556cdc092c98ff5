package cli

import (
	"strings"
	"testing"

	"andon/cli/term"
)

func TestPasswdWithSwappedLinesFails(t *testing.T) {
	const old, fresh = "correct horse battery staple\n", "another phrase of several words\n"
	r := newReal(t)
	with := func(stdin string, args ...string) result {
		return runWith(t, term.Env{Args: append(args, "--server", "http://"+r.c.Addr(), "--token", r.tokens["ann"]), Stdin: strings.NewReader(stdin)})
	}
	with(old+fresh, "operators", "passwd").want(t, term.ExitUsage, "no current password")
	r.prove("ann") // so the current password is not needed
	if got := with(old+fresh, "operators", "passwd"); got.code == 0 || !strings.Contains(got.err, "first line") {
		t.Errorf("swapped lines: %+v", got)
	}
	with(fresh+old, "operators", "passwd").want(t, 0, "is set")
	with(fresh, "step-up").want(t, 0)
}
