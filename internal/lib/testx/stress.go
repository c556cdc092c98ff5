package testx

import (
	"os"
	"testing"
)

// StressVariable is the environment variable that make test-stress sets for the programs that it pauses.
const StressVariable = "TEST_STRESS"

// SkipUnderStress marks a test that cannot be paused, so that make test-stress names it instead of running it. Every
// other target still runs the test. Use it only if the test needs both the real clock and a timeout that is shorter
// than a pause. reason completes the sentence "It cannot be paused, because".
func SkipUnderStress(t testing.TB, reason string) {
	t.Helper()
	if os.Getenv(StressVariable) != "" {
		t.Skipf("%s cannot be paused, because %s", t.Name(), reason)
	}
}
