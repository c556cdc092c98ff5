package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"andon/internal/app/config"
	"andon/internal/cli/term"
	"andon/internal/lib/testx/bubble"
	"andon/internal/lib/witness"
	"andon/ledger"
)

func TestLedgerVerifyWithWitnesses(t *testing.T) {
	t.Parallel()
	dir, other := threeEntries(t), t.TempDir()
	run := func(args ...string) result { return runWith(t, term.Env{Args: append([]string{"ledger"}, args...)}) }
	l := config.LayoutOf(dir)
	signer, vkey, err := ledger.LoadOrCreateSigner(l.LedgerKey(), "andon.test")
	if err != nil {
		t.Fatal(err)
	}
	keep := func(name, text string) string {
		name = filepath.Join(other, name)
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return name
	}
	log, err := ledger.OpenSQLite(l.Ledger(), signer)
	if err != nil {
		t.Fatal(err)
	}
	cp, err := log.Checkpoint(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	text, _, err := witness.Split(cp)
	if err != nil {
		t.Fatal(err)
	}
	var keys []string
	both := string(cp)
	for _, name := range []string{"gw-1", "gw-2"} {
		c, err := witness.NewCosigner(witness.GatewayName(name))
		if err != nil {
			t.Fatal(err)
		}
		keys, both = append(keys, c.Verifier()), both+c.Cosign(text, noon)
	}
	name, sealed := ledger.Commit([]byte("Ada"))
	if err := log.Cosigned(t.Context(), []byte(both)); err != nil {
		t.Fatal(err)
	}
	_, err = log.Append(t.Context(), 3, ledger.Entry{At: noon, Type: "test", Body: []byte(`"` + name + `"`), Personal: map[string][]byte{name: sealed}})
	if err != nil {
		t.Fatal(err)
	}
	if err := log.Close(); err != nil {
		t.Fatal(err)
	}
	file, checkpoint := keep("keys", strings.Join(keys, "\n")+"\n"), keep("checkpoint", both)
	run("verify", "--data", dir, "--witness", file, "--quorum", "2").want(t, 0, "sound: 4 entries", "Personal data: 1 stored value matched", "cosigned the first 3 entries...andon/gateway/gw-1, andon/gateway/gw-2", "the last 1...only the control plane's signature")
	run("verify", "--data", dir, "--witness", keys[1], "-o", "json").want(t, 0, `"cosigned_entries":3`)
	run("verify", "--data", dir, "--checkpoint", checkpoint).want(t, 0, "sound: 4 entries")
	for _, edited := range []string{strings.TrimSpace(both), "\n" + both + "\n", "\ufeff" + strings.ReplaceAll(both, "\n", "\r\n")} {
		run("verify", "--data", dir, "--checkpoint", keep("edited", edited)).want(t, 0, "sound: 4 entries")
	}
	unsigned, _, _ := strings.Cut(both, "\n\n")
	for _, incomplete := range []string{"", unsigned + "\n"} {
		run("verify", "--data", dir, "--checkpoint", keep("edited", incomplete)).want(t, 1, "is empty or is not a signed audit log checkpoint")
	}
	stranger, err := witness.NewCosigner("x")
	if err != nil {
		t.Fatal(err)
	}
	run("verify", "--data", dir, "--witness", stranger.Verifier()).want(t, 1, "NOT SOUND", "witness: ...cosigned by 1 of the 1...at most 0")
	run("verify", "--data", dir, "--quorum", "2").want(t, 2, "--quorum requires --witness")
	run("verify", "--data", dir, "--witness", file, "--quorum", "-1").want(t, 2, "at least 1")
	run("verify", "--data", dir, "--witness", file, "--quorum", "3").want(t, 1, "a quorum of 3...from 2")
	run("verify", "--data", dir, "--witness", vkey).want(t, 1, "audit log's own key")
	run("verify", "--data", dir, "--witness", filepath.Join(other, "absent")).want(t, 1, "no such file")
	run("verify", "--data", dir, "--witness", keep("empty", "\n")).want(t, 1, "contains no keys")

	with, without := filepath.Join(other, "with.jsonl"), filepath.Join(other, "without.jsonl")
	run("export", "--data", dir, "-f", with, "--with-personal").want(t, 0)
	run("export", "--data", dir, "-f", without).want(t, 0)
	for file, want := range map[string]int{with: 1, without: 0} {
		data, err := os.ReadFile(file)
		if err != nil || bytes.Count(data, []byte(`"sealed":`)) != want {
			t.Errorf("%s: %v\n%s", file, err, data)
		}
	}
	public := l.LedgerKey() + ".pub"
	run("verify", "--export", with, "--public-key", public, "--witness", file, "--quorum", "2").want(t, 0, "sound: 4 entries", "1 stored value matched")
	run("verify", "--export", without, "--public-key", public).want(t, 0, "only as hashes: 1", "may have newer entries", "--checkpoint")
	run("verify", without, "--public-key", public).want(t, 0, "sound")
	run("verify", "--export", with, "--data", dir).want(t, 2, "cannot combine --export")

	// The whole folder is replaced by an older copy: only a checkpoint from another machine shows it.
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if log, err = ledger.OpenSQLite(l.Ledger(), signer); err != nil {
		t.Fatal(err)
	}
	if _, err := log.Append(t.Context(), 0, ledger.Entry{At: noon, Type: "test"}); err != nil {
		t.Fatal(err)
	}
	if err := log.Close(); err != nil {
		t.Fatal(err)
	}
	pub := keep("ledger.pub", vkey)
	run("verify", "--data", dir, "--public-key", pub).want(t, 0, "sound: 1 entry")
	run("verify", "--data", dir, "--public-key", pub, "--checkpoint", checkpoint).want(t, 1, "rolled back: the checkpoint...covers 3 entries")
}

func TestLedgerWitnesses(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t)
		f.on("GET /ledger/witnesses", 200, `{"size":12,"witnesses":[{"name":"gw-1","kind":"gateway","key":"andon/gateway/gw-1+0+A","size":12,"behind":0,"cosigned_at":"2026-11-19T12:00:00Z"},{"name":"w.example","kind":"outside","size":3,"behind":9}],"cosigned":[{"size":12,"by":["andon/gateway/gw-1"]},{"size":3,"by":["andon/gateway/gw-1","w.example"]}]}`)
		f.run(t, "ledger", "witnesses").wantGolden(t, 0, "ENTRIES", "w.example")
		if r := f.run(t, "ledger", "witnesses", "--keys"); r.out != "andon/gateway/gw-1+0+A\n" {
			t.Errorf("%q", r.out)
		}
		f = newFake(t)
		f.on("GET /ledger/witnesses", 200, `{"size":3,"witnesses":[{"name":"gw-1","kind":"gateway","size":12,"behind":0,"alarm":"it has seen 12 entries, and this ledger has 3: it was rolled back"}],"cosigned":[]}`)
		f.run(t, "ledger", "witnesses").wantGolden(t, 1, "--checkpoint")
		f.on("GET /ledger/checkpoint", 200, "andon.test\n3\nAAAA\n")
		f.run(t, "ledger", "checkpoint").want(t, 0, "andon.test")
		name := strings.Repeat("0a", 32)
		f.on("POST /personal/"+name+"/erase", 200, `{"commitment":"`+name+`","entry":7,"gone":false}`)
		f.run(t, "ledger", "erase", name, "--reason", "asked for").wantGolden(t, 0)
		f.run(t, "ledger", "erase", name).want(t, 2, "--reason is required")
	})
}
