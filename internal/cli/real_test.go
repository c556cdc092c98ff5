package cli

import (
	"context"
	"encoding/json/v2"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/mod/sumdb/note"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/control"
	"andon/internal/control/core"
	"andon/internal/domain/people"
	"andon/internal/domain/people/passkey"
	"andon/internal/lib/store"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
	"andon/ledger"
	"andon/order"
)

// real is a real control plane, with a ledger on disk.
type real struct {
	t      *testing.T
	dir    string
	signer order.Signer
	key    note.Signer
	vkey   string // the ledger's public key
	full   bool   // it keeps attachments, evidence and passwords, too
	log    ledger.Log
	c      *control.Control
	tokens map[string]string
	ahead  atomic.Int64 // of the real time, what the control plane's clock is

	requiresPasskey bool

	triedHints map[string]bool // the printed commands that were run, without their numbers
}

func newReal(t *testing.T) *real {
	t.Helper()
	r := &real{t: t, dir: t.TempDir(), tokens: map[string]string{}, triedHints: map[string]bool{}}
	skey, vkey, err := ledger.NewSigner("example.com/andon")
	if r.vkey = vkey; err == nil {
		r.key, err = note.NewSigner(skey)
	}
	if err == nil {
		r.signer, err = order.GenerateSigner()
	}
	if err != nil {
		t.Fatal(err)
	}
	r.start()
	testx.Cleanup(t, r.stop)
	return r
}

