package testx

import "testing"

// AllocsPerRun is testing.AllocsPerRun, but skips the test under the race detector.
func AllocsPerRun(t testing.TB, runs int, f func()) float64 {
	t.Helper()
	SkipUnderRace(t)
	return testing.AllocsPerRun(runs, f)
}

// SkipUnderRace skips a test that measures memory if the race detector is on. The detector changes what a program
// allocates: for example, a sync.Pool then drops values at random.
func SkipUnderRace(t testing.TB) {
	t.Helper()
	if hasRaceDetector {
		t.Skip("the race detector changes the use of memory")
	}
}
