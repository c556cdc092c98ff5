package app

import (
	"bytes"
	"cmp"
	"context"
	"strings"
	"testing"
	"time"

	"andon/internal/cli"
	"andon/internal/lib/testx/bubble"
)

// understood reports whether the command line accepts a command and its flags. It adds --help,
// so that nothing runs but flags are parsed.
func understood(t *testing.T, args []string) (string, bool) {
	t.Helper()
	var out bytes.Buffer
	code := cli.Main(context.Background(), cli.Env{Network: bubble.Network(t),
		Args: append(args, "--help"), Stdin: strings.NewReader(""), Stdout: &out, Stderr: &out,
		Lookup: func(string) (string, bool) { return "", false }, Now: time.Now,
	})
	name := cmp.Or(map[string]string{"--config": "serve", "--help": "help"}[args[0]], args[0]) // help names the command, not its alias
	return out.String(), code == 0 && strings.Contains(out.String(), "andon "+name)
}
