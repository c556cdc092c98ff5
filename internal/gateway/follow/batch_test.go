package follow

import (
	"fmt"
	"testing"
	"time"

	"andon/correction"
	"andon/order"
)

func putKey(n int) order.Order {
	return order.Order{PutKeys: []order.Key{{ID: fmt.Sprint("k-", n), Hash: fmt.Sprintf("%064x", n)}}}
}

func dropKey(n int) order.Order { return order.Order{DropKeys: []string{fmt.Sprint("k-", n)}} }

func putBlock(id string) order.Order {
	c := must(correction.Parse([]byte(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"reason":"drill"}`)))
	c.ID = id
	return order.Order{Put: []correction.Correction{c}}
}

// queueOrder issues an order, and adds it to the agent's queue as the bus does.
func (r *rig) queueOrder(o order.Order) {
	signed := r.issue(o)
	r.a.jobs <- func() { r.a.take(signed, time.Now()) }
}

func TestAgent_CompilesWaitingOrdersTogether(t *testing.T) {
	t.Parallel()
	var many []order.Order
	for n := range maxBatch + 5 {
		many = append(many, putKey(n))
	}
	invalidBlock := putBlock("c-3")
	invalidBlock.Put[0].Scope.IPs = []string{"no address"}
	for name, c := range map[string]struct {
		orders   []order.Order
		compiled []uint64 // The first order has revision 2.
	}{
		"keys, blocks and a stop":    {[]order.Order{putKey(1), dropKey(1), putBlock("c-2"), putBlock("c-3"), putStop("c-4")}, []uint64{6}},
		"orders behind a stop":       {[]order.Order{putStop("c-2"), putKey(1), putKey(2)}, []uint64{2, 4}},
		"a block and its lift":       {[]order.Order{putBlock("c-2"), putKey(1), {Drop: []string{"c-2"}}}, []uint64{3, 4}},
		"a revoked key that returns": {[]order.Order{putKey(1), dropKey(1), putKey(1)}, []uint64{3, 4}},
		"an invalid key":             {[]order.Order{putBlock("c-2"), {PutKeys: []order.Key{{ID: "k-1"}}}}, []uint64{2, 3}},
		"an invalid correction":      {[]order.Order{putBlock("c-2"), invalidBlock}, []uint64{2, 3}},
		"a long queue":               {many, []uint64{maxBatch + 1, maxBatch + 6}},
	} {
		withSyncedRig(t, name, func(t *testing.T, r *rig) {
			r.do(func() {
				for _, o := range c.orders {
					r.queueOrder(o)
				}
			})
			var compiled []uint64
			for _, o := range r.gateway.enforced[1:] {
				compiled = append(compiled, o.State.Revision)
			}
			expectEqual(t, "compiled revisions", compiled, c.compiled)
			expectEqual(t, "keys", r.gateway.last.Load().Keys.List(), r.state.Keys)
			r.restart()
			expectEqual(t, "stored position", r.a.State().Position(), r.state.Position())
		})
	}
}

func TestAgent_OtherJobsFindEarlierOrdersInForce(t *testing.T) {
	t.Parallel()
	withSyncedRig(t, "between two orders", func(t *testing.T, r *rig) {
		var seen uint64
		r.do(func() {
			r.queueOrder(putKey(1))
			r.a.hand(func() { seen = r.gateway.InForce().Revision })
			r.queueOrder(putKey(2))
		})
		expectEqual(t, "revision", seen, 2)
	})
}

func TestAgent_RenewsALeaseForARevisionInsideABatch(t *testing.T) {
	t.Parallel()
	withSyncedRig(t, "of two orders", func(t *testing.T, r *rig) {
		r.editLease = func(l *order.Lease) {
			r.do(func() {
				r.queueOrder(putKey(1))
				l.Revision = r.state.Revision
				l.Head = r.state.Head
				r.queueOrder(putKey(2))
			})
		}
		r.expectError(r.sendHeartbeat(), "")
		expectEqual(t, "leased", r.isLeased(), true)
	})
}
