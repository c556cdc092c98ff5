package regression

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// This file has the test for marks that are rare and come in bursts, such as bad ratings. It counts every event, and
// discounts the evidence by how much the earlier counts have varied.

// Thresholds for the log likelihood ratio, after its division by the dispersion.
const (
	EvidenceAfterChange = 6.0
	EvidenceAtAnyTime   = 18.0 // Without a change to start from, Andon looks far more often.
	EvidenceOfCause     = 3.0  // It only chooses among the causes of a rise that is already known.
	evidenceOfRepair    = 5.0
)

const (
	minDispersion = 2.0 // It also serves while there are few earlier minutes.
	minMinutes    = 10

	// minEarlierRatings shows that an application was already sending ratings.
	minEarlierRatings = 3
)

// Slot has the responses of a short period.
type Slot struct {
	Start time.Time
	Rate
	Good  int64           // ratings
	Users map[uint8]int64 // the events of named users, by one byte of a checksum of each
}

// Doubling tests whether a rate has at least doubled.
type Doubling struct {
	IsRated      bool // The events are bad ratings.
	HasManyUsers bool // The rise has to remain without any two users.
}

func sumSlots(slots []Slot) (sum Slot) {
	for i := range slots {
		sum.Rate = sum.plus(slots[i].Rate)
		sum.Good += slots[i].Good
	}
	sum.Events = min(sum.Events, sum.Trials)
	return sum
}

// SumSlots returns the rate of some slots together.
func SumSlots(slots []Slot) Rate { return sumSlots(slots).Rate }

// weighDoubling returns the log likelihood ratio of a rise, or 0 unless the rate has doubled.
func weighDoubling(before, after Rate) float64 {
	if before.Trials <= 0 || after.Events < minEvents || after.share() < 2*before.share() {
		return 0
	}
	return computeLogRatio(before, after)
}

func computeLogRatio(a, b Rate) float64 {
	return computeLogLikelihood(a) + computeLogLikelihood(b) - computeLogLikelihood(a.plus(b))
}

// measureDispersion returns the variance over the mean of the counts per minute. It measures each count against what
// that minute's load would give, so that a varying load is not taken for bursts.
func measureDispersion(slots []Slot) float64 {
	total := SumSlots(slots)
	var squares float64
	var minute Rate
	minutes := 0
	for i := range slots {
		minute = minute.plus(slots[i].Rate)
		if i+1 == len(slots) || slots[i+1].Start.Unix()/60 != slots[i].Start.Unix()/60 {
			excess := float64(minute.Events) - total.share()*float64(minute.Trials)
			squares += excess * excess
			minutes++
			minute = Rate{}
		}
	}
	if minutes < minMinutes || total.Events == 0 {
		return minDispersion
	}
	return max(squares/float64(total.Events), minDispersion)
}

// Shows reports whether the rate has doubled from some slots to others, with so much evidence.
func (d Doubling) Shows(earlier, later []Slot, evidence float64) bool {
	before, after := sumSlots(earlier), sumSlots(later)
	if weighDoubling(before.Rate, after.Rate) < evidence*minDispersion || d.IsRated && before.Events+before.Good < minEarlierRatings {
		return false
	}
	dispersion := measureDispersion(earlier)
	if weighDoubling(before.Rate, after.Rate) < evidence*dispersion {
		return false
	}
	// If good ratings have risen too, users have had that many more chances to rate.
	growth := float64(after.Good) / float64(after.Trials) / ((float64(before.Good) + 0.5) / float64(before.Trials))
	after.Trials = int64(float64(after.Trials) * max(growth, 1))
	if weighDoubling(before.Rate, after.Rate) < evidence*dispersion {
		return false
	}
	if !d.HasManyUsers {
		return true
	}
	ofLoudest := countLoudest(later)
	return weighDoubling(before.Rate, after.minus(Rate{ofLoudest, ofLoudest})) >= evidence*dispersion/2
}

// countLoudest returns the events of the users who have the most.
func countLoudest(slots []Slot) (events int64) {
	byUser := map[uint8]int64{}
	for i := range slots {
		for user, n := range slots[i].Users {
			byUser[user] += n
		}
	}
	counts := slices.SortedFunc(maps.Values(byUser), func(a, b int64) int { return cmp.Compare(b, a) })
	for _, n := range counts[:min(len(counts), ignoredUsers)] {
		events += n
	}
	return events
}

// FindStart returns the slot from which the rate has most clearly doubled. It reports false without so much evidence.
func (d Doubling) FindStart(slots []Slot, evidence float64) (first int, hasRisen bool) {
	before := SumSlots(slots)
	var after Rate
	best := evidence * minDispersion
	for i := len(slots) - 1; i > 0; i-- {
		before = before.minus(slots[i].Rate)
		after = after.plus(slots[i].Rate)
		if weight := weighDoubling(before, after); weight >= best {
			best = weight
			first = i
		}
	}
	return first, first > 0 && d.Shows(slots[:first], slots[first:], evidence)
}

// Repair says what a correction has done about a rise.
type Repair string

// The results of a correction.
const (
	TooEarly  Repair = "too_early"
	Helped    Repair = "helped"
	NotHelped Repair = "not_helped"
)

// JudgeRepair compares the responses since a correction with those before a rise and during it.
func (d Doubling) JudgeRepair(before, during Slot, since []Slot, dispersion float64) Repair {
	now := sumSlots(since)
	expected := float64(before.Events+before.Good) / float64(max(before.Trials, 1)) * float64(now.Trials)
	isSilent := d.IsRated && float64(now.Events+now.Good) < expected/4 // An application that stops rating has not got better.
	usual := max(2*before.share(), before.share()+(during.share()-before.share())/4)
	switch {
	case now.share() > usual && weighDoubling(before.Rate, now.Rate) >= EvidenceAfterChange*dispersion:
		return NotHelped
	case !isSilent && now.share() <= usual && 2*now.share() <= during.share() && computeLogRatio(during.Rate, now.Rate) >= evidenceOfRepair*dispersion:
		return Helped
	}
	return TooEarly
}

// Summarize returns the sum of some slots and their dispersion, which is all that JudgeRepair needs of them.
func Summarize(slots []Slot) (sum Slot, dispersion float64) {
	return sumSlots(slots), measureDispersion(slots)
}
