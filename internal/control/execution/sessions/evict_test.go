package sessions

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"andon/correction"
	"andon/order"
)

// findVictim returns the oldest node of the largest group, without the graph's heaps.
func findVictim(g *graph) (victim *node) {
	all := slices.SortedFunc(maps.Values(g.nodes), newer)
	sizes := map[groupKey]int{}
	largest := 0
	for _, n := range all {
		key := groupKey{org: n.Org, response: n.response}
		sizes[key]++
		if sizes[key] >= largest {
			largest = sizes[key]
			victim = n
		}
	}
	return victim
}

func checkLinks(t *testing.T, g *graph) {
	t.Helper()
	named := 0
	for _, nodes := range g.byID {
		named += len(nodes)
	}
	if named != len(g.nodes) || len(g.largest) != len(g.groups) {
		t.Fatalf("%d of %d nodes have an ID, and %d of %d groups are in the heap", named, len(g.nodes), len(g.largest), len(g.groups))
	}
	for _, n := range g.nodes {
		for _, other := range slices.Concat(n.parents, n.children) {
			if g.nodes[other.Session] != other || !slices.Contains(slices.Concat(other.parents, other.children), n) {
				t.Fatalf("%v has a broken link to %v", n.Session, other.Session)
			}
		}
	}
}

func TestEviction_AgreesWithSorting(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	g := newGraph(24)
	for i := range 2000 {
		link := order.SessionLink{
			Org:      strconv.Itoa(random.IntN(4)),
			ID:       strconv.Itoa(random.IntN(20)),
			Parent:   strconv.Itoa(random.IntN(20)),
			Response: random.IntN(5) == 0,
		}
		now := start.Add(time.Duration(i+random.IntN(30)) * time.Second)
		g.add(&link, now)
		got, want := g.largest[0].nodes[0], findVictim(g)
		if got != want || len(g.nodes) > g.most+1 {
			t.Fatalf("step %d: the next of %d nodes to go is %v, want %v", i, len(g.nodes), got.Session, want.Session)
		}
		if i%50 == 0 {
			kept := maps.Clone(g.nodes)
			maps.DeleteFunc(kept, func(_ correction.Session, n *node) bool { return n.last.Before(now) })
			g.expire(new(sync.Mutex), now)
			if !maps.Equal(g.nodes, kept) {
				t.Fatalf("step %d: %d nodes are left, want %d", i, len(g.nodes), len(kept))
			}
		}
		checkLinks(t, g)
	}
}

// busyLock changes the graph whenever it is released, as another goroutine might.
type busyLock struct{ change func() }

func (busyLock) Lock() {}

func (l busyLock) Unlock() { l.change() }

func TestListNewestFirst_SortsWhileSessionsChange(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	g := newGraph(1000)
	for i := range 200 {
		link := order.SessionLink{Org: strconv.Itoa(i % 3), ID: strconv.Itoa(i / 3)}
		g.add(&link, start.Add(time.Duration(random.IntN(20))*time.Second))
	}
	want := slices.SortedFunc(maps.Values(g.nodes), newer)
	var visited *node
	lock := busyLock{func() {
		if visited != nil {
			g.touch(visited.Org, visited.ID, false, start.Add(time.Hour))
		}
	}}
	got := listNewestFirst(lock, g.nodes, func(n *node) bool {
		visited = n
		return true
	})
	if !slices.Equal(got, want) {
		t.Error("the sessions are not sorted by the times that they had when they were visited")
	}
}

// timedLock measures how long it is held.
type timedLock struct {
	since   time.Time
	longest time.Duration
}

func (l *timedLock) Lock() { l.since = time.Now() }

func (l *timedLock) Unlock() { l.longest = max(l.longest, time.Since(l.since)) }

// BenchmarkLongestHold adds 50,000 sessions to a full graph, lists it for storage and for an operator, and lets all
// sessions expire.
func BenchmarkLongestHold(b *testing.B) {
	for _, children := range []int{4, MaxKept} {
		b.Run(fmt.Sprint("children=", children), func(b *testing.B) {
			var lock timedLock
			for b.Loop() {
				g := newGraph(MaxKept)
				for i := range MaxKept + 50_000 {
					family := i / children
					link := order.SessionLink{Org: fmt.Sprint("org-", family%100), ID: fmt.Sprint("s-", i), Parent: fmt.Sprint("p-", family)}
					lock.Lock()
					g.add(&link, start.Add(time.Duration(i)*time.Millisecond))
					lock.Unlock()
				}
				g.lines(&lock)
				listNewestFirst(&lock, g.nodes, (*node).isRoot)
				g.expire(&lock, start.Add(KeptFor))
			}
			b.ReportMetric(lock.longest.Seconds()*1000, "longest-ms")
		})
	}
}
