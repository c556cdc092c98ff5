package app

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/mod/sumdb/note"

	"andon/internal/app/config"
	"andon/internal/lib/keyring"
	"andon/internal/lib/store"
	"andon/internal/lib/textfile"
	"andon/ledger"
)

const firstLedgerKey = "file:ledger.key"

// openLedger opens the ledger with its signing key and, if the configuration names one, the
// former key, which signs too for a while. rekeyed is the change of keys that the ledger must
// contain then; nil if there is none.
func (a *App) openLedger(l config.Layout) (record *ledger.SQLite, vkey string, rekeyed *ledger.RekeyedBody, err error) {
	signers, vkey, rekeyed, err := a.openLedgerKeys(l)
	if err == nil {
		record, err = ledger.OpenSQLite(l.Ledger(), signers[0], signers[1:]...)
	}
	return record, vkey, rekeyed, err
}

// openLedgerKeys returns the signing keys for openLedger, the current one first.
func (a *App) openLedgerKeys(l config.Layout) (signers []note.Signer, vkey string, rekeyed *ledger.RekeyedBody, err error) {
	c := &a.cfg.Control
	signer, vkey, err := a.ledgerSigner(l, cmp.Or(c.LedgerKey, firstLedgerKey))
	if err != nil {
		return nil, "", nil, fmt.Errorf("control.ledger_key: %w", err)
	}
	signers = []note.Signer{signer}
	if c.FormerKey != "" {
		former, formerKey, err := a.ledgerSigner(l, c.FormerKey)
		if err != nil {
			return nil, "", nil, fmt.Errorf("control.former_ledger_key: %w", err)
		}
		b, err := ledger.Rekey(former, signer, formerKey, vkey)
		if err != nil {
			return nil, "", nil, fmt.Errorf("control.former_ledger_key: %w", err)
		}
		signers, rekeyed = append(signers, former), &b
	}
	return signers, vkey, rekeyed, nil
}

// publishLedgerKey writes the ledger's current public key into the store, and copies it and the first public key
// into the data folder. A failure does not keep the control plane from starting.
func (a *App) publishLedgerKey(vkey string) {
	const current, first = "ledger.pub", "ledger.key.pub"
	local, text := store.Dir(a.cfg.Data), []byte(vkey+"\n")
	err := errors.Join(store.WriteIfChanged(a.store, current, text), store.WriteIfChanged(local, current, text))
	if text, missing := a.store.Read(first); missing == nil {
		err = errors.Join(err, store.WriteIfChanged(local, first, text))
	}
	if err != nil {
		a.log.Warn("cannot write the file with the public key that verifies the audit log", "file", local.Path(current), "key", vkey, "error", err)
	}
}

func (a *App) ledgerSigner(l config.Layout, source string) (note.Signer, string, error) {
	c := &a.cfg.Control
	if name, isFile := strings.CutPrefix(source, "file:"); isFile {
		switch {
		case source == firstLedgerKey:
		case filepath.IsAbs(name):
			return ledger.LoadOrCreateSigner(name, c.Origin)
		case !keyName.MatchString(name):
			return nil, "", fmt.Errorf("%.80q is not a valid signing key. After file:, write a path, or the name of a file in %s (lowercase letters, digits, dots, underscores and hyphens)", source, l.SigningKeys())
		default:
			name = keysFolder + name
		}
		return loadLedgerKey(a.store, name, c.Origin)
	}
	k, err := keyring.Config{Agent: c.KeyAgent, Module: c.PKCS11, PIN: c.PKCS11PIN}.Open(source)
	if err != nil {
		return nil, "", err
	}
	return ledger.RemoteSigner(c.Origin, k.Public, k.Sign)
}

// loadLedgerKey reads or creates a key that signs the ledger, and stores its public key beside it.
func loadLedgerKey(files store.Store, name, origin string) (note.Signer, string, error) {
	if dir, ok := files.(store.Dir); ok { // Other users and processes can reach a file on the disk.
		if err := os.MkdirAll(filepath.Dir(dir.Path(name)), 0o700); err != nil {
			return nil, "", err
		}
		return ledger.LoadOrCreateSigner(dir.Path(name), origin)
	}
	fresh, _, err := ledger.NewSigner(origin)
	if err != nil {
		return nil, "", err
	}
	text, err := store.ReadOrCreate(files, name, []byte(fresh+"\n"))
	if err == nil {
		text, err = textfile.Decode(text)
	}
	if err != nil {
		return nil, "", fmt.Errorf("cannot load the audit log's signing key: %w", err)
	}
	signer, vkey, err := ledger.ParseSigner(text, name, origin)
	if err != nil {
		return nil, "", err
	}
	if err := store.WriteIfChanged(files, name+".pub", []byte(vkey+"\n")); err != nil && !errors.Is(err, store.ErrReadOnly) {
		return nil, "", fmt.Errorf("cannot write the audit log's public key: %w", err)
	}
	return signer, vkey, nil
}
