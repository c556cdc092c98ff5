package trait

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"andon/correction"
	"andon/order"
)

// The kinds of traits, as positions in order.TraitKinds. Prompts are stored apart.
const (
	kindFilter = iota
	_
	kindTools
	kindNetwork
	kindAccount
	kindUse
)

const (
	shards  = 16
	perKind = 16  // traits of one caller; a further one replaces the oldest
	maxName = 512 // bytes of an org, a key or a user

	callerBytes = 368 // of a caller in memory, without its texts and traits
	traitBytes  = 56

	// flaggedLead is how much longer a flagged caller may be silent before it has to make room.
	flaggedLead = 7 * 24 * time.Hour
)

// caller is one org, key and user. Times are Unix ms.
type caller struct {
	id, user            uint64 // user is a pseudonym; 0: there is none
	org, key            string
	name                string // of the user; "": not known
	refusedAs           string // another spelling of name, in the latest such call that was not served; not on disk
	first, last         int64
	requests, notServed int64
	traits              []seen
	flagged             bool // a filter, a correction or the provider has objected to a call
	dirty               bool // it has changed since it was written

	// Of its last call, to decide which corrections reach it.
	model, tier, surface string
	stoppedBy            []string
	country              string     // not on disk
	addr                 netip.Addr // not on disk
}

// seen is a trait of a caller.
type seen struct {
	value       string
	first, last int64
	kind        uint8
}

func (t *seen) trait() order.Trait {
	return order.Trait{Kind: order.TraitKinds[t.kind], Value: t.value}
}

func (c *caller) weight() int {
	n := callerBytes + len(c.org) + len(c.key) + len(c.name) + len(c.refusedAs)
	for i := range c.traits {
		n += traitBytes + len(c.traits[i].value)
	}
	return n
}

// see notes that the caller has a trait, and returns by how much its weight has changed.
func (c *caller) see(kind uint8, value []byte, at int64) (grown int) {
	var oldest *seen
	n := 0
	for i := range c.traits {
		t := &c.traits[i]
		if t.kind != kind {
			continue
		}
		if t.value == string(value) {
			t.first, t.last = min(t.first, at), max(t.last, at)
			return 0
		}
		if n++; oldest == nil || t.last < oldest.last {
			oldest = t
		}
	}
	t := seen{string(value), at, at, kind}
	if n < perKind {
		c.traits = append(c.traits, t)
		return traitBytes + len(value)
	}
	grown, *oldest = len(value)-len(oldest.value), t
	return grown
}

// known returns the caller as answers show it.
func (c *caller) known() order.KnownCaller {
	return order.KnownCaller{CallerRef: order.CallerRef{Org: c.org, Key: c.key, User: pseudonym(c.user)}, ID: c.id,
		First: time.UnixMilli(c.first).UTC(), Last: time.UnixMilli(c.last).UTC(), Requests: c.requests, NotServed: c.notServed}
}

// request returns a request that the caller could send, without a model.
func (c *caller) request() *correction.Request {
	q := &correction.Request{Org: c.org, Key: c.key, Tier: c.tier, Surface: c.surface, IP: c.addr, Country: c.country, Generates: true, Brings: true, Temperature: -1}
	if c.user != 0 {
		q.AddVerified(cmp.Or(c.name, pseudonym(c.user)))
		q.Folded = append(q.Folded, pseudonym(c.user))
	}
	for i := range c.traits {
		if t := &c.traits[i]; t.kind == kindAccount && !strings.HasPrefix(t.value, order.OrgTrait) {
			q.Attributes = append(q.Attributes, t.value)
		}
	}
	return q
}

// shard holds some of the callers, so that neither a search nor a deletion holds all of them up.
type shard struct {
	mu           sync.Mutex
	callers      map[uint64]*caller
	weight, room int       // bytes
	from         int64     // callers that were silent since this time have made room, Unix ms
	dirty        []*caller // to be appended to the file
	rewrite      bool      // the file holds what was deleted, or lacks what was written
}

func (s *Store) shardOf(id uint64) *shard { return &s.shards[id%shards] }

// changed notes that a caller has to be written, and makes room if necessary.
func (h *shard) changed(c *caller, grown int) {
	if !c.dirty {
		c.dirty, h.dirty = true, append(h.dirty, c)
	}
	if h.weight += grown; h.weight > h.room {
		h.makeRoom()
	}
}

// makeRoom deletes the quarter of the callers that has been silent longest.
func (h *shard) makeRoom() {
	rank := func(c *caller) int64 {
		if c.flagged {
			return c.last + flaggedLead.Milliseconds()
		}
		return c.last
	}
	all := make([]*caller, 0, len(h.callers))
	for _, c := range h.callers {
		all = append(all, c)
	}
	slices.SortFunc(all, func(a, b *caller) int { return cmp.Compare(rank(a), rank(b)) })
	for _, c := range all {
		if h.weight <= h.room/4*3 {
			break
		}
		h.from = max(h.from, c.last)
		h.remove(c)
	}
}

func (h *shard) remove(c *caller) {
	delete(h.callers, c.id)
	h.weight -= c.weight()
	h.rewrite = true
}

// expire deletes what was last seen before a time.
func (h *shard) expire(before int64) {
	for _, c := range h.callers {
		if c.last < before {
			h.remove(c)
			continue
		}
		was := c.weight()
		c.traits = slices.DeleteFunc(c.traits, func(t seen) bool { return t.last < before })
		if freed := was - c.weight(); freed > 0 {
			h.weight, h.rewrite = h.weight-freed, true
		}
	}
}

// eachShard calls visit for each shard, with its lock held.
func (s *Store) eachShard(visit func(*shard)) {
	for i := range s.shards {
		s.shards[i].locked(visit)
	}
}

func (h *shard) locked(visit func(*shard)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	visit(h)
}

// each calls visit for each caller. visit must not keep it.
func (s *Store) each(visit func(*caller)) {
	s.eachShard(func(h *shard) {
		for _, c := range h.callers {
			visit(c)
		}
	})
}

// with calls visit for one caller, if it is stored.
func (s *Store) with(id uint64, visit func(*caller)) {
	s.shardOf(id).locked(func(h *shard) {
		if c := h.callers[id]; c != nil {
			visit(c)
		}
	})
}
