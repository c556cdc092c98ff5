package gateway

import (
	"slices"

	"github.com/cespare/xxhash/v2"

	"andon/correction"
	"andon/internal/gateway/autonomy"
	"andon/internal/wire"
)

// sessionNames has the hashed IDs of a call's sessions: those from the provider, those from the caller,
// and its first message if the provider knows of no session.
type sessionNames struct {
	hashes    [3*mostSessions + 1]uint64
	count     int
	begins    bool  // the call begins a conversation, and the last hash is that of its first message
	announced bool  // the other gateways were told that it begins
	recent    bool  // the call counts in the table of recent sessions
	at        int64 // when the call arrived, monotonic
}

func (n *sessionNames) list() []uint64 { return n.hashes[:n.count] }
func (n *sessionNames) last() uint64   { return n.hashes[n.count-1] }

// collectNames sets se.names for a call that is about to be sent.
func (se *sessionStage) collectNames(c *call, mono int64) {
	x, e, n := se.x, &se.x.env, &se.names
	names := n.hashes[:0]
	asked := x.beforeFailover(c)
	for _, id := range e.Session[:min(len(e.Session), mostSessions)] {
		names = append(names, se.issuedHash(c, id))
	}
	for _, id := range se.claims {
		names = append(names, se.claimHash(c, asked.model.Upstream, id))
	}
	if len(e.Session) == 0 {
		names = append(names, se.conversationHash(asked)^1) // the table's other ids are hashes as well
	}
	n.count, n.begins, n.at = len(names), len(e.Session) == 0 && !e.Prior, mono
	n.announced = false
	n.recent = x.probe == nil && x.rt.Op == wire.OpGenerate
	if n.recent && n.begins {
		x.g.sessions.recent.Restart(n.last(), mono)
	}
}

// addNamesForAllProviders makes a capped session keep its usage when it moves to another provider's model. The names
// for one provider stay, because earlier releases and their stored counts know only those.
func (se *sessionStage) addNamesForAllProviders(c *call) {
	n := &se.names
	names := n.list()
	at := len(names)
	if len(se.x.env.Session) == 0 {
		at-- // The hash of the first message stays last.
	}
	for _, id := range se.claims {
		if name := se.claimHash(c, "", id); !slices.Contains(names, name) {
			names = slices.Insert(names, at, name)
		}
	}
	n.count = len(names)
}

// countRecent counts a call that has reached its provider, for session clamps that may come later.
func (se *sessionStage) countRecent(c *call) {
	x, n := se.x, &se.names
	recent := &x.g.sessions.recent
	used := autonomy.Use{Steps: 1, ToolCalls: x.tally.parsed.ToolCalls, Spend: x.cost(x.tariff(c.model), x.estimateInput(c))}
	for _, name := range n.list() {
		recent.Add(name, n.at, used)
	}
	se.countRecentRelatives(c, used)
	if id := x.tally.parsed.ID; id != "" && c.req.Features&correction.StoredConversations != 0 {
		recent.Copy(se.issuedHash(c, "response:"+id), n.hashes[0], n.at)
	}
}

// find returns the sessions in which a call counts, and begins one if there are none. It
// reports false if there is no memory for another session.
func (se *sessionStage) find(c *call, mono int64) (jobs []work, ok bool) {
	t, names := &se.x.g.autonomy, se.names.list()
	if se.names.begins {
		names = names[:len(names)-1] // an earlier conversation with the same first message is another session
	}
	add := func(a *autonomy.Session, parallel bool) {
		if !slices.ContainsFunc(jobs, func(w work) bool { return w.of == a }) {
			jobs = append(jobs, work{of: a, parallel: parallel})
		}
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
	if se.names.begins && t.Put(se.names.last(), session, mono) == nil {
		return nil, false
	}
	for _, name := range names {
		a := t.Tie(name, session, mono)
		if a == nil {
			return nil, false
		}
		add(a, false) // another call may have added the id to another session meanwhile
		se.x.g.sessions.recent.Raise(a, name, mono)
	}
	if len(se.x.env.Session) == 0 {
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
	var h xxhash.Digest
	h.ResetWithSeed(se.x.g.sessions.nameSeed)
	h.WriteString(c.model.Upstream)
	h.WriteString("\x00")
	h.WriteString(id)
	return h.Sum64()
}

// callerHash hashes the caller, for the calls that have no id from the provider.
func (se *sessionStage) callerHash(c *call) uint64 {
	var h xxhash.Digest
	h.ResetWithSeed(se.x.g.sessions.nameSeed)
	h.WriteString("caller")
	writeCaller(&h, c)
	h.WriteString("\x00")
	h.WriteString(correction.FoldUser(first(c.req.Users)))
	return h.Sum64()
}

// beforeFailover returns a call with the model that it had before its first failover, or the call itself if it had
// none. Sessions are named by their model or provider, and a failover must not begin a new one.
func (x *exchange) beforeFailover(c *call) *call {
	if x.place.failed == nil {
		return c
	}
	return &call{req: c.req, model: x.place.failed}
}
