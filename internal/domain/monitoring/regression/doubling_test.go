package regression

import (
	"flag"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

var (
	ratingSeeds = flag.Int("rating-seeds", 200, "simulate this many applications for each figure about ratings")
	ratedKeys   = flag.Int("rated-keys", 5, "simulate a week of this many steady API keys")
)

// application draws the ratings of one API key, minute by minute.
type application struct {
	random    *rand.Rand
	load      float64 // responses per minute
	bad, good float64 // the rates of ratings
	burst     float64 // how many bad ratings a complaining user sends on average
	users     int
	minute    int64
}

func newApplication(seed int) *application {
	random := rand.New(rand.NewPCG(uint64(seed), 1))
	return &application{random: random, load: 150, bad: 0.01, good: 0.03, burst: 1 + random.Float64(), users: 200}
}

func (a *application) drawCount(mean float64) (n int64) {
	for sum := a.random.ExpFloat64(); sum < mean; sum += a.random.ExpFloat64() {
		n++
	}
	return n
}

func (a *application) drawMinute() Slot {
	a.minute++
	slot := Slot{Start: time.Unix(60*a.minute, 0), Good: a.drawCount(a.load * a.good)}
	slot.Trials = int64(a.load)
	for range a.drawCount(a.load * a.bad / a.burst) {
		size := int64(1)
		for a.random.Float64() > 1/a.burst {
			size++
		}
		a.addComplaints(&slot, uint8(a.random.IntN(max(a.users, 1))), size)
	}
	return slot
}

func (a *application) addComplaints(slot *Slot, user uint8, count int64) {
	count = min(count, slot.Trials-slot.Events)
	slot.Events += count
	if a.users > 0 {
		if slot.Users == nil {
			slot.Users = map[uint8]int64{}
		}
		slot.Users[user] += count
	}
}

func (a *application) drawMinutes(count int) (slots []Slot) {
	for range count {
		slots = append(slots, a.drawMinute())
	}
	return slots
}

func (a *application) test() Doubling { return Doubling{IsRated: true, HasManyUsers: a.users >= 5} }

// measureDetection returns the median of the responses that it takes to notice a rise from 1% to 4%.
func measureDetection(hasRisen func(d Doubling, before, after []Slot) bool) int64 {
	var needed []int64
	for seed := range *ratingSeeds {
		a := newApplication(seed)
		before := a.drawMinutes(120)
		a.bad = 0.04
		var after []Slot
		for len(after) < 200 && !hasRisen(a.test(), before, after) {
			after = append(after, a.drawMinute())
		}
		needed = append(needed, SumSlots(after).Trials)
	}
	slices.Sort(needed)
	return needed[len(needed)/2]
}

func TestDoubling_NoticesBadRatings(t *testing.T) {
	t.Parallel()
	afterChange := measureDetection(func(d Doubling, before, after []Slot) bool { return d.Shows(before, after, EvidenceAfterChange) })
	atAnyTime := measureDetection(func(d Doubling, before, after []Slot) bool {
		_, hasRisen := d.FindStart(slices.Concat(before, after), EvidenceAtAnyTime)
		return hasRisen
	})
	t.Logf("The median is %d responses after a change, and %d without one.", afterChange, atAnyTime)
	if afterChange > 1200 || atAnyTime > 3000 {
		t.Fail()
	}
}

func TestDoubling_AccusesFewHarmlessChanges(t *testing.T) {
	t.Parallel()
	type trap struct{ before, after func(*application) }
	nothing := func(*application) {}
	for name, trap := range map[string]trap{
		"steady":                {nothing, nothing},
		"large bursts":          {func(a *application) { a.burst = 3 }, nothing},
		"three users":           {func(a *application) { a.users = 3 }, nothing},
		"no users":              {func(a *application) { a.users = 0 }, nothing},
		"only bad ratings":      {func(a *application) { a.good = 0 }, nothing},
		"falling load":          {nothing, func(a *application) { a.load = 20 }},
		"a more visible button": {nothing, func(a *application) { a.bad, a.good = 0.04, 0.12 }},
		"the first ratings":     {func(a *application) { a.bad, a.good = 0, 0 }, func(a *application) { a.bad = 0.04 }},
		"an angry user":         {nothing, nothing},
	} {
		accused := 0
		for seed := range *ratingSeeds {
			a := newApplication(seed)
			trap.before(a)
			before := a.drawMinutes(120)
			trap.after(a)
			after := a.drawMinutes(240)
			for i := range after[:20] {
				if name == "an angry user" {
					a.addComplaints(&after[i], 7, 10)
				}
			}
			for end := range after {
				if a.test().Shows(before, after[:end+1], EvidenceAfterChange) {
					accused++
					break
				}
			}
		}
		t.Logf("With %s, %d of %d harmless changes are accused.", name, accused, *ratingSeeds)
		if 100*accused > *ratingSeeds {
			t.Fail()
		}
	}
}

func TestDoubling_StaysQuietForAWeek(t *testing.T) {
	t.Parallel()
	const week, kept = 7 * 24 * 60, 120
	cases := 0
	for seed := range *ratedKeys {
		a := newApplication(seed)
		a.load = math.Round(10 * math.Pow(60, a.random.Float64()))
		var slots []Slot
		for minute := range week {
			slots = append(slots, a.drawMinute())
			if first := len(slots) - kept - 60; minute%60 == 0 && minute > kept+60 { // Old minutes become an hour, as in package quality.
				hour := sumSlots(slots[first : first+60])
				hour.Start = slots[first].Start
				slots = slices.Replace(slots, first, first+60, hour)
			}
			if _, hasRisen := a.test().FindStart(slots, EvidenceAtAnyTime); hasRisen {
				cases++
				break
			}
		}
	}
	t.Logf("%d of %d steady keys get a case.", cases, *ratedKeys)
	if 100*cases > *ratedKeys {
		t.Fail()
	}
}

func TestJudgeRepair_NeverPraisesAUselessCorrection(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		bad, good float64
		want      Repair
	}{
		"it helps":         {0.01, 0.03, Helped},
		"it does not help": {0.04, 0.03, NotHelped},
		"ratings stop":     {0, 0, TooEarly},
	} {
		results := map[Repair]int{}
		for seed := range *ratingSeeds {
			a := newApplication(seed)
			before, dispersion := Summarize(a.drawMinutes(120))
			a.bad = 0.04
			during, _ := Summarize(a.drawMinutes(15))
			a.bad, a.good = c.bad, c.good
			result := TooEarly
			for since := a.drawMinutes(1); len(since) < 200 && result == TooEarly; since = append(since, a.drawMinute()) {
				result = a.test().JudgeRepair(before, during, since, dispersion)
			}
			results[result]++
		}
		t.Logf("If %s, the results are %v.", name, results)
		if 10*results[c.want] < 9**ratingSeeds || c.want != Helped && 100*results[Helped] > *ratingSeeds {
			t.Fail()
		}
	}
}
