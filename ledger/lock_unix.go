//go:build darwin || dragonfly || freebsd || illumos || linux || netbsd || openbsd

package ledger

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"
)

// lock locks the file at path. The kernel releases the lock when the process ends for whatever
// reason. The file is never removed: otherwise two processes could hold locks on two files with
// the same name.
func lock(path string) (release func() error, err error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("cannot lock the audit log: %w", err)
	}
	for {
		err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if !errors.Is(err, syscall.EINTR) {
			break
		}
	}
	if errors.Is(err, syscall.EWOULDBLOCK) {
		owner, _ := io.ReadAll(io.LimitReader(f, 64))
		f.Close()
		return nil, fmt.Errorf("the lock file %s is held by process %s: %w", path, strings.TrimSpace(string(owner)), ErrInUse)
	}
	if err != nil {
		f.Close()
		return nil, fmt.Errorf("cannot lock the audit log with %s: %w", path, err)
	}
	// The process id is only for the error message above, so ignore a failure to write it, such
	// as a full disk.
	if f.Truncate(0) == nil {
		_, _ = fmt.Fprintf(f, "%d\n", os.Getpid())
	}
	return func() error {
		// Unlock explicitly: a child that is being forked has a copy of the descriptor until it
		// calls exec, so closing ours alone would leave the file locked.
		return errors.Join(syscall.Flock(int(f.Fd()), syscall.LOCK_UN), f.Close())
	}, nil
}

// Free returns ErrInUse if a process owns the ledger at path. It changes nothing. A ledger that
// does not exist is free.
func Free(path string) error {
	path, err := realPath(path)
	if err != nil {
		return nil // its folder does not exist
	}
	f, err := os.Open(path + ".lock")
	if err != nil {
		return nil
	}
	defer f.Close()
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_SH|syscall.LOCK_NB); errors.Is(err, syscall.EWOULDBLOCK) {
		return ErrInUse
	}
	return syscall.Flock(int(f.Fd()), syscall.LOCK_UN)
}
