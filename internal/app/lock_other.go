//go:build !linux

package app

// identifyLock returns "", because only Linux has a boot ID.
func identifyLock(string) string { return "" }
