package record

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"andon/correction"
)

// naive is a simple limiter: it looks at all calls that it has admitted.
func naive(calls []Call, window time.Duration, limit int, bucket func(*Call) string) (refused int) {
	calls = slices.Clone(calls)
	slices.SortStableFunc(calls, func(a, b Call) int { return a.At.Compare(b.At) })
	admitted := map[string][]time.Time{}
	for i := range calls {
		b := bucket(&calls[i])
		n := 0
		for _, at := range admitted[b] {
			if calls[i].At.Sub(at) < window {
				n++
			}
		}
		if n >= limit {
			refused++
			continue
		}
		admitted[b] = append(admitted[b], calls[i].At)
	}
	return refused
}

func TestALimitIsReplayed(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	var calls []Call
	for i := range 4000 {
		calls = append(calls, Call{At: noon.Add(-time.Hour).Add(time.Duration(rng.IntN(3_000_000)) * time.Millisecond), Took: time.Duration(rng.IntN(9000)) * time.Millisecond,
			Request: correction.Request{Model: "large", Key: fmt.Sprint("k-", i%7), Users: []string{fmt.Sprint("u-", i%13)}, InputTokens: 10, OutputTokens: 90, Generates: true}})
	}
	r := New(Config{Now: fixed}, names)
	fill(r, calls)
	for _, tc := range []struct {
		metric, per string
		limit       int64
		window      time.Duration
	}{
		{"requests", "key", 5, time.Minute}, {"requests", "global", 50, time.Minute}, {"requests", "user", 2, 30 * time.Second}, {"requests", "org", 5, time.Minute},
	} {
		c := correction.Correction{Kind: correction.Rate, Reason: "x", Scope: correction.Scope{All: true},
			Params: correction.Params{Metric: tc.metric, Limit: &tc.limit, Window: correction.Window(tc.window), Per: tc.per}}
		got, err := r.Preview(c, nil, correction.At(noon))
		if err != nil {
			t.Fatal(err)
		}
		bucket := func(c *Call) string {
			switch tc.per {
			case "key", "org": // the value is unknown here
				return c.Request.Key
			case "user":
				return c.Request.Key + c.Request.Users[0]
			}
			return ""
		}
		// The gateway's window slides in 64 steps, and frees capacity up to a step later: so
		// it refuses at least as much as an exact window, and at most as much as a longer one.
		least, most := naive(calls, tc.window, int(tc.limit), bucket), naive(calls, tc.window+tc.window/20, int(tc.limit), bucket)
		if got.Limited < int64(least)*98/100 || got.Limited > int64(most)*102/100+2 || got.Reached != int64(len(calls)) || got.Requests != got.Limited {
			t.Errorf("%+v: %d limited, %d to %d expected, %d reached", tc, got.Limited, least, most, got.Reached)
		}
	}
	// Concurrent calls: never more than the limit.
	one := int64(1)
	c := correction.Correction{Kind: correction.Rate, Reason: "x", Scope: correction.Scope{All: true}, Params: correction.Params{Metric: "concurrent", Limit: &one, Per: "global"}}
	got, err := r.Preview(c, nil, correction.At(noon))
	if err != nil {
		t.Fatal(err)
	}
	sorted := slices.Clone(calls)
	slices.SortStableFunc(sorted, func(a, b Call) int { return a.At.Compare(b.At) })
	var free time.Time
	want := int64(0)
	for i := range sorted {
		if sorted[i].At.Before(free) {
			want++
			continue
		}
		free = sorted[i].At.Add(sorted[i].Took.Truncate(tick))
	}
	if d := got.Limited - want; d < -3 || d > 3 { // calls that began in the same millisecond may be in any order
		t.Errorf("concurrent: %d limited, want %d", got.Limited, want)
	}
}

func TestDistinctValuesAreReplayed(t *testing.T) {
	var calls []Call
	for i := range 60 {
		calls = append(calls, Call{At: noon.Add(time.Duration(i-60) * time.Second), Request: correction.Request{Model: "large", Key: fmt.Sprint("k-", i%2), Users: []string{fmt.Sprint("u-", i%12)},
			Attributes: []string{fmt.Sprint("app=", i%3)}}})
	}
	r := New(Config{Now: fixed}, names)
	fill(r, calls)
	for metric, tc := range map[string]struct {
		per   string
		limit int64
		want  int64
	}{
		"distinct_users": {"key", 4, 20}, // 6 users for each key take turns: 2 of 6 are over the limit
		"distinct_apps":  {"global", 2, 20},
	} {
		c := correction.Correction{Kind: correction.Rate, Reason: "x", Scope: correction.Scope{All: true},
			Params: correction.Params{Metric: metric, Limit: &tc.limit, Window: correction.Window(time.Hour), Per: tc.per}}
		got, err := r.Preview(c, nil, correction.At(noon))
		if err != nil || got.Limited != tc.want {
			t.Errorf("%s: %d limited, want %d (%v)", metric, got.Limited, tc.want, err)
		}
	}
}

