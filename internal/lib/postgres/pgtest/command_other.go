//go:build !unix

package pgtest

import (
	"errors"
	"os/exec"
)

func prepareCommand(*exec.Cmd, string) error { return errors.ErrUnsupported }
