package ledger

import (
	"fmt"
	"os"
	"strings"

	"github.com/gofrs/flock"
)

// lock locks the file at path. The kernel releases the lock when the process ends for whatever
// reason. The file is never removed: otherwise two processes could hold locks on two files with
// the same name.
func lock(path string) (release func() error, err error) {
	file := flock.New(path)
	isLocked, err := file.TryLock()
	if err != nil {
		return nil, fmt.Errorf("cannot lock the audit log with %s: %w", path, err)
	}
	if !isLocked {
		owner, _ := os.ReadFile(path)
		return nil, fmt.Errorf("the lock file %s is held by process %.64s: %w", path, strings.TrimSpace(string(owner)), ErrInUse)
	}
	// The process ID is only for the message above, so a full disk is no reason to fail.
	_ = os.WriteFile(path, fmt.Appendln(nil, os.Getpid()), 0o600)
	return file.Unlock, nil
}

// Free returns ErrInUse if a process owns the ledger at path. It changes nothing. A ledger that
// does not exist is free.
func Free(path string) error {
	path, err := realPath(path)
	if err != nil {
		return nil // Its folder does not exist.
	}
	file := flock.New(path+".lock", flock.SetFlag(os.O_RDONLY))
	isLocked, err := file.TryRLock()
	if err == nil && !isLocked {
		return ErrInUse
	}
	return file.Unlock()
}
