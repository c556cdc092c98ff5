// Package autonomy counts what sessions of agents use, under the clamps session_steps,
// session_tool_calls, session_seconds, session_spend, session_parallel and session_agents. A step is a call;
// tool calls are those that begin in answers; seconds run from the session's first call; spend
// is tokens at the configured prices.
//
// A session is identified by the ids that the provider has given out: of a response, a
// conversation or a container that the call continues. The ids in an answer belong to the
// session of its call, so a chain of responses is one session. A call without such an id
// continues the conversation of the same caller and model that began with the same first
// message, if it has earlier turns; otherwise it begins a session.
//
// Session ids that the caller sends also connect calls, so that one whose history was
// shortened keeps its counts. They never reset a count: a call counts in every session that
// one of its ids leads to, and an id without a session is added to one of these.
//
// A subagent also counts in its family: see [Table.JoinFamilies]. The clamp on parallel calls ignores families.
//
// A [Table] has the exact counts of the sessions under a clamp, and is stored on disk. It takes
// what a session used before the clamp from [Recent], which is only in memory.
// Counts end when the session was idle for 24 hours. The clamp on
// parallel calls is meant for many agents at once, and callers must not evade it by hiding
// that agents belong together: so calls without an id from the provider count together for
// their caller (org, key and user).
//
// Gateways send each other every change of a session under a clamp (see [Table.ApplyUpdate]), so
// only calls that begin before an update arrives can exceed it. Parallel calls are counted here for one
// gateway, and for all of them under the session's [Session.Origin], like a limit on concurrent calls.
//
// What this does not detect: a caller that changes its first message and its ids with every
// call begins a session each time. Rate corrections by key or user still apply.
//
// At most 2^18 ids are stored. If there are more, ids of sessions that have reached no limit
// and have no running call are deleted: those with the fewest steps first, so that many new
// ids do not displace long-running sessions. If none can be deleted, no further session
// begins.
package autonomy

import (
	"sync"
	"sync/atomic"
	"time"
)

const (
	shardCount = 64
	mostNames  = 1 << 18 / shardCount // in each shard
	idleFor    = int64(24 * time.Hour)
)

// Table finds sessions by the hashes of their ids. Times are nanoseconds of a monotonic clock. The
// zero value is ready, and safe for concurrent use.
type Table struct {
	shards  [shardCount]shard
	changed atomic.Bool // since it was last stored
	unsaved atomic.Bool // since the last call of TakeUnsaved
}

type shard struct {
	mu    sync.Mutex
	names map[uint64]*Session
	_     [48]byte
}

// Len returns how many ids are stored.
func (t *Table) Len() (n int) {
	for i := range t.shards {
		s := &t.shards[i]
		s.mu.Lock()
		n += len(s.names)
		s.mu.Unlock()
	}
	return n
}

// Get returns the session of a hashed id; nil if there is none.
func (t *Table) Get(name uint64) *Session {
	s := &t.shards[name%shardCount]
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.names[name]
}

// Find returns the session of a hashed id, and begins one if there is none; nil if there is no
// memory for it.
func (t *Table) Find(name uint64, mono int64) *Session {
	if a := t.Get(name); a != nil {
		return a
	}
	return t.Tie(name, Begin(mono), mono)
}

// Put assigns a hashed id to a session, even if it belongs to another one. It returns nil if
// there is no memory for it.
func (t *Table) Put(name uint64, a *Session, mono int64) *Session {
	s := &t.shards[name%shardCount]
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.putLocked(name, a, mono)
}

// Tie assigns a hashed id to a session, unless it belongs to one already. It returns the
// session that the id belongs to then; nil if there is no memory for it.
func (t *Table) Tie(name uint64, a *Session, mono int64) *Session {
	s := &t.shards[name%shardCount]
	s.mu.Lock()
	defer s.mu.Unlock()
	if of := s.names[name]; of != nil {
		return of
	}
	return s.putLocked(name, a, mono)
}

func (s *shard) putLocked(name uint64, a *Session, mono int64) *Session {
	if s.names == nil {
		s.names = map[uint64]*Session{}
	}
	if s.names[name] == nil && len(s.names) >= mostNames && !s.evictLocked(mono) {
		return nil
	}
	s.names[name] = a
	return a
}

// evictLocked deletes one session that has no running call, and has reached no limit or was idle
// for a day: the one with the fewest steps, and among equals the one that was idle longest. It
// looks at 64 sessions, and at more only if it cannot delete any of them. It reports whether it
// deleted one.
func (s *shard) evictLocked(mono int64) bool {
	var least uint64
	var steps, since int64
	seen, found := 0, false
	for name, a := range s.names {
		a.mu.Lock()
		spare := a.parallel == 0 && (!a.full || mono-a.last > idleFor)
		n, last := a.steps, a.last
		a.mu.Unlock()
		if spare && (!found || n < steps || n == steps && last < since) {
			least, steps, since, found = name, n, last, true
		}
		if seen++; seen >= 64 && found {
			break
		}
	}
	if found {
		delete(s.names, least)
	}
	return found
}

// Sweep deletes sessions that were idle for a day.
func (t *Table) Sweep(mono int64) {
	for i := range t.shards {
		s := &t.shards[i]
		s.mu.Lock()
		for name, a := range s.names {
			a.mu.Lock()
			idle := a.parallel == 0 && mono-a.last > idleFor
			a.mu.Unlock()
			if idle {
				delete(s.names, name)
				t.MarkChanged()
			}
		}
		s.mu.Unlock()
	}
}