// Calls that another correction refused did not reach the limit, and do not count under it.
func TestWhatWasRefusedTakesNothingOfALimit(t *testing.T) {
	var calls []Call
	for i := range 20 {
		c := Call{At: noon.Add(time.Duration(i-60) * time.Second), Request: correction.Request{Model: "large"}}
		if i < 10 {
			c.Outcome = Refused
		}
		calls = append(calls, c)
	}
	r := New(Config{Now: fixed}, names)
	fill(r, calls)
	limit := int64(8)
	c := correction.Correction{Kind: correction.Rate, Reason: "x", Scope: correction.Scope{All: true},
		Params: correction.Params{Metric: "requests", Limit: &limit, Window: correction.Window(time.Hour), Per: "global"}}
	got, err := r.Preview(c, nil, correction.At(noon))
	if err != nil || got.Limited != 2 || got.Reached != 20 || !got.RefusedFirst {
		t.Errorf("%+v %v", got, err)
	}
}

func TestTokensAreReplayedAsTheyWereUsed(t *testing.T) {
	var calls []Call
	for i := range 10 {
		calls = append(calls, Call{At: noon.Add(time.Duration(10*i-600) * time.Second), Took: time.Second, Input: 40, Output: 60, ToolCalls: 2,
			Request: correction.Request{Model: "large", InputTokens: 50, OutputTokens: 1000, Generates: true, Features: correction.Tools}})
	}
	r := New(Config{Now: fixed}, names)
	fill(r, calls)
	for metric, want := range map[string]int64{"total_tokens": 4 /* the sixth answer leaves 10 tokens, too few for another prompt */, "input_tokens": 0, "output_tokens": 0, "tool_calls": 0} {
		limit := int64(600)
		c := correction.Correction{Kind: correction.Rate, Reason: "x", Scope: correction.Scope{All: true},
			Params: correction.Params{Metric: metric, Limit: &limit, Window: correction.Window(time.Hour), Per: "global"}}
		if metric == "tool_calls" {
			limit, want = 5, 7 // 2, 4, 6: the fourth call is the first that finds nothing left
		}
		got, err := r.Preview(c, nil, correction.At(noon))
		if err != nil || got.Limited != want || len(got.Notes) != 1 {
			t.Errorf("%s: %d limited, want %d (%q %v)", metric, got.Limited, want, got.Notes, err)
		}
	}
}