func (r *real) start() {
	r.t.Helper()
	l, err := ledger.OpenSQLite(filepath.Join(r.dir, "ledger.db"), r.key)
	if err != nil {
		r.t.Fatal(err)
	}
	r.log = l
	config := core.Config{Network: bubble.Network(r.t), Listen: "127.0.0.1:0", Now: r.now, Log: l, Store: store.Dir(r.dir), Signer: r.signer, LedgerKey: r.vkey, Models: []api.Model{{Name: "sim-large", Upstream: "sim"}, {Name: "sim-small"}}}
	config.Hashing = people.Params{Memory: 64, Passes: 1, Lanes: 1} // The standard parameters take 64 MiB for each password.
	config.Logger = slog.New(slog.NewTextHandler(r.t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	config.Passkeys = passkey.Verifier{}
	config.RequirePasskey = r.requiresPasskey
	if r.full {
		config.Evidence = true
	}
	r.c, err = control.New(config)
	if err == nil {
		err = r.c.Start(context.Background())
	}
	if err != nil {
		r.t.Fatal(err)
	}
	token, created, err := r.c.EnsureOperator("ann")
	if err != nil {
		r.t.Fatal(err)
	}
	if created {
		r.tokens["ann"] = token
	}
}

func (r *real) stop() {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	if err := r.c.Stop(ctx); err != nil {
		r.t.Error(err)
	}
	if err := r.log.Close(); err != nil {
		r.t.Error(err)
	}
}

func (r *real) now() time.Time { return time.Now().Add(time.Duration(r.ahead.Load())) }

// as runs a command as an operator, and then the commands that it prints.
func (r *real) as(who string, args ...string) result {
	r.t.Helper()
	got := runWith(r.t, term.Env{Args: args, Lookup: at("http://"+r.c.Addr(), r.tokens[who])})
	r.checkHints(who, got)
	return got
}

// prove sets a password for an operator and steps up the session.
func (r *real) prove(who string) {
	r.t.Helper()
	const password = "correct horse battery staple"
	flags := []string{"--server", "http://" + r.c.Addr(), "--token", r.tokens[who]}
	runWith(r.t, term.Env{Args: append([]string{"operators", "passwd"}, flags...), Stdin: strings.NewReader(password + "\n")}).want(r.t, 0)
	runWith(r.t, term.Env{Args: append([]string{"auth", "step-up"}, flags...), Stdin: strings.NewReader(password + "\n")}).want(r.t, 0)
}

func TestCustodyByCommands(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newReal(t)
		for _, name := range []string{"bea", "cem"} {
			out := r.as("ann", "operators", "create", name, "--role", "administrator", "-o", "json")
			var op api.NamedOperator
			if err := json.Unmarshal([]byte(out.out), &op); err != nil || op.Token == "" {
				t.Fatal(out)
			}
			r.tokens[name] = op.Token
			r.as("ann", "operators", "list").want(t, 0, name, "not enrolled")
			out = r.as(name, "operators", "enroll", "-o", "json")
			first := op.Token
			if err := json.Unmarshal([]byte(out.out), &op); err != nil || op.Token == first {
				t.Fatal(out)
			}
			r.as(name, "operators", "enroll").want(t, 1, "token is unknown") // the maker's copy is dead
			r.tokens[name] = op.Token
		}
		r.as("ann", "operators", "list").want(t, 0, "op-2", "bea", "active")
		r.as("ann", "operators", "create").want(t, 2, "1 argument")
		r.as("ann", "operators", "create", "dan").want(t, 2, "--role is required", "--role responder")
		r.as("ann", "corrections", "custody", "create", "--reason", "r", "--legal-basis", "l").want(t, 2, "at least one model")
		r.as("ann", "corrections", "custody", "create", "sim-large", "--reason", "r").want(t, 2, "--legal-basis")
		r.as("ann", "corrections", "custody", "create", "sim-large", "--reason", "r", "--legal-basis", "l", "--cooling-off", "soon").want(t, 2, "--cooling-off")
		r.as("ann", "corrections", "custody", "create", "sim-large", "--reason", "r", "--legal-basis", "l", "--cooling-off", "5m").want(t, 2, "cooling_off")
		r.as("ann", "corrections", "custody", "create", "sim-large", "--level", "l6", "--reason", "theft", "--legal-basis", "order 7", "--exercise", "--cooling-off", "2m", "--wait", "0").
			want(t, 0, "case-1...open (L6)", "exercise", "c-1", `"upstream sim" has not been revoked`, "lists no copies", "undo: andon corrections custody withdraw case-1")
		r.as("ann", "lift", "c-1", "--reason", "r").want(t, 1, "custody record case-1", "andon corrections custody withdraw case-1")
		digest := "sha256:" + strings.Repeat("ab", 32)
		r.as("ann", "corrections", "custody", "copy", "case-1", "--kind", "weights", "--location", "bucket", "--holder", "acme").want(t, 2, "--digest")
		r.as("ann", "corrections", "custody", "copy", "--kind", "weights").want(t, 2, "1 argument...passed 0")
		r.as("ann", "corrections", "custody", "copy", "case-1", "--kind", "weights", "--location", "bucket", "--holder", "acme", "--digest", digest).want(t, 0, "m-1", "listed")
		r.as("ann", "corrections", "custody", "inventory", "case-1", "--statement", "all of them").want(t, 1, "No copy of kind checkpoint")
		r.as("ann", "corrections", "custody", "inventory", "case-1", "--statement", "all of them", "--none", "checkpoint,replica,backup,partner").want(t, 0, "is not sealed")
		r.as("ann", "corrections", "custody", "transfer", "case-1", "m-1", "--to", "op-2", "--holder", "vault", "--location", "safe", "--seal", "17").want(t, 0, "t-1...m-1 from ann to bea has not been accepted", "bea, must confirm...andon corrections custody accept case-1 t-1")
		r.as("bea", "corrections", "custody", "accept", "case-1", "t-1", "--digest", digest).want(t, 0, "sealed")
		r.as("ann", "corrections", "custody", "credential", "case-1", "upstream sim", "--withdrawn", "--evidence", "ticket 1").want(t, 0, `"upstream sim" was revoked`)
		r.as("ann", "corrections", "custody", "approve", "case-1", "seal", "--reason", "r").want(t, 3, "cannot approve...Ask another operator")
		r.as("bea", "corrections", "custody", "approve", "case-1", "seal", "--reason", "r").want(t, 0, "1 of 2 approvals: bea")
		r.as("bea", "corrections", "custody", "approve", "case-1", "seal", "--reason", "r").want(t, 3, "each operator counts only once")
		r.as("ann", "corrections", "custody", "seal", "case-1", "--reason", "r").want(t, 3, "A token alone is not enough", "andon operators passwd")
		r.prove("ann")
		r.prove("bea")
		r.as("ann", "corrections", "custody", "seal", "case-1", "--reason", "r").want(t, 1, "1 of 2 approvals")
		r.stop()
		r.start()
		r.as("cem", "corrections", "custody", "approve", "case-1", "seal", "--reason", "r").want(t, 0, "2 of 2 approvals: bea (made by ann ", "), cem (made by ann ", "next: andon corrections custody seal case-1")
		r.as("ann", "corrections", "custody", "seal", "case-1", "--reason", "r").want(t, 0, "case-1...status sealed")
		r.as("ann", "corrections", "custody", "propose", "case-1", "destroy", "--reason", "order 7").want(t, 0, "Nobody has checked for a legal hold")
		r.as("ann", "corrections", "custody", "legal-hold", "case-1", "--checked-by", "counsel", "--reference", "memo").want(t, 2, "one of --clear and --held")
		r.as("ann", "corrections", "custody", "legal-hold", "case-1", "--held", "--checked-by", "counsel", "--reference", "memo").want(t, 0, "legal hold is in place")
		r.as("ann", "corrections", "custody", "legal-hold", "case-1", "--clear", "--checked-by", "counsel", "--reference", "memo 2").want(t, 0, "0 of 2")
		for _, who := range []string{"bea", "cem"} {
			r.as(who, "corrections", "custody", "approve", "case-1", "destroy", "--reason", "r").want(t, 0)
		}
		r.as("bea", "corrections", "custody", "destroy", "case-1", "m-1", "--method", "shredded").want(t, 1, "cooling-off")
		r.ahead.Add(int64(2 * time.Minute))
		r.as("bea", "corrections", "custody", "destroy", "case-1", "m-1", "--method", "shredded").want(t, 0, "unwitnessed")
		r.as("bea", "corrections", "custody", "witness", "case-1", "m-1", "--statement", "I saw it").want(t, 3, "another operator must confirm")
		r.as("cem", "corrections", "custody", "witness", "case-1", "m-1", "--statement", "I saw it").want(t, 0, "destroyed", "next: andon corrections custody close case-1")
		r.as("ann", "corrections", "custody", "close", "case-1", "--reason", "done").want(t, 0, "case-1...destroyed (L6)", "next: andon corrections custody certificate case-1")
		r.as("ann", "corrections", "custody", "list").want(t, 0, "case-1", "destroyed", "c-1")
		r.as("ann", "corrections", "c-1").want(t, 0, "Status         Lifted")

		file := filepath.Join(r.dir, "certificate.json")
		r.as("ann", "corrections", "custody", "certificate", "case-1", "-f", file).want(t, 0, file)
		r.as("ann", "corrections", "custody", "certificate", "case-1", "-f", file).want(t, 1, "exists")
		key := r.signer.Public().String()
		offline := func(args ...string) result {
			return runWith(t, term.Env{Args: append([]string{"corrections", "custody", "verify"}, args...)})
		}
		offline(file, "--key", key).want(t, 0, "is valid and signed by key", "destroyed (L6), in an exercise", "op-3 (cem)", "hash: ")
		offline(file, "--key", "nonsense").want(t, 2, "--key")
		offline(file, "--data", r.dir).want(t, 2, "--key is required")
		other, err := order.GenerateSigner()
		if err != nil {
			t.Fatal(err)
		}
		offline(file, "--key", other.Public().String()).want(t, 1, "NOT VALID")
		data, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(strings.Replace(string(data), "shredded", "shelved!", 1)), 0o600); err != nil {
			t.Fatal(err)
		}
		offline(file, "--key", key).want(t, 1, "NOT VALID")
		offline(file, "--key", key, "-o", "json").want(t, 1, `"valid":false`)
	})
}

