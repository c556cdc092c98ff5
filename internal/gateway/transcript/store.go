// Package transcript keeps what callers and models have said on a gateway's disk, and reads it back.
//
// A request only copies its body and its response into a bounded queue. A worker splits the body into messages,
// replaces secrets, and appends the messages that are new to a segment: a compressed and encrypted file with a key
// of its own. A session has one segment, unless it outlives the process, changes its caller or grows very large.
//
// Guarantees:
//   - A request never waits. A record that does not fit into the queue or on the disk is counted, and reported as a gap.
//   - Files and their names reveal sizes and times, but no text, session or user.
//   - Only the process that created a segment appends to it, so a crash can only tear its end.
//   - A crash is reported as a gap of the sessions that were active then, and of searches that include its time.
//   - A dropped record stays a gap after a restart, also if the disk had no room to note it.
//   - Whatever cannot be read is reported as a gap. Gaps are sentences that contain no recorded text.
package transcript

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"andon/internal/domain/legalhold"
	"andon/internal/lib/durable"
	"andon/internal/lib/timex"

	"github.com/prometheus/client_golang/prometheus"
)

// Folder is the name of the store's folder in a gateway's data folder.
const Folder = "transcripts"

const (
	maxQueueBytes   = 128 << 20
	maxQueueRecords = 16384
	batchDelay      = 50 * time.Millisecond // for which records gather, so that they share a write
	tidyInterval    = 5 * time.Second
)

// Config is what Open needs.
type Config struct {
	Dir  string
	Key  []byte        // 32 bytes, with which the keys of segments are wrapped
	Keep time.Duration // how long a segment stays after its last request
	Disk int64         // bytes of all segments
	Boot string        // the prefix of this process's request IDs
	Log  *slog.Logger

	OwnerSecret []byte           // a secret that the gateway always has, from which the key for the owners of files derives
	Holds       *legalhold.Holds // keep segments beyond Keep; optional

	FormerKeys [][]byte // with which older segments may be wrapped
	When       string   // the condition by which the caller selects requests, so that searches can name it

	// These replace the wall clock and the time since Open. They may be nil.
	Now    func() time.Time
	Uptime func() time.Duration
}

// Store is the transcripts of one gateway. It is safe for concurrent use. A nil Store has no sessions.
type Store struct {
	cfg       Config
	keys      *Keys
	ownerKeys *Keys
	opened    time.Time

	identity        identity
	isIdentitySaved atomic.Bool
	undecryptable   atomic.Int64 // segments that no key opens

	queue       chan *queued
	queuedBytes atomic.Int64
	wake        chan struct{}
	dropped     chan drop    // records that did not fit into the queue
	unnamed     atomic.Int64 // those for which dropped had no room either
	dropCounter *prometheus.CounterVec
	isDiskFull  atomic.Bool

	work   sync.Mutex // held while records are written or segments are chosen for deletion; taken before mu
	writer writer

	loadOnce sync.Once
	isLoaded atomic.Bool
	folders  []uint64 // that existed at Open

	saving sync.Mutex // held while the losses are saved; taken before mu

	mu    sync.Mutex
	index index
	loss  losses
}

// Open prepares a store. The segments of earlier processes are read later, so that recording can begin at once.
func Open(cfg Config) (*Store, error) {
	keys, err := NewKeys(cfg.Key, cfg.FormerKeys...)
	if err != nil {
		return nil, fmt.Errorf("cannot use the keys for transcripts: %w", err)
	}
	s, err := newStore(cfg, keys)
	if err != nil {
		return nil, err
	}
	s.readIdentity()
	s.readLosses()
	s.detectCrash()
	s.detectUnsaved()
	s.findFolders()
	return s, nil
}

// maxKeep is the longest time for which a configuration can keep transcripts.
const maxKeep = 8760 * time.Hour

