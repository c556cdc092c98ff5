package cli

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"andon/internal/app/config"
	"andon/internal/app/setup"
	"andon/internal/cli/term"
	"andon/internal/lib/testx/bubble"
)

// TestTheFirstPage checks that every example of the first page is a valid command.
func TestTheFirstPage(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t)
		r := f.run(t)
		r.want(t, 0, "andon stop sim-large", "andon help --all")
		examples := 0
		for line := range strings.Lines(r.out) {
			example, ok := strings.CutPrefix(line, "  andon ")
			isPlaceholder := strings.HasPrefix(example, "COMMAND ") || strings.HasPrefix(example, "c-12 ")
			if !ok || isPlaceholder {
				continue
			}
			examples++
			example, _, _ = strings.Cut(example, "   ")
			var args []string
			for i, part := range strings.Split(strings.TrimSpace(example), `"`) {
				if i%2 == 1 {
					args = append(args, part)
				} else {
					args = append(args, strings.Fields(part)...)
				}
			}
			cmd, rest, err := root(&term.Command{}).Find(args)
			if err == nil {
				err = cmd.ParseFlags(rest)
			}
			if err == nil {
				err = cmd.ValidateArgs(cmd.Flags().Args())
			}
			if err != nil || !cmd.HasParent() {
				t.Errorf("andon %s: %v", example, err)
			}
		}
		if examples != 5 {
			t.Errorf("%d examples", examples)
		}
		if again := f.run(t, "help"); again.out != r.out {
			t.Errorf("andon help prints %s", again.out)
		}
		f.run(t, "help", "--all").want(t, 0, "Restrict:", "postmortems ", "backups ")
		f.run(t, "help", "stop").want(t, 0, "--fallback")
	})
}

// TestEveryCommandHasAnExample checks commands that take arguments.
func TestEveryCommandHasAnExample(t *testing.T) {
	t.Parallel()
	var walk func(cmd *cobra.Command)
	walk = func(cmd *cobra.Command) {
		for _, below := range cmd.Commands() {
			walk(below)
		}
		if strings.Contains(cmd.Use, " ") && cmd.Example == "" && cmd.Name() != "help" {
			t.Errorf("%s has no example", cmd.UseLine())
		}
	}
	walk(root(&term.Command{}))
}

func TestASuggestionMeansTheSame(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t)
		for name, want := range map[string]string{
			"allow": "andon lift\n", "enable": "andon lift\n", "revert": "andon lift, or andon corrections revert\n", "unblock": "andon lift\n", "unstop": "andon lift\n", "undo": "andon lift\n",
			"history": "andon ledger log\n", "audit": "andon ledger log\n", "why": "andon explain\n", "stpo": "andon stop\n",
		} {
			f.run(t, name, "org=acme").want(t, 2, "try: "+want)
		}
		for _, flag := range []string{"--al", "--break", "--yess"} {
			if r := f.run(t, "block", flag, "x"); r.code != 2 || strings.Contains(r.err, "try: --") {
				t.Errorf("%s: %d %s", flag, r.code, r.err)
			}
		}
		f.run(t, "incidents", "create", "x", "--type", "complaint").want(t, 2, "try: andon incidents create --help")
		f.run(t, "serve", "gateway", "list").want(t, 2, "try: andon gateways\n")
		f.run(t, "emergency", "sign", "stop", "sim-large").want(t, 2, "takes only flags", "usage: andon emergency sign")
	})
}

func TestAConfigurationAloneMeansServe(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "x.yaml")
	if err := os.WriteFile(file, []byte(setup.Packaged().String()), 0o600); err != nil {
		t.Fatal(err)
	}
	served := 0
	daemons := Daemons{Serve: func(context.Context, *config.Config, io.Writer) error { served++; return nil }}
	for _, args := range [][]string{{"--config", file}, {"--config=" + file, "--set", "gateway.lease=5s"}, {"--config", file, "config", "print"}} {
		runWith(t, term.Env{Args: args, Daemons: daemons}).want(t, 0)
	}
	if served != 2 {
		t.Errorf("served %d times", served)
	}
}

// TestEveryNounLists checks ls for each command that is named after what it shows.
func TestEveryNounLists(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newReal(t)
		r.stop()
		r.full = true
		r.start()
		for _, noun := range []string{
			"alerts", "approvals", "approvals held", "approvals reviews", "approvals rules",
			"auth sessions", "auth tokens", "callers apps", "callers jobs", "callers lists",
			"callers use-cases", "cases", "corrections", "corrections acknowledgements", "corrections custody",
			"corrections kinds", "corrections links", "gateways", "gateways join-tokens", "gateways signing-keys",
			"incidents", "incidents decisions", "incidents evidence", "keys", "ledger retention",
			"models", "operators", "operators on-call", "plan", "plan dependents",
			"plan triggers", "playbooks", "playbooks runs", "signals",
		} {
			if got := r.as("ann", strings.Fields(noun+" list")...); got.code != 0 {
				t.Errorf("andon %s list: %d %s", noun, got.code, got.err)
			}
		}
		r.as("ann", "block", "user=u-1", "--reason", "r", "--wait", "0")
		r.as("ann", "block", "user=u-2", "--linked", "org", "--reason", "r", "--wait", "0")
		got := r.as("ann", "corrections", "links")
		if got.want(t, 0, "c-2", "andon corrections links c-2"); strings.Contains(got.out, "c-1") {
			t.Errorf("a block without links is listed: %s", got.out)
		}
	})
}

func TestLoginByName(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t)
		runWith(t, term.Env{Args: []string{"auth", "login", "anna", "--server", f.URL}, Stdin: strings.NewReader("secret\n")})
		if sent := f.sent("POST /session"); len(sent) != 1 || sent[0].body["name"] != "anna" {
			t.Errorf("sent %v", sent)
		}
	})
}

// TestEveryListTakesAnID checks ls, show and a bare id, with and without such subcommands.
func TestEveryListTakesAnID(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).
			on("GET /keys", 200, `{"keys":[{"id":"k-1","org":"acme"},{"id":"k-2","org":"globex"}]}`).
			on("GET /models", 200, `{"models":[{"name":"sim-large","fallback":"sim-small"},{"name":"sim-small"}]}`).
			on("GET /incidents/i-1", 200, incident7).
			on("GET /corrections", 200, `{"corrections":[]}`).on("GET /points", 200, points).
			on("GET /corrections/c-1", 200, `{"id":"c-1","kind":"stop","params":{"level":"L3"},"scope":{"all":true},"state":"active"}`)
		for line, want := range map[string]string{
			"keys k-2": "globex", "keys 2": "globex", "keys show K-2": "globex", "keys list": "acme",
			"models list": "sim-small", "models sim-large": "Fallback       sim-small", "models show sim-large -o json": `"fallback":"sim-small"`,
			"gateways list": "gw-1", "gateways gw-1": "gw-1", "corrections list": "", "corrections show 1": "c-1", "corrections c-1": "c-1", "incidents i-1": "i-",
		} {
			r := f.run(t, strings.Fields(line)...)
			if r.want(t, 0, want); strings.HasPrefix(line, "keys") && line != "keys list" && strings.Contains(r.out, "acme") {
				t.Errorf("%s shows another key: %s", line, r.out)
			}
		}
		f.run(t, "keys", "k-3").want(t, 1, `None of the API keys has the ID or name "k-3"`, "try: andon keys list")
		f.run(t, "models", "gone").want(t, 2, `"gone"`, "try: andon models")
		f.run(t, "models", "show").want(t, 2, "andon models show ID")
	})
}
