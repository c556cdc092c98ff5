package record

import (
	"cmp"
	"container/heap"
	"fmt"
	"hash/maphash"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/domain/limit"
	"andon/internal/lib/guard"
	"andon/order"
)

// arrival is a call to which the limit applies.
type arrival struct {
	at       int64
	bucket   uint64
	seg, row uint32
	refused  bool // set by the replay: the limit refuses it
}

var bucketSeed = maphash.MakeSeed()

// free reports whether a call does not count under a limit on the usage of answers.
func (w *worker) free(p *profile) bool {
	switch w.p.c.Params.Metric {
	case "requests", "concurrent", "distinct_users", "distinct_apps":
		return false
	case correction.MetricSpend:
		return p.counts || w.p.tariff(p).IsFree()
	}
	return p.counts
}

// arrive records a call for the replay, with the values that the limit counts by.
func (w *worker) arrive(seg, i int, p *profile, x *row) {
	var room [len(x.users)]uint64
	all := w.buckets(p, x, room[:0])
	for _, b := range all[1:] {
		w.linked = append(w.linked, [2]uint64{all[0], b})
	}
	w.arrivals = append(w.arrivals, arrival{at: x.at, bucket: all[0], seg: uint32(seg), row: uint32(i)})
	if !w.p.counts(x) {
		return
	}
	if params := &w.p.c.Params; x.flags&flagCut != 0 && (params.Per == "user" || params.Metric == "distinct_users") {
		w.unnamed++
	}
	if x.usedIn > 0 || x.usedOut > 0 {
		w.measured++
	}
}

// buckets appends the values that the limit counts a call by: one, or one for each user whom the
// caller names. If the value is unknown, it uses the caller's key or org, as the gateway does.
func (w *worker) buckets(p *profile, x *row, out []uint64) []uint64 {
	name := ""
	switch w.p.c.Params.Per {
	case "user":
		var room [len(x.users)]uint64
		for _, user := range x.counted(room[:0]) {
			out = append(out, maphash.Comparable(bucketSeed, limit.User("", strconv.FormatUint(user, 16), p.req.Org, p.req.Key)))
		}
	case "ip":
		if kind := x.flags & (flagIPv4 | flagIPv6); kind != 0 {
			ip := x.ip
			if kind == flagIPv6 { // its /64 network
				clear(ip[8:])
			}
			out = append(out, maphash.Bytes(bucketSeed, append(ip[:], kind)))
		}
	case "org":
		name = p.req.Org
	case "key":
		name = p.req.Key
	case "model":
		name = p.req.CountedAs(&w.p.c)
	}
	if name != "" {
		out = append(out, maphash.String(bucketSeed, name))
	}
	if len(out) == 0 && w.p.c.Params.PerCaller() != "" {
		if k := limit.Caller("", p.req.Key, p.req.Org); k.Value != "" {
			out = append(out, maphash.Comparable(bucketSeed, k))
		}
	}
	if len(out) == 0 {
		out = append(out, 0)
	}
	for i := range out {
		if p.counts {
			out[i] = ^out[i] // these calls are counted separately
		}
	}
	return out
}

// group gives calls the same bucket if a call counts in the buckets of both, since it can be refused
// for either.
func (w *worker) group() {
	if len(w.linked) == 0 {
		return
	}
	up := map[uint64]uint64{}
	root := func(b uint64) uint64 {
		for {
			next, ok := up[b]
			if !ok {
				return b
			}
			if far, ok := up[next]; ok {
				up[b] = far
			}
			b = next
		}
	}
	for _, l := range w.linked {
		if a, b := root(l[0]), root(l[1]); a != b {
			up[b] = a
		}
	}
	w.grouped = map[uint64]bool{}
	for _, l := range w.linked {
		w.grouped[root(l[0])] = true
	}
	for i := range w.arrivals {
		w.arrivals[i].bucket = root(w.arrivals[i].bucket)
	}
}

// replay sends the recorded calls through a new limiter, in the order and at the times at
// which they arrived, and counts those that it refuses. Buckets are independent once they are
// grouped: so each worker processes some of them.
func (w *worker) replay(segments []segment, workers int) {
	w.group()
	parts := make([][]arrival, workers)
	for _, a := range w.arrivals {
		i := a.bucket % uint64(workers)
		parts[i] = append(parts[i], a)
	}
	var wait guard.Group
	for _, part := range parts {
		wait.Go(func() { w.pass(segments, part) })
	}
	wait.Wait()
	var counted int64
	for _, part := range parts {
		if w.p.c.Params.Metric == "requests" && w.p.c.Params.Per == "model" {
			w.findPeaks(segments, part)
		}
		for _, a := range part {
			s := &segments[a.seg]
			x := &s.rows[a.row]
			if !w.p.counts(x) {
				continue
			}
			counted++
			e := reached
			if a.refused {
				e = limited
			}
			w.count(e, w.byProfile[s.profiles[x.profile]], s.profiles[x.profile], x)
		}
	}
	if w.p.replayNote != "" {
		w.p.notes = append(w.p.notes, w.p.replayNote)
	}
	switch metric := w.p.c.Params.Metric; metric {
	case "input_tokens", "uncached_input_tokens", "output_tokens", "total_tokens", "tool_calls", correction.MetricSpend:
		if counted > w.measured {
			w.p.notes = append(w.p.notes, fmt.Sprintf("the token usage of %d of %d requests is unknown, so the preview uses an estimate", counted-w.measured, counted))
		}
	}
	if w.unnamed > 0 {
		w.p.notes = append(w.p.notes, fmt.Sprintf("%d of %d requests name more users than the gateway could record, so they count only for the recorded users", w.unnamed, counted))
	}
	if w.p.c.Params.OnExceed == "queue" {
		w.p.notes = append(w.p.notes, "requests over the rate limit would wait for up to 30 seconds before they are refused")
	}
}

