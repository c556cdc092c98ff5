package gateway

import (
	"hash/maphash"
	"slices"

	"andon/correction"
)

// sessions returns the sessions in which a call counts, and begins one if there are none. It
// reports false if there is no memory for another session.
func (x sessionStage) sessions(c *call, mono int64) (jobs []work, ok bool) {
	t, e := &x.g.autonomy, &x.env
	add := func(a *sessionUsage, parallel bool) {
		if !slices.ContainsFunc(jobs, func(w work) bool { return w.of == a }) {
			jobs = append(jobs, work{of: a, parallel: parallel})
		}
	}
	var room [2*mostSessions + 1]uint64
	names := room[:0]
	for _, id := range e.Session[:min(len(e.Session), mostSessions)] {
		names = append(names, t.name(c, id))
	}
	for _, id := range x.claims {
		names = append(names, x.claimed(c, c.model.Upstream, id))
	}
	own := len(e.Session) == 0 // the provider knows of no session
	begins := own && !e.Prior
	first := x.session(c) ^ 1 // the table's other ids are hashes as well
	if own && !begins {
		names = append(names, first)
	}
	for _, name := range names {
		if a := t.get(name); a != nil {
			add(a, false)
		}
	}
	if len(jobs) == 0 {
		a := &sessionUsage{began: mono, last: mono}
		if len(names) > 0 {
			if a = t.tie(names[0], a, mono); a == nil {
				return nil, false
			}
		}
		add(a, false)
	}
	session := jobs[0].of
	if begins && t.put(first, session, mono) == nil {
		return nil, false
	}
	for _, name := range names {
		a := t.tie(name, session, mono)
		if a == nil {
			return nil, false
		}
		add(a, false) // another call may have added the id to another session meanwhile
	}
	if own {
		caller := t.find(t.caller(c), mono)
		if caller == nil {
			return nil, false
		}
		add(caller, true)
	}
	return jobs, true
}

// name hashes an id that a provider has given out, together with the provider.
func (t *autonomy) name(c *call, id string) uint64 {
	var h maphash.Hash
	h.SetSeed(t.seed)
	h.WriteString(c.model.Upstream)
	h.WriteByte(0)
	h.WriteString(id)
	return h.Sum64()
}

func (t *autonomy) caller(c *call) uint64 {
	var h maphash.Hash
	h.SetSeed(t.seed)
	h.WriteString("caller")
	writeCaller(&h, c)
	h.WriteByte(0)
	h.WriteString(correction.FoldUser(first(c.req.Users)))
	return h.Sum64()
}

// get returns the session of a hashed id; nil if there is none.
func (t *autonomy) get(name uint64) *sessionUsage {
	s := &t.shards[name%autonomyShards]
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.names[name]
}

// find returns the session of a hashed id, and begins one if there is none; nil if there is no
// memory for it.
func (t *autonomy) find(name uint64, mono int64) *sessionUsage {
	if a := t.get(name); a != nil {
		return a
	}
	return t.tie(name, &sessionUsage{began: mono, last: mono}, mono)
}

// put assigns a hashed id to a session, even if it belongs to another one. It returns nil if
// there is no memory for it.
func (t *autonomy) put(name uint64, a *sessionUsage, mono int64) *sessionUsage {
	s := &t.shards[name%autonomyShards]
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.putLocked(name, a, mono)
}

// tie assigns a hashed id to a session, unless it belongs to one already. It returns the
// session that the id belongs to then; nil if there is no memory for it.
func (t *autonomy) tie(name uint64, a *sessionUsage, mono int64) *sessionUsage {
	s := &t.shards[name%autonomyShards]
	s.mu.Lock()
	defer s.mu.Unlock()
	if of := s.names[name]; of != nil {
		return of
	}
	return s.putLocked(name, a, mono)
}

func (s *autonomyShard) putLocked(name uint64, a *sessionUsage, mono int64) *sessionUsage {
	if s.names == nil {
		s.names = map[uint64]*sessionUsage{}
	}
	if s.names[name] == nil && len(s.names) >= autonomyNames && !s.evictLocked(mono) {
		return nil
	}
	s.names[name] = a
	return a
}
