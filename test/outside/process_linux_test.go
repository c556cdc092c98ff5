//go:build slow

package outside

import "syscall"

// childAttributes makes a process end with the test, even if the test is killed.
func childAttributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }
