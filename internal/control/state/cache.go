package state

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"sync"
	"sync/atomic"

	"andon/internal/domain/controlconfig"
	"andon/internal/lib/paged"
	"andon/internal/lib/paged/rowfile"
	"andon/ledger"
)

// CacheOptions says where and how a State is saved.
type CacheOptions struct {
	Path     string           // of a local file that no other State uses
	Logger   *slog.Logger     // default: no log
	Interval uint64           // entries between two saves, and so about the most that a start replays, but see keysPerInterval; default: 1,000
	Memory   int              // bytes of recently read history that stay in memory; default: controlconfig.DefaultCacheMemory
	HasRoom  func() bool      // reports whether the file may grow without taking space that the ledger needs; default: always
	OnRead   func(key string) // is called for each row of history that is read after Open; for tests
}

// cache saves a State to a file, and reads its history from there.
//
// The State in use is never encoded, because commands would have to wait for that. The cache loads a second
// State from the file, folds the new entries into it, and saves that one. Both have folded the same entries,
// so the State in use can then forget what was written.
type cache struct {
	paged.Unsaved
	CacheOptions
	pager  *paged.Pager  // of the State in use
	folded atomic.Uint64 // its size
	log    atomic.Pointer[ledger.Log]

	intervals int // since a save was last due; only folds use it

	lifetime context.Context
	end      context.CancelFunc
	due      chan struct{}
	saver    sync.WaitGroup

	mu    sync.Mutex                   // held while the file is written or replaced
	file  atomic.Pointer[rowfile.File] // nil before the first save
	saved uint64                       // the size of the state in the file
}

// Open returns the state of a whole ledger, and replays only the entries that its cache file lacks. A file that
// is damaged, or belongs to another build or ledger, is rebuilt. From then on the State saves itself in the
// background, and keeps history in the file instead of memory. Fold only entries that are in the ledger, and
// close the State before the ledger.
func Open(ctx context.Context, log ledger.Log, options CacheOptions) (*State, error) {
	c := &cache{CacheOptions: options, due: make(chan struct{}, 1)}
	c.Logger, c.Interval = cmp.Or(c.Logger, slog.New(slog.DiscardHandler)), cmp.Or(c.Interval, 1000)
	c.log.Store(&log)
	file, err := rowfile.Open(c.Path)
	r := c.newReplay(c.Path)
	if r.file = file; err == nil {
		if err = r.load(ctx); err == nil {
			err = r.start(ctx, log.Size())
		}
	}
	if err != nil && ctx.Err() == nil {
		r.close()
		if !errors.Is(err, fs.ErrNotExist) {
			c.Logger.Info("rebuilding the state cache from the audit log", "file", c.Path, "reason", err, "entries", log.Size())
			_ = rowfile.Remove(c.Path) // the next save tries again, and reports a failure
		}
		r = c.newReplay(c.Path)
		err = r.start(ctx, log.Size())
	}
	if err != nil {
		r.close()
		return nil, err
	}
	s := r.state
	if s.KeyIndex == nil {
		s.KeyIndex = newKeyIndex(s.KeyList)
	}
	s.cache, s.pager.Read, s.pager.RecentBytes = c, c.readRow, cmp.Or(c.Memory, controlconfig.DefaultCacheMemory)
	c.pager, c.saved = s.pager, r.saved
	c.file.Store(r.file)
	c.folded.Store(s.Size)
	c.lifetime, c.end = context.WithCancel(context.WithoutCancel(ctx))
	c.saver.Go(c.keepSaved)
	return s, nil
}

// CatchUp folds the entries of a ledger that the state does not have yet. The cache reads from this log from now on.
func (s *State) CatchUp(ctx context.Context, log ledger.Log) error {
	if s.cache != nil {
		s.cache.log.Store(&log)
	}
	return s.foldUntil(ctx, log, log.Size())
}

func (s *State) foldUntil(ctx context.Context, log ledger.Log, size uint64) error {
	return s.foldEach(ctx, log, size, func(ledger.Entry) error { return nil })
}