// findPeaks finds the largest number of calls within one window, for each model. part must be
// sorted as pass leaves it: by bucket, then by time.
func (w *worker) findPeaks(segments []segment, part []arrival) {
	window, first, most := int64(w.p.c.Params.Window), 0, 0
	for i, a := range part {
		if i == 0 || a.bucket != part[i-1].bucket {
			first, most = i, 0
		}
		for part[first].at <= a.at-window {
			first++
		}
		most = max(most, i-first+1)
		if i+1 == len(part) || part[i+1].bucket != a.bucket {
			s := &segments[a.seg]
			w.peaks = append(w.peaks, order.Peak{Model: s.profiles[s.rows[a.row].profile].req.CountedAs(&w.p.c), Requests: int64(most)})
		}
	}
}

// pending is a reservation that is settled later.
type pending struct {
	at    int64
	grant limit.Grant
	used  int64 // below 0: the reserved amount
}

type settlements []pending

func (s settlements) Len() int           { return len(s) }
func (s settlements) Less(i, j int) bool { return s[i].at < s[j].at }
func (s settlements) Swap(i, j int)      { s[i], s[j] = s[j], s[i] }
func (s *settlements) Push(x any)        { *s = append(*s, x.(pending)) }
func (s *settlements) Pop() any {
	old := *s
	x := old[len(old)-1]
	*s = old[:len(old)-1]
	return x
}

// pass replays several buckets, one after the other.
func (w *worker) pass(segments []segment, part []arrival) {
	slices.SortFunc(part, func(a, b arrival) int { return cmp.Or(cmp.Compare(a.bucket, b.bucket), cmp.Compare(a.at, b.at)) })
	params := &w.p.c.Params
	ones := params.Metric == "requests" || params.Metric == "concurrent" || strings.HasPrefix(params.Metric, "distinct_")
	limiter := limit.New()
	for from, to := 0, 0; from < len(part); from = to {
		for to = from + 1; to < len(part) && part[to].bucket == part[from].bucket; to++ {
		}
		need := int64(to - from)
		if params.Metric == "distinct_users" {
			need *= int64(len(row{}.users))
		}
		if ones && need <= params.Maximum() {
			continue // the limit has enough for every call
		}
		w.bucket(segments, limiter, part[from:to])
	}
}

// bucket replays the calls of one bucket, in the order in which they arrived.
func (w *worker) bucket(segments []segment, limiter *limit.Limiter, arrivals []arrival) {
	params := &w.p.c.Params
	spec := limit.Spec{Limit: params.Maximum(), Window: time.Duration(params.Window)}
	own, grouped := []limit.Key{bucketKey(arrivals[0].bucket)}, w.grouped[arrivals[0].bucket]
	var grants []limit.Grant
	base := arrivals[0].at - int64(time.Second)
	settled := params.Metric != "requests" && !strings.HasPrefix(params.Metric, "distinct_") // whether the amount is settled when the call ends
	var later settlements
	var typical typicalCost
	for i := range arrivals {
		if i%yield == yield-1 {
			runtime.Gosched() // gives way to requests
		}
		a := &arrivals[i]
		now := a.at - base
		for len(later) > 0 && later[0].at <= now {
			s := heap.Pop(&later).(pending)
			switch {
			case params.Metric == "concurrent":
				s.grant.Free(s.at)
			case s.used < 0:
				s.grant.Keep(s.at)
			default:
				s.grant.Settle(s.at, s.used)
			}
		}
		s := &segments[a.seg]
		x := &s.rows[a.row]
		p := s.profiles[x.profile]
		keys := own
		if grouped {
			var room [len(x.users)]uint64
			keys = nil
			for _, b := range w.buckets(p, x, room[:0]) {
				keys = append(keys, bucketKey(b))
			}
		}
		ask, used := asks(params.Metric, x, p)
		ask.Least = limit.PromptNeeds(params.Metric, int64(x.in))
		if w.p.c.IsSpendLimit() {
			ask, used = w.askSpend(s, x, p)
			used = typical.complete(used, ask)
		}
		grants, a.refused = takeAll(limiter, grants[:0], keys, x, spec, now, ask)
		if !a.refused && used >= 0 && (params.Metric == "output_tokens" || params.Metric == "total_tokens") {
			left := grants[0].Room(now)
			for i := range grants {
				left = min(left, grants[i].Room(now))
			}
			if params.Metric == "total_tokens" {
				left -= int64(x.in)
			}
			_, said, _ := x.used()
			used -= max(0, said-max(left, 1)) // the limit would have shortened the answer
		}
		for _, g := range grants {
			if settled {
				heap.Push(&later, pending{at: now + int64(x.took)*int64(tick), grant: g, used: used})
			}
		}
	}
}

