package app

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/app/transfer"
	"andon/internal/cli"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
)

// runLocally runs a command on the member's machine, and checks its exit code and a part of its output.
func (m *member) runLocally(wantCode int, wantText string, args ...string) {
	m.t.Helper()
	var out bytes.Buffer
	env := map[string]string{"ANDON_DATA": m.cfg.Data, "ANDON_CONTROL_STORE": m.cfg.Control.Store, "ANDON_CONTROL_STORE_KEY": m.cfg.Control.StoreKey}
	code := cli.Main(bounded(m.t), cli.Env{Network: bubble.Network(m.t), Args: args, Stdin: strings.NewReader(""), Stdout: &out, Stderr: &out, Now: time.Now,
		Lookup: func(name string) (string, bool) { v, ok := env[name]; return v, ok }})
	if code != wantCode || !strings.Contains(out.String(), wantText) {
		m.t.Fatalf("andon %q exits with %d, want %d and %q: %s", args, code, wantCode, wantText, out.String())
	}
}

func (m *member) expectRefusedStart(text string) {
	m.t.Helper()
	if err := m.tryStart(); err == nil || !strings.Contains(err.Error(), text) {
		m.t.Fatalf("the start returns %v, want an error with %q", err, text)
	}
}

func TestMigrate_MovesBetweenBothStores(t *testing.T) {
	t.Parallel()
	database := newClusterDatabase(t)
	m := newMember(t, "sqlite", "gw-1").start()
	key, token := m.createKey(), m.a.OperatorToken
	m.awaitStatus(key, "sim-large", 200)
	countServed := func(m *member) (served int64) {
		var usage api.CustomerUsage
		m.call("GET", "/usage/customers?model=sim-large", "", &usage)
		for _, customer := range usage.Customers {
			served += customer.Served
		}
		return served
	}
	testx.WaitFor(t, "the request in the usage table", func() bool { return countServed(m) == 1 })
	m.stopModel("sim-large")
	m.call("POST", "/incidents", `{"title":"Leak"}`, nil)
	m.call("POST", "/incidents/i-1/notes", `{"text":"a private remark","personal":true}`, nil)
	peers := m.fetch("/peers")
	expectSame := func(m *member) {
		t.Helper()
		m.says(m.fetch("/peers"), peers, "andon-ed25519:")
		m.awaitStatus(key, "sim-small", 200)
		if status, _, _ := m.chat(key, "sim-large"); status == 200 || m.a.OperatorToken != token {
			t.Fatalf("the stopped model responds with %d, or the operator's token has changed", status)
		}
		if served := countServed(m); served != 1 {
			t.Errorf("the usage table has %d served requests, want 1", served)
		}
		m.runLocally(0, "1 stored value matched", "ledger", "verify")
		m.runLocally(0, "correction.created", "ledger", "export", "--with-personal")
	}
	m.runLocally(1, "is in use", "ledger", "migrate", "--to", database)
	m.stop()
	if err := os.RemoveAll(filepath.Join(m.cfg.Data, "signals")); err != nil { // The usage table could be rebuilt from these.
		t.Fatal(err)
	}
	m.runLocally(2, "URL of a PostgreSQL", "ledger", "migrate", "--to", "mysql://db/andon")
	storeKey := m.cfg.Control.StoreKey
	m.cfg.Control.StoreKey = ""
	m.runLocally(1, "Export ANDON_STORE_KEY", "ledger", "migrate", "--to", database)
	m.cfg.Control.StoreKey = storeKey
	m.runLocally(0, "root hash is unchanged", "ledger", "migrate", "--to", database)
	m.expectRefusedStart("stored in PostgreSQL")
	empty := newClusterDatabase(t)
	m.runLocally(1, "already migrated", "ledger", "migrate", "--to", empty)
	m.cfg.Control.Store = empty
	m.expectRefusedStart("is empty")
	m.cfg.Control.Store = database
	expectSame(m.start())

	file := filepath.Join(t.TempDir(), "andon.tar")
	m.runLocally(0, "from the database", "backups", "create", file)
	m.stop()
	for _, target := range []string{"sqlite", empty} {
		restored := newMember(t, database, "gw-1")
		restored.cfg.Data = filepath.Join(t.TempDir(), "data")
		restored.runLocally(1, "already contains data", "backups", "restore", file, "--yes")
		restored.cfg.Control.Store = target
		restored.runLocally(0, "Restored", "backups", "restore", file, "--yes")
		if _, err := os.Stat(restored.cfg.Layout().OrderKey()); (err == nil) != (target == "sqlite") {
			t.Errorf("the private key must be in the folder only with SQLite: %v", err)
		}
		expectSame(restored.start())
		var next api.Incident
		if restored.call("POST", "/incidents", `{"title":"Later"}`, &next); next.ID == "i-2" {
			t.Error("the restored installation reuses IDs that the original may have given out")
		}
		restored.stop()
	}
}

func TestMigrate_CompletesAfterAnInterruption(t *testing.T) {
	t.Parallel()
	database := newClusterDatabase(t)
	m := newMember(t, "sqlite", "gw-1").start()
	m.stopModel("sim-large")
	m.stop()
	// The first obstacle stops the migration before it marks the folder, and the second one after that.
	retired := m.cfg.Layout().Retired()
	for i, obstacle := range []string{retired, filepath.Join(retired, "order.key", "obstacle")} {
		m.check(errors.Join(os.MkdirAll(filepath.Dir(obstacle), 0o700), os.WriteFile(obstacle, nil, 0o600)))
		m.runLocally(1, "error", "ledger", "migrate", "--to", database)
		if marked := m.cfg.Layout().IsMigrated(); marked != (i == 1) {
			t.Fatalf("after interruption %d, the folder is marked: %t", i+1, marked)
		}
		newMember(t, database, "gw-2").expectRefusedStart(transfer.ErrUnfinished.Error())
		m.check(os.Remove(obstacle))
	}
	m.check(os.Remove(filepath.Join(retired, "order.key")))
	m.runLocally(0, "root hash is unchanged", "ledger", "migrate", "--to", database)
	newMember(t, database, "gw-2").start().call("GET", "/corrections/c-1", "", nil)
}

func TestLocalCommands_NeedTheStoreKeyOnlyForTheDatabase(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		m := newMember(t, "sqlite", "gw-1").start()
		m.stop()
		file := filepath.Join(t.TempDir(), "andon.yaml")
		m.check(os.WriteFile(file, []byte("control:\n  store_key: ${ANDON_STORE_KEY_WITH_A_VERY_LONG_NAME}\n"), 0o600))
		m.cfg.Control.StoreKey = ""
		m.runLocally(0, "Created and verified", "backups", "create", file+".tar", "--config", file)
		m.runLocally(1, "variable that is not set", "ledger", "migrate", "--config", file, "--to", "postgres://127.0.0.1:1/andon")
	})
}

func TestBackupDrill_RefusesAnUnsetStoreKey(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		m := newMember(t, "sqlite", "gw-1")
		file := filepath.Join(t.TempDir(), "andon.yaml")
		m.check(os.WriteFile(file, []byte("control:\n  store_key: ${ANDON_STORE_KEY_WITH_A_VERY_LONG_NAME}\n"), 0o600))
		m.cfg.Control.Store, m.cfg.Control.StoreKey = "postgres://127.0.0.1:1/andon", ""
		// No control plane runs, so a drill that began would fail with another error.
		m.runLocally(1, "export ANDON_STORE_KEY_WITH_A_VERY_LONG_NAME", "plan", "drills", "backup", "--config", file)
	})
}
