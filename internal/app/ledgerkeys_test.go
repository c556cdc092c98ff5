package app

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"andon/internal/app/config"
	"andon/internal/cli"
	"andon/internal/lib/testx/bubble"
	"andon/ledger"
)

// This test needs the real clock, because its key agent listens on a Unix socket.
func TestProofsVerifyAfterTheLedgersKeyWasReplaced(t *testing.T) {
	t.Parallel()
	data, remote := filepath.Join(t.TempDir(), "data"), signingApp(t)
	inAgent, l := agentKey(t, remote), config.LayoutOf(data)
	first := l.LedgerKey() + ".pub"
	var whole, extract string // of the last start
	start := func(key, former string) {
		t.Run("start", func(st *testing.T) {
			in := install(st, func(c *config.Config) {
				c.Data, c.Control.LedgerKey, c.Control.FormerKey, c.Control.KeyAgent = data, key, former, remote.cfg.Control.KeyAgent
			})
			in.printed("incidents", "create", "misuse", "--severity", "SEV-4")
			whole, extract = writeTemp(t, "all.jsonl", in.fetch("/ledger/export")), writeTemp(t, "i-1.jsonl", in.fetch("/incidents/i-1/export"))
		})
	}
	want := func(code int, part string, args ...string) {
		t.Helper()
		if got, out := offline(t, args...); got != code || !strings.Contains(out, part) {
			t.Errorf("%v: exit %d, want %d and %q: %s", args, got, code, part, out)
		}
	}
	sound := func(files ...string) {
		t.Helper()
		want(0, "sound", "ledger", "verify", "--data", data)
		for _, f := range files {
			if code, out := withData(t, data, "ledger", "verify", f); code != 0 {
				t.Errorf("%s with the default key: %s", f, out)
			}
		}
	}
	const advice = "may have been replaced. The current key is ledger.pub"

	start("", "")
	oldWhole, oldExtract := whole, extract
	if err := os.Remove(l.LedgerPublic()); err != nil { // as an earlier release has left the folder
		t.Fatal(err)
	}
	sound(whole, extract)

	start("file:ledger-2.key", firstLedgerKey)
	start("file:ledger-2.key", "")
	sound(oldWhole, whole, extract)
	want(0, "tlog-proof", "ledger", "prove", "0", "--data", data)
	want(0, "sound", "ledger", "verify", oldExtract, "--public-key", first)
	want(1, advice, "ledger", "verify", extract, "--public-key", first)
	want(1, advice, "ledger", "read", extract, "--public-key", first, "-o", "json")
	want(1, advice, "ledger", "verify", oldWhole, "--public-key", l.LedgerPublic())

	start(inAgent, "file:ledger-2.key")
	start(inAgent, "")
	sound(oldWhole, whole, extract)
	want(0, "sound", "ledger", "verify", extract, "--public-key", l.LedgerPublic())
	want(1, "omit --data", "ledger", "prove", "0", "--data", data)
}

// withData runs a command with ANDON_DATA set.
func withData(t *testing.T, data string, args ...string) (code int, printed string) {
	var out bytes.Buffer
	lookup := func(name string) (string, bool) {
		v, ok := map[string]string{"ANDON_DATA": data}[name]
		return v, ok
	}
	code = cli.Main(bounded(t), cli.Env{Network: bubble.Network(t), Args: args, Stdin: strings.NewReader(""), Stdout: &out, Stderr: &out, Now: time.Now, Lookup: lookup})
	return code, out.String()
}

// strangeKey returns the file of a public key that has signed nothing.
func strangeKey(t *testing.T) string {
	_, vkey, err := ledger.NewSigner("example.com/andon")
	if err != nil {
		t.Fatal(err)
	}
	return writeTemp(t, "other.pub", vkey)
}