// foldEach folds up to a size, and calls afterFold after each entry.
func (s *State) foldEach(ctx context.Context, log ledger.Log, size uint64, afterFold func(ledger.Entry) error) error {
	err := readAhead(ctx, log, s.Size, size, func(e decodedEntry) error {
		if _, err := s.foldDecoded(e); err != nil {
			return fmt.Errorf("cannot read audit log entry %d (%s): %w", e.Seq, e.Type, err)
		}
		return afterFold(e.Entry)
	})
	if err == nil && s.Size < size {
		return fmt.Errorf("the audit log has %d entries, but %d were expected", s.Size, size)
	}
	return err
}

// Save brings the cache file of an opened State up to date without waiting for the interval. It needs no lock.
func (s *State) Save() error { return s.cache.save() }

// Close releases the cache file, if there is one. The State must not be used afterwards.
func (s *State) Close() error {
	c := s.cache
	if c == nil {
		return nil
	}
	c.end()
	c.saver.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	if file := c.file.Load(); file != nil {
		return file.Close()
	}
	return nil
}

// keysPerInterval is how many API keys add one interval between two saves. A save reads and writes every key, so its
// cost for each entry would otherwise grow with their number.
const keysPerInterval = 5000

// noteFolded tells the cache, which may be nil, the new size of the State in use. It never waits.
func (c *cache) noteFolded(size uint64, keys int) {
	if c == nil {
		return
	}
	c.folded.Store(size)
	if size%c.Interval != 0 {
		return
	}
	c.intervals++
	if c.intervals > keys/keysPerInterval {
		c.intervals = 0
		select {
		case c.due <- struct{}{}:
		default:
		}
	}
}

func (c *cache) keepSaved() {
	for {
		select {
		case <-c.lifetime.Done():
			return
		case <-c.due:
			if err := c.save(); err != nil && c.lifetime.Err() == nil {
				c.warnUnsaved(err)
			}
		}
	}
}

func (c *cache) warnUnsaved(err error) {
	c.Logger.Warn("cannot save the state cache, so memory use and the time to start will grow; commands are not affected", "file", c.Path, "error", err)
}

func (c *cache) save() error {
	stored, err := c.advanceFile()
	if file := c.file.Load(); err != nil && file != nil && file.Damaged() {
		if err = c.rebuild(file, err); err == nil {
			stored, err = c.advanceFile()
		}
	}
	if stored != nil {
		c.pager.Evict(stored) // without mu, because a reader may hold a Map's lock while it waits for mu
	}
	return err
}

// advanceFile adds the entries that the State in use has folded to the file. It returns the last image that it
// has stored, even on error.
func (c *cache) advanceFile() (*paged.Image, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	r := c.newReplay(c.Path)
	if r.file = c.file.Load(); c.saved > 0 {
		if err := r.load(c.lifetime); err != nil {
			return nil, err
		}
	}
	err := r.advance(c.lifetime, c.folded.Load())
	c.file.Store(r.file)
	c.saved = r.saved
	return r.stored, err
}

// readRow reads for the State in use. If the file is damaged, it waits for a new one.
func (c *cache) readRow(key string) ([]byte, error) {
	if c.OnRead != nil {
		c.OnRead(key)
	}
	file := c.file.Load()
	data, err := file.Read(key)
	if err == nil {
		return data, nil
	}
	if err := c.rebuild(file, err); err != nil {
		return nil, fmt.Errorf("cannot read the state cache %s or rebuild it from the audit log: %w", c.Path, err)
	}
	return c.file.Load().Read(key)
}

// rebuild replaces a damaged file by one with the same state, in memory if the disk fails.
func (c *cache) rebuild(damaged *rowfile.File, cause error) (err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.file.Load() != damaged || c.lifetime.Err() != nil {
		return c.lifetime.Err()
	}
	c.Logger.Warn("rebuilding the state cache from the audit log; commands may wait until that is done", "file", c.Path, "reason", cause, "entries", c.saved)
	_ = damaged.Close() // its contents no longer matter
	for _, path := range []string{c.Path, ""} {
		r := c.newReplay(path)
		if err = r.advance(c.lifetime, c.saved); err == nil {
			c.file.Store(r.file)
			return nil
		}
		if r.close(); !errors.Is(err, errUnsaved) {
			break
		}
		c.warnUnsaved(err)
	}
	return err
}
