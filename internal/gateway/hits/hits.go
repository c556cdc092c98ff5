// Package hits counts the calls that each correction has reached on one gateway, for its heartbeats.
//
// The memory for a correction is fixed, and calls share a lock only with others that the same
// correction has reached.
package hits

import (
	"math"
	"math/bits"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"andon/correction"
	"andon/internal/gateway/reviewcount"
	"andon/order"
)

// Counts holds, for each correction, the calls that it has refused, limited or changed since the
// gateway started. For one in shadow mode it counts those that it would have. The zero value is
// ready, and safe for concurrent use.
type Counts struct {
	Reviews *reviewcount.Book // of session filters, which outlast a restart; may be nil

	of   sync.Map                  // id → *hit
	due  atomic.Bool               // an early report is scheduled
	last atomic.Pointer[time.Time] // when the last one was made
}

// Heartbeats report the counts every few seconds. An operator who has just applied a correction
// looks sooner, so its first hits are reported early, and so is one after a long pause.
const (
	fewHits     = 100
	longPause   = time.Minute
	reportPause = 500 * time.Millisecond // between two early reports
)

type hit struct {
	mu     sync.Mutex
	calls  int64
	users  estimate
	last   time.Time
	recent minute

	endpoints []string // the types of those at which the calls arrived

	rules order.RuleCounts // Reports share it, so it is replaced and never changed.

	checked, unchecked int64 // see AddCheck

	samples      int // since samplesBegan
	samplesBegan time.Time
}

// A filter in shadow mode gives its classifier at most maxSamples requests in each samplePeriod, which bounds its cost.
const (
	maxSamples   = 100
	samplePeriod = 10 * time.Second
)

// DrawSample reports whether the classifier of a filter in shadow mode may get another request.
func (h *Counts) DrawSample(id string, now time.Time) bool {
	x := h.find(id)
	x.mu.Lock()
	defer x.mu.Unlock()
	if now.Sub(x.samplesBegan) >= samplePeriod {
		x.samplesBegan = now
		x.samples = 0
	}
	x.samples++
	return x.samples <= maxSamples
}

// AddCheck counts a call that the classifier of a filter in shadow mode has judged, or on which the filter was not
// tried. It reports whether the count is worth an early report.
func (h *Counts) AddCheck(id string, isChecked bool) (news bool) {
	x := h.find(id)
	x.mu.Lock()
	defer x.mu.Unlock()
	if isChecked {
		x.checked++
	} else {
		x.unchecked++
	}
	return x.checked+x.unchecked <= fewHits
}

// Add counts a call. user is the pseudonym of its end user; "" if it is not known. news
// reports whether the count is worth an early report.
func (h *Counts) Add(id, user, endpoint string, at time.Time) (news bool) {
	x := h.find(id)
	x.mu.Lock()
	defer x.mu.Unlock()
	news = x.calls < fewHits || at.Sub(x.last) > longPause
	if !slices.Contains(x.endpoints, endpoint) {
		x.endpoints = append(slices.Clip(x.endpoints), endpoint) // A report may still refer to the old list.
		news = true
	}
	x.calls, x.last = x.calls+1, at
	x.recent.add(at)
	if n, err := strconv.ParseUint(user, 16, 64); err == nil {
		x.users.add(n)
	}
	return news
}

// AddRule counts a call that has matched a built-in rule of a filter.
func (h *Counts) AddRule(id, rule string, at time.Time) {
	x := h.find(id)
	x.mu.Lock()
	defer x.mu.Unlock()
	x.rules = x.rules.Plus(order.RuleCount{Rule: rule, Calls: 1, Last: at})
}

func (h *Counts) find(id string) *hit {
	v, ok := h.of.Load(id)
	if !ok {
		v, _ = h.of.LoadOrStore(id, new(hit))
	}
	return v.(*hit)
}

// ReportSoon calls announce in the background: at once, or when reportPause has passed since the
// last time. Calls in the meantime are covered by that one.
func (h *Counts) ReportSoon(announce func()) {
	if !h.due.CompareAndSwap(false, true) {
		return
	}
	var wait time.Duration
	if last := h.last.Load(); last != nil {
		wait = reportPause - time.Since(*last)
	}
	time.AfterFunc(wait, func() {
		now := time.Now()
		h.last.Store(&now)
		h.due.Store(false)
		announce()
	})
}

// Report returns the counts. Those of corrections that the policy no longer has are returned a last
// time, and deleted.
func (h *Counts) Report(policy *correction.Policy) map[string]order.Hits {
	isActive := map[string]bool{}
	policy.Each(func(r *correction.Rule) bool {
		isActive[r.Correction.ID] = true
		return true
	})
	all := map[string]order.Hits{}
	h.of.Range(func(id, v any) bool {
		if !isActive[id.(string)] {
			h.of.Delete(id)
		}
		x := v.(*hit)
		x.mu.Lock()
		defer x.mu.Unlock()
		if len(all) < order.MaxHits {
			all[id.(string)] = order.Hits{Calls: x.calls, Users: x.users.count(), Last: x.last, LastMinute: new(x.recent.sum(time.Now())),
				Endpoints: x.endpoints, Rules: x.rules, Checked: x.checked, Unchecked: x.unchecked}
		}
		return true
	})
	h.Reviews.Report(all, func(id string) bool { return !isActive[id] })
	return all
}

// minute counts calls by the second, for the last 60 seconds.
type minute [60]struct{ second, calls int64 }

func (m *minute) add(at time.Time) {
	second := at.Unix()
	slot := &m[uint64(second)%uint64(len(m))]
	if slot.second != second {
		slot.second, slot.calls = second, 0
	}
	slot.calls++
}

func (m *minute) sum(now time.Time) (calls int64) {
	for _, slot := range m {
		if age := now.Unix() - slot.second; age >= 0 && age < int64(len(m)) {
			calls += slot.calls
		}
	}
	return calls
}

// estimate counts how many different values were added, with a standard error of 3 %
// (HyperLogLog with linear counting for small numbers).
type estimate [1024]uint8

// add counts a value, given as a uniformly distributed 64-bit hash.
func (d *estimate) add(hash uint64) {
	i := hash % uint64(len(d))
	d[i] = max(d[i], uint8(bits.LeadingZeros64(hash|1))+1)
}

func (d *estimate) count() int64 {
	const m = float64(len(d))
	sum, empty := 0.0, 0
	for _, zeros := range d {
		if sum += math.Ldexp(1, -int(zeros)); zeros == 0 {
			empty++
		}
	}
	n := 0.7213 / (1 + 1.079/m) * m * m / sum
	if n <= 2.5*m && empty > 0 {
		n = m * math.Log(m/float64(empty))
	}
	return int64(math.Round(n))
}
