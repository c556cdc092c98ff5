package testx

import (
	"testing"
	"time"
)

// Patience is how long a test waits for something that has to happen. It only ends a test that would otherwise hang,
// so it is far longer than a busy machine needs.
const Patience = 2 * time.Minute

// maxPollInterval limits how late WaitFor notices that its condition holds.
const maxPollInterval = 50 * time.Millisecond

// WaitFor waits until a condition holds, and fails the test if that takes longer than Patience. It works on the real
// clock and in virtual time. expected describes the condition, as in "the gateway has a lease".
func WaitFor(t testing.TB, expected string, holds func() bool) {
	t.Helper()
	deadline := time.Now().Add(Patience)
	interval := time.Millisecond
	for !holds() {
		if time.Now().After(deadline) {
			t.Fatalf("this did not happen within %s: %s", Patience, expected)
		}
		time.Sleep(interval)
		interval = min(interval+time.Millisecond, maxPollInterval)
	}
}
