package term

import (
	"errors"
	"io/fs"
	"os"

	"andon/internal/app/config"
	"andon/ledger"
)

// CurrentKey returns the file of the ledger's current public key. A data folder of an earlier
// release has only the first key.
func CurrentKey(l config.Layout) string { return fileOr(l.LedgerPublic(), l.LedgerKey()+".pub") }

// FirstKey returns the file of the ledger's first public key, which verifies whole ledgers of any
// age. If there is none, as with a key in an agent or token, it returns that of the current key.
func FirstKey(l config.Layout) string { return fileOr(l.LedgerKey()+".pub", l.LedgerPublic()) }

func fileOr(name, other string) string {
	if _, err := os.Stat(name); errors.Is(err, fs.ErrNotExist) {
		return other
	}
	return name
}

// KeyAdvice returns what to add to the text of err if it says that another key than the given one
// has signed, and otherwise "".
func KeyAdvice(err error) string {
	if !errors.Is(err, ledger.ErrOtherKey) {
		return ""
	}
	return ". The key that signs the audit log may have been replaced. The current key is ledger.pub in the control plane's data folder. " +
		"For an older file, use the key that signed it: ledger.key.pub or keys/NAME.pub"
}
