package transcript

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/internal/lib/timex"
)

// Session describes what a gateway has stored about one session or subagent.
type Session struct {
	Org, ID     string
	Key         string
	User        string // a pseudonym without its "~"
	First, Last time.Time
}

type sessionName struct{ org, id string }

func (h *header) name() sessionName { return sessionName{h.Org, h.Session} }

// segment is one file. Its changing fields are written with both Store.work and Store.mu held.
type segment struct {
	header
	number     uint64
	fault      error // why its header cannot be read; nil if it can
	hasOwner   bool  // its Org, Session and Users are known despite the fault
	size       int64
	last       time.Time     // of its last write
	written    time.Duration // the uptime then; 0 for a segment of an earlier process
	requestIDs counterRange
}

// countBytes returns the disk space of a segment, which takes whole blocks.
func (g *segment) countBytes() int64 {
	const block = 4096
	return (g.size + block - 1) / block * block
}

// counterRange covers the counters with which the IDs of a segment's requests end. The zero value is empty.
type counterRange struct{ low, high uint64 }

var allCounters = counterRange{1, math.MaxUint64}

// parseCounter returns the counter of a request ID, or 0 if another process has made the ID.
func parseCounter(id, boot string) uint64 {
	digits, ok := strings.CutPrefix(id, boot)
	counter, err := strconv.ParseUint(digits, 36, 64)
	if !ok || err != nil {
		return 0
	}
	return counter
}

func (r *counterRange) add(id, boot string) {
	counter := parseCounter(id, boot)
	r.low = min(cmp.Or(r.low, counter), counter)
	r.high = max(r.high, counter)
}

// mayHave reports whether a request can be in the segment.
func (g *segment) mayHave(id string) bool {
	counter := parseCounter(id, g.Boot)
	return counter != 0 && g.requestIDs.low <= counter && counter <= g.requestIDs.high
}

// index lists the segments, so that a search reads only the files that it needs.
type index struct {
	segments []*segment // by number
	sessions map[sessionName][]*segment
	bytes    int64
}

// findPlace returns the position of the first segment with at least this number.
func findPlace(segments []*segment, number uint64) int {
	i, _ := slices.BinarySearchFunc(segments, number, func(g *segment, n uint64) int { return cmp.Compare(g.number, n) })
	return i
}

func (x *index) add(g *segment) {
	x.segments = slices.Insert(x.segments, findPlace(x.segments, g.number), g)
	x.bytes += g.countBytes()
	if g.fault == nil {
		parts := x.sessions[g.name()]
		x.sessions[g.name()] = slices.Insert(parts, findPlace(parts, g.number), g)
	}
}

func (x *index) grow(g *segment, bytes int64) {
	x.bytes -= g.countBytes()
	g.size += bytes
	x.bytes += g.countBytes()
}

func (x *index) remove(gone map[*segment]bool) {
	isGone := func(g *segment) bool { return gone[g] }
	x.segments = slices.DeleteFunc(x.segments, isGone)
	for g := range gone {
		x.bytes -= g.countBytes()
		x.sessions[g.name()] = slices.DeleteFunc(x.sessions[g.name()], isGone)
		if len(x.sessions[g.name()]) == 0 {
			delete(x.sessions, g.name())
		}
	}
}

// describe sums up the segments of a session.
func (x *index) describe(name sessionName) Session {
	session := Session{Org: name.org, ID: name.id}
	for _, g := range x.sessions[name] {
		session.Key = cmp.Or(session.Key, g.Key)
		session.User = cmp.Or(session.User, g.formatUser())
		if began := time.Unix(0, g.Began).UTC(); session.First.IsZero() || began.Before(session.First) {
			session.First = began
		}
		if g.last.After(session.Last) {
			session.Last = g.last.UTC()
		}
	}
	return session
}

func (o *Origin) formatUser() string {
	if len(o.Users) == 0 {
		return ""
	}
	return fmt.Sprintf("%016x", o.Users[0])
}

// load adds the segments of earlier processes to the index, or waits until that is done.
func (s *Store) load() {
	s.loadOnce.Do(func() {
		var loaded []*segment
		for _, folder := range s.folders {
			loaded = append(loaded, s.loadFolder(folder)...)
		}
		slices.SortFunc(loaded, func(a, b *segment) int { return cmp.Compare(a.number, b.number) })
		s.mu.Lock()
		own := s.index.segments
		s.index = index{sessions: map[sessionName][]*segment{}}
		for _, g := range append(loaded, own...) {
			s.index.add(g)
		}
		s.countUndecryptableLocked()
		s.mu.Unlock()
		s.eraseNoted(nil)
		s.isLoaded.Store(true)
		if gaps := s.describeUnreadable(time.Time{}); len(gaps) > 0 && s.cfg.Key != nil {
			s.cfg.Log.Error("cannot read some stored transcripts", "cause", strings.Join(gaps, " "))
		}
	})
}

