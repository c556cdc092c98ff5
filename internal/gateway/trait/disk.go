package trait

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/go-json-experiment/json"
)

// disk is the state of the store's files. Each file is a sequence of encrypted frames (frame.go).
//
//	terms        one frame: the terms as JSON
//	callers-N    of one shard. A frame has shard.from, then callers; a later one replaces an earlier
//	prompts-N    of one segment, encrypted under the key of its marks. The frames make its data
type disk struct {
	mu         sync.Mutex // held while files are written; taken before all other locks
	seal       sealer
	appended   [shards]int // bytes since the shard's file was written anew
	termsDirty bool
	swept      time.Time
	failed     time.Time // the last write that failed; zero: the last one worked
}

const (
	sweepEvery = time.Hour
	retryAfter = time.Minute
)

func (s *Store) file(name string) string { return filepath.Join(s.cfg.Dir, name) }

func callersFile(shard int) string     { return "callers-" + strconv.Itoa(shard) }
func promptsFile(number uint64) string { return fmt.Sprintf("prompts-%08d", number) }

// load reads the files. What another pseudonym key has written cannot be read, and is replaced.
func (s *Store) load() {
	d := &s.disk
	d.seal = newSealer(s.cfg.Pseudonyms.Key())
	t := terms{Began: s.cfg.Now()}
	if frames, _ := d.seal.read(s.file("terms")); len(frames) != 1 || json.Unmarshal(frames[0], &t) != nil {
		d.termsDirty = true
	}
	s.terms.Store(t.withSecrets(t.Secrets))
	for i := range s.shards {
		frames, whole := d.seal.read(s.file(callersFile(i)))
		if !whole {
			s.cfg.Log.Warn("dropped unreadable data that is used to find related callers", "file", s.file(callersFile(i)))
		}
		s.shards[i].locked(func(h *shard) {
			h.rewrite = !whole
			for _, frame := range frames {
				h.read(frame)
				d.appended[i] += len(frame)
			}
		})
	}
	s.loadPrompts()
	s.recountCampaigns()
}

func (s *Store) loadPrompts() {
	files, _ := os.ReadDir(s.cfg.Dir) // in the order of their numbers; none if the folder is new
	t, l := s.terms.Load(), &s.prompts
	for _, f := range files {
		digits, ok := strings.CutPrefix(f.Name(), "prompts-")
		number, err := strconv.ParseUint(digits, 10, 64)
		if !ok || err != nil {
			continue
		}
		l.next = number + 1
		g := &segment{number: number, full: true}
		for i, secret := range t.Secrets {
			if frames, _ := newSealer(secret).read(s.file(f.Name())); len(frames) > 0 {
				g.key, g.data = t.keys[i].ID(), slices.Concat(frames...)
				break
			}
		}
		for p := range promptsIn(g.data) {
			if g.last = max(g.last, p.at); g.first == 0 {
				g.first = p.at
			}
		}
		if g.written = len(g.data); g.written == 0 || s.cfg.KeepPrompts == 0 {
			l.deleted = append(l.deleted, number)
			continue
		}
		l.segments, l.size = append(l.segments, g), l.size+len(g.data)
	}
	if len(l.segments) > 0 && l.segments[0].number > 0 { // earlier ones were deleted
		l.from = l.segments[0].first
	}
}

// write brings the files up to date.
func (s *Store) write() {
	s.disk.mu.Lock()
	defer s.disk.mu.Unlock()
	s.writeLocked()
}

func (s *Store) writeLocked() {
	d, now := &s.disk, s.cfg.Now()
	if now.Sub(d.swept).Abs() >= sweepEvery {
		d.swept = now
		s.sweep()
	}
	if now.Sub(d.failed).Abs() < retryAfter {
		return
	}
	// The terms come last, since they say which erasures are done.
	err := errors.Join(s.writeCallers(), s.writePrompts())
	if err == nil && d.termsDirty {
		data, _ := json.Marshal(s.terms.Load()) // cannot fail: plain data
		if err = d.seal.replace(s.file("terms"), data); err == nil {
			d.termsDirty = false
		}
	}
	if err != nil && d.failed.IsZero() {
		s.cfg.Log.Error("cannot store the data that is used to find related callers, so a restart would lose the latest changes", "error", err)
	}
	if d.failed = (time.Time{}); err != nil {
		d.failed = now
	}
}

func (s *Store) writeCallers() (failed error) {
	d := &s.disk
	for i := range s.shards {
		var frame []byte
		var anew bool
		s.shards[i].locked(func(h *shard) {
			anew = h.rewrite || d.appended[i] > h.room
			frame = h.changes(anew)
		})
		if frame == nil {
			continue
		}
		var err error
		if anew {
			err, d.appended[i] = d.seal.replaceOrRemove(s.file(callersFile(i)), frame), 0
		} else {
			err, d.appended[i] = d.seal.append(s.file(callersFile(i)), frame), d.appended[i]+len(frame)
		}
		if err != nil {
			s.shards[i].locked(func(h *shard) { h.rewrite = true })
			failed = err
		}
	}
	return failed
}

func (s *Store) writePrompts() (failed error) {
	l := &s.prompts
	l.mu.Lock()
	deleted, all := l.deleted, slices.Clone(l.segments)
	l.deleted = nil
	l.mu.Unlock()
	for _, number := range deleted {
		if err := os.Remove(s.file(promptsFile(number))); err != nil && !errors.Is(err, fs.ErrNotExist) {
			failed = err
		}
	}
	for _, g := range all {
		l.mu.Lock()
		data := g.data
		l.mu.Unlock()
		if g.written == len(data) { // only holders of s.disk.mu change it
			continue
		}
		seal, name := newSealer(s.terms.Load().secret(g.key)), s.file(promptsFile(g.number))
		var err error
		if g.written < 0 {
			err = seal.replaceOrRemove(name, data)
		} else {
			err = seal.append(name, data[g.written:])
		}
		l.mu.Lock()
		if g.written = len(data); err != nil {
			g.written, failed = -1, err
		}
		l.mu.Unlock()
	}
	return failed
}
