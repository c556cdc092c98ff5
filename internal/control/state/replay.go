package state

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"strings"
	"sync"

	"andon/internal/lib/paged"
	"andon/internal/lib/paged/rowfile"
	"andon/ledger"
)

// replay folds a ledger into a cache file, with a State of its own.
type replay struct {
	cache  *cache
	log    ledger.Log
	path   string        // "": in memory
	file   *rowfile.File // created by the first save
	state  *State
	saved  uint64       // the size of the state in the file
	stored *paged.Image // of the last save
	write  *write       // nil unless a save is running
}

// write is the part of a save that runs on another core, while the next entries are folded.
type write struct {
	image *paged.Image
	size  uint64 // of the state in the image
	done  chan error
}

// A long replay bounds its memory by saving as soon as the entries since its last save reach one of these limits.
const (
	intervalsPerBatch = 5
	bytesPerBatch     = 4 << 20 // of their bodies
)

var errUnsaved = errors.New("the file cannot be written")

func (c *cache) newReplay(path string) *replay {
	r := &replay{cache: c, log: *c.log.Load(), path: path, state: New()}
	r.state.pager = paged.Attach(r.state)
	r.state.pager.Read = func(key string) ([]byte, error) { return r.file.Read(key) }
	return r
}

func (r *replay) close() {
	if r.file != nil {
		_ = r.file.Close() // every write was committed or has failed
	}
}

// makeLabel returns what ties a snapshot to this build and to the first entries of this ledger.
func (r *replay) makeLabel(ctx context.Context, size uint64) (string, error) {
	if size > r.log.Size() {
		return "", errors.New("the file is ahead of the audit log")
	}
	root, err := r.log.Root(ctx, size)
	return identifyBuild() + root.String(), err
}

// load continues from the state in the file.
func (r *replay) load(ctx context.Context) error {
	label, snapshot, err := r.file.ReadSnapshot()
	if err != nil {
		return err
	}
	if !strings.HasPrefix(label, identifyBuild()) {
		return errors.New("another build of Andon wrote the file")
	}
	s := &State{}
	if s.pager, err = paged.Restore(s, snapshot); err != nil {
		return err
	}
	want, err := r.makeLabel(ctx, s.Size)
	if err != nil {
		return err
	}
	if label != want {
		return errors.New("the file belongs to another audit log")
	}
	s.pager.Read = r.file.Read
	r.state, r.saved = s, s.Size
	return nil
}

// start folds up to a size. It saves only if that is due, and continues in memory if it cannot.
func (r *replay) start(ctx context.Context, size uint64) error {
	if size-r.saved >= r.cache.Interval {
		err := r.advance(ctx, size)
		if !errors.Is(err, errUnsaved) {
			return err
		}
		r.cache.warnUnsaved(err)
	}
	return r.state.foldUntil(ctx, r.log, size)
}

// advance folds and saves up to a size. No write is running when it returns.
func (r *replay) advance(ctx context.Context, size uint64) error {
	if r.saved >= size {
		return nil
	}
	if err := r.checkRoom(); err != nil {
		return err
	}
	var batchEntries uint64
	var batchBytes int
	err := r.state.foldEach(ctx, r.log, size, func(e ledger.Entry) error {
		batchEntries++
		batchBytes += len(e.Body)
		isFull := batchEntries >= intervalsPerBatch*r.cache.Interval || batchBytes >= bytesPerBatch
		if !isFull && r.state.Size < size {
			return nil
		}
		batchEntries = 0
		batchBytes = 0
		return r.beginSave(ctx)
	})
	writeErr := r.finishSave()
	return cmp.Or(err, writeErr)
}

func (r *replay) checkRoom() error {
	if hasRoom := r.cache.HasRoom; r.path != "" && hasRoom != nil && !hasRoom() {
		return fmt.Errorf("%w: the disk is almost full", errUnsaved)
	}
	return nil
}

// beginSave encodes the state, and starts to write it. It first waits for the previous save, because an image has
// only the rows that the file lacks.
func (r *replay) beginSave(ctx context.Context) error {
	if err := r.finishSave(); err != nil {
		return err
	}
	if err := r.checkRoom(); err != nil {
		return err
	}
	label, err := r.makeLabel(ctx, r.state.Size)
	if err != nil {
		return err
	}
	image, err := r.state.pager.Save(r.state.Size)
	if err == nil && r.file == nil {
		r.file, err = rowfile.Create(r.path)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errUnsaved, err)
	}
	w := &write{image: image, size: r.state.Size, done: make(chan error, 1)}
	r.write = w
	go func() { w.done <- r.file.Write(label, image.Snapshot, image.Rows) }()
	return nil
}

// finishSave waits for the running save, if there is one. The saved values stay in memory until then, so a failed
// write loses nothing.
func (r *replay) finishSave() error {
	w := r.write
	if w == nil {
		return nil
	}
	r.write = nil
	if err := <-w.done; err != nil {
		return fmt.Errorf("%w: %w", errUnsaved, err)
	}
	r.state.pager.Discard(w.image)
	r.saved = w.size
	r.stored = w.image
	return nil
}

// identifyBuild tells this program from all others, even those with the same version number, because any
// change can alter a type or a fold. Hashing all of the program would slow the start, so it hashes the size,
// the time, the build settings, and the beginning, which has Go's build ID.
var identifyBuild = sync.OnceValue(func() string {
	program, err := os.Open("/proc/self/exe") // the running file, even if an upgrade has replaced it
	if err != nil {
		path, _ := os.Executable() // Open fails if there is none
		if program, err = os.Open(path); err != nil {
			return rand.Text() // no other process will use the cache
		}
	}
	defer program.Close()
	h := sha256.New()
	info, statErr := program.Stat()
	if _, err := io.CopyN(h, program, 64<<10); err != nil || statErr != nil {
		return rand.Text()
	}
	settings, _ := debug.ReadBuildInfo()
	fmt.Fprintln(h, info.Size(), info.ModTime().Unix(), settings)
	return fmt.Sprintf("%x", h.Sum(nil))
})