func bucketKey(b uint64) limit.Key {
	return limit.Key{Rule: ruleID, Value: strconv.FormatUint(b, 16)}
}

// takeAll reserves for a call in every bucket or in none, and appends the reservations to grants.
func takeAll(l *limit.Limiter, grants []limit.Grant, keys []limit.Key, x *row, spec limit.Spec, now int64, ask limit.Ask) (all []limit.Grant, refused bool) {
	values := []string{ask.Value}
	if ask.Each && ask.Value == "" { // distinct users
		var room [len(x.users)]uint64
		for i, user := range x.counted(room[:0]) {
			if i > 0 {
				values = append(values, "")
			}
			values[i] = text(user)
		}
	}
	for _, k := range keys {
		for _, v := range values {
			ask.Value = v
			g, _, ok := l.Take(k, spec, now, ask)
			if !ok {
				for i := range grants {
					grants[i].Free(now)
				}
				return grants[:0], true
			}
			grants = append(grants, g)
		}
	}
	return grants, false
}

// asks returns what the gateway reserves for a call, and what it settles; -1 stands for the
// reserved amount.
func asks(metric string, x *row, p *profile) (a limit.Ask, used int64) {
	in, out := int64(x.in), int64(x.asked)
	if out == 0 {
		out = UnboundedAsks
	}
	out *= max(int64(x.choices), 1)
	if !p.req.Generates {
		out = 0
	}
	usedIn, usedOut, cached := x.used()
	if usedIn == 0 {
		usedIn = in
	}
	switch metric {
	case "input_tokens":
		return limit.Ask{N: in, AtMost: true}, usedIn
	case "uncached_input_tokens":
		return limit.Ask{N: in, AtMost: true}, usedIn - cached
	case "output_tokens":
		a, used = limit.Ask{N: out, AtMost: true}, usedOut
	case "total_tokens":
		a, used = limit.Ask{N: in + out, AtMost: true}, usedIn+usedOut
	case "tool_calls":
		if a.AtMost, used = true, int64(x.calls); p.req.Features&correction.Tools != 0 {
			a.N = 1
		}
	case "distinct_users":
		return limit.Ask{N: 1, Each: true}, 0
	case "distinct_apps":
		return limit.Ask{N: 1, Each: true, Value: app(p)}, 0
	default:
		return limit.Ask{N: 1}, -1
	}
	if x.usedIn == 0 && x.usedOut == 0 {
		used = -1
	}
	return a, used
}

// lacksOptionPrice reports whether a spend limit refuses a call because one of its options has no price.
func (w *worker) lacksOptionPrice(s *segment, x *row, p *profile) bool {
	if x.billingLen == 0 || !w.p.c.IsSpendLimit() {
		return false
	}
	tariff := w.p.tariff(p)
	s.applyOptions(&tariff, x)
	return len(tariff.FindUnpricedOptions()) > 0
}

// askSpend is asks for a spend limit.
func (w *worker) askSpend(s *segment, x *row, p *profile) (a limit.Ask, used int64) {
	tariff := w.p.tariff(p)
	usage := s.applyOptions(&tariff, x)
	output, _ := asks("output_tokens", x, p)
	a = tariff.Reserve(int64(x.in), output.N, x.asked == 0)
	switch {
	case x.usedIn > 0 || x.usedOut > 0:
		return a, tariff.Count(usage, int64(x.in))
	case x.outcome == Failed || x.flags&flagUnused != 0:
		return a, 0
	}
	return a, -1
}

// typicalCost is the mean cost of a bucket's requests so far.
type typicalCost struct{ sum, requests int64 }

// complete returns the cost of a request. One that was refused has none on record, so it costs what the earlier ones
// did. Its reservation would overstate that many times.
func (t *typicalCost) complete(used int64, ask limit.Ask) int64 {
	if used > 0 {
		t.sum += used
		t.requests++
	}
	if used >= 0 || t.requests == 0 {
		return used
	}
	return min(t.sum/t.requests, ask.N)
}

// app identifies the calling application, in the same way as the gateway.
func app(p *profile) string {
	for _, a := range p.req.Attributes {
		if strings.HasPrefix(a, "app=") {
			return a
		}
	}
	return "key:" + p.req.Key
}

// UnboundedAsks is how many output tokens are reserved for a call that sets no maximum.
const UnboundedAsks = 1024