func (s *Store) loadFolder(folder uint64) (segments []*segment) {
	entries, err := os.ReadDir(s.locateFolder(folder))
	if err != nil {
		s.noteUnlisted(err)
	}
	for _, entry := range entries {
		number, err := strconv.ParseUint(entry.Name(), 10, 64)
		if err == nil && number/filesInFolder == folder {
			segments = append(segments, s.loadSegment(number))
		}
	}
	return segments
}

func (s *Store) loadSegment(number uint64) *segment {
	g := &segment{number: number, fault: errDamaged, last: s.opened, requestIDs: allCounters}
	info, err := os.Stat(s.locateFile(number))
	if err != nil {
		return g
	}
	g.size = info.Size()
	g.last = info.ModTime()
	file, err := os.Open(s.locateFile(number))
	if err != nil {
		return g
	}
	defer file.Close()
	_, h, err := s.readHeader(file, g.size)
	g.fault = err
	if err == nil {
		g.header = *h
	} else {
		g.Origin, g.hasOwner = s.readOwner(io.NewSectionReader(file, 0, g.size))
	}
	return g
}

// undoWrite removes what a failed write has left in a segment's file.
func (s *Store) undoWrite(g *segment, isNew bool, cause error) {
	switch {
	case errors.Is(cause, os.ErrExist): // The file is another segment's.
	case isNew:
		os.Remove(s.locateFile(g.number)) // A file that stays is reported as damaged after a restart.
	default:
		os.Truncate(s.locateFile(g.number), g.size) // Likewise.
	}
}

// Find returns the sessions with an ID, in one organization or, if org is empty, in all. With subagents, it adds the
// sessions that these have started, after their parents.
func (s *Store) Find(org, id string, subagents bool) []Session {
	if s == nil {
		return nil
	}
	s.load()
	s.mu.Lock()
	defer s.mu.Unlock()
	var sessions []Session
	found := map[sessionName]bool{}
	collect := func(matches func(g *segment, id string) bool) {
		for _, g := range s.index.segments {
			isMatch := matches(g, g.Session) || subagents && slices.ContainsFunc(g.Within, func(id string) bool { return matches(g, id) })
			if isMatch && g.fault == nil && !found[g.name()] {
				found[g.name()] = true
				sessions = append(sessions, s.index.describe(g.name()))
			}
		}
	}
	collect(func(g *segment, other string) bool { return other == id && (org == "" || g.Org == org) })
	for before := 0; subagents && len(sessions) > before; {
		before = len(sessions)
		collect(func(g *segment, other string) bool { return found[sessionName{g.Org, other}] })
	}
	return sessions
}

// Scan visits each session that was active at or after a time, the one with the newest segment first, until visit
// returns false. It leaves out sessions that begin meanwhile, and holds one session at a time. The error is that of ctx.
func (s *Store) Scan(ctx context.Context, since time.Time, visit func(Session) bool) error {
	if s == nil {
		return nil
	}
	s.load()
	newest := s.findPrevious(math.MaxUint64, func(*segment) bool { return true })
	if newest == nil {
		return nil
	}
	end := newest.number + 1
	for before := end; ctx.Err() == nil; {
		var session Session
		g := s.findPrevious(before, func(g *segment) bool {
			parts := s.index.sessions[g.name()]
			if parts[findPlace(parts, end)-1] != g { // The last part expires last, so no session is missed.
				return false
			}
			session = s.index.describe(g.name())
			return !session.Last.Before(since)
		})
		if g == nil || !visit(session) {
			return nil
		}
		before = g.number
	}
	return ctx.Err()
}

// findPrevious returns the last readable segment before a number that meets a condition, or nil.
// The condition runs with s.mu held.
func (s *Store) findPrevious(before uint64, condition func(*segment) bool) *segment {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, g := range slices.Backward(s.index.segments[:findPlace(s.index.segments, before)]) {
		if g.fault == nil && condition(g) {
			return g
		}
	}
	return nil
}

// Oldest returns the time from which the store has all sessions, apart from its gaps. It is zero if that is
// unknown, because an earlier release has created the store and nothing was ever stored.
func (s *Store) Oldest() time.Time {
	if s == nil {
		return time.Time{}
	}
	s.load()
	s.mu.Lock()
	defer s.mu.Unlock()
	began := s.identity.Began
	for _, g := range s.index.segments {
		if g.fault == nil {
			began = timex.EarlierNonZero(began, time.Unix(0, g.Began).UTC())
		}
	}
	return timex.Later(began, s.loss.DeletedUntil)
}
