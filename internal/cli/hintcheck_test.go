package cli

import (
	"bytes"
	"context"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/spf13/cobra"

	"andon/internal/cli/term"
	"andon/internal/lib/testx/bubble"
	"andon/ledger"
)

// This file is the part of the harness that runs the commands which a command prints. Each runs as the operator who saw
// it, in the state in which it was printed. One that can change something runs on a copy of the control plane.

var digits = regexp.MustCompile(`[0-9]+`)

// checkHints fails the test if a command in an output is refused. It tries each form of a command once in a test.
func (r *real) checkHints(who string, printed result) {
	r.t.Helper()
	if slices.Contains(printed.args, "json") {
		return
	}
	for _, chain := range commandsIn(printed.out + printed.err) {
		shape := ""
		for _, one := range chain {
			shape += digits.ReplaceAllString(strings.Join(one.words, " "), "N") + "; "
		}
		if r.triedHints[shape] || slices.ContainsFunc(chain, needsUsersInput) {
			continue
		}
		r.triedHints[shape] = true
		r.runChain(who, printed.args, chain)
	}
}

func (r *real) runChain(who string, printedBy []string, chain []call) {
	r.t.Helper()
	target := r
	if slices.ContainsFunc(chain, func(one call) bool { return !onlyReads(one.words) }) {
		target = r.startCopy()
		defer target.stop()
	}
	for _, one := range chain {
		operators := []string{who}
		if one.others {
			operators = slices.Sorted(maps.Keys(r.tokens))
		}
		var got result
		works := slices.ContainsFunc(operators, func(operator string) bool {
			got = target.runHint(operator, one)
			return hasWorked(one, got)
		})
		if !works {
			r.t.Errorf("andon %s printed this to %s: andon %s\n  exit code %d: %s%s",
				strings.Join(printedBy, " "), who, strings.Join(one.words, " "), got.code, got.out, got.err)
		}
	}
}

// needsUsersInput reports whether a command has a placeholder for a file or an address, which Andon cannot know. A test
// can create a file with the name FILE to have such commands run.
func needsUsersInput(one call) bool {
	_, err := os.Stat("FILE")
	return slices.Contains(one.words, "ADDRESS") || slices.Contains(one.words, "FILE") && err != nil
}

// runHint runs a printed command. If that asks for a recent login, it follows those hints too, as a person would.
func (r *real) runHint(who string, one call) result {
	args := slices.DeleteFunc(slices.Clone(one.words), func(word string) bool { return word == "--follow" }) // It would wait for traffic.
	if at := slices.Index(args, "--from-installation"); at >= 0 {                                            // It writes a folder.
		args[at+1] = filepath.Join(r.t.TempDir(), "plan")
	}
	if name, _ := describeCommand(args); (name == "init" || name == "keygen") && !slices.Contains(args, "--help") {
		args[len(args)-1] = filepath.Join(r.t.TempDir(), "new") // These create a file in the working folder, which tests share.
	}
	got := r.person(who, one.env, args...)
	if got.code != term.ExitRefused || onlyReads(args) {
		return got
	}
	needsPassword := strings.Contains(got.err, "andon operators passwd")
	if needsPassword {
		r.person(who, nil, "operators", "passwd")
	}
	if needsPassword || strings.Contains(got.err, "andon auth step-up") {
		r.person(who, nil, "auth", "step-up")
		return r.person(who, one.env, args...)
	}
	return got
}

func hasWorked(one call, got result) bool {
	switch got.code {
	case term.ExitDone, term.ExitPending:
		return true
	case term.ExitFailed: // plan check has run, and this is its verdict.
		return strings.Contains(got.out, " is NOT READY.\n")
	case term.ExitUsage: // FILE was read, but these tests have no gateways.
		return slices.Contains(one.words, "FILE") && strings.Contains(got.err, "model: no connected gateway serves")
	}
	return strings.Contains(got.out, "needs approval") && !strings.Contains(got.out, term.BreakGlassEffect)
}

// commandTree is only searched, under its lock, because building it for each printed command would be slow.
var commandTree = struct {
	sync.Mutex
	root func() *cobra.Command
}{root: sync.OnceValue(func() *cobra.Command { return root(&term.Command{}) })}

