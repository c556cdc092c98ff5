package cli

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"andon/internal/cli/term"
	"andon/internal/lib/testx/bubble"
)

// TestNamesWorkWhereIDsDo checks names in place of ids, and that a name which matches several records does nothing.
func TestNamesWorkWhereIDsDo(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		gone := `{"id":"k-1","org":"acme","revoked_at":"2026-11-20T12:00:00Z","effect":{"points":[{"name":"gw-1","state":"synced"}]}}`
		f := newFake(t).
			on("GET /keys", 200, `{"keys":[{"id":"k-1","org":"acme"},{"id":"k-2","org":"globex","user":"eve"},{"id":"k-3","org":"globex"},{"id":"k-4","org":"acme","revoked_at":"2026-11-01T12:00:00Z"}]}`).
			on("DELETE /keys/k-1", 200, gone).on("GET /keys/k-1", 200, gone).
			on("GET /tokens", 200, `{"tokens":[{"id":"t-1","name":"pager","state":"revoked"},{"id":"t-2","name":"pager","state":"active"}]}`).on("DELETE /tokens/t-2", 204, "").
			on("GET /join-tokens", 200, `{"tokens":[{"id":"jt-1","gateway":"gw-2","state":"open"},{"id":"jt-2","gateway":"gw-2","state":"open"}]}`)
		f.run(t, "keys", "revoke", "Acme", "--reason", "r").want(t, 0, "Revoked API key k-1")
		f.run(t, "keys", "revoke", "globex").wantGolden(t, 2, `"globex" matches several records: k-2 (user eve, org globex), k-3 (org globex)`)
		f.run(t, "keys", "revoke", "globx").wantGolden(t, 2)
		f.run(t, "keys", "eve").want(t, 0, "k-2")
		f.run(t, "auth", "tokens", "revoke", "pager").wantGolden(t, 0)
		f.run(t, "gateways", "join-tokens", "revoke", "gw-2").wantGolden(t, 2)
		if n := len(f.sent("DELETE /keys/k-2")) + len(f.sent("DELETE /keys/k-3")) + len(f.sent("DELETE /join-tokens/jt-1")); n > 0 {
			t.Errorf("%d things were revoked whose name fits others, too", n)
		}
		f.run(t, "keys", "revoke", "ak_0123456789abcdef", "--reason", "r")
		if n := len(f.sent("DELETE /keys/ak_0123456789abcdef")); n != 1 {
			t.Errorf("a secret is not left to the control plane: %v", f.seen)
		}
	})
}

// TestUnknownPeopleAreRefused checks flags that only select what a list shows.
func TestUnknownPeopleAreRefused(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /operators", 200, `{"operators":[{"id":"op-1","name":"anna"},{"id":"op-2","name":"bea"}]}`).
			on("GET /log", 200, `{"entries":[]}`).on("GET /cases", 200, `{"cases":[]}`).on("GET /tokens", 200, `{"tokens":[]}`).on("GET /sessions", 200, `{"sessions":[]}`)
		for line, want := range map[string]string{"ledger log --by ana": "try: --by anna", "cases list --owner nobody-at-all": "andon operators list", "auth tokens list --operator bee": "--operator bea", "auth sessions list --operator x": "andon operators list"} {
			f.run(t, strings.Fields(line)...).want(t, 2, "there is no such operator", want)
		}
		for _, line := range []string{"ledger log --by Anna", "ledger log --by op-2", "ledger log --by control", "cases list --owner anna", "auth tokens list --operator all"} {
			f.run(t, strings.Fields(line)...).want(t, 0)
		}
	})
}

