package follow

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"slices"
	"testing"
	"time"

	"andon/correction"
	"andon/order"
)

func TestCluster_Terms(t *testing.T) {
	t.Parallel()
	type lease struct {
		term           uint64
		sent, received int64 // seconds
		accepted       bool
	}
	for name, leases := range map[string][]lease{
		"failover":                    {{5, 0, 0, true}, {6, 1, 1, true}, {5, 2, 2, false}},
		"restored database":           {{2, 0, 0, false}, {2, 5, 5, false}, {2, 6, 6, true}, {3, 7, 7, true}, {2, 8, 8, false}},
		"return to SQLite":            {{0, 0, 0, false}, {0, 3, 3, false}, {0, 6, 6, true}, {0, 7, 7, true}},
		"the leader still answers":    {{4, 0, 0, false}, {4, 3, 3, false}, {5, 4, 4, true}, {4, 7, 7, false}},
		"frozen between two leases":   {{4, 0, 0, false}, {4, 60, 60, false}},
		"frozen while sending one":    {{4, 0, 0, false}, {4, 1, 9, false}},
		"two deposed leaders in turn": {{3, 0, 0, false}, {4, 3, 3, false}, {4, 6, 6, false}},
	} {
		dir, log := t.TempDir(), slog.New(slog.DiscardHandler)
		OpenCluster(dir, log).acceptLease(&order.Lease{Term: 5}, 0, 0)
		c := OpenCluster(dir, log) // after a restart
		for _, l := range leases {
			if err := c.acceptLease(&order.Lease{Term: l.term}, l.sent*1e9, l.received*1e9); (err == nil) != l.accepted {
				t.Errorf("%s: %+v: %v", name, l, err)
			}
		}
	}
}

func TestCluster_Addresses(t *testing.T) {
	t.Parallel()
	dir, log := t.TempDir(), slog.New(slog.DiscardHandler)
	os.WriteFile(dir+"/"+clusterFile, []byte(`{"term":9,"nod`), 0o600)
	c, now := OpenCluster(dir, log), time.Now()
	var told []string
	c.OnBuses = func(urls []string) { told = urls }
	for _, step := range []struct {
		after       time.Duration
		named, want []string
	}{
		{0, []string{"a", "b"}, []string{"a", "b"}},
		{0, []string{"c"}, []string{"c", "a", "b"}},
		{time.Hour, []string{"d"}, []string{"d", "c", "a"}},
		{keepFormerNode, []string{"d"}, []string{"d", "c"}},
	} {
		l := order.Lease{Term: 1, At: now.Add(step.after)}
		for _, name := range step.named {
			l.Nodes = append(l.Nodes, order.Node{API: name, Bus: name})
		}
		err := c.acceptLease(&l, 0, 0)
		if stored := OpenCluster(dir, log).APIs(); err != nil || !slices.Equal(told, step.want) || !slices.Equal(stored, step.want) {
			t.Errorf("%+v: told %v, stored %v, %v", step, told, stored, err)
		}
	}
}

// termLeader is a control plane whose leases and states carry a term.
type termLeader struct {
	*seat
	term  uint64
	state order.State
}

func (l termLeader) Request(ctx context.Context, subject string, data []byte) ([]byte, error) {
	if subject == order.SubjectSync {
		d := order.Descent{Protocol: order.Protocol, State: l.state.Position(), Descends: true, Term: l.term}
		return order.WithDescent(must(order.Sign(l.state, l.r.signer)), must(order.Sign(d, l.r.signer)), nil), nil
	}
	lease := must(order.OpenLease(must(l.seat.Request(ctx, subject, data)), l.a.Trust()))
	lease.Term = l.term
	return order.Sign(lease, l.r.signer)
}

func TestCluster_DeposedLeaderChangesNothing(t *testing.T) {
	t.Parallel()
	_, p := openSeat(t)
	a, ctx := p.a, t.Context()
	later := order.State{Revision: 1, Head: order.Hash{1}, IssuedAt: time.Now()}
	leader, deposed := termLeader{p, 5, later}, termLeader{p, 4, later}
	if !a.fetch(ctx, p, generous) || a.sendHeartbeat(ctx, leader, generous) != nil {
		t.Fatal("no lease from the leader")
	}
	a.Lease.end()
	if err := a.sendHeartbeat(ctx, deposed, generous); !errors.Is(err, errDeposed) || !a.Lease.Over(a.Clock.Mono()) {
		t.Error("the deposed leader renewed the lease:", err)
	}
	if a.fetch(ctx, deposed, generous) || p.gateway.InForce().Revision != 0 {
		t.Error("the deposed leader replaced the state")
	}
	if !a.fetch(ctx, leader, generous) {
		t.Error("the same state was refused from the leader")
	}
}

