package limit

import (
	"testing"

	"andon/internal/domain/counts"
)

var (
	testSelf   = Process{"gw-5", "boot"}
	testLeader = Process{"gw-3", "boot"}
	testOther  = Process{"gw-7", "boot"}
)

func TestPool_Grant(t *testing.T) {
	t.Parallel()
	earlier := Process{testSelf.Name, "earlier"}
	for name, tc := range map[string]struct {
		holder  Process // has a claim of 40
		report  entry
		want    entry
		total   int64
		changes int
	}{
		"nothing to report":       {testOther, entry{}, entry{N: 40}, 40, 0},
		"what it needs":           {testOther, entry{N: 10, Need: 5}, entry{N: 40, Need: 5}, 55, 1},
		"more than is left":       {testOther, entry{N: 10, Need: 70}, entry{N: 40, Need: 50}, 100, 1},
		"its count has expired":   {testSelf, entry{}, entry{}, 0, 1},
		"restored from its disk":  {earlier, entry{N: 30, Restored: true}, entry{N: 10}, 40, 2},
		"restarted without disk":  {earlier, entry{N: 30}, entry{N: 40}, 70, 1},
		"restored, another's sum": {testOther, entry{N: 30, Restored: true}, entry{N: 40}, 70, 1},
		"restored, and known":     {testSelf, entry{N: 30, Restored: true}, entry{}, 30, 1},
		"its claim was saved":     {Process{testSelf.Name, savedBoot}, entry{N: 30}, entry{}, 30, 2},
	} {
		p := newPool()
		bucket := p.find(Hash{})
		p.setClaim(bucket, tc.holder, claim{n: 40, until: testStart + second})
		tc.report.Limit = 100
		checkEqual(t, name, p.grant(testSelf, tc.report, testStart), tc.want)
		checkEqual(t, name+": total", bucket.n, tc.total)
		checkEqual(t, name+": copies for the deputy", len(p.changes), tc.changes)
		checkEqual(t, name+": size", p.size, len(bucket.claims))
	}
}

func TestPool_AdmitsDistinctValuesUpToTheLimit(t *testing.T) {
	t.Parallel()
	p := newPool()
	p.grant(testOther, entry{Limit: 2, Values: []uint64{1}}, testStart)
	checkEqual(t, "answer", p.grant(testSelf, entry{Limit: 2, Asked: []uint64{2, 3, 1}}, testStart), entry{Values: []uint64{2, 1}, Asked: []uint64{3}})
	checkEqual(t, "answer without values", p.grant(testSelf, entry{Limit: 2, N: 1}, testStart), entry{N: 1})
	checkEqual(t, "size", p.size, 2)
}

func TestPool_StoresNothingNewWhenFull(t *testing.T) {
	t.Parallel()
	p := newPool()
	bucket := p.find(testHash)
	p.size = maxClaims - 2
	p.setClaim(bucket, testSelf, claim{n: 1})
	p.setValue(bucket, 1, 5)
	p.setClaim(bucket, testOther, claim{n: 10})
	p.setValue(bucket, 2, 5)
	p.setClaim(bucket, testSelf, claim{n: 2})
	p.setValue(bucket, 1, 6)
	checkEqual(t, "total", bucket.n, 2)
	checkEqual(t, "values", bucket.values, map[uint64]int64{1: 6})
}

func TestPool_Expires(t *testing.T) {
	t.Parallel()
	p := newPool()
	bucket := p.find(Hash{})
	p.setClaim(bucket, testSelf, claim{n: 1, until: testStart})
	p.setClaim(bucket, testOther, claim{n: 6, until: testStart + 1, parts: []counts.Part{{N: 2, Until: testStart}, {N: 4, Until: testStart + 1}}})
	bucket.expireAt = testStart
	checkEqual(t, "claims of others", p.grant(testLeader, entry{}, testStart).N, 4)

	p.setValue(p.find(testHash), 7, testStart+int64(lost))
	p.sweep(testStart + 1)
	checkEqual(t, "buckets after a sweep", len(p.totals), 1)
	p.sweep(testStart + int64(lost))
	checkEqual(t, "buckets within a minute", len(p.totals), 1)
	checkEqual(t, "copies when the value expires", p.copyAll(testStart+int64(lost)), nil)
	p.sweep(testStart + 1 + int64(lost))
	checkEqual(t, "buckets after the next sweep", len(p.totals), 0)
}
