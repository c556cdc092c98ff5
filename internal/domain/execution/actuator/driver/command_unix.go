//go:build unix

package driver

import (
	"os/exec"
	"syscall"
)

// cancelWithChildren makes a timeout also end the processes that a script has started.
func cancelWithChildren(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
}
