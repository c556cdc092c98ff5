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

// These are the kinds of traits, as indexes into order.TraitKinds. Prompts are stored separately.
const (
	kindFilter = iota
	_
	kindTools
	kindNetwork
	kindAccount
	kindUse
)

const (
	shardCount       = 16
	maxTraitsPerKind = 16  // A caller's next trait of this kind replaces the oldest one.
	maxNameBytes     = 512 // maxNameBytes limits the name of an organization, a key or a user.

	callerBytes = 384 // callerBytes is the memory of a caller without its strings and traits.
	traitBytes  = 56

	// flaggedGrace is how much longer than others a flagged caller may be inactive before it is evicted.
	flaggedGrace = 7 * 24 * time.Hour
)

// caller is one combination of organization, API key and user. Times are in Unix milliseconds.
type caller struct {
	id, user            uint64 // user is a pseudonym, or 0 if there is no user.
	org, key            string
	name                string // name is the user's name, or "" if it is not known.
	refusedAs           string // refusedAs is another spelling of name from a refused request. It is not stored on disk.
	first, last         int64
	requests, notServed int64
	traits              []traitRecord
	flagged             bool // A filter, a correction or the provider has objected to a request.
	dirty               bool // The caller has changed since it was last written.

	// These fields describe the caller's last entry in the senderLog. They are not stored on disk.
	loggedAt     int64
	loggedPrompt uint64

	responseMinute int32 // It counts from the Unix epoch.
	responses      int32 // This many checked responses of that minute are in the senderLog.

	// These fields come from the caller's last request, and decide which corrections apply to the caller.
	model, tier, surface string
	stoppedBy            []string
	country              string     // country is not stored on disk.
	addr                 netip.Addr // addr is not stored on disk.
}

// traitRecord is a trait of a caller, with the times when it was first and last seen.
type traitRecord struct {
	value       string
	first, last int64
	kind        uint8
}

func (t *traitRecord) toTrait() order.Trait {
	return order.Trait{Kind: order.TraitKinds[t.kind], Value: t.value}
}

func (c *caller) countBytes() int {
	n := callerBytes + len(c.org) + len(c.key) + len(c.name) + len(c.refusedAs)
	for i := range c.traits {
		n += traitBytes + len(c.traits[i].value)
	}
	return n
}

// recordTrait records that the caller has a trait. It returns the change in the caller's size in bytes.
func (c *caller) recordTrait(kind uint8, value []byte, at int64) (grown int) {
	var oldest *traitRecord
	n := 0
	for i := range c.traits {
		t := &c.traits[i]
		if t.kind != kind {
			continue
		}
		if t.value == string(value) {
			t.first = min(t.first, at)
			t.last = max(t.last, at)
			return 0
		}
		n++
		if oldest == nil || t.last < oldest.last {
			oldest = t
		}
	}
	t := traitRecord{string(value), at, at, kind}
	if n < maxTraitsPerKind {
		c.traits = append(c.traits, t)
		return traitBytes + len(value)
	}
	grown = len(value) - len(oldest.value)
	*oldest = t
	return grown
}

// toKnownCaller converts the caller for a response to the control plane.
func (c *caller) toKnownCaller() order.KnownCaller {
	return order.KnownCaller{
		Org: c.org, Key: c.key, User: formatPseudonym(c.user),
		ID:        c.id,
		First:     time.UnixMilli(c.first).UTC(),
		Last:      time.UnixMilli(c.last).UTC(),
		Requests:  c.requests,
		NotServed: c.notServed,
	}
}

// makeRequest returns a request that the caller could send, without a model.
func (c *caller) makeRequest() *correction.Request {
	q := &correction.Request{
		Org:         c.org,
		Key:         c.key,
		Tier:        c.tier,
		Surface:     c.surface,
		IP:          c.addr,
		Country:     c.country,
		Generates:   true,
		Brings:      true,
		Temperature: -1,
	}
	if c.user != 0 {
		q.AddVerified(cmp.Or(c.name, formatPseudonym(c.user)))
		q.Folded = append(q.Folded, formatPseudonym(c.user))
	}
	for i := range c.traits {
		if t := &c.traits[i]; t.kind == kindAccount && !strings.HasPrefix(t.value, order.OrgTrait) {
			q.Attributes = append(q.Attributes, t.value)
		}
	}
	return q
}

// shard holds some of the callers, so that a search or a deletion never locks all of them at once.
type shard struct {
	mu             sync.Mutex
	callers        map[uint64]*caller
	size, capacity int       // Both are in bytes.
	evictedUntil   int64     // Callers last seen up to this time may have been evicted.
	dirty          []*caller // These callers must be appended to the file.
	needsRewrite   bool      // The file contains deleted data, or a write to it has failed.
}

func (s *Store) findShard(id uint64) *shard { return &s.shards[id%shardCount] }

// markChanged records that a caller must be written and has grown by some bytes. It evicts callers if the shard is
// full.
func (sh *shard) markChanged(c *caller, grown int) {
	if !c.dirty {
		c.dirty = true
		sh.dirty = append(sh.dirty, c)
	}
	sh.size += grown
	if sh.size > sh.capacity {
		sh.makeRoom()
	}
}

// makeRoom evicts the callers that have been inactive longest, until the shard is three quarters full.
func (sh *shard) makeRoom() {
	rank := func(c *caller) int64 {
		if c.flagged {
			return c.last + flaggedGrace.Milliseconds()
		}
		return c.last
	}
	all := make([]*caller, 0, len(sh.callers))
	for _, c := range sh.callers {
		all = append(all, c)
	}
	slices.SortFunc(all, func(a, b *caller) int { return cmp.Compare(rank(a), rank(b)) })
	for _, c := range all {
		if sh.size <= sh.capacity/4*3 {
			break
		}
		sh.evictedUntil = max(sh.evictedUntil, c.last)
		sh.removeCaller(c)
	}
}

func (sh *shard) removeCaller(c *caller) {
	delete(sh.callers, c.id)
	sh.size -= c.countBytes()
	sh.needsRewrite = true
}

// deleteBefore deletes the callers and traits that were last seen before a time.
func (sh *shard) deleteBefore(before int64) {
	for _, c := range sh.callers {
		if c.last < before {
			sh.removeCaller(c)
			continue
		}
		was := c.countBytes()
		c.traits = slices.DeleteFunc(c.traits, func(t traitRecord) bool { return t.last < before })
		if freed := was - c.countBytes(); freed > 0 {
			sh.size -= freed
			sh.needsRewrite = true
		}
	}
}

// eachShard calls visit for each shard, with its lock held.
func (s *Store) eachShard(visit func(*shard)) {
	for i := range s.shards {
		s.shards[i].withLock(visit)
	}
}

func (sh *shard) withLock(visit func(*shard)) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	visit(sh)
}

// eachCaller calls visit for each caller. visit must not keep the pointer.
func (s *Store) eachCaller(visit func(*caller)) {
	s.eachShard(func(sh *shard) {
		for _, c := range sh.callers {
			visit(c)
		}
	})
}

// withCaller calls visit for one caller, if that caller is stored.
func (s *Store) withCaller(id uint64, visit func(*caller)) {
	s.findShard(id).withLock(func(sh *shard) {
		if c := sh.callers[id]; c != nil {
			visit(c)
		}
	})
}