func TestAddNeverWaits(t *testing.T) {
	r := New(Config{Now: fixed}, names)
	for range queued + 100 { // without a worker that processes them
		r.Add(&Call{At: noon})
	}
	if n := r.lost.Load(); n != 100 {
		t.Errorf("%d lost", n)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var wait sync.WaitGroup
	wait.Go(func() { r.Run(ctx) })
	deadline := time.Now().Add(30 * time.Second)
	for {
		r.mu.Lock()
		n := r.total
		r.mu.Unlock()
		if n == queued {
			break
		}
		if time.Now().After(deadline) {
			t.Fatalf("the worker took in %d of %d", n, queued)
		}
		time.Sleep(time.Millisecond)
	}
	var callers sync.WaitGroup
	for range 8 {
		callers.Go(func() {
			for range 500 {
				r.Add(&Call{At: noon, Request: correction.Request{Model: "large", Org: "acme"}})
			}
		})
	}
	callers.Wait()
	cancel()
	wait.Wait()
	if n := r.Len(); int64(n) != queued+4000+100-r.lost.Load() {
		t.Errorf("%d kept, %d lost", n, r.lost.Load())
	}
}

// traffic creates a million calls that resemble real ones: a few keys make most of them, and
// some are much longer than others.
func traffic(n int) *Recorder {
	rng := rand.New(rand.NewPCG(3, 4))
	r := New(Config{Requests: MaxRequests, Now: fixed}, names)
	keys := rand.NewZipf(rng, 1.1, 4, 4999)
	users := rand.NewZipf(rng, 1.05, 8, 199_999)
	cs := []string{"DE", "FR", "US", "BR", "IN", "", "", ""}
	for i := range n {
		k := int(keys.Uint64())
		q := correction.Request{Model: []string{"large", "small"}[k%2], Surface: "api", Org: fmt.Sprint("org-", k%700), Key: fmt.Sprint("k-", k), Tier: []string{"free", "paid"}[k%3%2],
			Attributes: []string{"plan=free"}, Users: []string{fmt.Sprint("u-", users.Uint64())}, IP: netip.AddrFrom4([4]byte{byte(k), byte(k >> 8), byte(rng.Uint32()), byte(rng.Uint32())}),
			Country: cs[rng.IntN(len(cs))], Generates: true, Features: correction.Features(k % 4), InputTokens: int64(rng.ExpFloat64() * 1100), OutputTokens: int64(k%2) * 1000,
			Messages: int64(k % 9), Temperature: -1}
		if k%5 == 0 {
			q.Tools = []string{"function", fmt.Sprint("tool-", k%40)}
		}
		c := Call{Request: q, At: noon.Add(-time.Duration(n-i) * 60 * time.Millisecond), Took: time.Duration(rng.ExpFloat64() * float64(8*time.Second)), Input: 500, Output: 200}
		r.mu.Lock()
		r.takeLocked(&c)
		r.mu.Unlock()
	}
	return r
}

var million = sync.OnceValue(func() *Recorder { return traffic(MaxRequests) })

// BenchmarkAdd measures what recording costs a request.
func BenchmarkAdd(b *testing.B) {
	r := New(Config{}, names)
	ctx, cancel := context.WithCancel(b.Context())
	defer cancel()
	go func() { // empties the queue as fast as possible, so that it is never full
		for ctx.Err() == nil {
			r.queue.Take()
		}
	}()
	b.RunParallel(func(pb *testing.PB) {
		c := Call{At: noon, Request: correction.Request{Model: "large", Org: "acme", Users: []string{"u-1"}}}
		for pb.Next() {
			r.Add(&c)
		}
	})
}

// BenchmarkTake measures the worker's time for one call.
func BenchmarkTake(b *testing.B) {
	r := New(Config{}, names)
	c := Call{At: noon, Request: correction.Request{Model: "large", Org: "acme", Key: "k-1", Attributes: []string{"plan=free"}, Users: []string{"u-1"}, IP: netip.MustParseAddr("192.0.2.7"), Tools: []string{"function", "lookup"}}}
	b.ReportAllocs()
	for b.Loop() {
		r.mu.Lock()
		r.takeLocked(&c)
		r.mu.Unlock()
	}
}

// TestALimitCountsEveryNamedUser: a call that names several users counts for each, as enforcement
// does, and one whose user is verified counts for that one alone. IPv6 addresses count by network.
func TestALimitCountsEveryNamedUser(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 4))
	var calls []Call
	for i := range 3000 {
		c := Call{At: noon.Add(time.Duration(i-3000) * time.Second / 10), Request: correction.Request{Model: "large", Org: "acme", Generates: true,
			IP: netip.AddrFrom16([16]byte{0x20, 1, 0xd, 0xb8, 7: byte(rng.IntN(9)), 15: byte(i)})}}
		for range 1 + rng.IntN(3) {
			c.Request.Users = append(c.Request.Users, fmt.Sprint("u-", rng.IntN(40)))
		}
		c.Request.ClaimedUsers = len(c.Request.Users) - rng.IntN(2)
		calls = append(calls, c)
	}
	r := New(Config{Now: fixed}, names)
	fill(r, calls)
	counted := func(q *correction.Request) []string {
		if q.ClaimedUsers < len(q.Users) {
			return q.Users[:1]
		}
		return slices.Compact(slices.Sorted(slices.Values(q.Users)))
	}
	for _, tc := range []struct {
		metric, per string
		limit       int64
		buckets     func(*correction.Request) []string
		values      func(*correction.Request) []string
	}{
		{"requests", "user", 20, counted, nil},
		{"requests", "ip", 50, func(q *correction.Request) []string { p, _ := q.IP.Prefix(64); return []string{p.String()} }, nil},
		{"distinct_users", "org", 15, func(*correction.Request) []string { return []string{""} }, counted},
		{"distinct_users", "ip", 15, func(q *correction.Request) []string { p, _ := q.IP.Prefix(64); return []string{p.String()} }, counted},
	} {
		// All calls are within one window, so a limiter only has to count.
		have, refused := map[string]map[string]bool{}, int64(0)
		for i := range calls {
			q, take := &calls[i].Request, [][2]string{}
			fits := true
			for _, b := range tc.buckets(q) {
				if have[b] == nil {
					have[b] = map[string]bool{}
				}
				values := []string{fmt.Sprint(i)}
				if tc.values != nil {
					values = tc.values(q)
				}
				more := 0
				for _, v := range values {
					if !have[b][v] {
						more++
						take = append(take, [2]string{b, v})
					}
				}
				fits = fits && len(have[b])+more <= int(tc.limit)
			}
			if !fits {
				refused++
				continue
			}
			for _, x := range take {
				have[x[0]][x[1]] = true
			}
		}
		c := correction.Correction{Kind: correction.Rate, Reason: "x", Scope: correction.Scope{All: true},
			Params: correction.Params{Metric: tc.metric, Limit: &tc.limit, Window: correction.Window(24 * time.Hour), Per: tc.per}}
		got, err := r.Preview(c, nil, correction.At(noon))
		if err != nil {
			t.Fatal(err)
		}
		if got.Limited != refused || refused == 0 {
			t.Errorf("%s per %s: %d limited, want %d", tc.metric, tc.per, got.Limited, refused)
		}
	}
}
