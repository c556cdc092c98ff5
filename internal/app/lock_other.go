//go:build !(darwin || dragonfly || freebsd || illumos || linux || netbsd || openbsd)

package app

import "os"

func tryLock(*os.File) bool { return true }

func identifyLock(*os.File) string { return "" }
