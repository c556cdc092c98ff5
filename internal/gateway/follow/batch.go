package follow

import (
	"cmp"
	"slices"
	"time"

	"andon/correction"
	"andon/order"
)

// maxBatch is how many orders are compiled together at most, so that a steady stream of orders cannot keep the first
// one waiting.
const maxBatch = 512

// batch describes the orders that the follower has accepted, but that are not in force yet. The zero value is empty.
type batch struct {
	positions  []order.Position
	received   time.Time       // when the first order arrived
	changes    map[item]uint64 // the revision that changed each item
	revocation uint64          // the last revision that revoked an API key
	hasStop    bool
}

// item names a part of the policy. One of its fields is set.
type item struct{ correction, key, list string }

// listItems returns the corrections and lists that an order changes, and the keys that it revokes.
func listItems(o *order.Order) (items []item) {
	for i := range o.Put {
		items = append(items, item{correction: o.Put[i].ID})
	}
	for _, id := range o.Drop {
		items = append(items, item{correction: id})
	}
	for _, list := range o.PutLists {
		items = append(items, item{list: list.Name})
	}
	for _, name := range o.DropLists {
		items = append(items, item{list: name})
	}
	for _, id := range o.DropKeys {
		items = append(items, item{key: id})
	}
	for _, key := range o.PutKeys {
		if key.Rotation != nil { // It may end a secret.
			items = append(items, item{key: key.ID})
		}
	}
	return items
}

// isEmpty reports whether no order waits to be enforced.
func (b *batch) isEmpty() bool { return len(b.positions) == 0 }

// canAdd reports whether an order can be compiled together with the batch. It cannot if it may undo one of the batch's
// orders, which has to end its running requests first. Nor can an invalid order, because the batch would fail with it.
func (b *batch) canAdd(o *order.Order) bool {
	if b.isEmpty() {
		return true
	}
	for _, key := range o.PutKeys {
		err := new(order.Hash).UnmarshalText([]byte(key.Hash))
		if err != nil || b.changes[item{key: key.ID}] != 0 {
			return false
		}
	}
	if slices.ContainsFunc(listItems(o), func(changed item) bool { return b.changes[changed] != 0 }) {
		return false
	}
	if len(o.Put) == 0 {
		return true
	}
	_, err := correction.Compile(o.Put)
	return err == nil
}

// addOrder records an accepted order.
func (b *batch) addOrder(o *order.Order, head order.Hash, received time.Time) {
	if b.isEmpty() {
		b.received = received
		b.changes = map[item]uint64{}
	}
	b.positions = append(b.positions, order.Position{Revision: o.Revision, Head: head})
	for _, changed := range listItems(o) {
		b.changes[changed] = o.Revision
	}
	if len(o.DropKeys) > 0 || slices.ContainsFunc(o.PutKeys, func(k order.Key) bool { return k.Rotation != nil }) {
		b.revocation = o.Revision
	}
	for i := range o.Put {
		b.hasStop = b.hasStop || o.Put[i].Kind == correction.Stop
	}
}

// splitCuts returns how many of the ended requests each revision has caused. Those that none of the batch's
// corrections has ended count for its last revocation, or else for the last revision.
func (b *batch) splitCuts(total int, byCorrection map[string]int, last uint64) map[uint64]int {
	cuts := map[uint64]int{last: 0}
	for id, n := range byCorrection {
		if revision := b.changes[item{correction: id}]; revision != 0 {
			cuts[revision] += n
			total -= n
		}
	}
	if total > 0 {
		cuts[cmp.Or(b.revocation, last)] += total
	}
	return cuts
}

// canGrowBatch reports whether the batch should wait for the orders behind it. A stop never does.
func (a *Agent) canGrowBatch() bool {
	b := &a.batch
	return !b.isEmpty() && !b.hasStop && len(b.positions) < maxBatch && len(a.jobs) > 0
}

// enforceBatch puts the accepted orders in force.
func (a *Agent) enforceBatch() {
	if !a.batch.isEmpty() {
		a.enforce(a.batch.received)
	}
}

// afterBatch wraps a job that is not an order, so that it finds all earlier orders in force.
func (a *Agent) afterBatch(job func()) func() {
	return func() {
		a.job(a.enforceBatch)
		job()
	}
}
