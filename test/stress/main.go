//go:build unix

// Stress runs tests as an overloaded machine would, to find those that depend on real time. Run it with
// make test-stress.
//
// Its arguments are a command that accepts the flags of go test. Stress keeps one processor busy while that command
// runs, and adds the flag -exec, so that go test starts each test program through "stress -pause".
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
)

func main() {
	shouldPause := flag.Bool("pause", false, "run one test program, and pause it at random")
	flag.Parse()
	if flag.NArg() == 0 {
		fmt.Fprintln(os.Stderr, "stress: the command to run is missing. Use make test-stress.")
		os.Exit(2)
	}
	cmd := exec.Command(flag.Arg(0), flag.Args()[1:]...)
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr

	run := runBesideBusyProcessor
	if *shouldPause {
		run = runWithPauses
	}
	err := run(cmd)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() {
		os.Exit(exit.ExitCode())
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "stress: %s failed: %v\n", cmd.Path, err)
		os.Exit(1)
	}
}

func runBesideBusyProcessor(cmd *exec.Cmd) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	cmd.Args = append(cmd.Args, "-exec", "'"+self+"' -pause")
	result := make(chan error, 1)
	go func() { result <- cmd.Run() }()
	for len(result) == 0 {
		// Spinning keeps a processor busy.
	}
	return <-result
}
