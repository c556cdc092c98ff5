//go:build !(darwin || dragonfly || freebsd || illumos || linux || netbsd || openbsd)

package ledger

import (
	"errors"
	"fmt"
)

// lock refuses: without a lock that ends with its process, two writers could sign different
// histories.
func lock(path string) (func() error, error) {
	return nil, fmt.Errorf("cannot lock the audit log %s, because this system has no advisory file locks: %w", path, errors.ErrUnsupported)
}

// Free returns nil, since no ledger can be opened on this system.
func Free(string) error { return nil }
