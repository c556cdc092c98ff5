package gateway

import (
	"hash/maphash"
	"slices"

	"andon/correction"
	"andon/internal/gateway/autonomy"
)

// find returns the sessions in which a call counts, and begins one if there are none. It
// reports false if there is no memory for another session.
func (se *sessionStage) find(c *call, mono int64) (jobs []work, ok bool) {
	t, e := &se.x.g.autonomy, &se.x.env
	add := func(a *autonomy.Session, parallel bool) {
		if !slices.ContainsFunc(jobs, func(w work) bool { return w.of == a }) {
			jobs = append(jobs, work{of: a, parallel: parallel})
		}
	}
	var room [2*mostSessions + 1]uint64
	names := room[:0]
	for _, id := range e.Session[:min(len(e.Session), mostSessions)] {
		names = append(names, se.issuedHash(c, id))
	}
	for _, id := range se.claims {
		names = append(names, se.claimHash(c, c.model.Upstream, id))
	}
	own := len(e.Session) == 0 // the provider knows of no session
	begins := own && !e.Prior
	first := se.conversationHash(c) ^ 1 // the table's other ids are hashes as well
	if own && !begins {
		names = append(names, first)
	}
	for _, name := range names {
		if a := t.Get(name); a != nil {
			add(a, false)
		}
	}
	if len(jobs) == 0 {
		a := autonomy.Begin(mono)
		if len(names) > 0 {
			if a = t.Tie(names[0], a, mono); a == nil {
				return nil, false
			}
		}
		add(a, false)
	}
	session := jobs[0].of
	if begins && t.Put(first, session, mono) == nil {
		return nil, false
	}
	for _, name := range names {
		a := t.Tie(name, session, mono)
		if a == nil {
			return nil, false
		}
		add(a, false) // another call may have added the id to another session meanwhile
	}
	if own {
		caller := t.Find(se.callerHash(c), mono)
		if caller == nil {
			return nil, false
		}
		add(caller, true)
	}
	return jobs, true
}

// issuedHash hashes an id that a provider has given out, together with the provider.
func (se *sessionStage) issuedHash(c *call, id string) uint64 {
	var h maphash.Hash
	h.SetSeed(se.x.g.sessions.seed)
	h.WriteString(c.model.Upstream)
	h.WriteByte(0)
	h.WriteString(id)
	return h.Sum64()
}

// callerHash hashes the caller, for the calls that have no id from the provider.
func (se *sessionStage) callerHash(c *call) uint64 {
	var h maphash.Hash
	h.SetSeed(se.x.g.sessions.seed)
	h.WriteString("caller")
	writeCaller(&h, c)
	h.WriteByte(0)
	h.WriteString(correction.FoldUser(first(c.req.Users)))
	return h.Sum64()
}