// OpenForDeletion prepares the store of a gateway that no longer records, and so has no key. It can only Erase and
// Expire. Segments stay as long as when they were recorded, or for maxKeep if that time is unknown.
func OpenForDeletion(cfg Config) (*Store, error) {
	var stored identity
	durable.ReadJSON(filepath.Join(cfg.Dir, identityFile), &stored) // Without it, the time is unknown.
	cfg.Keep = cmp.Or(time.Duration(stored.KeepSeconds)*time.Second, maxKeep)
	cfg.Key = nil
	cfg.Disk = math.MaxInt64
	s, err := newStore(cfg, new(Keys))
	if err != nil {
		return nil, err
	}
	s.findFolders()
	return s, nil
}

func newStore(cfg Config, keys *Keys) (*Store, error) {
	ownerKey := sha256.Sum256(append([]byte("andon transcript owners\x00"), cfg.OwnerSecret...))
	ownerKeys, err := NewKeys(ownerKey[:])
	if err != nil {
		return nil, err
	}
	started := time.Now()
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Uptime == nil {
		cfg.Uptime = func() time.Duration { return time.Since(started) }
	}
	return &Store{
		cfg:         cfg,
		keys:        keys,
		ownerKeys:   ownerKeys,
		opened:      cfg.Now().Round(0),
		queue:       make(chan *queued, maxQueueRecords),
		wake:        make(chan struct{}, 1),
		dropped:     make(chan drop, maxDrops),
		dropCounter: newDropCounter(),
		index:       index{sessions: map[sessionName][]*segment{}},
	}, nil
}

// findFolders lists the folders of earlier processes, and prepares a writer that begins a new one.
func (s *Store) findFolders() {
	folders, err := listFolders(s.cfg.Dir)
	if err != nil && !errors.Is(err, os.ErrNotExist) { // The gateway has to enforce its policy anyway.
		s.noteUnlisted(err)
	}
	s.folders = folders
	s.writer = newWriter(s, findFreeNumber(s.cfg.Dir, folders))
}

// Register adds the store's metrics to a registry.
func (s *Store) Register(registry *prometheus.Registry) {
	if s == nil {
		return
	}
	size := prometheus.GaugeOpts{Name: "andon_transcript_bytes", Help: "Disk space that the gateway's transcripts take, in bytes."}
	registry.MustRegister(s.dropCounter, prometheus.NewGaugeFunc(size, func() float64 {
		s.mu.Lock()
		defer s.mu.Unlock()
		return float64(s.index.bytes)
	}))
}

// Write stores queued records until ctx ends, and then those that are left.
func (s *Store) Write(ctx context.Context) {
	s.markRunning()
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-s.wake:
			time.Sleep(batchDelay)
		}
		s.Flush()
	}
	s.Flush()
	if s.saveLosses() {
		os.Remove(s.locateRunningFile()) // If it stays, the next process reports a gap too many.
	}
}

// Tidy deletes old sessions and saves the list of gaps, until ctx ends.
func (s *Store) Tidy(ctx context.Context) {
	ticker := time.NewTicker(tidyInterval)
	defer ticker.Stop()
	for {
		s.load()
		s.deleteOld()
		s.checkFreeSpace()
		s.markAlive()
		s.saveIdentity()
		s.saveLosses()
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

// Expire is Tidy for a store from OpenForDeletion.
func (s *Store) Expire(ctx context.Context) {
	s.load()
	for timex.Sleep(ctx, tidyInterval) == nil {
		s.deleteOld()
	}
}

// Flush stores the records that are queued now. Call it before a read that has to include the latest requests.
func (s *Store) Flush() {
	if s == nil {
		return
	}
	s.writeQueue()
	s.mu.Lock()
	isOver := s.isOverLimit(100)
	s.mu.Unlock()
	if isOver && s.isLoaded.Load() {
		s.deleteOld()
	}
}

func (s *Store) writeQueue() {
	s.work.Lock()
	defer s.work.Unlock()
	defer s.writer.writePending()
	s.collectDrops()
	for range len(s.queue) {
		s.writer.add(<-s.queue)
	}
}