func TestCluster_DeposedLeaderCannotLift(t *testing.T) {
	t.Parallel()
	r, p := openSeat(t)
	a, ctx := p.a, t.Context()
	if !a.fetch(ctx, p, generous) || a.sendHeartbeat(ctx, termLeader{seat: p, term: 5}, generous) != nil {
		t.Fatal("no lease from the leader")
	}
	stop := must(correction.Parse([]byte(`{"kind":"stop","params":{"level":"L3"},"scope":{"all":true},"reason":"t"}`)))
	stop.ID = "c-1"
	narrowed := stop
	narrowed.Scope = correction.Scope{Orgs: []string{"acme"}}
	for _, step := range []struct {
		what    string
		term    uint64
		order   order.Order
		applies bool
	}{
		{"a stop", 4, order.Order{Put: []correction.Correction{stop}}, true},
		{"a lift", 4, order.Order{Drop: []string{"c-1"}}, false},
		{"a narrower stop", 4, order.Order{Put: []correction.Correction{narrowed}}, false},
		{"a lift", 5, order.Order{Drop: []string{"c-1"}}, true},
	} {
		before := p.gateway.InForce()
		step.order.Revision, step.order.Prev, step.order.IssuedAt = before.Revision+1, before.Head, time.Now().UTC()
		a.Do(ctx, func() { a.takeInTerm(must(order.Sign(step.order, r.signer)), step.term, time.Now()) })
		if applied := p.gateway.InForce().Revision > before.Revision; applied != step.applies {
			t.Errorf("%s from term %d: applied is %t", step.what, step.term, applied)
		}
	}
}

func TestCluster_Seed(t *testing.T) {
	t.Parallel()
	withRig(t, func(t *testing.T, r *rig) {
		c := r.a.cfg.Cluster
		nodes := []order.Node{{API: "a"}}
		c.Seed(nodes)
		c.Seed([]order.Node{{API: "b"}})
		r.expectError(c.acceptLease(&order.Lease{Nodes: nodes}, 0, 0), "")
		expectEqual(t, "stored", OpenCluster(r.dir, r.a.log).APIs(), []string{"a"})
	})
}

func TestCluster_StoresOnlyChangesAndRetries(t *testing.T) {
	t.Parallel()
	withRig(t, func(t *testing.T, r *rig) {
		c := r.a.cfg.Cluster
		c.OnBuses = func([]string) { t.Error("the buses have not changed") }
		c.Seed(nil)
		r.blockFile(clusterFile)
		r.expectError(c.acceptLease(&order.Lease{}, 0, 0), "")
		r.expectWarnings()

		for range 2 {
			r.expectError(c.acceptLease(&order.Lease{Term: 1}, 0, 0), "")
		}
		r.expectWarnings("cannot store")
		r.removeFile(clusterFile)
		r.expectError(c.acceptLease(&order.Lease{Term: 1}, 0, 0), "")
		expectEqual(t, "stored term", OpenCluster(r.dir, r.a.log).term(), 1)
		r.expectError(c.acceptLease(&order.Lease{Term: 2}, 0, 0), "")
		r.expectWarnings()
	})
}

func TestCluster_OnlyStopsPassFromAnEarlierTerm(t *testing.T) {
	t.Parallel()
	withRig(t, func(t *testing.T, r *rig) {
		limit := putStop("c-1")
		limit.Put[0].Kind = correction.Rate
		expectEqual(t, "a stop", r.a.onlyAddsStops(must(order.Sign(order.Order{Revision: 1, Put: putStop("c-1").Put}, controlKey))), true)
		expectEqual(t, "a limit", r.a.onlyAddsStops(r.issue(limit)), false)
		expectEqual(t, "junk", r.a.onlyAddsStops([]byte("junk")), false)
	})
}
