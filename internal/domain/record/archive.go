package record

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	"andon/internal/lib/durable"
	"andon/internal/lib/slicesx"
	"andon/internal/wire"
	"andon/order"
)

// archived is the file of a segment that has left memory. Its name says which time it covers, so
// that a restart reads none of these files.
type archived struct {
	number      uint64
	first, last int64 // when its calls ended, Unix ns
	rows        int
	size        int64
}

const archiveName = "%016d_%d_%d_%d.old"

func (r *Recorder) pathOf(a archived) string {
	return filepath.Join(r.cfg.Dir, fmt.Sprintf(archiveName, a.number, a.first, a.last, a.rows))
}

// findArchive lists the archived files. entries is sorted by name.
func (r *Recorder) findArchive(entries []os.DirEntry) {
	for _, e := range entries {
		var a archived
		fmt.Sscanf(e.Name(), archiveName, &a.number, &a.first, &a.last, &a.rows)
		if info, err := e.Info(); err == nil && e.Name() == filepath.Base(r.pathOf(a)) {
			a.size = info.Size()
			r.archive, r.numbered = append(r.archive, a), a.number
		}
	}
}

// archiveLocked moves the file of a segment into the archive. An export notices if that fails,
// because a number or some rows are then missing.
func (r *Recorder) archiveLocked(s *segment) {
	if r.files == nil {
		return
	}
	if s.written < len(s.rows) {
		r.flushLocked()
	}
	if r.files.of == s {
		r.files.close()
	}
	name := r.files.name(s.file)
	a := archived{number: s.file, rows: len(s.rows)}
	a.first, a.last = s.findPeriod()
	if info, err := os.Stat(name); err != nil || os.Rename(name, r.pathOf(a)) != nil {
		r.removeFile(name)
	} else {
		a.size = info.Size()
		r.archive = append(r.archive, a)
	}
}

// findPeriod returns when the segment's earliest and latest calls ended, in Unix ns.
func (s *segment) findPeriod() (first, last int64) {
	first = math.MaxInt64
	for i := range s.rows {
		first = min(first, s.rows[i].end())
		last = max(last, s.rows[i].end())
	}
	return first, last
}

// pruneArchiveLocked deletes the files that are too old or do not fit.
func (r *Recorder) pruneArchiveLocked(oldest int64) {
	var size int64
	for _, a := range r.archive {
		size += a.size
	}
	isGone := func(a archived) bool {
		first := time.Unix(0, a.first)
		last := time.Unix(0, a.last)
		needsRoom := size > r.cfg.Disk
		if !needsRoom && (a.last >= oldest || r.cfg.Holds.Keeps(first, last)) {
			return false
		}
		if needsRoom {
			r.cfg.Holds.NoteEvicted(first, last)
		}
		r.removeFile(r.pathOf(a))
		size -= a.size
		return true
	}
	if len(r.archive) > 0 && (size > r.cfg.Disk || r.archive[0].last < oldest) {
		r.archive = slicesx.Filter(r.archive, func(a archived) bool { return !isGone(a) }) // Readers share the old list.
	}
}

func (r *Recorder) removeFile(name string) {
	if err := os.Remove(name); err != nil && !errors.Is(err, os.ErrNotExist) {
		r.cfg.Log.Warn("cannot delete an old request history file", "error", err)
	}
}

// readArchived returns as much of an archived segment as can be read. It needs no lock.
func (r *Recorder) readArchived(a archived) (s *segment, whole bool) {
	data, err := readSegmentFile(r.pathOf(a))
	if err != nil {
		return &segment{file: a.number}, false
	}
	return r.decodeArchived(a, data)
}

// decodeArchived is readArchived for a file whose bytes have been read.
func (r *Recorder) decodeArchived(a archived, data []byte) (s *segment, whole bool) {
	s = &segment{file: a.number, rows: make([]row, 0, min(max(a.rows, 0), len(data)/oldBytes))}
	err := (&Recorder{names: r.names, table: newTable()}).decodeSegment(r.pathOf(a), data, s)
	return s, err == nil && len(s.rows) == a.rows
}

// Erase removes everything that leads to these users from their calls, in memory and on disk:
// pseudonyms, and the IDs of traces, responses and sessions. The calls still count.
func (r *Recorder) Erase(users order.ErasedUsers) {
	if r == nil {
		return
	}
	r.mu.Lock()
	r.drainLocked()
	r.flushLocked()
	r.users = recentUsers{}
	for _, s := range r.segments {
		if s.erase(users) && r.files != nil {
			if r.files.of == s {
				r.files.close() // The next flush writes the whole segment again.
			}
			r.rewriteFile(r.files.name(s.file), s)
		}
	}
	archive := r.archive
	r.mu.Unlock()
	for _, a := range archive {
		if s, whole := r.readArchived(a); s.erase(users) || !whole { // A damaged part may hold them too.
			r.mu.Lock()
			if slices.Contains(r.archive, a) {
				r.rewriteFile(r.pathOf(a), s)
				r.erasures++
			}
			r.mu.Unlock()
		}
	}
}

// erase reports whether the segment had calls of these users. It changes a copy, because views share the rows.
func (s *segment) erase(users order.ErasedUsers) bool {
	theirs := func(x row) bool {
		org := s.profiles[x.profile].req.Org
		return slices.ContainsFunc(x.users[:], func(u uint64) bool { return u != 0 && users.Has(org, u) })
	}
	if !slices.ContainsFunc(s.rows, theirs) {
		return false
	}
	old := *s
	s.rows, s.ids = make([]row, 0, cap(old.rows)), nil
	for _, x := range old.rows {
		id := old.providerID(&x)
		activity := old.activity(&x)
		billing := old.billing(&x)
		if theirs(x) {
			responseID, _ := wire.SplitResponseID(id)
			id = id[len(responseID):]
			x.prompt = 0 // A personal prompt would link the calls.
			activity = appendActivity(nil, "", old.readTools(&x), old.readResponseFlags(&x))
			x.users = [4]uint64{}
			x.names = 0
			x.ip = [16]byte{}
			x.trace = [16]byte{}
			x.flags &= FlagsKeptByErasure
		}
		s.setTexts(&x, id, activity, billing)
		s.rows = append(s.rows, x)
	}
	return true
}

// rewriteFile replaces the file of a segment, or else deletes it.
func (r *Recorder) rewriteFile(name string, s *segment) {
	data := append([]byte(head(r.names.ID(), s.boot)), s.encodeFrame(nil, s.profiles, s.rows)...)
	if err := durable.WriteFile(name, data, 0o600); err != nil {
		r.cfg.Log.Warn("cannot erase a user from a request history file, so the whole file is deleted", "error", err)
		r.removeFile(name)
	}
}
