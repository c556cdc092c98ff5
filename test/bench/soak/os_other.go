//go:build !linux

package soak

import "syscall"

// ownGroup is not needed: Run refuses to start on this system.
func ownGroup() *syscall.SysProcAttr { return nil }