func TestToolkitByCommands(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newReal(t)
		on := []string{"--wait", "0", "--reason", "r"}
		run := func(args ...string) result { return r.as("ann", append(args, on...)...) }
		r.as("ann", "keys", "create", "--org", "acme", "--user", "mallory", "--tier", "gold", "--surface", "app", "--attribute", "device=d-1").want(t, 0, "k-1 for org acme, user mallory, tier gold, surface app, attributes device=d-1.\n")
		run("block", "user=mallory", "--linked", "device,payment").want(t, 0, "callers that have the same device or payment", "c-1")
		r.as("ann", "keys", "create", "--org", "globex", "--attribute", "device=d-1", "--attribute", "payment=p-1", "--use-case", "medical").want(t, 0, "k-2")
		r.as("ann", "corrections", "links", "c-1").want(t, 0, "device=d-1", "a blocked caller, API key k-1", "payment=p-1", "a caller with device=d-1, API key k-2", "andon corrections links delete c-1")
		run("corrections", "links", "delete", "c-1", "device=d-1").want(t, 0, "c-1")
		r.as("ann", "corrections", "links", "delete", "c-1", "device=d-1").want(t, 2, "--reason")
		run("corrections", "links", "delete", "c-1").want(t, 2, "a correction ID and the link")
		run("corrections", "links", "delete", "c-1", "device=d-9").want(t, 2, "c-1 has no link...device=d-9")
		r.as("ann", "corrections", "links", "c-1").want(t, 0, "no links", "Deleted links: device=d-1")

		run("prohibit", "medical", "--acknowledge-by", time.Now().Add(72*time.Hour).UTC().Format(time.RFC3339), "--all").want(t, 0, "unless acknowledged by")
		r.as("ann", "corrections", "acknowledgements", "c-2").want(t, 0, "globex", "missing", "k-2")
		r.as("ann", "corrections", "acknowledgements", "create", "c-2", "--reason", "letter").want(t, 2, "Specify the customer who acknowledged")
		r.as("ann", "corrections", "acknowledgements", "create", "c-2", "--org", "globex").want(t, 2, "--reason")
		r.as("ann", "corrections", "acknowledgements", "create", "c-2", "--org", "globex", "--reason", "letter", "--wait", "0").want(t, 0, "a-1")
		r.as("ann", "corrections", "acknowledgements", "c-2").want(t, 0, "acknowledged", "recorded by ann: letter")
		r.as("ann", "corrections", "acknowledgements", "c-1").want(t, 2, "does not require an acknowledgement")

		words := filepath.Join(r.dir, "words.txt")
		if err := os.WriteFile(words, []byte("forbidden phrase\r\n\nanother one\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		run("filter", "--pattern-file", words, "--regexp", "[0-9]{3}-[0-9]{4}", "--action", "redact", "--all").want(t, 0, "Redacted...3 patterns")
		run("filter", "--regexp", "a+b", "--all").want(t, 2, "params.filter.regexps[0]")
		run("prohibit", "of/our/own", "--all").want(t, 0, `warning: "of/our/own" is not a standard use case`)
		run("prohibit", "of/our/own", "--all", "-o", "json").want(t, 0, `"warnings":[{"code":"unknown_use_case"`)
		run("prohibit", "of/our/own", "--all", "--preview").want(t, 0, "warning:")
		run("disable", "web_search", "tool:shell", "--all").want(t, 0, "Disabled feature web_search and tool shell")
		run("clamp", "sim-large", "session_steps=5", "temperature=0.5").want(t, 0, "session steps at 5 and temperature at 0.5")
		run("pin", "sim-large", "v1").want(t, 0, "Pinned sim-large to version v1")
		run("limit", "--metric", "tool_calls", "--limit", "5", "--window", "1h", "--per", "user", "--all").want(t, 0, "each user to 5 tool calls per hour")
		r.as("ann", "corrections", "kinds", "--measured").want(t, 0, "stop", "never", "P50 and P99 cover the last 100")
		r.as("ann", "callers", "use-cases", "medical").want(t, 0, "medical/")
		r.as("ann", "callers", "use-cases", "nothing").want(t, 2, "no use case named")
	})
}