// TestAnIDOfSeveralKinds checks that an id shows everything that it stands for, with the kind.
func TestAnIDOfSeveralKinds(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).
			on("GET /keys", 200, `{"keys":[{"id":"k-1","org":"acme"},{"id":"k-2","org":"globex"}]}`).
			on("GET /concerns/k-1", 200, `{"id":"k-1","state":"received","topic":"process","text":"nobody answers"}`).on("GET /concerns/k-2", 403, `{"code":"forbidden","detail":"for auditors"}`).
			on("GET /tasks", 200, `{"tasks":[{"incident":"i-3","id":"k-1","text":"ask the provider","status":"open"}]}`).
			on("GET /corrections/c-1", 200, `{"id":"c-1","kind":"stop","params":{"level":"L3"},"scope":{"all":true},"state":"active"}`)
		r := f.run(t, "k-1")
		r.wantGolden(t, 0, "Key k-1\n", "acme", "Concern k-1\n", "Task k-1\n")
		if again := f.run(t, "show", "K-1"); again.out != r.out {
			t.Errorf("andon show K-1 prints\n%s", again.out)
		}
		f.run(t, "k-1", "-o", "json").want(t, 0, `"concern":{"id":"k-1"`, `"key":{"id":"k-1"`, `"task":[{`)
		f.run(t, "k-2").want(t, 0, "Key k-2\n", "globex")
		f.run(t, "c-1").want(t, 0, "c-1  All models stopped\n", "Action         stop\n")
		newFake(t).on("GET /keys", 200, `{"keys":[]}`).on("GET /tasks", 200, `{"tasks":[]}`).run(t, "k-9").wantGolden(t, 1)
		f.run(t, "show", "something").want(t, 2, `"something" is not an ID`)
		f.run(t, "z-1").wantGolden(t, 2)
	})
}

// TestPrintedCommandsReachTheSameControlPlane checks that printed commands repeat the flags that named
// the control plane, except the token.
func TestPrintedCommandsReachTheSameControlPlane(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("POST /corrections", 201, effectOf("synced", "2026-11-20T12:00:01Z")).on("GET /corrections/c-1", 200, effectOf("synced", "2026-11-20T12:00:01Z")).
			on("GET /approvals/a-1", 200, `{"id":"a-1","state":"open","says":"lift c-1","asked_by":"op-1","can_answer":["bea"],"your_word":"you asked for it","takes":{"approvals":1}}`).
			on("POST /corrections/c-2/lift", 404, `{"code":"not_found","detail":"there is no correction c-2"}`)
		stop := []string{"stop", "sim-large", "--reason", "run andon now"}
		run := func(env map[string]string, args ...string) result {
			t.Helper()
			r := runWith(t, term.Env{Args: args, Lookup: func(name string) (string, bool) { v, ok := env[name]; return v, ok }})
			if strings.Contains(r.out+r.err, token) {
				t.Errorf("the token is printed:\n%s%s", r.out, r.err)
			}
			return r
		}
		flags := []string{"--server", f.URL, "--token", token}
		run(nil, append(stop, flags...)...).want(t, 0, "undo: andon --server "+f.URL+" lift c-1\n")
		run(nil, append([]string{"lift", "c-2"}, flags...)...).want(t, 1, "run: andon --server "+f.URL+" corrections\n")
		here := map[string]string{"ANDON_SERVER": f.URL, "ANDON_TOKEN": token}
		run(here, stop...).wantGolden(t, 0)
		run(here, append(stop, "--server", f.URL)...).wantGolden(t, 0)
		dir := filepath.Join(t.TempDir(), "data")
		if err := os.MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, "dev.json"), []byte(`{"control":"`+f.URL+`","operator_token":"`+token+`"}`), 0o600); err != nil {
			t.Fatal(err)
		}
		run(nil, append(stop, "--dev", dir)...).want(t, 0, "undo: andon --dev "+dir+" lift c-1\n")
		run(nil, "approvals", "a-1", "--dev", dir).want(t, 0, "taken by bea.\nnext: andon --server "+f.URL+" approvals approve a-1")
		if r := run(nil, append(stop, append(flags, "-o", "json")...)...); !strings.Contains(r.out, `"undo":"andon lift c-1"`) {
			t.Error(r.out)
		}
		// What was printed works without the token: a person at a terminal is asked for it.
		var out, errs strings.Builder
		code := Main(context.Background(), term.Env{Network: bubble.Network(t), Args: []string{"--server", f.URL, "corrections", "c-1"}, Interactive: true, Stdin: strings.NewReader(token + "\n"), Stdout: &out, Stderr: &errs,
			Lookup: func(string) (string, bool) { return "", false }, Now: noonNow})
		if code != 0 || !strings.Contains(out.String(), "Action         stop\n") {
			t.Errorf("%d %s%s", code, out.String(), errs.String())
		}
	})
}

func TestAFlagThatIsAnArgumentIsSuggestedAsOne(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t)
		f.run(t, "explain", "--key", "k-2").wantGolden(t, 2)
		f.run(t, "explain", "--user=ann").wantGolden(t, 2)
		f.run(t, "explain", "--key").wantGolden(t, 2)
	})
}
