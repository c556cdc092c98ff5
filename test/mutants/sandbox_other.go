//go:build !linux

package main

import (
	"context"
	"errors"
	"os/exec"
)

func newSandbox(context.Context, string, ...string) (*exec.Cmd, error) {
	return nil, errors.New("mutants run only on Linux, whose namespaces keep them off the network")
}
