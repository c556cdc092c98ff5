package limit

import (
	"testing"
)

// Each row has a bucket with 20 left of its limit, of which the gateway may use rest without asking.
func TestQuota_AdmitsOrWaits(t *testing.T) {
	t.Parallel()
	const admitted, waits, refused = "admitted", "waits", "refused"
	for name, tc := range map[string]struct {
		rest     int64
		ask      Ask
		want     string
		reserved int64
	}{
		"within its quota":               {5, Ask{N: 5}, admitted, 5},
		"beyond its quota":               {5, Ask{N: 6}, waits, 0},
		"all that is left":               {5, Ask{N: 20}, waits, 0},
		"more than is left":              {5, Ask{N: 21}, refused, 0},
		"a large estimate":               {5, Ask{N: 50, AtMost: true, Least: 20}, waits, 0},
		"whose certain part is too much": {5, Ask{N: 50, AtMost: true, Least: 21}, refused, 0},
		"with all of it in its quota":    {20, Ask{N: 50, AtMost: true}, admitted, 20},
		"an estimate's last try":         {5, Ask{N: 50, AtMost: true, Last: true}, admitted, 5},
		"a last try without quota":       {0, Ask{N: 50, AtMost: true, Last: true}, waits, 0},
		"an exact amount's last try":     {5, Ask{N: 6, Last: true}, waits, 0},
	} {
		for _, source := range []source{fromRounds, fromAggregator} {
			l, b := newBucket(80)
			l.turn.Store(&turn{source: source, n: 2})
			l.alive.Store(testStart)
			b.rest = tc.rest
			b.quota = quota{expires: testStart + 1, current: testStart + 1}
			g, no, ok := l.Take(testKey, testSpec, testStart, tc.ask)
			got := refused
			if ok {
				got = admitted
			} else if no.Share {
				got = waits
			}
			checkEqual(t, name, got, tc.want)
			checkEqual(t, name+": reserved", g.Reserved(), tc.reserved)
			checkEqual(t, name+": wakes the fleet", len(l.waiting) == 1, tc.want == waits)
		}
	}
}

func TestQuota_WaitsOnlyIfThatCanHelp(t *testing.T) {
	t.Parallel()
	granted := turn{source: fromAggregator}
	rationed := turn{source: fromRation, n: 2}
	open := turn{n: 2, open: true, serial: 1}
	full := []claim{{n: 100, until: testStart + second}}
	for name, tc := range map[string]struct {
		turn   turn
		change func(l *Limiter, b *bucket)
		waits  bool
	}{
		"its quota has expired":         {granted, func(_ *Limiter, b *bucket) { b.rest, b.expires = 5, testStart }, true},
		"its quota is still valid":      {granted, func(_ *Limiter, b *bucket) { b.rest, b.expires = 1, testStart+1 }, false},
		"others had used up the limit":  {granted, func(_ *Limiter, b *bucket) { b.others, b.current = full, testStart }, true},
		"others have used up the limit": {granted, func(_ *Limiter, b *bucket) { b.others, b.current = full, testStart+1 }, false},
		"it has used up the limit":      {granted, func(_ *Limiter, b *bucket) { b.countLocked(100) }, false},
		"its ration is used up":         {rationed, func(_ *Limiter, b *bucket) { b.ration = 0 }, true},
		"and so is the limit":           {rationed, func(_ *Limiter, b *bucket) { b.others = full }, false},
		"after a slow step":             {open, func(l *Limiter, _ *bucket) { l.alive.Store(testStart - int64(stood)) }, false},
		"after a pause":                 {open, func(l *Limiter, _ *bucket) { l.alive.Store(testStart - int64(stood) - 1) }, true},
		"alone, also after a pause":     {turn{n: 1}, func(*Limiter, *bucket) {}, false},
		"alone, but expecting others":   {turn{n: 1, open: true}, func(l *Limiter, _ *bucket) { l.lacking.Store(true) }, true},
		"the only one with quota":       {turn{source: fromAggregator, n: 1}, func(*Limiter, *bucket) {}, true},
		"an estimate with nothing left": {open, func(_ *Limiter, b *bucket) { b.others, b.rest = full, 0 }, false},
	} {
		l, b := newBucket(0)
		l.turn.Store(&tc.turn)
		tc.change(l, b)
		_, no, _ := l.Take(testKey, testSpec, testStart, Ask{N: 1, AtMost: true})
		checkEqual(t, name, no.Share, tc.waits)
	}
}

func TestQuota_AddsUpWhatRequestsWaitFor(t *testing.T) {
	t.Parallel()
	for after, want := range map[int64]int64{int64(shareWait) - 1: 7, int64(shareWait): 4} {
		var b bucket
		b.addDemandLocked(3, testStart)
		b.addDemandLocked(4, testStart+after)
		checkEqual(t, "need", b.need, want)
	}
}