// TestAnAuditorVerifiesFromElsewhere exports and verifies on a machine without the data folder.
func TestAnAuditorVerifiesFromElsewhere(t *testing.T) {
	bubble.Run(t, func(t *testing.T) {
		r := newReal(t)
		t.Chdir(t.TempDir())
		for name, role := range map[string]string{"aud": "auditor", "rex": "responder"} {
			var op api.NamedOperator
			if err := json.Unmarshal([]byte(r.as("ann", "operators", "create", name, "--role", role, "-o", "json").out), &op); err != nil {
				t.Fatal(err)
			}
			r.tokens[name] = op.Token
		}
		r.as("ann", "incidents", "create", "odd answers", "--model", "sim-large").want(t, 0)
		r.as("ann", "stop", "sim-large", "--incident", "i-1", "--reason", "r", "--wait", "0").want(t, 0)
		r.as("ann", "incidents", "create", "another").want(t, 0)
		if err := os.WriteFile("ledger.key.pub", []byte(r.vkey), 0o600); err != nil {
			t.Fatal(err)
		}

		r.as("aud", "ledger", "verify").want(t, 0, "sound: ", "signed by example.com/andon", "note: ...same server...--public-key")
		r.as("aud", "ledger", "verify", "--public-key", "ledger.key.pub").want(t, 0, "sound: ")
		r.as("aud", "ledger", "export", "-f", "all.jsonl").want(t, 0, "Exported to all.jsonl")
		r.as("rex", "ledger", "export", "-f", "rex.jsonl").want(t, 3, "auditor")
		if _, err := os.Stat("rex.jsonl"); err == nil {
			t.Error("a refused export leaves a file")
		}
		r.as("aud", "incidents", "export", "i-1", "-f", "i-1.jsonl").want(t, 0, "Exported to i-1.jsonl")
		r.as("aud", "incidents", "export", "i-9").want(t, 1, "There is no incident")
		offline := func(args ...string) result {
			return runWith(t, term.Env{Args: append([]string{"ledger", "verify", "--public-key", "ledger.key.pub", "--export"}, args...)})
		}
		offline("all.jsonl").want(t, 0, "sound: ")
		offline("i-1.jsonl").want(t, 0, "sound: ", " entries from an audit log...signed by example.com/andon", `about "i-1"`, "not checked")
		offline("i-1.jsonl", "-o", "json").want(t, 0, `"about":"i-1"`, `"sound":true`)
		if err := os.WriteFile("kept.txt", []byte(r.as("aud", "ledger", "checkpoint").out), 0o600); err != nil {
			t.Fatal(err)
		}
		offline("i-1.jsonl", "--checkpoint", "kept.txt").want(t, 2, "only part of it")
		data, err := os.ReadFile("i-1.jsonl")
		if err != nil {
			t.Fatal(err)
		}
		for name, change := range map[string][2]string{"another title": {"odd answers", "fine answers"}, "another place": {`"seq":`, `"seq":1`}} {
			if err := os.WriteFile("changed.jsonl", []byte(strings.Replace(string(data), change[0], change[1], 1)), 0o600); err != nil {
				t.Fatal(err)
			}
			if out := offline("changed.jsonl"); out.code != 1 || !strings.Contains(out.out, "NOT SOUND") {
				t.Errorf("%s: %+v", name, out)
			}
		}
	})
}
