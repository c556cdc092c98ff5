package regression

import (
	"math"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"
)

const steadyKeys = 100

// countBlamedChanges lets each key make four harmless changes a day, at a steady rate from 0% to 40%. Only the hours
// around a change are compared, so it draws no requests for the other hours.
func countBlamedChanges() (changes, blamed int) {
	changes = steadyKeys * 7 * 4
	for i := range changes {
		steady := func(int) float64 { return 0.4 * float64(i%steadyKeys) / (steadyKeys - 1) }
		if (release{history: 3600, rate: steady}).play(uint64(i)) > 0 {
			blamed++
		}
	}
	return changes, blamed
}

// steadyKey is an application whose share of declined responses never changes.
type steadyKey struct {
	rate      float64
	perSecond float64 // on average
	swing     float64 // At 1, the key is idle once a day.
	peak      float64 // as a share of the day
	users     int     // 0: its requests name none
}

// drawSteadyKey returns a key with a rate from 0% to 80%, and from one request in ten minutes to ten in a second.
func drawSteadyKey(random *rand.Rand, number int) steadyKey {
	return steadyKey{
		rate:      0.8 * float64(number) / (steadyKeys - 1),
		perSecond: math.Pow(6000, random.Float64()) / 600,
		swing:     random.Float64(),
		peak:      random.Float64(),
		users:     []int{0, 8, 1000}[random.IntN(3)],
	}
}

// playWeek reports a week of the key's responses every ten seconds.
func (k steadyKey) playWeek(random *rand.Rand) (responses int64, rises int) {
	const day = 24 * time.Hour
	var rates KeyRates
	untilNext := random.ExpFloat64()
	for age := time.Duration(0); age < 7*day; age += reportEvery {
		rhythm := 1 + k.swing*math.Cos(2*math.Pi*(float64(age)/float64(day)-k.peak))
		untilNext -= k.perSecond * rhythm * reportEvery.Seconds()
		report := Responses{Model: "big", At: released.Add(age)}
		for ; untilNext < 0; untilNext += random.ExpFloat64() {
			report.Trials++
			if random.Float64() < k.rate {
				report.Events++
			}
		}
		if k.users > 0 {
			report.User = strconv.Itoa(random.IntN(k.users))
		}
		responses += report.Trials
		rates.Add(report)
		rises += len(rates.FindRises())
	}
	return responses, rises
}

func TestDeclines_AreQuietInASteadyWeek(t *testing.T) {
	t.Parallel()
	changes, blamed := countBlamedChanges()
	t.Logf("%d of %d harmless changes were reported", blamed, changes)
	var responses int64
	rises := 0
	for number := range steadyKeys {
		random := rand.New(rand.NewPCG(uint64(number), 2))
		played, found := drawSteadyKey(random, number).playWeek(random)
		responses += played
		rises += found
	}
	t.Logf("%d rises without a change were reported in %d responses", rises, responses)
	if blamed+rises > 1 {
		t.Error("at most one case may open")
	}
}
