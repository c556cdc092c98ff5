package regression

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"andon/internal/domain/monitoring/change"
	"andon/order"
)

// detectionDelay is the number of requests within which a changed prompt is recorded.
const detectionDelay = 60

var released = time.Date(2027, 1, 4, 9, 0, 0, 0, time.UTC)

// release is the traffic of one API key around a change, at one request a second.
type release struct {
	measure Measure
	history int                      // requests before the change
	rate    func(second int) float64 // The second is negative before the change.
	isExact bool
}

// play returns the number of requests after the change at which a rise is reported, or 0 if none is.
func (r release) play(seed uint64) int {
	random := rand.New(rand.NewPCG(seed, 1))
	cohorts := make([]order.Cohort, order.UserGroups)
	for i := range cohorts {
		cohorts[i].UserGroup = i + 1
	}
	var watch Watch
	for second := -r.history; !watch.IsOver; second++ {
		counts := order.ResponseCounts{Requests: 1, Checked: 1}
		isEvent := random.Float64() < r.rate(second)
		if isEvent && r.measure == Failed {
			counts = order.ResponseCounts{Requests: 1, Failed: 1}
		} else if isEvent {
			counts.Declined = 1
		}
		cohort := &cohorts[random.IntN(len(cohorts))]
		if second < 0 {
			cohort.Before.Add(counts)
		} else {
			cohort.After.Add(counts)
		}
		if r.isExact {
			cohort.Earlier = cohort.Before
			cohort.Changed = cohort.After
		}
		age := time.Duration(second) * time.Second
		if second+1 < detectionDelay || released.Add(age).Before(watch.Due) {
			continue
		}
		if _, hasRisen := watch.Look(new(Compare(cohorts)), age > ShortSpan, released.Add(age)); hasRisen {
			return second + 1
		}
	}
	return 0
}

// riseBetween returns a rate of 50% between two seconds, and of 1% otherwise.
func riseBetween(first, end int) func(int) float64 {
	return func(second int) float64 {
		if second >= first && second < end {
			return 0.5
		}
		return 0.01
	}
}

func TestWatch_ReportsARiseWithin100Requests(t *testing.T) {
	t.Parallel()
	for _, history := range []int{100, 3600} {
		var delays []int
		for seed := range uint64(200) {
			delays = append(delays, release{history: history, rate: riseBetween(0, 9999)}.play(seed))
		}
		t.Logf("with %d earlier requests, the rise was reported after %d to %d requests", history, slices.Min(delays), slices.Max(delays))
		if slices.Min(delays) == 0 || slices.Max(delays) > 100 {
			t.Error("a rise was missed or late")
		}
	}
}

func TestWatch_BlamesOnlyWhatFitsTheChange(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		release
		isReported bool
	}{
		"lasting failures":                    {release{measure: Failed, rate: riseBetween(0, 9999)}, true},
		"a burst of failures":                 {release{measure: Failed, rate: riseBetween(10, 55)}, false},
		"a release that widens":               {release{rate: riseBetween(900, 9999)}, true},
		"a rise long after a constant prompt": {release{rate: riseBetween(900, 9999), isExact: true}, false},
	} {
		c.history = 1000
		for seed := range uint64(20) {
			if delay := c.play(seed); (delay > 0) != c.isReported {
				t.Errorf("%s, seed %d: reported after %d requests", name, seed, delay)
			}
		}
	}
}

func TestCompare_ComparesLikeWithLike(t *testing.T) {
	t.Parallel()
	of := func(declined, checked int64) order.ResponseCounts {
		return order.ResponseCounts{Requests: checked, Checked: checked, Declined: declined}
	}
	calm := order.Cohort{Before: of(10, 1000), After: of(1, 100)}
	for name, c := range map[string]struct {
		cohorts  []order.Cohort
		hasRisen bool
	}{
		"a small release":         {[]order.Cohort{{Before: of(10, 1000), After: of(40, 2000), Earlier: of(30, 2970), Changed: of(20, 30)}}, true},
		"a shift between prompts": {[]order.Cohort{{Before: of(33, 1000), After: of(330, 1000), Earlier: of(33, 100), Changed: of(330, 1000)}}, false},
		"a shift between keys":    {[]order.Cohort{calm, {Key: "k-2", Before: of(40, 100), After: of(400, 1000)}}, false},
		"a new instruction":       {[]order.Cohort{calm, {Corrections: "c-1", After: of(90, 100)}}, false},
		"one persistent user":     {[]order.Cohort{calm, {UserGroup: 3, After: of(90, 100)}}, false},
		"the only user":           {[]order.Cohort{{UserGroup: 3, Before: of(1, 100), After: of(90, 100)}}, true},
		"a side on each gateway":  {[]order.Cohort{{Before: of(1, 100)}, {After: of(50, 100)}}, true},
		"no earlier checks":       {[]order.Cohort{{Before: order.ResponseCounts{Requests: 1000}, After: of(33, 100)}}, false},
		"a drift of a busy key":   {[]order.Cohort{{Before: of(33000, 100000), After: of(42000, 100000)}}, false},
		"a fall":                  {[]order.Cohort{{Before: of(900, 1000), After: of(100, 1000)}}, false},
	} {
		if rise, hasRisen := new(Compare(c.cohorts)).findRise(Declined); hasRisen != c.hasRisen {
			t.Errorf("%s: %+v counts as a rise: %t", name, rise, hasRisen)
		}
	}
}

func TestFindPeriod_StopsAtOtherChangesAndRollbacks(t *testing.T) {
	t.Parallel()
	at := func(minute int) time.Time { return released.Add(time.Duration(minute) * time.Minute) }
	edit := func(key string, minute int) change.Trace {
		return change.Trace{ID: "ch-1", At: at(minute), Keys: []order.ChangedKey{{Key: key, Since: at(minute)}}}
	}
	own := edit("k-1", 0)
	all := []change.Trace{edit("k-1", -20), own, edit("k-1", 1), edit("k-2", 5), edit("k-1", 30)}
	if got := FindPeriod(&own, all, nil, ShortSpan); got != (Period{at(-20), at(30)}) {
		t.Errorf("a varying prompt has the period %v", got)
	}
	own.Keys[0].Hashes = order.PromptHashes{Earlier: []order.PromptHash{2}, Changed: []order.PromptHash{3}}
	if got := FindPeriod(&own, all, []time.Time{at(45)}, ShortSpan); got != (Period{at(-60), at(45)}) {
		t.Errorf("a constant prompt has the period %v", got)
	}
}
