//go:build unix

package main

import (
	"errors"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"andon/internal/lib/testx"
)

func TestPauses_LastUpToThreeSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var pauses []time.Duration
		var stoppedAt time.Time
		record := func(s syscall.Signal) {
			if s == syscall.SIGSTOP {
				stoppedAt = time.Now()
			} else if !stoppedAt.IsZero() {
				pauses = append(pauses, time.Since(stoppedAt))
				stoppedAt = time.Time{}
			}
		}
		result := make(chan error)
		time.AfterFunc(time.Hour, func() { close(result) })
		pauseUntilExit(record, result, nil)

		if longest := slices.Max(pauses); len(pauses) < 700 || longest < 2*time.Second || longest > 3*time.Second {
			t.Errorf("an hour had %d pauses, and the longest took %s", len(pauses), longest)
		}
		if !stoppedAt.IsZero() {
			t.Error("the process group was left stopped")
		}
	})
}

func TestPauses_EndWithAnInterrupt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var sent []syscall.Signal
		result := make(chan error)
		interrupts := make(chan os.Signal)
		time.AfterFunc(time.Minute, func() { interrupts <- syscall.SIGINT })
		time.AfterFunc(time.Hour, func() { close(result) })
		pauseUntilExit(func(s syscall.Signal) { sent = append(sent, s) }, result, interrupts)

		want := []syscall.Signal{syscall.SIGINT, syscall.SIGCONT, syscall.SIGCONT}
		if last := sent[len(sent)-len(want):]; !slices.Equal(last, want) {
			t.Errorf("the last signals are %v, want %v", last, want)
		}
	})
}

func TestRunWithPauses_ReturnsTheExitCode(t *testing.T) {
	err := runWithPauses(exec.Command("sh", "-c", "exit $((6 + "+testx.StressVariable+"))"))
	if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.ExitCode() != 7 {
		t.Errorf("got %v, want exit code 7", err)
	}
}
