package app

import (
	"cmp"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/mod/sumdb/note"

	"andon/internal/app/config"
	"andon/internal/lib/durable"
	"andon/internal/lib/keyring"
	"andon/ledger"
)

const firstLedgerKey = "file:ledger.key"

// openLedger opens the ledger with its signing key and, if the configuration names one, the
// former key, which signs too for a while. rekeyed is the change of keys that the ledger must
// contain then; nil if there is none.
func (a *App) openLedger(l config.Layout) (record *ledger.SQLite, vkey string, rekeyed *ledger.RekeyedBody, err error) {
	c := &a.cfg.Control
	signer, vkey, err := a.ledgerSigner(l, cmp.Or(c.LedgerKey, firstLedgerKey))
	if err != nil {
		return nil, "", nil, fmt.Errorf("control.ledger_key: %w", err)
	}
	var along []note.Signer
	if c.FormerKey != "" {
		former, formerKey, err := a.ledgerSigner(l, c.FormerKey)
		if err != nil {
			return nil, "", nil, fmt.Errorf("control.former_ledger_key: %w", err)
		}
		b, err := ledger.Rekey(former, signer, formerKey, vkey)
		if err != nil {
			return nil, "", nil, fmt.Errorf("control.former_ledger_key: %w", err)
		}
		along, rekeyed = append(along, former), &b
	}
	record, err = ledger.OpenSQLite(l.Ledger(), signer, along...)
	return record, vkey, rekeyed, err
}

// publishLedgerKey writes the ledger's current public key into the data folder. A failure does not
// keep the control plane from starting.
func publishLedgerKey(log *slog.Logger, l config.Layout, vkey string) {
	if have, err := os.ReadFile(l.LedgerPublic()); err == nil && string(have) == vkey+"\n" {
		return
	}
	if err := durable.WriteFile(l.LedgerPublic(), []byte(vkey+"\n"), 0o644); err != nil {
		log.Warn("cannot write the file with the public key that verifies the audit log", "file", l.LedgerPublic(), "key", vkey, "error", err)
	}
}

func (a *App) ledgerSigner(l config.Layout, source string) (note.Signer, string, error) {
	c := &a.cfg.Control
	if name, isFile := strings.CutPrefix(source, "file:"); isFile {
		path := filepath.Join(l.SigningKeys(), name)
		switch {
		case source == firstLedgerKey:
			path = l.LedgerKey()
		case filepath.IsAbs(name):
			path = name
		case !keyName.MatchString(name):
			return nil, "", fmt.Errorf("%.80q is not a valid signing key. After file:, write a path, or the name of a file in %s (lowercase letters, digits, dots, underscores and hyphens)", source, l.SigningKeys())
		default:
			if err := os.MkdirAll(l.SigningKeys(), 0o700); err != nil {
				return nil, "", err
			}
		}
		return ledger.LoadOrCreateSigner(path, c.Origin)
	}
	k, err := keyring.Config{Agent: c.KeyAgent, Module: c.PKCS11, PIN: c.PKCS11PIN}.Open(source)
	if err != nil {
		return nil, "", err
	}
	return ledger.RemoteSigner(c.Origin, k.Public, k.Sign)
}
