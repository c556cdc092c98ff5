package signallog

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"sort"
	"time"

	"andon/internal/lib/timex"
)

// part is a file as it was at one moment.
type part struct {
	path string
	size int64
	last uint64
}

// parts returns the files that can have records for a filter, oldest first.
func (s *Store) parts(f *Filter) (out []part) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, g := range s.segments {
		if g.Last > 0 && f.spans(g.first, g.Last, g.From, g.To) && g.has(f) {
			out = append(out, part{g.name() + logSuffix, g.Size, g.Last})
		}
	}
	return out
}

// Replay calls take for the records that a filter selects, oldest first, until it returns an error
// or ctx ends. It reads those that are stored when it is called, and holds one file in memory.
func (s *Store) Replay(ctx context.Context, f Filter, take func(*Record) error) error {
	read := f.reader()
	for _, p := range s.parts(&f) {
		data, err := s.readFile(p.path, p.size)
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		for line := range bytes.Lines(data) {
			if r, ok := read(line); ok {
				if err := take(&r); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// List returns up to limit records that a filter selects, newest first. If ctx ends, it returns what
// it has found, with the error.
func (s *Store) List(ctx context.Context, f Filter, limit int) ([]Record, error) {
	found, rest, err := s.Search(ctx, f, limit)
	if err == nil && rest > 0 && len(found) < limit {
		err = ctx.Err()
	}
	return found, err
}

// Search is List, but the end of ctx is no error. If it has not read all files, rest is the
// Filter.Before with which to go on. It reads at least one file, and limit must be positive.
func (s *Store) Search(ctx context.Context, f Filter, limit int) (found []Record, rest uint64, err error) {
	read, parts := f.reader(), s.parts(&f)
	for i, p := range slices.Backward(parts) {
		if i < len(parts)-1 && ctx.Err() != nil {
			return found, p.last + 1, nil
		}
		data, err := s.readFile(p.path, p.size)
		if err != nil {
			return found, 0, err
		}
		for len(data) > 0 {
			start := bytes.LastIndexByte(data[:len(data)-1], '\n') + 1
			if r, ok := read(data[start:]); ok {
				if found = append(found, r); len(found) >= limit {
					return found, r.N, nil
				}
			}
			data = data[:start]
		}
	}
	return found, 0, nil
}

// Get returns the record with this id; nil if the log does not have it, or no longer.
func (s *Store) Get(id string) (*Record, error) {
	n, ok := ParseID(id)
	if !ok || n > s.Last() {
		return nil, nil
	}
	found, err := s.List(context.Background(), Filter{After: n - 1, Before: n + 1}, 1)
	if len(found) == 0 {
		return nil, err
	}
	return &found[0], nil
}

// Last returns the number of the newest record; 0 if there never was one.
func (s *Store) Last() uint64 {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.last
}

// First returns the lowest number that the log can still have.
func (s *Store) First() uint64 {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if len(s.segments) == 0 {
		return s.last + 1
	}
	return s.segments[0].first
}

// Since returns the time from which the log has all that was received: when its oldest file was
// begun, or when the store was opened if it has none.
func (s *Store) Since() time.Time {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if len(s.segments) == 0 {
		return s.opened.UTC()
	}
	since := time.UnixMilli(s.segments[0].begun).UTC()
	if s.segments[0].first == 1 { // nothing was deleted
		since = earlier(since, s.opened.UTC())
	}
	return earlier(s.segments[0].From, since)
}

// Gaps returns the gaps that overlap a span of time, oldest first.
func (s *Store) Gaps(from, to time.Time) (out []Gap) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	evicted := -1 // The oldest totals are evicted first, so one gap describes them all.
	for _, g := range s.segments {
		for _, gap := range g.Gaps {
			switch {
			case gap.To.Before(from) || gap.From.After(to):
			case gap.Cause != GapEvicted:
				out = append(out, gap)
			case evicted >= 0:
				out[evicted].To = timex.Later(out[evicted].To, gap.To)
			default:
				evicted = len(out)
				out = append(out, gap)
			}
		}
	}
	slices.SortStableFunc(out, func(a, b Gap) int { return a.From.Compare(b.From) })
	return out
}

// Tallies returns what came from each source after a time, ordered by type and source. It counts whole
// files, so up to an hour before that time is included.
func (s *Store) Tallies(since time.Time) []Tally {
	var sum summary
	s.mu.RLock()
	for _, g := range s.segments {
		for _, t := range g.Sources {
			if t.LastAt.After(since) {
				sum.tally(t.Type, t.Source).Add(t)
			}
		}
	}
	s.mu.RUnlock()
	return sum.sorted()
}

// Follower reads the log in the order of arrival: first what is stored, then what comes. It
// misses no record that the log keeps and gets none twice. It is for one goroutine.
type Follower struct {
	s      *Store
	filter Filter // After is the last number that was read
	rest   []byte // of the file that is being read
	upTo   uint64 // the last number in that file
	err    error  // of finding the first record
}

// followed is how many records Next reads from a file at a time.
const followed = 4096

// Follow returns a follower of the records that were received after a time, or are yet to come.
func (s *Store) Follow(since time.Time) *Follower {
	f := &Follower{s: s, filter: Filter{After: s.Last()}}
	found := errors.New("found")
	err := s.Replay(context.Background(), Filter{Since: since}, func(r *Record) error {
		f.filter.After = min(f.filter.After, r.N-1)
		return found
	})
	if !errors.Is(err, found) {
		f.err = err
	}
	return f
}

// FollowAfter returns a follower of the records with numbers above n.
func (s *Store) FollowAfter(n uint64) *Follower {
	return &Follower{s: s, filter: Filter{After: min(n, s.Last())}}
}

// Next returns the next records without waiting; none if it has read all. If a file cannot be read,
// it returns the error, and the next call goes on behind that file.
func (f *Follower) Next() (out []Record, err error) {
	if err, f.err = f.err, nil; err != nil {
		return nil, err
	}
	for len(out) == 0 {
		if len(f.rest) == 0 {
			f.filter.After, f.rest = max(f.filter.After, f.upTo), nil
			records, last := f.s.recent(f.filter.After)
			if records != nil {
				f.filter.After = records[len(records)-1].N
				return records, nil
			}
			if last == f.filter.After {
				return nil, nil
			}
			parts := f.s.parts(&f.filter)
			if len(parts) == 0 { // they were deleted
				f.filter.After = last
				continue
			}
			f.upTo = parts[0].last
			if f.rest, err = f.s.readFile(parts[0].path, parts[0].size); err != nil {
				return nil, err
			}
		}
		read := f.filter.reader()
		for len(f.rest) > 0 && len(out) < followed {
			var line []byte
			line, f.rest, _ = bytes.Cut(f.rest, []byte{'\n'})
			if r, ok := read(line); ok {
				out, f.filter.After = append(out, r), r.N
			}
		}
	}
	return out, nil
}

// Ready returns a channel that is closed once Next has something to read. Call it anew for each wait.
func (f *Follower) Ready() <-chan struct{} {
	f.s.mu.RLock()
	defer f.s.mu.RUnlock()
	if f.filter.After >= f.s.last {
		return f.s.changed
	}
	ready := make(chan struct{})
	close(ready)
	return ready
}

// recent returns records from the number after+1 on, if they are in memory, and the newest number.
func (s *Store) recent(after uint64) ([]Record, uint64) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if after >= s.last || len(s.tail) == 0 || after+1 < s.tail[0][0].N {
		return nil, s.last
	}
	records := s.tail[sort.Search(len(s.tail), func(i int) bool { return s.tail[i][0].N > after+1 })-1]
	return slices.Clip(records[after+1-records[0].N:]), s.last
}
