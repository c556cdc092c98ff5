//go:build unix

package main

import (
	"math/rand/v2"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"

	"andon/internal/lib/testx"
)

const (
	maxPause    = 3 * time.Second
	maxRun      = 2 * time.Second        // A program runs for up to this long between two pauses.
	maxFirstRun = 200 * time.Millisecond // The first pause comes early, because most packages take less than a second.
)

// runWithPauses runs a test program, and pauses it together with the other processes of its process group.
func runWithPauses(cmd *exec.Cmd) error {
	cmd.Env = append(os.Environ(), testx.StressVariable+"=1")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, syscall.SIGINT, syscall.SIGTERM, syscall.SIGQUIT, syscall.SIGHUP)
	defer signal.Stop(interrupts)
	if err := cmd.Start(); err != nil {
		return err
	}
	result := make(chan error, 1)
	go func() { result <- cmd.Wait() }()
	signalGroup := func(s syscall.Signal) {
		_ = syscall.Kill(-cmd.Process.Pid, s) // This fails only if the group has ended.
	}
	return pauseUntilExit(signalGroup, result, interrupts)
}

// pauseUntilExit stops and continues a program at random until its result arrives, and never leaves it stopped.
// It passes an interrupt on, because the terminal does not send Ctrl-C to another process group.
func pauseUntilExit(send func(syscall.Signal), result <-chan error, interrupts <-chan os.Signal) error {
	timer := time.NewTimer(rand.N(maxFirstRun))
	isPaused := false
	for {
		select {
		case err := <-result:
			send(syscall.SIGCONT)
			return err
		case interrupt := <-interrupts:
			timer.Stop()
			send(interrupt.(syscall.Signal))
			send(syscall.SIGCONT)
		case <-timer.C:
			isPaused = !isPaused
			if isPaused {
				send(syscall.SIGSTOP)
				timer.Reset(rand.N(maxPause))
			} else {
				send(syscall.SIGCONT)
				timer.Reset(rand.N(maxRun))
			}
		}
	}
}
