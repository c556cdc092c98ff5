package limit

import (
	"cmp"
	"slices"
)

// Use is what is counted under one correction.
type Use struct {
	Buckets int      // values with a count
	Used    int64    // total of all buckets
	Most    []Bucket // the buckets with the highest counts, highest first
}

// Bucket is the count for one value. If distinct values are counted, Used is their number.
type Bucket struct {
	Value string
	By    By
	Used  int64
}

// Used returns the counts at time now under the corrections for which want returns true, with
// up to most values each. It locks every bucket for a moment.
func (l *Limiter) Used(now int64, want func(rule string) bool, most int) map[string]Use {
	out := map[string]Use{}
	l.buckets.Range(func(k Key, b *bucket) bool {
		if !want(k.Rule) {
			return true
		}
		b.mu.Lock()
		b.advanceLocked(now)
		n, gone := b.sum, b.gone
		b.mu.Unlock()
		if gone || n <= 0 {
			return true
		}
		u := out[k.Rule]
		u.Buckets++
		u.Used += n
		at, _ := slices.BinarySearchFunc(u.Most, n, func(x Bucket, n int64) int { return cmp.Compare(n, x.Used) })
		if at < most {
			u.Most = slices.Insert(u.Most, at, Bucket{k.Value, k.By, n})
			u.Most = u.Most[:min(len(u.Most), most)]
		}
		out[k.Rule] = u
		return true
	})
	return out
}

// ListOwn returns this gateway's own count in each bucket of a rule.
func (l *Limiter) ListOwn(now int64, rule string) map[Hash]int64 {
	own := map[Hash]int64{}
	l.eachBucket(func(b *bucket) {
		if b.key.Rule != rule {
			return
		}
		b.advanceLocked(now)
		if b.sum > 0 {
			own[b.hash] = b.sum
		}
	})
	return own
}
