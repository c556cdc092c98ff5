package counts

import "time"

// Use is what all gateways together have counted in one bucket.
type Use struct {
	Used  int64
	Until time.Time // when the last of it leaves its window
}

// SumUse returns the use of each bucket of some rules, by rule. It includes the gateways that have left.
func (b *Book) SumUse(rules map[string]bool, now time.Time) map[string]map[[16]byte]Use {
	sums := map[[16]byte]Record{}
	for _, h := range b.holders {
		for bucket, r := range h.records {
			if r.Rule == "" || rules[r.Rule] { // Another gateway may know the rule of this bucket.
				sums[bucket] = sums[bucket].add(r.shift(now.UnixMilli(), 0))
			}
		}
	}
	byRule := map[string]map[[16]byte]Use{}
	for bucket, sum := range sums {
		if sum.Rule == "" || sum.Total() == 0 {
			continue
		}
		var until int64
		for _, part := range sum.Parts {
			until = max(until, part.Until)
		}
		for _, value := range sum.Values {
			until = max(until, value.Until)
		}
		if byRule[sum.Rule] == nil {
			byRule[sum.Rule] = map[[16]byte]Use{}
		}
		byRule[sum.Rule][bucket] = Use{Used: sum.Total(), Until: time.UnixMilli(until).UTC()}
	}
	return byRule
}
