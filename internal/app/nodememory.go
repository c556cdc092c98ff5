package app

import (
	"bytes"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"sync"
	"time"

	"andon/internal/app/config"
	"andon/internal/control/state"
	"andon/internal/lib/store"
	"andon/ledger"
)

const lossAlarm = "the database has lost audit log entries, so Andon treats it as a restored backup"

// authorityFiles are the names of the certificate authority in the store.
var authorityFiles = []string{"ca", "ca.next", "ca.seed", "ca.crt", pseudonymKeyFile}

// remembered is what a node knows about its database without asking it.
type remembered struct {
	Installation string    `json:"installation"` // the hash of the ledger's first entry, which a restore or a migration keeps
	Checkpoint   string    `json:"checkpoint"`   // the latest signed one
	Size         uint64    `json:"size"`
	Last         time.Time `json:"last"` // the time of the latest entry
	Term         uint64    `json:"term"`
	Lost         loss      `json:"lost,omitzero"` // until a leader knows of it
	Peers        []string  `json:"peers"`
	Authority    []byte    `json:"authority"` // authorityFiles, encrypted with the store key
}

// loss describes entries that a node has seen and the database lacks.
type loss struct {
	Detail string    `json:"detail"`
	Last   time.Time `json:"last"` // the time of the latest of them
}

// needsRestore reports whether no leader has acted on the loss yet. Several nodes can notice the same one.
func (l loss) needsRestore(s *state.State) bool {
	return l.Detail != "" && !s.Restored.Reserved.After(l.Last)
}

// nodeMemory keeps a remembered in the data folder. A full disk does not keep a node from leading.
type nodeMemory struct {
	file      string
	log       *slog.Logger
	cipher    cipher.AEAD
	authority map[string][]byte // as this process has last remembered it
	warned    sync.Once

	mu    sync.Mutex
	now   remembered
	saved []byte
}

func openNodeMemory(c *config.Config, log *slog.Logger) (*nodeMemory, error) {
	m := &nodeMemory{file: c.Layout().Node(), log: log}
	block, err := aes.NewCipher(deriveKey(c, "local files"))
	if err == nil {
		m.cipher, err = cipher.NewGCMWithRandomNonce(block)
	}
	if err != nil {
		return nil, err
	}
	if m.saved, err = os.ReadFile(m.file); err == nil {
		err = json.Unmarshal(m.saved, &m.now)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("cannot read %s, with which Andon detects a wrong or outdated database: %w. If you are sure of the database, delete the file", m.file, err)
	}
	return m, nil
}

func (m *nodeMemory) read() remembered {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.now
}

func (m *nodeMemory) update(change func(*remembered)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	change(&m.now)
	data, err := json.Marshal(m.now)
	if err == nil && m.now.Installation != "" && !bytes.Equal(data, m.saved) {
		if err = writePrivate(m.file, data); err == nil {
			m.saved = data
		}
	}
	if err != nil {
		m.warnOfDisk(err)
	}
}

func (m *nodeMemory) warnOfDisk(err error) {
	m.warned.Do(func() {
		m.log.Error("ALARM: cannot write to the data folder, so after a restart this control plane may not notice that the database has lost entries", "error", err)
	})
}

// rememberHead remembers the newest checkpoint of a ledger, whose latest entry has the time last.
func (m *nodeMemory) rememberHead(ctx context.Context, log ledger.Log, last time.Time) error {
	installation := m.read().Installation
	if installation == "" {
		first, err := log.Root(ctx, 1)
		if err != nil {
			return err
		}
		installation = first.String()
	}
	head, err := log.Checkpoint(ctx)
	if err == nil {
		m.update(func(r *remembered) {
			r.Installation, r.Checkpoint, r.Size, r.Last = installation, string(head), log.Size(), last
		})
	}
	return err
}

// detectLoss records a loss if the ledger is behind the remembered checkpoint, or has other entries.
func (m *nodeMemory) detectLoss(ctx context.Context, log *ledger.Reader) error {
	seen := m.read()
	if seen.Checkpoint == "" {
		return nil
	}
	if err := log.Extends(ctx, []byte(seen.Checkpoint)); !errors.Is(err, ledger.ErrRolledBack) {
		return err
	}
	lost := loss{fmt.Sprintf("the database lacks some of the %d audit log entries that a control plane has seen", seen.Size), seen.Last}
	m.log.Error("ALARM: "+lossAlarm, "detail", lost.Detail, "checkpoint", seen.Checkpoint)
	m.update(func(r *remembered) { r.Lost = lost })
	return nil
}

func (m *nodeMemory) hasAuthority(files map[string][]byte) bool {
	return maps.EqualFunc(m.authority, files, bytes.Equal)
}

func (m *nodeMemory) rememberAuthority(files map[string][]byte) error {
	data, err := json.Marshal(files)
	if err == nil {
		m.authority = files
		m.update(func(r *remembered) { r.Authority = m.cipher.Seal(nil, nil, data, nil) })
	}
	return err
}

// recallAuthority returns a store with only the certificate authority, for a start without the database.
func (m *nodeMemory) recallAuthority() (store.Store, error) {
	var files map[string][]byte
	data, err := m.cipher.Open(nil, nil, m.read().Authority, nil)
	if err != nil || json.Unmarshal(data, &files) != nil {
		return nil, errors.New("the gateway cannot start without the database, because this data folder has not been used with this control.store_key before")
	}
	out := &store.Memory{}
	for name, content := range files {
		err = errors.Join(err, out.Write(name, content))
	}
	return out, err
}

// checkNotNode returns an error if a start on SQLite would create a new installation in the folder of a node.
func checkNotNode(l config.Layout) error {
	if !l.IsNode() {
		return nil
	}
	return fmt.Errorf("control.store is sqlite, but %s shows that this installation is stored in PostgreSQL. Set control.store to the URL of its database, or use a new data folder", l.Node())
}