func TestQuota_AsksOnceForADistinctValue(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		quota quota
		avail int64
		waits bool
		asked int
	}{
		"new":                {quota{}, 0, true, 1},
		"asked for already":  {quota{asked: []uint64{7}}, 0, true, 1},
		"the report is full": {quota{asked: make([]uint64, wordCounts)}, 0, true, wordCounts},
		"admitted":           {quota{answers: map[uint64]bool{7: true}, expires: testStart + 1}, 100, false, 0},
		"refused":            {quota{answers: map[uint64]bool{7: false}, expires: testStart + 1}, 0, false, 0},
		"admitted long ago":  {quota{answers: map[uint64]bool{7: true}, expires: testStart}, 0, true, 1},
	} {
		_, b := newBucket(0)
		b.quota = tc.quota
		avail, waits := b.askValueLocked(7, testStart)
		if avail != tc.avail || waits != tc.waits || len(b.asked) != tc.asked {
			t.Errorf("%s: %d available, waits %t, asks for %d values", name, avail, waits, len(b.asked))
		}
	}
}

// Each row starts from a bucket that has just reported its count of 5.
func TestQuota_ReportsOnlyNews(t *testing.T) {
	t.Parallel()
	const recently = testStart - 2*int64(Pace)
	renewal := testStart - lifetime(0)/3
	for name, tc := range map[string]struct {
		change  func(b *bucket)
		reports bool
		extra   int64
	}{
		"nothing":                       {func(*bucket) {}, false, 0},
		"a new count":                   {func(b *bucket) { b.countLocked(1) }, true, 0},
		"a reservation":                 {func(b *bucket) { b.reserved = 1 }, true, 0},
		"a waiting request":             {func(b *bucket) { b.need, b.used = 1, 0 }, true, 0},
		"one after others":              {func(b *bucket) { b.need, b.used, b.reported = 1, 3, 0 }, true, 6},
		"steady requests":               {func(b *bucket) { b.used, b.reported = 3, recently+1 }, true, 6},
		"slow requests":                 {func(b *bucket) { b.used, b.reported = 3, recently }, false, 0},
		"a single request":              {func(b *bucket) { b.used, b.lastAmount = 3, 3 }, false, 0},
		"expired quota":                 {func(b *bucket) { b.rest, b.expires = 3, testStart }, false, 0},
		"a seen value":                  {func(b *bucket) { b.set = &set{tell: []uint64{7}} }, true, 0},
		"a new aggregator":              {func(b *bucket) { b.unknown = true }, true, 0},
		"which need not hear of it":     {func(b *bucket) { *b = bucket{unknown: true} }, false, 0},
		"places, recently reported":     {func(b *bucket) { b.spec.Window, b.reported = 0, renewal }, false, 0},
		"places that need a renewal":    {func(b *bucket) { b.spec.Window, b.reported = 0, renewal-1 }, true, 0},
		"a window needs no renewal":     {func(b *bucket) { b.reported = 0 }, false, 0},
		"a count within the claim":      {func(b *bucket) { b.last = b.reported + quotaLasts }, false, 0},
		"a count that would outlast it": {func(b *bucket) { b.last = b.reported + quotaLasts + 1 }, true, 0},
	} {
		_, b := newBucket(5)
		b.reportLocked(testStart)
		tc.change(b)
		e, reports := b.reportLocked(testStart)
		checkEqual(t, name, reports, tc.reports)
		checkEqual(t, name+": asks in advance", e.Extra, tc.extra)
		checkEqual(t, name+": restored", e.Restored, false)
	}
}

func TestQuota_TakesAGrant(t *testing.T) {
	t.Parallel()
	_, b := newBucket(0)
	b.quota = quota{need: 3, reported: testStart}
	b.takeGrantLocked(entry{}, testStart)
	checkEqual(t, "claims after an empty grant", len(b.others), 0)
	checkEqual(t, "quota after it", b.quota, quota{need: 3, reported: testStart, current: testStart + int64(Pace)})

	b.takeGrantLocked(entry{Values: []uint64{1}}, testStart)
	b.takeGrantLocked(entry{Asked: []uint64{2}}, testStart+quotaLasts-1)
	checkEqual(t, "recent answers", b.answers, map[uint64]bool{1: true, 2: false})
	b.takeGrantLocked(entry{Values: []uint64{3}}, testStart+quotaLasts)
	checkEqual(t, "answers after those have expired", b.answers, map[uint64]bool{3: true})

	b.answers = nil
	b.takeGrantLocked(entry{Need: 1, Values: []uint64{4}}, testStart)
	checkEqual(t, "answers beside valid quota", b.answers, map[uint64]bool{4: true})
}
