package soak

import "syscall"

// ownGroup keeps Ctrl-C from reaching a child, and has the kernel end it if this process dies.
func ownGroup() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM}
}
