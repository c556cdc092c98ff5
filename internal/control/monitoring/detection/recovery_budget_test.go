package detection

import "testing"

func TestCheckBudget_BoundsADayOfTestsWithoutDelayingARecovery(t *testing.T) {
	const day = 5760 // intervals of 15 seconds
	for _, perRound := range []int64{0, 64, 200, 1024, 2048} {
		var budget checkBudget
		var rounds, elapsed int64
		for elapsed < day {
			elapsed += budget.spendTokens(perRound)
			rounds++
			if (rounds <= 8 || perRound <= 64) && elapsed != rounds {
				t.Fatalf("round %d of %d tokens is delayed", rounds, perRound)
			}
		}
		if used := rounds * perRound; used > 16384+64*elapsed {
			t.Errorf("rounds of %d tokens use %d in a day", perRound, used)
		}
	}
}
