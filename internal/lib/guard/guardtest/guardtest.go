// Package guardtest fails a test in which Andon recovers from a panic, which would otherwise only be logged.
package guardtest

import (
	"bytes"
	"io"
	"testing"

	"andon/internal/lib/guard"
)

// FailOnPanic returns a log that passes its lines on to out, and fails the test at a recovered panic.
func FailOnPanic(t testing.TB, out io.Writer) io.Writer { return watchedLog{t, out} }

type watchedLog struct {
	t   testing.TB
	out io.Writer
}

func (l watchedLog) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte(guard.LogMessage)) {
		l.t.Errorf("Andon has recovered from a panic: %s", line)
	}
	return l.out.Write(line)
}
