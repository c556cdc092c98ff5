// Package testx has helpers for tests.
package testx

import "testing"

// Cleanup is like t.Cleanup, but releases f after calling it. Package testing keeps the cleanup functions of
// finished tests, so a program with hundreds of tests would keep every server that they have stopped in memory.
func Cleanup(t testing.TB, f func()) {
	t.Cleanup(func() {
		f()
		f = nil
	})
}
