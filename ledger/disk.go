package ledger

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"
)

// Result codes of SQLite (https://www.sqlite.org/rescode.html). The low byte is the primary
// code, the rest is the extended code.
const (
	codeError    = 1
	codeBusy     = 5
	codeIOErr    = 10
	codeCorrupt  = 11
	codeFull     = 13
	codeNotADB   = 26
	codeFsync    = codeIOErr | 4<<8
	codeDirFsync = codeIOErr | 5<<8
)

// coded is implemented by the driver's errors.
type coded interface{ Code() int }

// describe explains an error of SQLite that occurred while reading.
func describe(err error) error {
	if damaged(err) && !errors.Is(err, errDamaged) {
		return fmt.Errorf("%w: %w", errDamaged, err)
	}
	return err
}

var errDamaged = errors.New("the audit log's database file is damaged (check it with andon ledger verify)")

// describeWrite explains an error of SQLite that occurred while writing.
func describeWrite(err error) error {
	var c coded
	if err == nil || !errors.As(err, &c) || errors.Is(err, ErrUnsure) || errors.Is(err, ErrFull) {
		return err
	}
	switch code := c.Code(); {
	case code == codeFsync || code == codeDirFsync:
		// After a failed fsync the kernel may have dropped the pages, so a retry could succeed
		// without writing them.
		return fmt.Errorf("%w: %w", ErrUnsure, err)
	case code&0xff == codeFull || code&0xff == codeIOErr:
		return fmt.Errorf("%w: %w", ErrFull, err)
	}
	return describe(err)
}

// damaged reports whether err means that pages of the file are damaged.
func damaged(err error) bool {
	var c coded
	if !errors.As(err, &c) {
		return false
	}
	k := c.Code() & 0xff
	return k == codeCorrupt || k == codeNotADB
}

// unreadable reports whether err means that the file is damaged or does not have the tables of
// a ledger.
func unreadable(err error) bool {
	var c coded
	return damaged(err) || errors.As(err, &c) && c.Code()&0xff == codeError
}

func checkpointPath(db string) string { return filepath.Join(filepath.Dir(db), "checkpoint") }

// writeCheckpointFile replaces the checkpoint file. It returns no error, since the entry is
// durable already and neither Open nor Verify needs the file. It does not sync: after a power
// loss the file may be older or empty, which Verify accepts.
func writeCheckpointFile(db string, signed []byte) {
	path := checkpointPath(db)
	tmp := path + ".tmp"
	if os.WriteFile(tmp, signed, 0o644) == nil {
		if os.Rename(tmp, path) == nil {
			return
		}
	}
	_ = os.Remove(tmp)
}

// checkpointWriter writes the checkpoint file in the background, so that no append waits for it. Of
// the checkpoints that come meanwhile, it writes the last one.
type checkpointWriter struct {
	next    atomic.Pointer[[]byte] // nil: none waits
	writing sync.Mutex
	running sync.WaitGroup
}

// checkpointDelay keeps the file's work away from the disk and the processors while a command's order
// spreads, and lets a series of commands share one write.
const checkpointDelay = 20 * time.Millisecond

func (w *checkpointWriter) write(db string, signed []byte) {
	if w.next.Swap(&signed) != nil {
		return // the goroutine of the one that waited takes this one
	}
	w.running.Go(func() {
		time.Sleep(checkpointDelay)
		w.writing.Lock()
		defer w.writing.Unlock()
		writeCheckpointFile(db, *w.next.Swap(nil))
	})
}
