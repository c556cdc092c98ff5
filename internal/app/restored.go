package app

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"andon/internal/app/config"
)

// restored reports why the ledger may lack its latest entries, or "" if there is no sign of
// that. There are two signs: andon backups restore has marked the folder, or the ledger file is
// a copy of the one that Andon last wrote to. Call done when the control plane has taken the
// reason into account.
func (a *App) restored(l config.Layout) (why string, done func() error, err error) {
	place, err := placeOf(l.Ledger())
	if err != nil {
		return "", nil, err
	}
	last, err := os.ReadFile(l.Place())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", nil, fmt.Errorf("cannot read the file that Andon uses to detect a copied data folder: %w", err)
	}
	if isCopy(strings.TrimSpace(string(last)), place) {
		why = "the data folder is a copy of the one that Andon last used"
	}
	mark, err := os.ReadFile(l.Restored())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", nil, fmt.Errorf("cannot read the file that marks the data folder as restored from a backup: %w", err)
	}
	if err == nil {
		why = strings.TrimSpace(string(mark))
	}
	return why, func() error {
		if strings.TrimSpace(string(last)) != place {
			if err := writePrivate(l.Place(), []byte(place+"\n")); err != nil {
				return err
			}
		}
		if err := os.Remove(l.Restored()); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}, nil
}

// born stands between the inode of a file and the time of its creation.
const born = ", born "

// isCopy compares two results of placeOf, as far as both know. was is "" before the first start.
func isCopy(was, is string) bool {
	inodeWas, bornWas, _ := strings.Cut(was, born)
	inodeIs, bornIs, _ := strings.Cut(is, born)
	return was != "" && (inodeWas != inodeIs || bornWas != "" && bornIs != "" && bornWas != bornIs)
}

// placeOf identifies a file by its inode, or returns "" on a system without inodes. A copy can get the
// inode of a deleted original, so the time of creation is added where it is known.
func placeOf(name string) (string, error) {
	info, err := os.Stat(name)
	if err != nil {
		return "", err
	}
	if at := birth(name); at != "" {
		return inode(info) + born + at, nil
	}
	return inode(info), nil
}

// unfinished returns an error if andon backups restore has marked the folder but not restored
// the ledger. Starting would create a new ledger there.
func unfinished(l config.Layout) error {
	if _, err := os.Stat(l.Restored()); err != nil {
		return nil
	}
	if _, err := os.Stat(l.Ledger()); errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("the backup was not fully restored, so %s is missing. Empty the data folder, and run andon backups restore again", l.Ledger())
	}
	return nil
}
