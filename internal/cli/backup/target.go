package backup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"andon/internal/app/config"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
)

// backupTarget checks that file can take a backup of a data folder: it must be a file name in an
// existing folder outside of the data folder.
func backupTarget(data, file string) error {
	if info, err := os.Stat(file); err == nil && info.IsDir() {
		return term.Usagef(words.CreateBackup.With(filepath.Join(file, "andon.tar")), "%s is a folder. Add a file name for the backup.", file)
	}
	dir := filepath.Dir(file)
	real, err := filepath.EvalSymlinks(dir)
	if err == nil {
		real, err = filepath.Abs(real)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return term.WithHint(fmt.Errorf("cannot write the backup, because the folder %s does not exist", dir), "Create the folder first: mkdir -p "+dir)
	}
	if err != nil {
		return unwritable(dir, err)
	}
	own, err := os.Stat(data)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // A database can be backed up from any machine.
	} else if err != nil {
		return err
	}
	for ; ; real = filepath.Dir(real) {
		if info, err := os.Stat(real); err == nil && os.SameFile(info, own) {
			return term.Usagef("Choose a file outside the data folder, preferably on another disk.", "The backup cannot be written to %s, because that is in the data folder %s, which is being backed up.", file, data)
		}
		if real == filepath.Dir(real) {
			return nil
		}
	}
}

// unwritable returns an error for a folder that a backup cannot be written to. Unlike owned, it
// does not suggest to run the command as the user that Andon runs as.
func unwritable(dir string, err error) error {
	if errors.Is(err, fs.ErrPermission) {
		return term.WithHint(fmt.Errorf("you do not have permission to write the backup to %s", dir), "Choose a folder that you can write to, outside the data folder.")
	}
	return err
}

// noLedger returns the error for a folder without a ledger. It suggests a data folder directly in
// it: the first by name, so that data comes before data.old.
func noLedger(dir, file string, err error) error {
	err = fmt.Errorf("cannot back up %s, because it contains no audit log; set --data to the control plane's data folder: %w", dir, err)
	entries, _ := os.ReadDir(dir) // without them there is no suggestion
	for _, e := range entries {
		below := filepath.Join(dir, e.Name())
		if _, missing := os.Stat(config.LayoutOf(below).Ledger()); missing == nil {
			return term.WithHint(err, words.CreateBackup.With(file, "--data", below))
		}
	}
	return err
}