// describeCommand returns the name of the command that some arguments run, and whether it waits for gateways.
func describeCommand(args []string) (name string, waits bool) {
	commandTree.Lock()
	defer commandTree.Unlock()
	cmd, _, err := commandTree.root().Find(args)
	if err != nil {
		return "", false
	}
	return cmd.Name(), cmd.Flags().Lookup("wait") != nil
}

// onlyReads reports whether a command certainly changes nothing.
func onlyReads(args []string) bool {
	name, _ := describeCommand(args)
	return name == "show" || name == "list" || len(args) == 1 && name != "serve" || slices.Contains(args, "--help") || slices.Contains(args, "--preview")
}

// startCopy starts a control plane with a copy of the data, while the original keeps running. The caller stops it.
func (r *real) startCopy() *real {
	r.t.Helper()
	c := &real{t: r.t, dir: r.t.TempDir(), tokens: maps.Clone(r.tokens), signer: r.signer, key: r.key, vkey: r.vkey, full: r.full}
	c.ahead.Store(r.ahead.Load())
	copyOtherFiles(r.t, r.dir, c.dir) // The ledger comes last, because it must not be older than its checkpoint.
	if err := ledger.Copy(r.t.Context(), filepath.Join(r.dir, "ledger.db"), filepath.Join(c.dir, "ledger.db")); err != nil {
		r.t.Fatal(err)
	}
	c.start()
	return c
}

// copyOtherFiles copies everything but the ledger. It skips a file that the running control plane has just removed.
func copyOtherFiles(t *testing.T, from, to string) {
	t.Helper()
	err := fs.WalkDir(os.DirFS(from), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || strings.HasPrefix(name, "ledger.db") {
			return nil
		}
		if entry.IsDir() {
			return os.MkdirAll(filepath.Join(to, name), 0o700)
		}
		data, err := os.ReadFile(filepath.Join(from, name))
		if err != nil {
			return nil
		}
		return os.WriteFile(filepath.Join(to, name), data, 0o600)
	})
	if err != nil {
		t.Fatal(err)
	}
}

// person runs a command as somebody at a terminal.
func (r *real) person(who string, env map[string]string, args ...string) result {
	r.t.Helper()
	all := map[string]string{"ANDON_SERVER": "http://" + r.c.Addr(), "ANDON_TOKEN": r.tokens[who], "HOME": filepath.Join(r.dir, who)}
	maps.Copy(all, env)
	_, waits := describeCommand(args)
	if waits && !slices.Contains(args, "--help") && !slices.Contains(args, "--wait") {
		args = append(slices.Clone(args), "--wait", "0") // There are no gateways.
	}
	lookup := func(name string) (string, bool) {
		value, isSet := all[name]
		return value, isSet
	}
	var out, errs bytes.Buffer
	code := Main(context.Background(), term.Env{Network: bubble.Network(r.t), Args: args, Stdin: &typist{seen: &errs}, Stdout: &out, Stderr: &errs, Interactive: true, Now: r.now, Lookup: lookup})
	return result{code, out.String(), errs.String(), args}
}

// typeAs is person, and then runs the commands that were printed.
func (r *real) typeAs(who string, args ...string) result {
	r.t.Helper()
	got := r.person(who, nil, args...)
	r.checkHints(who, got)
	return got
}

// play runs commands at a terminal, one on each line after the name of its operator. The name ends in ! if the command
// fails.
func (r *real) play(script string) {
	r.t.Helper()
	for step := range strings.Lines(strings.TrimSpace(script)) {
		who, line, _ := strings.Cut(step, ": ")
		who, fails := strings.CutSuffix(who, "!")
		got := r.typeAs(who, shellWords(line)...)
		if (got.code != term.ExitDone && got.code != term.ExitPending) != fails {
			r.t.Errorf("%s: exit code %d\n%s%s", step, got.code, got.out, got.err)
		}
	}
}

// enroll adds an operator who has its own token and a password.
func (r *real) enroll(name, role string) {
	r.t.Helper()
	r.tokens[name] = tokenIn(r.typeAs("ann", "operators", "create", name, "--role", role).out)
	r.tokens[name] = tokenIn(r.typeAs(name, "operators", "enroll").out)
	r.typeAs(name, "operators", "passwd")
}
