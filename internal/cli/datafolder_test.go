package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"andon/internal/cli/term"
	"andon/internal/lib/testx/bubble"
)

// Every command that works on a data folder uses that of --data, --dev, ANDON_DATA or andon.yaml, and
// not another one in the current folder.
func TestEveryCommandFindsTheSameDataFolder(t *testing.T) {
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /points", 200, points)
		meant, other := installed(t), installed(t)
		t.Chdir(t.TempDir())
		if err := os.Rename(other, "andon-data"); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(meant, "dev.json"), []byte(`{"control":"`+f.URL+`","operator_token":"`+token+`"}`), 0o600); err != nil {
			t.Fatal(err)
		}
		key, err := os.ReadFile(filepath.Join(meant, "ledger.key.pub"))
		if err != nil {
			t.Fatal(err)
		}
		name, _, _ := strings.Cut(strings.TrimSpace(string(key)), "+A") // without the key itself
		run := func(env string, args ...string) result {
			return runWith(t, term.Env{Args: args, Lookup: func(name string) (string, bool) {
				if name == "ANDON_DATA" && env != "" {
					return env, true
				}
				return "", false
			}})
		}
		all := func(from, env string, flags ...string) {
			with := func(args ...string) result { return run(env, append(args, flags...)...) }
			with("ledger", "verify").want(t, 0, "signed by "+name)
			with("backups", "create", from+".tar").want(t, 0, "from "+meant)
			with("ledger", "export", "-f", from+".jsonl").want(t, 0)
			run("", "ledger", "verify", "--export", from+".jsonl", "--public-key", filepath.Join(meant, "ledger.key.pub")).want(t, 0, "sound")
			if from != "data" { // what asks the control plane has no --data
				with("gateways").want(t, 0, "gw-1")
			}
		}
		all("data", "", "--data", meant)
		all("dev", "", "--dev", meant)
		all("env", meant)
		if err := os.WriteFile("andon.yaml", []byte("gateway:\n  upstreams:\n    - {name: x, base_url: \"https://example.com\", key: \"${KEY_OF_A_PROVIDER}\"}\ndata: "+meant+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		all("yaml", "")
		if err := os.WriteFile("andon.yaml", []byte("data: ${BASE}/data\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		run("", "ledger", "verify").want(t, 2, "${BASE}/data", "--data FOLDER")
	})
}

func TestTheLedgerOfANamedServerIsNotTakenFromAFolderHere(t *testing.T) {
	bubble.Run(t, func(t *testing.T) {
		r, other := newReal(t), installed(t)
		t.Chdir(t.TempDir())
		if err := os.Rename(other, "andon-data"); err != nil {
			t.Fatal(err)
		}
		address := "http://" + r.c.Addr()
		run := func(env string, args ...string) result {
			return runWith(t, term.Env{Args: append([]string{"ledger"}, args...), Lookup: func(name string) (string, bool) {
				if name == "ANDON_SERVER" && env != "" {
					return env, true
				}
				return "", false
			}})
		}
		for _, verb := range []string{"verify", "export"} {
			here, there := run("", verb), run("", verb, "--server", address, "--token", r.tokens["ann"])
			if here.code != 0 || there.code != 0 || here.out == there.out {
				t.Errorf("%s: here %+v, with --server %+v", verb, here, there)
			}
			if got := run(address, verb); got.out != here.out || !strings.Contains(got.err, "--server "+address) {
				t.Errorf("%s with ANDON_SERVER: %+v", verb, got)
			}
		}
		run("", "export", "--with-personal", "--server", address).want(t, term.ExitUsage, "--data FOLDER")
	})
}

func TestADrillFindsTheControlPlaneOfItsDataFolder(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	if err := os.WriteFile(filepath.Join(data, "running.json"), []byte(`{"control":"http://127.0.0.1:1"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, spelling := range []string{"plan drills restore", "plan drills restore"} {
		args := append(strings.Fields(spelling), "b.tar", "--data", data)
		c := &term.Command{Env: term.Env{Args: args, Lookup: func(string) (string, bool) { return "", false }}}
		root(c)
		if here, err := c.Here(); err != nil || here.Control != "http://127.0.0.1:1" {
			t.Errorf("andon %s finds %q: %v", spelling, here.Control, err)
		}
	}
}
