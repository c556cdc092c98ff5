package core

import (
	"context"
	"errors"
	"fmt"

	"andon/internal/control/state"
	"andon/internal/lib/store"
	"andon/ledger"
)

// LowDiskSpace is the free space, in bytes, below which the control plane warns and keeps the rest for commands.
const LowDiskSpace = 256 << 20

// Storage says whether the control plane can record commands. The status, the health check, the metrics
// and the alerts all read it.
type Storage struct {
	Problem   string // why no commands are accepted, or soon will not be; "" if all is well
	Writable  bool   // commands can be recorded
	Free      uint64 // bytes on the ledger's disk
	FreeKnown bool
}

// FreeSpace returns how many bytes are free on the ledger's disk, if that can be determined.
func (c *Core) FreeSpace() (bytes uint64, known bool) {
	if c.Cfg.FreeSpace != nil {
		return c.Cfg.FreeSpace(), true
	}
	return store.FreeSpace(c.Cfg.Store) // A folder is on the ledger's disk. The space of a database is unknown.
}

// NoteUnread takes the error with which a service has opened its files, and reports whether the store could not be
// reached. The control plane then does not start, because it would take those files for missing. A fault of the
// local disk does not count: it lasts, and stops must be possible anyway.
func (c *Core) NoteUnread(err error) bool {
	if _, onDisk := c.Cfg.Store.(store.Dir); !onDisk && store.IsUnavailable(err) {
		c.Unread = err
	}
	return c.Unread != nil
}

// Storage returns the current state of the storage, without writing to it. The caller must not hold mu.
func (c *Core) Storage() Storage {
	const meanwhile = " Gateways keep their last policy, and emergency orders still work."
	broken := Read(c, func(*state.State) error { return c.Broken })
	var s Storage
	switch s.Free, s.FreeKnown = c.FreeSpace(); {
	case broken != nil:
		s.Problem = "The control plane accepts no commands, because it failed to apply an audit log entry. Check its server log for the cause, and restart it." + meanwhile
	case s.FreeKnown && s.Free == 0:
		s.Problem = "The disk of the control plane is full, so it accepts no commands. Free some disk space." + meanwhile
	case c.Unwritten.Load() && c.Cfg.Term > 0:
		s.Problem = "The control plane could not write the last command to PostgreSQL. Check the control plane's server log for the cause." + meanwhile
	case c.Unwritten.Load():
		s.Problem = "The control plane could not write the last command to its disk, so nothing was changed. " +
			"Free some disk space or repair the disk, and then send the command again." + meanwhile
	case s.FreeKnown && s.Free < LowDiskSpace:
		s.Writable = true
		s.Problem = fmt.Sprintf("The disk of the control plane is nearly full (%d MB free). Free some disk space, because no commands are accepted once it is full.", s.Free>>20)
	case c.unreplicated.Load():
		s.Writable, s.Problem = true, unreplicatedProblem
	default:
		s.Writable = true
	}
	return s
}

// isStorageFailure reports whether an append has failed because of the storage, and not because of the command.
func isStorageFailure(ctx context.Context, err error) bool {
	if errors.Is(err, ledger.ErrFull) || errors.Is(err, ledger.ErrUnsure) {
		return true
	}
	return ctx.Err() == nil && !errors.Is(err, ledger.ErrConflict) && !errors.Is(err, ledger.ErrTooLarge) && !errors.Is(err, ledger.ErrInvalid)
}
