//go:build slow && !linux

package outside

import "syscall"

func childAttributes() *syscall.SysProcAttr { return nil }
